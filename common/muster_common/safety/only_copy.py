"""The hold that keeps a service on the node with the only copy of its data (ADR 100). Pure.

A hold is a location constraint, so Pacemaker enforces it without muster. It bans every node that
lacks an attribute of the holder. That attribute goes when the node is removed, so the hold outlasts
its node, and a replacement with the same name does not pass for it.

While the service runs, what it runs with, such as its store, gets an *anchor* to the same node.
Otherwise the failure of another service could take that away, and so stop this one.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from copy import deepcopy
from typing import NamedTuple
from urllib.parse import quote, unquote
from xml.etree.ElementTree import Element, SubElement

from muster_common.messages.message import Problem
from muster_common.messages.stores import local_data as messages
from muster_common.model.placement import Ban
from muster_common.model.reports.local_data import OF_MOUNTS, Cause, LocalData
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import ONLY_COPY, RELEASED
from muster_common.pacemaker.cib_reader import pairs
from muster_common.safety import local_data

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
    """

    resource: str
    node: str
    directories: tuple[str, ...] = ()
    is_lost: bool = False
    anchored: frozenset[str] = frozenset()

    @property
    def constraint(self) -> str:
        """The id of its constraint."""
        return f"{ONLY_COPY}{self.resource}-on-{self.node}"

    @property
    def anchors(self) -> dict[str, str]:
        """The resources in `anchored`, by the ids of their constraints."""
        return {f"{self.constraint}{_ANCHOR}{each}": each for each in sorted(self.anchored)}

    @property
    def value(self) -> str:
        """That of the node's attribute."""
        return ":".join(quote(each, errors="surrogateescape") for each in self.directories)


def read(cib: Element) -> tuple[Hold, ...]:
    """Return the holds in a CIB."""
    holds = []
    for each in cib.iterfind(_LOCATIONS):
        resource = each.get("rsc", "")
        if node := _parse_node(each.get("id", ""), resource):
            term = each.find(f"rule/expression[@attribute='{ONLY_COPY}{resource}']")
            value = "" if term is None else term.get("value", "")
            directories = tuple(unquote(x, errors="surrogateescape") for x in value.split(":"))
            is_lost = _read_attributes(cib, node).get(ONLY_COPY + resource) != value
            parts = (name.partition(_ANCHOR)[::2] for name in _list_anchors(cib))
            anchored = frozenset(name for owner, name in parts if owner == each.get("id"))
            holds.append(Hold(resource, node, directories, is_lost, anchored))
    return tuple(holds)


def of_bans(bans: Collection[Ban], nodes: Collection[str]) -> list[Hold]:
    """Return the holds that crm_mon shows, without their directories."""
    banned = {(each.id.removesuffix(_RULE), each.resource, each.node) for each in bans}
    named = {(resource, _parse_node(name, resource)) for name, resource, _ in banned}
    holds = (Hold(resource, node) for resource, node in sorted(named) if node)
    return [
        x._replace(is_lost=x.node not in nodes or (x.constraint, x.resource, x.node) in banned)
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
            wanted = Hold(resource, node, directories)
            if is_running(cib, wanted):
                wanted = wanted._replace(anchored=_list_needed(cib, resource, node))
            # A second hold would leave the service no node at all.
            if present in ([], [own]) and not _covers(own, wanted):
                yield from _place(cib, wanted, reasons, release)
        elif own is not None:
            # A stop changes some errors into others, and that must not start a failover.
            if not errors or is_running(cib, own):
                yield from delete(own)
        elif ONLY_COPY + resource in attributes:
            yield live.set_attribute(node, ONLY_COPY + resource, None)
        if release:
            path = f"nodes/node[@uname='{node}']/*/nvpair[@name='{RELEASED}{resource}']"
            yield live.delete_at(f"/cib/configuration/{path}[@value='{release}']")


def list_answered(cib: Element, is_declared: Callable[[str, str], bool]) -> list[Hold]:
    """Return the holds of absent nodes whose directories the spec now declares as local."""
    reasons = [*filter(holds_failover, local_data.read(cib))]

    def is_answered(hold: Hold) -> bool:
        later = (x.directory for x in reasons if (x.node, x.resource) == (hold.node, hold.resource))
        return all(is_declared(hold.resource, each) for each in (*hold.directories, *later))

    return [x for x in read(cib) if not _is_present(cib, x) and is_answered(x)]


def release(cib: Element, holds: Iterable[Hold], now: float) -> Iterator[live.Command]:
    """Yield the commands that end holds, because an administrator accepts the loss."""
    for hold in holds:
        last = _find_last_operations(cib, hold.resource).get(hold.node)
        if last is not None and not hold.is_lost:  # or its supervisor would restore the hold
            value = f"{last.get('last-rc-change', '0')} {now:.0f}"
            yield live.set_attribute(hold.node, RELEASED + hold.resource, value)
        yield from delete(hold)


def delete(hold: Hold) -> Iterator[live.Command]:
    """Yield the commands that delete the constraints of a hold."""
    return map(live.delete_location, (*hold.anchors, hold.constraint))


def list_needless_anchors(cib: Element) -> list[str]:
    """Return the ids of the anchors that protect no service, and would only delay others."""
    active = (x for x in read(cib) if _is_present(cib, x) and not _has_stopped(cib, x))
    needs = (x._replace(anchored=_list_primaries(cib, x.resource)) for x in active)
    return sorted({*_list_anchors(cib)} - {name for each in needs for name in each.anchors})


def describe_move(hold: Hold) -> Problem:
    """Return why a service must not be moved."""
    directory = messages.printable(", ".join(hold.directories))
    return messages.ONLY_COPY(
        node=hold.node, resource=hold.resource, directory=directory, command=f"move {hold.resource}"
    )


def without(cib: Element, holds: Iterable[Hold]) -> Element:
    """Return a copy of a CIB in which these holds are released."""
    changed, names = deepcopy(cib), {x for each in holds for x in (each.constraint, *each.anchors)}
    for section in changed.iterfind("configuration/constraints"):
        section[:] = [each for each in section if each.get("id") not in names]
    return changed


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


def _covers(own: Hold | None, wanted: Hold) -> bool:
    if own is None:
        return False
    return own.directories == wanted.directories and own.anchored >= wanted.anchored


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
    """Yield one atomic write, so that status never shows a reason without its hold."""
    entry = cib.find(f"configuration/nodes/node[@uname='{hold.node}']")
    if entry is None or not _has_served_last(cib, hold):
        return
    values = {ONLY_COPY + hold.resource: hold.value, **{x.name: x.value for x in reasons}}
    change = Element("configuration")
    SubElement(change, "nodes").append(_describe_attributes(entry, values))
    constraints = SubElement(change, "constraints")
    own = {"#uname": hold.node}
    files = {ONLY_COPY + hold.resource: hold.value}
    constraints.append(_describe_ban(hold.constraint, hold.resource, own | files))
    constraints.extend([_describe_ban(name, each, own) for name, each in hold.anchors.items()])
    last = f"//lrm_rsc_op[@id='{hold.resource}_last_0']"
    key = _find_last_operations(cib, hold.resource)[hold.node].get("transition-magic")
    # The service has not moved since the read, and nobody has released it.
    conditions = (
        f"../status/node_state[@uname='{hold.node}']{last}[@transition-magic='{key}']",
        f"not(../status/node_state[@uname!='{hold.node}']{last}{_ACTIVE}[@operation!='monitor'])",
        f"not(nodes/node[@uname='{hold.node}']/*/nvpair"
        f"[@name='{RELEASED}{hold.resource}'][@value!='{release}'])",
    )
    yield live.modify_at(f"/cib/configuration[{' and '.join(conditions)}]", change)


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
