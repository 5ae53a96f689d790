/** What the cluster runs: floating addresses, resources, and the fencing that protects them. */

import {
  DescriptionList,
  DescriptionListDescription,
  DescriptionListGroup,
  DescriptionListTerm,
} from "@patternfly/react-core";
import { Table, Tbody, Td, Th, Thead, Tr } from "@patternfly/react-table";
import { move } from "./actions";
import type { FencingStatus, Status } from "./documents";
import { Actions, Ago, Section, State } from "./parts";
import { term } from "./terms";
import { grouped, statesOf } from "./words";

const _ = cockpit.gettext;
const VIEWS = ["pacemaker", "ec2", "kernel"];
const VIEWS_OF_NAMES = ["pacemaker", "route53", "resolver"];

interface Placed {
  name: string;
  more: string;
  agrees: boolean;
  views: Record<string, string>;
}

/** Each address with its holder as Pacemaker, EC2 and the nodes' kernels see it. */
export function Addresses({ status }: { status: Status }) {
  const addresses = status.addresses.filter(
    // That nobody has an address is normal until the cluster is formed.
    (each) => status.phase === "formed" || Object.values(each.views).some(Boolean),
  );
  const placed = addresses.map((each) => ({
    ...each,
    name: each.private_ip,
    more: each.elastic_ip,
  }));
  return <Views title={_("Addresses")} kind={_("Address")} views={VIEWS} placed={placed} />;
}

/** Each DNS name with the node it leads to, as Pacemaker, Route 53 and the resolver see it. */
export function Names({ status }: { status: Status }) {
  // Until the cluster is formed, they lead to its first leader.
  const names = status.phase === "formed" ? status.names : [];
  const placed = names.map((each) => ({ ...each, more: "" }));
  return <Views title={_("DNS names")} kind={_("Name")} views={VIEWS_OF_NAMES} placed={placed} />;
}

/** Each port behind a load balancer with its node, as Pacemaker and the balancer see it. */
export function Balancers({ status }: { status: Status }) {
  const balancers = status.phase === "formed" ? status.balancers : [];
  const placed = balancers.map((each) => ({
    ...each,
    name: each.target_group,
    more: each.dns_name,
  }));
  const views = ["pacemaker", "balancer"];
  return <Views title={_("Load balancers")} kind={_("Name")} views={views} placed={placed} />;
}

function Views(props: { title: string; kind: string; views: string[]; placed: Placed[] }) {
  const { title, kind, views, placed } = props;
  if (!placed.length) {
    return null;
  }
  const names: Record<string, string> = {
    pacemaker: _("Pacemaker reports"),
    ec2: _("EC2 reports"),
    kernel: _("Kernel reports"),
    route53: _("Route 53 reports"),
    balancer: _("Load balancer reports"),
    resolver: _("Resolver reports"),
  };
  return (
    <Section title={title}>
      <Table variant="compact" gridBreakPoint="grid-md" aria-label={title}>
        <Thead>
          <Tr>
            <Th>{kind}</Th>
            {views.map((view) => (
              <Th key={view}>{names[view]}</Th>
            ))}
            <Th>{_("They agree")}</Th>
          </Tr>
        </Thead>
        <Tbody>
          {placed.map((each) => (
            <Tr key={each.name}>
              <Td dataLabel={kind}>
                <span>
                  <strong>{each.name}</strong> {each.more}
                </span>
              </Td>
              {views.map((view) => (
                <Td key={view} dataLabel={names[view] ?? view}>
                  {each.views[view] || "–"}
                </Td>
              ))}
              <Td dataLabel={_("They agree")}>
                <State
                  word={each.agrees ? _("yes") : _("no")}
                  mood={each.agrees ? "good" : "bad"}
                />
              </Td>
            </Tr>
          ))}
        </Tbody>
      </Table>
    </Section>
  );
}

export function Resources({ status }: { status: Status }) {
  if (!status.resources.length) {
    return null;
  }
  const nodes = status.nodes.filter((node) => node.online).map((node) => node.name);
  return (
    <Section title={_("Resources")}>
      <Table variant="compact" gridBreakPoint="grid-md" aria-label={_("Resources")}>
        <Thead>
          <Tr>
            <Th>{_("Name")}</Th>
            <Th>{_("State")}</Th>
            <Th>{_("Node")}</Th>
            <Th>{_("Agent")}</Th>
            <Th screenReaderText={_("Actions")} />
          </Tr>
        </Thead>
        {grouped(status.resources).map(([group, resources]) => (
          <Tbody key={group}>
            {group && (
              <Tr className="muster-group">
                <Th scope="rowgroup" colSpan={4}>
                  {group} <span className="muster-faint">{_("group")}</span>
                </Th>
                <Td isActionCell>
                  <Actions about={group} actions={[move(group, nodes)]} />
                </Td>
              </Tr>
            )}
            {resources.map((each) => (
              <Tr key={each.id}>
                <Td dataLabel={_("Name")} className={group && "muster-in-group"}>
                  {each.id}
                </Td>
                <Td dataLabel={_("State")}>
                  <span className="muster-states">
                    {statesOf(each).map((state) => (
                      <State key={state.word} {...state} />
                    ))}
                  </span>
                </Td>
                <Td dataLabel={_("Node")}>{each.node || each.lost_on || "–"}</Td>
                <Td dataLabel={_("Agent")}>{each.agent}</Td>
                <Td isActionCell>
                  {!group && !each.agent.startsWith("stonith:") && (
                    <Actions about={each.id} actions={[move(each.id, nodes)]} />
                  )}
                </Td>
              </Tr>
            ))}
          </Tbody>
        ))}
      </Table>
    </Section>
  );
}

export function Fencing({ fencing }: { fencing: FencingStatus }) {
  const targets = Object.keys(fencing.map);
  if (!fencing.device && !targets.length) {
    return null;
  }
  const device = fencing.device
    ? `${fencing.device} (${fencing.agent})`
    : _("no fence device is running");
  return (
    <Section title={_("Fencing")} hint={device}>
      <DescriptionList
        isHorizontal
        isCompact
        columnModifier={targets.length > 3 ? { lg: "2Col" } : {}}
        horizontalTermWidthModifier={{ default: "14ch", md: "20ch" }}
      >
        {targets.map((node) => {
          const proof = fencing.proved.find((each) => each.node === node);
          return (
            <DescriptionListGroup key={node}>
              <DescriptionListTerm>{node}</DescriptionListTerm>
              <DescriptionListDescription>
                {proof ? (
                  <>
                    {cockpit.format(_("proven by $0"), term(proof.how))} <Ago stamp={proof.at} />
                  </>
                ) : (
                  <State word={_("not proven")} mood="odd" />
                )}
              </DescriptionListDescription>
            </DescriptionListGroup>
          );
        })}
        {fencing.rules.map((rule) => (
          <DescriptionListGroup key={rule.name}>
            <DescriptionListTerm>{rule.name}</DescriptionListTerm>
            <DescriptionListDescription>
              {rule.value}: {rule.why}
            </DescriptionListDescription>
          </DescriptionListGroup>
        ))}
      </DescriptionList>
    </Section>
  );
}
