/** muster's page in Cockpit: one cluster, live, from musterd's control sockets. */

import "@patternfly/react-core/dist/styles/base.css";
import "./page.css";
import { EmptyState, EmptyStateBody, Spinner } from "@patternfly/react-core";
import { useEffect, useMemo, useState } from "react";
import { createRoot } from "react-dom/client";
import type { Action } from "./actions";
import { Doctor, PlanAndDrift } from "./checks";
import { Follower, type Known } from "./daemon";
import { ActionDialog } from "./dialog";
import { Events } from "./events";
import { Heading, Outdated, Problems, ReadOnly } from "./health";
import { History, Unseen } from "./history";
import { FoundingTimeline, Nodes } from "./nodes";
import { Asking, Clock, Sentence } from "./parts";
import { Replicas } from "./replicas";
import { Addresses, Balancers, Fencing, Names, Resources } from "./services";
import { followTheme } from "./theme";

const _ = cockpit.gettext;

/** Says why there is nothing to show. */
function Nothing({ trouble }: { trouble: Known["trouble"] }) {
  if (!trouble) {
    return (
      <EmptyState
        className="muster-late"
        titleText={_("Connecting to musterd")}
        headingLevel="h1"
        icon={Spinner}
      />
    );
  }
  const title = trouble.denied
    ? _("You are not allowed to view the cluster")
    : _("musterd is unreachable, and no saved status exists");
  const cure = trouble.denied
    ? _(
        "It requires administrative access or the group muster. Press “Limited access” at the top of Cockpit, or run `sudo usermod -aG muster $USER` and log in again.",
      )
    : _("Run `sudo systemctl status musterd` to see why.");
  return (
    <EmptyState titleText={title} headingLevel="h1" status={trouble.denied ? "info" : "danger"}>
      <EmptyStateBody>
        <Sentence text={cure} />
      </EmptyStateBody>
    </EmptyState>
  );
}

function Cluster({ known, follower }: { known: Known; follower: Follower }) {
  const [action, setAction] = useState<Action>();
  const permission = useMemo(() => cockpit.permission({ admin: true }), []);
  const [allowed, setAllowed] = useState(permission.allowed);
  useEffect(() => {
    permission.addEventListener("changed", () => {
      setAllowed(permission.allowed);
      void follower.refresh();
    });
  }, []);
  const { status, events, trouble } = known;
  if (!status) {
    return <Nothing trouble={trouble} />;
  }
  const asking = { allowed: allowed === true && !trouble, ask: setAction };
  const formed = status.phase === "formed";
  const outdated = trouble !== undefined;
  const timeline = <FoundingTimeline events={events} status={status} />;
  return (
    <Clock>
      <Asking value={asking}>
        <main className={outdated ? "muster-stack muster-outdated" : "muster-stack"}>
          <Outdated known={known} />
          <Heading status={status} follower={follower} />
          <Problems status={status} outdated={outdated} />
          <Unseen status={status} />
          {formed && allowed === false && <ReadOnly />}
          {!formed && timeline}
          <Nodes status={status} follower={follower} />
          <Addresses status={status} />
          <Balancers status={status} />
          <Names status={status} />
          <Resources status={status} />
          <Replicas replicas={status.replicas} />
          <Fencing fencing={status.fencing} />
          {formed && <History events={events} isRoot={allowed === true} />}
          <Doctor />
          {formed && <PlanAndDrift follower={follower} />}
          {formed && timeline}
          <Events events={events} />
        </main>
        {action && <ActionDialog action={action} close={() => setAction(undefined)} />}
      </Asking>
    </Clock>
  );
}

followTheme();
document.documentElement.lang = cockpit.language.replace("_", "-") || "en";
const root = createRoot(document.getElementById("app") as HTMLElement);
const show = (known: Known) => root.render(<Cluster known={known} follower={follower} />);
const follower: Follower = new Follower(show);
follower.start();
