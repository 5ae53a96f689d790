"""The hold that keeps a service on the node with the only copy of its data (ADR 100). Pure.

A hold is a location constraint, so Pacemaker enforces it without muster. It bans every node that
lacks an attribute of the holder. That attribute goes when the node is removed, so the hold outlasts
its node, and a replacement with the same name does not pass for it.

While the service runs, what it runs with, such as its store, gets an *anchor* to the same node.
Otherwise the failure of another service could take that away, and so stop this one.

These constraints act only while the hold's ticket is granted (`only_copy_tickets`).
"""

import zlib
from collections.abc import Callable, Collection, Iterable, Iterator
from copy import deepcopy
from itertools import pairwise
from typing import NamedTuple
from urllib.parse import quote, unquote
from xml.etree.ElementTree import Element, SubElement

from muster_common.messages.cluster.last_copy import HOLD_UNCONFIRMED
from muster_common.messages.message import Problem
from muster_common.messages.stores import local_data as messages
from muster_common.model.placement import Placement
from muster_common.model.reports.local_data import OF_MOUNTS, Cause, LocalData
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import ONLY_COPY, RELEASED
from muster_common.pacemaker.cib_reader import pairs
from muster_common.safety import local_data
from muster_common.safety import only_copy_tickets as tickets

_LOCATIONS = "configuration/constraints/rsc_location"
GRACE = 300.0  # seconds in which a released service must begin to stop
# After a restart, the same node would lack these files too.
_FUTILE = (OF_MOUNTS - {Cause.OWN_VIEW}) | {Cause.LEFT_BEHIND}
_RULE = "_rule"  # crm_mon may show the rule's id; no host name ends like this
_ANCHOR = "_with-"  # between the id of a hold and the resource that is anchored
_ACTIVE = "[@operation!='stop'][@rc-code='0' or @rc-code='193']"  # 193 is pending


class Hold(NamedTuple):
    """A service that may run only on one node.

    Attributes:
        directories: what it keeps there.
        is_lost: the node has been removed; another may have its name now.
        anchored: the resources and groups that stay with it.
        ticket: no other hold has the same.
        dependent: the resources that are frozen without it, the service among them.
        is_granted: the hold is in force.
        is_revoked: it has ended, and come back with an old configuration. After the cluster's
            start, a hold is neither granted nor revoked.
    """

    resource: str
    node: str
    directories: tuple[str, ...] = ()
    is_lost: bool = False
    anchored: frozenset[str] = frozenset()
    ticket: str = ""
    dependent: frozenset[str] = frozenset()
    is_granted: bool = True
    is_revoked: bool = False

    @property
    def constraint(self) -> str:
        """The id of its constraint."""
        return f"{ONLY_COPY}{self.resource}-on-{self.node}"

    @property
    def anchors(self) -> dict[str, str]:
        """The resources in `anchored`, by the ids of their constraints."""
        return {f"{self.constraint}{_ANCHOR}{each}": each for each in sorted(self.anchored)}

    @property
    def constraints(self) -> set[str]:
        """The ids of all its constraints."""
        freezes = (tickets.name_constraint(self.ticket, each) for each in self.dependent)
        return {self.constraint, *self.anchors, *freezes}

    @property
    def value(self) -> str:
        """That of the node's attribute."""
        return ":".join(quote(each, errors="surrogateescape") for each in self.directories)


def read(cib: Element) -> tuple[Hold, ...]:
    """Return the holds in a CIB."""
    holds, users, states = [], tickets.read_users(cib), tickets.read_states(cib)
    names = {tickets.parse_hold(ticket): ticket for ticket in users}
    for each in cib.iterfind(_LOCATIONS):
        resource = each.get("rsc", "")
        if node := _parse_node(each.get("id", ""), resource):
            term = each.find(f"rule/expression[@attribute='{ONLY_COPY}{resource}']")
            value = "" if term is None else term.get("value", "")
            directories = tuple(unquote(x, errors="surrogateescape") for x in value.split(":"))
            is_lost = _read_attributes(cib, node).get(ONLY_COPY + resource) != value
            parts = (name.partition(_ANCHOR)[::2] for name in _list_anchors(cib))
            anchored = frozenset(name for owner, name in parts if owner == each.get("id"))
            ticket = names.get(each.get("id", ""), "")
            state = states.get(ticket) if ticket else True
            dependent = frozenset(users.get(ticket, ()))
            hold = Hold(resource, node, directories, is_lost, anchored, ticket, dependent)
            holds.append(hold._replace(is_granted=state is True, is_revoked=state is False))
    return tuple(holds)


def of_placement(placement: Placement, nodes: Collection[str]) -> list[Hold]:
    """Return the holds that crm_mon shows, with only `is_lost` and `is_granted`."""
    banned = {(each.id.removesuffix(_RULE), each.resource, each.node) for each in placement.bans}
    granted = {tickets.parse_hold(name) for name, state in placement.tickets.items() if state}
    withheld = {*map(tickets.parse_hold, placement.tickets)} - granted
    named = {(resource, _parse_node(name, resource)) for name, resource, _ in banned}
    holds = (Hold(resource, node) for resource, node in sorted(named) if node)
    return [
        x._replace(
            is_lost=x.node not in nodes or (x.constraint, x.resource, x.node) in banned,
            is_granted=x.constraint not in withheld,
        )
        for x in holds
    ]


def holds_failover(mark: LocalData) -> bool:
    """Return True if a report is worth an outage until its node returns."""
    return mark.is_error and mark.cause not in _FUTILE


def is_running(cib: Element, hold: Hold) -> bool:
    """Return True unless the service waits for its node."""
    last = _find_last_operations(cib, hold.resource).get(hold.node)
    return _is_present(cib, hold) and last is not None and _has_started(last)


def follow(
    cib: Element, node: str, marks: Collection[LocalData], now: float
) -> Iterator[live.Command]:
    """Yield the commands that make a node's holds agree with its reports.

    Args:
        cib: the live one.
        node: the caller's own.
        marks: all the reports that it has, or is about to publish.
        now: seconds since 1970.
    """
    holds, attributes = read(cib), _read_attributes(cib, node)
    noted = {
        x.removeprefix(y) for x in attributes for y in (ONLY_COPY, RELEASED) if x.startswith(y)
    }
    for resource in sorted({*noted, *(each.resource for each in marks)}):
        errors = [each for each in marks if each.resource == resource and each.is_error]
        reasons = [*filter(holds_failover, errors)]
        present = [each for each in holds if each.resource == resource]
        own = next((each for each in present if each.node == node and not each.is_lost), None)
        release = attributes.get(RELEASED + resource, "")
        if release and _is_released(cib, node, resource, release, now):
            continue
        if reasons:
            directories = tuple(sorted({each.directory for each in reasons}))
            wanted = Hold(resource, node, directories, dependent=_list_affected(cib, resource))
            if is_running(cib, wanted):
                wanted = wanted._replace(anchored=_list_needed(cib, resource, node))
                present = [each for each in present if not each.is_revoked]
            # A second hold would leave the service no node at all.
            if not present:
                if own is not None:  # it is revoked
                    yield from delete(own)
                yield from _place(cib, wanted, reasons, release)
            elif own is not None and present == [own] and not _covers(own, wanted):
                yield from _place(cib, wanted._replace(ticket=own.ticket), reasons, release)
        elif own is not None:
            # A stop changes some errors into others, and that must not start a failover.
            if (own.is_granted and not errors) or is_running(cib, own):
                yield from delete(own)
        elif ONLY_COPY + resource in attributes:
            yield live.set_attribute(node, ONLY_COPY + resource, None)
        if release:
            path = f"nodes/node[@uname='{node}']/*/nvpair[@name='{RELEASED}{resource}']"
            yield live.delete_at(f"/cib/configuration/{path}[@value='{release}']")


def follow_tickets(cib: Element) -> Iterator[live.Command]:
    """Yield the commands that make holds, tickets and their record agree. Any member may."""
    holds, states, used = read(cib), tickets.read_states(cib), tickets.read_users(cib)
    for ticket in sorted(used.keys() - {each.ticket for each in holds}):  # pcs has deleted its hold
        yield live.delete_all_at(tickets.is_used(ticket))
    for ticket in sorted({x for x, is_granted in states.items() if is_granted} - used.keys()):
        if not _may_be_placed(cib, ticket):
            yield tickets.decide(ticket, f"not({tickets.is_used(ticket)})", granted=False)
    if (record := tickets.read_record(cib)) is None:
        return
    wanted = dict.fromkeys(record, tickets.NONE)
    for hold in (each for each in holds if each.ticket and not each.is_revoked):
        is_valid = hold.is_granted or record.get(hold.resource) == hold.ticket
        if is_valid:
            wanted[hold.resource] = hold.ticket
        if not hold.is_granted:
            condition = f"{tickets.is_used(hold.ticket)} and {tickets.is_undecided(hold.ticket)}"
            yield tickets.decide(hold.ticket, condition, granted=is_valid)
    for resource, ticket in sorted(wanted.items() - record.items()):
        yield tickets.record(resource, ticket, record.get(resource, ""))
    revoked = {ticket for ticket, is_granted in states.items() if not is_granted}
    yield from map(tickets.forget, sorted(revoked - {*used, *record.values()}))


def find_node(cib: Element, resource: str) -> str:
    """Return the node that runs a service; "" unless there is exactly one."""
    nodes = [x for x, last in _find_last_operations(cib, resource).items() if _has_started(last)]
    return nodes[0] if len(nodes) == 1 else ""


def list_answered(cib: Element, is_declared: Callable[[str, str], bool]) -> list[Hold]:
    """Return the holds that no node looks after, and whose directories the spec declares local."""
    reasons = [*filter(holds_failover, local_data.read(cib))]

    def is_answered(hold: Hold) -> bool:
        later = (x.directory for x in reasons if (x.node, x.resource) == (hold.node, hold.resource))
        return all(is_declared(hold.resource, each) for each in (*hold.directories, *later))

    return [x for x in read(cib) if not (x.is_granted and _is_present(cib, x)) and is_answered(x)]


def release(cib: Element, holds: Iterable[Hold], now: float) -> Iterator[live.Command]:
    """Yield the commands that end holds, because an administrator accepts the loss."""
    for hold in holds:
        last = _find_last_operations(cib, hold.resource).get(hold.node)
        if last is not None and not hold.is_lost:  # or its supervisor would restore the hold
            value = f"{last.get('last-rc-change', '0')} {now:.0f}"
            yield live.set_attribute(hold.node, RELEASED + hold.resource, value)
        yield from delete(hold)


def delete(hold: Hold) -> Iterator[live.Command]:
    """Yield the commands that end a hold for good, unless another has replaced it."""
    condition = tickets.is_used(hold.ticket) if hold.ticket else "true()"
    # In one step: without its ticket constraints, a revoked hold would move the service.
    yield live.delete_all_at(_select(hold.constraints, condition))
    if hold.ticket and not hold.is_revoked:
        yield tickets.decide(hold.ticket, granted=False)
        yield tickets.record(hold.resource, tickets.NONE)


def delete_needless(cib: Element) -> Iterator[live.Command]:
    """Yield the deletion of the constraints that protect no service, and only delay others."""
    holds = read(cib)
    active = (x for x in holds if _is_present(cib, x) and not _has_stopped(cib, x))
    needs = (x._replace(anchored=_list_primaries(cib, x.resource)) for x in active)
    names = {*_list_anchors(cib)} - {name for each in needs for name in each.anchors}
    for hold in (x for x in holds if x.is_revoked and not find_node(cib, x.resource)):
        names |= {tickets.name_constraint(hold.ticket, x) for x in hold.dependent - {hold.resource}}
    if names:
        yield live.delete_all_at(_select(names))


def describe_move(hold: Hold) -> Problem:
    """Return why a service must not be moved."""
    if not hold.is_granted:
        return HOLD_UNCONFIRMED(resource=hold.resource, node=hold.node)
    directory = messages.printable(", ".join(hold.directories))
    return messages.ONLY_COPY(
        node=hold.node, resource=hold.resource, directory=directory, command=f"move {hold.resource}"
    )


def without(cib: Element, holds: Iterable[Hold]) -> Element:
    """Return a copy of a CIB in which these holds are released."""
    changed, names = deepcopy(cib), {x for each in holds for x in each.constraints}
    for section in changed.iterfind("configuration/constraints"):
        section[:] = [each for each in section if each.get("id") not in names]
    return changed


def _select(names: Iterable[str], condition: str = "true()") -> str:
    ids = " or ".join(f"@id='{name}'" for name in sorted(names))
    return f"/cib/configuration/constraints[{condition}]/*[{ids}]"


def _digest_run(cib: Element, resource: str) -> str:
    """Return the end of a new ticket's name. It changes when the service acts, or a hold ends."""
    operations = sorted(_find_last_operations(cib, resource).items())
    words = [f"{x.get('transition-magic')} {x.get('last-rc-change')}" for _, x in operations]
    prefix, states = Hold(resource, "").constraint, tickets.read_states(cib)
    words += sorted(name for name, state in states.items() if name.startswith(prefix) and not state)
    return f"{zlib.crc32(' '.join([resource, *words]).encode()):08x}"


def _may_be_placed(cib: Element, ticket: str) -> bool:
    """Return True for the ticket that a hold would get now: the grant precedes the constraints."""
    resources = (x.get("id", "") for x in cib.iterfind("configuration/resources//primitive"))
    named = (each for each in resources if ticket.startswith(Hold(each, "").constraint))
    return any(ticket.endswith(_digest_run(cib, each)) for each in named)


def _parse_node(constraint: str, resource: str) -> str:
    prefix = Hold(resource, "").constraint
    return constraint.removeprefix(prefix) if constraint.startswith(prefix) else ""


def _list_anchors(cib: Element) -> list[str]:
    names = (each.get("id", "") for each in cib.iterfind(_LOCATIONS))
    return [name for name in names if name.startswith(ONLY_COPY) and _ANCHOR in name]


def _list_primaries(cib: Element, resource: str) -> frozenset[str]:
    """Return a service's group, and what it must run with. A clone runs on other nodes too."""
    tops = (x for x in cib.iterfind("configuration/resources/*") if x.tag in {"primitive", "group"})
    top_of = {x.get("id"): top.attrib["id"] for top in tops for x in (top, *top.iter("primitive"))}
    links = [
        (top_of.get(each.get("rsc")), top_of[each.get("with-rsc")])
        for each in cib.iterfind("configuration/constraints/rsc_colocation")
        if each.get("score") in {"INFINITY", "+INFINITY"} and each.get("with-rsc") in top_of
        if each.get("node-attribute", "#uname") == "#uname"
    ]
    found = {top_of.get(resource, resource)}
    while more := {primary for dependent, primary in links if dependent in found} - found:
        found |= more
    return frozenset(found - {resource})


def _list_affected(cib: Element, resource: str) -> frozenset[str]:
    """Return what is frozen with a service: Pacemaker stops whatever follows a frozen resource."""
    tops = cib.iterfind("configuration/resources/*")
    top_of = {x.get("id"): top.get("id", "") for top in tops for x in top.iter()}
    links: list[tuple[str, str]] = []
    for each in cib.iterfind("configuration/constraints/rsc_order"):
        if each.get("kind", "Mandatory") == "Mandatory" and each.get("score") != "0":
            members = (x.get("id") for x in each.iter("resource_ref"))
            names = (each.get("first"), each.get("then"), *members)
            links += pairwise(top_of[name] for name in names if name and name in top_of)
    found = {resource, *_list_primaries(cib, resource)}
    while more := {then for first, then in links if first in found} - found:
        found |= more
    return frozenset(found)


def _list_needed(cib: Element, resource: str, node: str) -> frozenset[str]:
    """Return the primaries that run on no other node: an anchor must not move anything."""
    elsewhere = {
        top.get("id")
        for top in cib.iterfind("configuration/resources/*")
        for each in top.iter("primitive")
        for where, last in _find_last_operations(cib, each.get("id", "")).items()
        if where != node and _has_started(last)
    }
    return _list_primaries(cib, resource) - elsewhere


def _covers(own: Hold, wanted: Hold) -> bool:
    if not own.is_granted:  # it cannot be changed yet
        return True
    has_all = own.anchored >= wanted.anchored and own.dependent >= wanted.dependent
    return has_all and own.directories == wanted.directories


def _is_present(cib: Element, hold: Hold) -> bool:
    state = cib.find(f"status/node_state[@uname='{hold.node}']")
    return not hold.is_lost and state is not None and state.get("crmd", "0") not in {"0", "offline"}


def _read_attributes(cib: Element, node: str) -> dict[str, str]:
    return pairs(cib, f"configuration/nodes/node[@uname='{node}']/instance_attributes")


def _find_last_operations(cib: Element, resource: str) -> dict[str, Element]:
    return {
        state.get("uname", ""): operation
        for state in cib.iterfind("status/node_state")
        for operation in state.iterfind(f".//lrm_rsc_op[@id='{resource}_last_0']")
    }


def _has_started(last: Element) -> bool:
    return last.get("operation") != "stop" and last.get("rc-code") == "0"


def _has_stopped(cib: Element, hold: Hold) -> bool:
    """A restart, whose actions are pending, does not count."""
    last = _find_last_operations(cib, hold.resource).get(hold.node)
    return last is None or not (_has_started(last) or last.get("rc-code") == "193")


def _is_released(cib: Element, node: str, resource: str, release: str, now: float) -> bool:
    """A release covers one run, and lapses if the work for which it was given does not follow."""
    run, _, moment = release.partition(" ")
    last = _find_last_operations(cib, resource).get(node)
    is_recent = moment.isdecimal() and abs(now - int(moment)) < GRACE
    return is_recent and last is not None and last.get("last-rc-change", "0") == run


def _has_served_last(cib: Element, hold: Hold) -> bool:
    """Return True if the service runs only on that node, or was disabled there."""
    others = _find_last_operations(cib, hold.resource)
    if (own := others.pop(hold.node, None)) is None or any(map(_has_started, others.values())):
        return False
    if _has_started(own):
        return True
    # Otherwise Pacemaker may be starting it elsewhere at this moment.
    path = f"primitive[@id='{hold.resource}']"
    owners = (f"configuration/resources//{path}", f"configuration/resources/group/{path}/..")
    roles = {pairs(cib, f"{each}/meta_attributes").get("target-role", "") for each in owners}
    stops = (x for x in (*others.values(), own) if x.get("operation") == "stop")
    latest = max(stops, key=lambda each: int(each.get("last-rc-change", "0")), default=None)
    return "stopped" in map(str.lower, roles) and latest is own


def _place(
    cib: Element, hold: Hold, reasons: Iterable[LocalData], release: str
) -> Iterator[live.Command]:
    """Yield one atomic write, so that status never shows a reason without its hold.

    A new ticket is granted before that, so that nothing is frozen in between.
    """
    entry = cib.find(f"configuration/nodes/node[@uname='{hold.node}']")
    if entry is None or not _has_served_last(cib, hold):
        return
    values = {ONLY_COPY + hold.resource: hold.value, **{x.name: x.value for x in reasons}}
    ticket = hold.ticket or f"{hold.constraint}_{_digest_run(cib, hold.resource)}"
    change = Element("configuration")
    change.append(tickets.describe_record(hold.resource, ticket))
    SubElement(change, "nodes").append(_describe_attributes(entry, values))
    constraints = SubElement(change, "constraints")
    own = {"#uname": hold.node}
    files = {ONLY_COPY + hold.resource: hold.value}
    constraints.append(_describe_ban(hold.constraint, hold.resource, own | files))
    constraints.extend([_describe_ban(name, each, own) for name, each in hold.anchors.items()])
    constraints.extend([tickets.describe_constraint(ticket, x) for x in sorted(hold.dependent)])
    last = f"//lrm_rsc_op[@id='{hold.resource}_last_0']"
    key = _find_last_operations(cib, hold.resource)[hold.node].get("transition-magic")
    # The service has not moved since the read, and nobody has released it.
    conditions = (
        f"/cib/status/node_state[@uname='{hold.node}']{last}[@transition-magic='{key}']",
        f"not(/cib/status/node_state[@uname!='{hold.node}']{last}{_ACTIVE}[@operation!='monitor'])",
        f"not(/cib/configuration/nodes/node[@uname='{hold.node}']/*/nvpair"
        f"[@name='{RELEASED}{hold.resource}'][@value!='{release}'])",
    )
    condition = " and ".join(conditions)
    if ticket not in tickets.read_states(cib):
        yield tickets.decide(
            ticket, f"{condition} and {tickets.is_undecided(ticket)}", granted=True
        )
    yield live.modify_at(
        f"/cib/configuration[{condition} and {tickets.is_granted(ticket)}]", change
    )


def _describe_attributes(entry: Element, values: dict[str, str]) -> Element:
    """Return the change of a node's entry, with the ids that crm_attribute uses."""
    node, default = Element("node", id=entry.attrib["id"]), f"nodes-{entry.get('id')}"
    for name, value in values.items():
        held = entry.find(f"instance_attributes/nvpair[@name='{name}']/..")
        pair = entry.find(f"instance_attributes/nvpair[@name='{name}']")
        owner = SubElement(
            node, "instance_attributes", id=default if held is None else held.attrib["id"]
        )
        identity = f"{default}-{name}" if pair is None else pair.attrib["id"]
        SubElement(owner, "nvpair", id=identity, name=name, value=value)
    return node


def _describe_ban(name: str, resource: str, required: dict[str, str]) -> Element:
    """Return a constraint against the nodes that lack one of these attributes."""
    location = Element("rsc_location", id=name, rsc=resource)
    rule = SubElement(location, "rule", {"boolean-op": "or"}, id=name + _RULE, score="-INFINITY")
    for number, (attribute, value) in enumerate(required.items()):
        term = {"attribute": attribute, "operation": "ne", "value": value}
        SubElement(rule, "expression", term, id=f"{name}_{number}")
    return location
