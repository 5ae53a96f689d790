/** The top of the page: how the cluster is, what is wrong, and what to type or press. */

import {
  Alert,
  AlertActionCloseButton,
  AlertActionLink,
  Label,
  Title,
} from "@patternfly/react-core";
import { useContext, useState } from "react";
import { fenceTest, maintenance, rebootAll } from "./actions";
import type { Follower, Known } from "./daemon";
import type { Status } from "./documents";
import { Actions, Ago, Asking, Sentence, State } from "./parts";
import { membersOf, moodOf } from "./words";

const _ = cockpit.gettext;
const MAINTENANCE = "maintenance-mode"; // the code of its message (docs/reference/messages.md)

export function Heading({ status, follower }: { status: Status; follower: Follower }) {
  const { cluster, phase, findings } = status;
  const formed = phase === "formed";
  const calm = formed && !findings.length; // nothing is green beside a problem
  const members = membersOf(status);
  const online = members.filter((node) => node.online).length;
  const expected = Math.max(cluster.size, status.nodes.length);
  const found = cockpit.format(_("$0 of $1 nodes found"), status.nodes.length, expected);
  const there = cockpit.format(_("$0 of $1 nodes online"), online, members.length);
  const maintained = status.findings.some((each) => each.code === MAINTENANCE);
  return (
    <header className="muster-heading">
      <Title headingLevel="h1">{cluster.name || _("Cluster")}</Title>
      <span className="muster-states">
        <State word={phase} mood={formed && !calm ? "plain" : moodOf(phase)} />
        {status.since && (
          <span className="muster-faint">
            <Ago stamp={status.since} lasting />
          </span>
        )}
      </span>
      {formed && online < members.length ? (
        <Label isCompact status="danger">
          {there}
        </Label>
      ) : (
        <span>{formed || online ? there : found}</span>
      )}
      {formed && (
        <Label
          isCompact
          {...(cluster.quorate ? calm && { status: "success" } : { status: "danger" })}
        >
          {cluster.quorate ? _("quorate") : _("no quorum")}
        </Label>
      )}
      {formed && (
        <Actions
          about={cluster.name}
          label={_("Actions")}
          actions={[maintenance(!maintained), rebootAll(), fenceTest(follower, "")]}
        />
      )}
    </header>
  );
}

/** Says that a status is old, and what to type for a new one. */
export function Outdated({ known }: { known: Known }) {
  if (!known.trouble || !known.status) {
    return null;
  }
  const { written, since, phase } = known.status;
  return (
    <Alert
      isInline
      variant="warning"
      title={_("musterd is unreachable. This is its last status.")}
    >
      <p>
        {_("Written")} <Ago stamp={written || since} />.
      </p>
      <p>
        <Sentence
          text={_(
            "Run `sudo systemctl status musterd` to see why, and `sudo systemctl restart musterd` to start it again.",
          )}
        />{" "}
        {phase === "formed" && (
          <Sentence text={_("The cluster runs without musterd: `sudo pcs status` shows it.")} />
        )}
      </p>
    </Alert>
  );
}

/** Everything that is wrong, errors first, each with its cure; or that nothing is. */
export function Problems({ status, outdated }: { status: Status; outdated: boolean }) {
  const { findings, phase, reason, next, code } = status;
  const { allowed, ask } = useContext(Asking);
  // A problem that is the reason too is listed with its cure below.
  const listed = findings.some((each) => each.code && each.code === code);
  const healthy = phase === "formed" && findings.length === 0;
  // Nothing stands above the problems of a formed cluster.
  const says = !listed && (healthy || phase !== "formed");
  return (
    <section aria-label={_("Health")} className="muster-stack">
      {says && (
        <Alert
          isInline
          variant={phase === "failed" ? "danger" : healthy && !outdated ? "success" : "info"}
          title={
            healthy
              ? outdated
                ? _("The cluster was healthy")
                : _("The cluster is healthy")
              : reason
          }
        >
          {healthy && reason}
          {next && <Sentence text={next} />}
        </Alert>
      )}
      {findings.map((each) => (
        <Alert
          isInline
          key={`${each.code} ${each.what}`}
          variant={each.severity === "error" ? "danger" : "warning"}
          title={each.what}
          {...(allowed && each.code === MAINTENANCE
            ? {
                actionLinks: (
                  <AlertActionLink onClick={() => ask(maintenance(false))}>
                    {_("End maintenance")}
                  </AlertActionLink>
                ),
              }
            : {})}
        >
          <Sentence text={each.cure} />
        </Alert>
      ))}
    </section>
  );
}

/** Says how to become an administrator, until the user closes it. */
export function ReadOnly() {
  const [open, setOpen] = useState(true);
  return (
    open && (
      <Alert
        isInline
        variant="custom"
        title={_("You have read-only access")}
        actionClose={<AlertActionCloseButton onClose={() => setOpen(false)} />}
      >
        {_("To change the cluster, press “Limited access” at the top of Cockpit.")}
      </Alert>
    )
  );
}
