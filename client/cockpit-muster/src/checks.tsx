/** What takes musterd some seconds, so somebody presses a button: the doctor's checks, the plan. */

import { Button, List, ListItem } from "@patternfly/react-core";
import { type ReactNode, useContext, useState } from "react";
import { apply } from "./actions";
import { type Follower, Refusal, plan, preflight } from "./daemon";
import type { Plan, Preflight } from "./documents";
import { effects } from "./effects";
import { Asking, Refused, Section, Sentence, State } from "./parts";
import type { Mood } from "./words";

const _ = cockpit.gettext;

/** A section with a button; its answer is shown below, or why there is none. */
function OnDemand<Answer>(props: {
  title: string;
  hint: string;
  button: string;
  ask: () => Promise<Answer>;
  show: (answer: Answer) => ReactNode;
}) {
  const [answer, setAnswer] = useState<Answer>();
  const [refusal, setRefusal] = useState<Refusal>();
  const [busy, setBusy] = useState(false);
  const begin = async () => {
    setBusy(true);
    setRefusal(undefined);
    try {
      setAnswer(await props.ask());
    } catch (error) {
      setRefusal(Refusal.of(error));
    }
    setBusy(false);
  };
  const button = (
    <Button variant="secondary" size="sm" isLoading={busy} isDisabled={busy} onClick={begin}>
      {props.button}
    </Button>
  );
  return (
    <Section title={props.title} actions={button}>
      <div aria-live="polite">
        {refusal && <Refused refusal={refusal} />}
        {!refusal && answer === undefined && <p className="muster-faint">{props.hint}</p>}
        {!refusal && answer !== undefined && props.show(answer)}
      </div>
    </Section>
  );
}

const OUTCOMES: Record<string, Mood> = { error: "bad", warning: "odd", ok: "good" };

export function Doctor() {
  const show = ({ checks, seconds }: Preflight) => {
    const failed = checks.filter((each) => each.outcome !== "ok");
    return (
      <>
        <List isPlain>
          {failed.map((each) => (
            <ListItem key={`${each.check} ${each.what}`}>
              <State word={each.outcome} mood={OUTCOMES[each.outcome] ?? "plain"} />{" "}
              <strong>{each.check}</strong>: {each.what}
              <p className="muster-faint">
                <Sentence text={each.cure} />
              </p>
            </ListItem>
          ))}
        </List>
        <p>
          {cockpit.format(
            _("$0 of $1 checks passed, in $2 s"),
            checks.length - failed.length,
            checks.length,
            seconds.toFixed(1),
          )}
        </p>
      </>
    );
  };
  return (
    <OnDemand
      title={_("Checks")}
      hint={_("Tests ports, permissions and settings of all nodes. It changes nothing.")}
      button={_("Check now")}
      ask={preflight}
      show={show}
    />
  );
}

export function PlanAndDrift({ follower }: { follower: Follower }) {
  const { allowed, ask } = useContext(Asking);
  const show = (found: Plan) => {
    if (!found.differences.length) {
      return <p>{_("The cluster matches muster.toml.")}</p>;
    }
    return (
      <>
        <List isPlain>
          {found.differences.map((each) => (
            <ListItem key={each.what}>
              <State
                word={each.drift ? _("changed by hand") : _("new in muster.toml")}
                mood={each.drift ? "odd" : "busy"}
              />{" "}
              <strong>{each.what}</strong>:{" "}
              {cockpit.format(
                _("is $0, muster.toml has $1"),
                each.live || _("nothing"),
                each.wanted || _("nothing"),
              )}
              <p className="muster-faint">
                <Sentence text={each.cure} />
              </p>
            </ListItem>
          ))}
        </List>
        {found.commands.length > 0 && (
          <>
            <pre className="muster-output">
              {found.commands.map((each) => each.command).join("\n")}
            </pre>
            <List>
              {effects(found).map((each, place) => (
                <ListItem key={place}>{each}</ListItem>
              ))}
            </List>
            <Button isDisabled={!allowed} onClick={() => ask(apply(follower, found))}>
              {_("Apply")}
            </Button>
          </>
        )}
      </>
    );
  };
  return (
    <OnDemand
      title={_("Plan")}
      hint={_("Compares the cluster with muster.toml. It changes nothing.")}
      button={_("Compare")}
      ask={plan}
      show={show}
    />
  );
}
