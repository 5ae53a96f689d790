"""The hold that keeps a service on the node with the only copy of its data (ADR 100). Pure.

A hold is a location constraint, so Pacemaker enforces it without muster. It bans every node that
lacks an attribute of the holder. That attribute goes when the node is removed, so the hold outlasts
its node, and a replacement with the same name does not pass for it.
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

GRACE = 300.0  # seconds in which a released service must begin to stop
# After a restart, the same node would lack these files too.
_FUTILE = (OF_MOUNTS - {Cause.OWN_VIEW}) | {Cause.LEFT_BEHIND}
_RULE = "_rule"  # crm_mon may show the rule's id; no host name ends like this
_ACTIVE = "[@operation!='stop'][@rc-code='0' or @rc-code='193']"  # 193 is pending


class Hold(NamedTuple):
    """A service that may run only on one node.

    Attributes:
        directories: what it keeps there.
        is_lost: the node has been removed; another may have its name now.
    """

    resource: str
    node: str
    directories: tuple[str, ...] = ()
    is_lost: bool = False

    @property
    def constraint(self) -> str:
        """The id of its constraint."""
        return f"{ONLY_COPY}{self.resource}-on-{self.node}"

    @property
    def value(self) -> str:
        """That of the node's attribute."""
        return ":".join(quote(each, errors="surrogateescape") for each in self.directories)


def read(cib: Element) -> tuple[Hold, ...]:
    """Return the holds in a CIB."""
    holds = []
    for each in cib.iterfind("configuration/constraints/rsc_location"):
        resource = each.get("rsc", "")
        if node := _parse_node(each.get("id", ""), resource):
            term = each.find(f"rule/expression[@attribute='{ONLY_COPY}{resource}']")
            value = "" if term is None else term.get("value", "")
            directories = tuple(unquote(x, errors="surrogateescape") for x in value.split(":"))
            is_lost = _read_attributes(cib, node).get(ONLY_COPY + resource) != value
            holds.append(Hold(resource, node, directories, is_lost))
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
            wanted = Hold(resource, node, tuple(sorted({each.directory for each in reasons})))
            # A second hold would leave the service no node at all.
            if present in ([], [own]) and own != wanted:
                yield from _place(cib, wanted, reasons, release)
        elif own is not None:
            # A stop changes some errors into others, and that must not start a failover.
            if not errors or is_running(cib, own):
                yield live.delete_location(own.constraint)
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
        yield live.delete_location(hold.constraint)


def describe_move(hold: Hold) -> Problem:
    """Return why a service must not be moved."""
    directory = messages.printable(", ".join(hold.directories))
    return messages.ONLY_COPY(
        node=hold.node, resource=hold.resource, directory=directory, command=f"move {hold.resource}"
    )


def without(cib: Element, holds: Iterable[Hold]) -> Element:
    """Return a copy of a CIB in which these holds are released."""
    changed, names = deepcopy(cib), {each.constraint for each in holds}
    for section in changed.iterfind("configuration/constraints"):
        section[:] = [each for each in section if each.get("id") not in names]
    return changed


def _parse_node(constraint: str, resource: str) -> str:
    prefix = Hold(resource, "").constraint
    return constraint.removeprefix(prefix) if constraint.startswith(prefix) else ""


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
    SubElement(change, "constraints").append(_describe_constraint(hold))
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


def _describe_constraint(hold: Hold) -> Element:
    name = hold.constraint
    location = Element("rsc_location", id=name, rsc=hold.resource)
    rule = SubElement(location, "rule", {"boolean-op": "or"}, id=name + _RULE, score="-INFINITY")
    terms = {"node": ("#uname", hold.node), "files": (ONLY_COPY + hold.resource, hold.value)}
    for part, (attribute, value) in terms.items():
        term = {"attribute": attribute, "operation": "ne", "value": value}
        SubElement(rule, "expression", term, id=f"{name}_{part}")
    return location
