/** The nodes, and what each does while the cluster forms. */

import { Table, Tbody, Td, Th, Thead, Tr } from "@patternfly/react-table";
import { useContext, useMemo } from "react";
import { fenceTest, leave, reboot, standby, unstandby } from "./actions";
import type { Follower } from "./daemon";
import type { Event, NodeStatus, Status } from "./documents";
import { drawn, foundingOf } from "./founding";
import { Actions, Ago, Now, Section, Sentence, State } from "./parts";
import { span, work } from "./terms";
import { isRemote, membersOf, stateOf } from "./words";

const _ = cockpit.gettext;

export function Nodes({ status, follower }: { status: Status; follower: Follower }) {
  const own = status.self.instance_id;
  const formed = status.phase === "formed";
  const says = (node: NodeStatus) => (node.online || node.instance_id === own ? "" : node.reason); // its own reason stands above
  const doing = status.nodes.some(says);
  const members = membersOf(status);
  return (
    <Section title={_("Nodes")}>
      <Table variant="compact" gridBreakPoint="grid-md" aria-label={_("Nodes")}>
        <Thead>
          <Tr>
            <Th>{_("Name")}</Th>
            <Th>{_("State")}</Th>
            <Th>{_("Last seen")}</Th>
            {doing && <Th>{_("Reason")}</Th>}
            <Th>{_("Address")}</Th>
            <Th>{_("Zone")}</Th>
            <Th>{_("Instance")}</Th>
            {formed && <Th screenReaderText={_("Actions")} />}
          </Tr>
        </Thead>
        <Tbody>
          {status.nodes.map((node) => (
            <Tr key={node.instance_id}>
              <Td dataLabel={_("Name")} className="muster-whole">
                <span>
                  <strong>{node.name || "–"}</strong>
                  {node.name !== "" && node.name === status.cluster.dc && (
                    <span className="muster-faint"> DC</span>
                  )}
                  {isRemote(node) && <span className="muster-faint"> {_("remote")}</span>}
                </span>
              </Td>
              <Td dataLabel={_("State")}>
                <State {...stateOf(node, status.phase)} />
              </Td>
              <Td dataLabel={_("Last seen")} className="muster-whole">
                {node.instance_id === own ? _("this node") : <Ago stamp={node.last_heard} />}
              </Td>
              {doing && (
                <Td dataLabel={_("Reason")}>
                  <Sentence text={says(node)} />
                </Td>
              )}
              <Td dataLabel={_("Address")} className="muster-whole">{node.address}</Td>
              <Td dataLabel={_("Zone")} className="muster-whole">{node.zone}</Td>
              <Td dataLabel={_("Instance")} className="muster-whole">{node.instance_id}</Td>
              {formed && (
                <Td isActionCell>
                  {node.name && (members.includes(node) || isRemote(node)) && (
                    <Actions
                      about={node.name}
                      actions={[
                        node.standby ? unstandby(node.name) : standby(node.name),
                        reboot(node.name),
                        fenceTest(follower, node.name),
                        leave(node.name),
                      ]}
                    />
                  )}
                </Td>
              )}
            </Tr>
          ))}
        </Tbody>
      </Table>
    </Section>
  );
}

/** A lane for each node: what it did and for how long, live until all are formed. */
export function FoundingTimeline({ events, status }: { events: readonly Event[]; status: Status }) {
  const now = useContext(Now);
  const { lanes, startedAt, formedAt } = useMemo(() => foundingOf(events), [events]);
  if (!lanes.length) {
    return null;
  }
  const last = events.at(-1)?.seconds ?? 0;
  const end = formedAt ?? Math.max(last, now / 1000 - startedAt);
  const hint =
    formedAt === undefined
      ? cockpit.format(_("$0 since musterd started here"), span(end))
      : cockpit.format(_("formed after $0"), span(formedAt));
  return (
    <Section
      title={formedAt === undefined ? _("How the cluster forms") : _("How the cluster formed")}
      hint={hint}
    >
      <ol className="muster-lanes">
        {lanes.map((lane) => {
          const bars = drawn(lane, end);
          const present = lane.bars.at(-1);
          const lasts = present ? span(end - present.begin) : "";
          const busy = present && present.end === undefined && formedAt === undefined;
          return (
            <li key={lane.id}>
              <span className="muster-lane-name">{lane.name || status.self.name}</span>
              <span className="muster-lane-now">
                {present?.phase === "formed" ? (
                  <State word="formed" mood="good" />
                ) : (
                  `${work(present?.label ?? "")}${busy ? `, ${lasts}` : ""}`
                )}
              </span>
              <span className="muster-lane" aria-hidden="true">
                {bars.map((bar) => (
                  <span
                    key={bar.begin}
                    className={bar.works ? "muster-bar muster-works" : "muster-bar"}
                    style={{ insetInlineStart: `${bar.left}%`, inlineSize: `${bar.width}%` }}
                    title={`${work(bar.label)}: ${((bar.end ?? end) - bar.begin).toFixed(1)} s`}
                  >
                    {bar.width > 8 && work(bar.label)}
                  </span>
                ))}
              </span>
            </li>
          );
        })}
      </ol>
    </Section>
  );
}
