/** Failovers, fences and planned moves, the latest first: what `muster history` knows. */

import { Alert, AlertActionLink } from "@patternfly/react-core";
import { useContext, useEffect, useState } from "react";
import { acknowledge } from "./actions";
import { Refusal, muster } from "./daemon";
import { type Event, type Status, decode } from "./documents";
import { Latest } from "./events";
import { Asking, Refused, Section, State } from "./parts";
import type { Mood } from "./words";

const _ = cockpit.gettext;
const SETTLE = 500; // ms: a failover is several events

/** One line of `muster history --json` (client/muster/history/incidents.py). */
interface Incident {
  at: string;
  kind: string;
  sentence: string;
}

interface Document {
  begins: string;
  gaps: string[];
  happenings: Incident[];
}

/** Kinds of events that the history is made of, and of its lines, with how each is to be taken. */
const KINDS: Record<string, Mood> = {
  failover: "odd",
  fenced: "odd",
  lost: "bad",
  "fence-cancelled": "plain",
  "fence-cause": "odd",
  "fence-failed": "bad",
  moved: "good",
  outage: "good",
  promoted: "good",
  recovered: "good",
  repair: "good",
  resumed: "good",
  stopped: "plain",
  work: "plain",
  "work-refused": "plain",
};

/** Fences that nobody has acknowledged yet. */
export function Unseen({ status }: { status: Status }) {
  const { allowed, ask } = useContext(Asking);
  const action = acknowledge();
  const link = <AlertActionLink onClick={() => ask(action)}>{action.label}</AlertActionLink>;
  return status.unseen.map((each, index) => (
    <Alert
      isInline
      key={each.what}
      variant="info"
      title={each.what}
      {...(allowed && index === status.unseen.length - 1 ? { actionLinks: link } : {})}
    />
  ));
}

/** The history as this user may know it: `isRoot` says that it may be more than before. */
export function History({ events, isRoot }: { events: readonly Event[]; isRoot: boolean }) {
  const [found, setFound] = useState<Document>();
  const [refusal, setRefusal] = useState<Refusal>();
  const news = events.findLast((event) => event.kind in KINDS)?.seconds;
  useEffect(() => {
    const timer = setTimeout(() => {
      muster(["history", "--json"], "try").then(
        (text) => setFound(decode(text) as Document | undefined),
        (error) => setRefusal(Refusal.of(error)),
      );
    }, SETTLE);
    return () => clearTimeout(timer);
  }, [news, isRoot]);
  if (!found) {
    return (
      refusal && (
        <Section title={_("History")}>
          <Refused refusal={refusal} />
        </Section>
      )
    );
  }
  const lines = found.happenings.map(({ at, kind, sentence }) => ({
    ...{ at, words: sentence },
    kind: <State word={kind} mood={KINDS[kind] ?? "plain"} />,
  }));
  return (
    <Section title={_("History")}>
      {lines.length ? (
        <Latest lines={lines} few={6} />
      ) : (
        <p>{_("No node was lost, and nothing has moved.")}</p>
      )}
      {found.gaps.map((gap) => (
        <p key={gap} className="muster-faint">
          {gap}
        </p>
      ))}
    </Section>
  );
}
