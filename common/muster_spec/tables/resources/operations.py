"""Exports the operations of a resource or fence device.

pcs adds the agent's default operations for every action that the spec does not name, so those are
left out. If the cluster lacks one of them, the spec lists all, with `default_operations = false`.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from xml.etree.ElementTree import Element

from muster_common.pacemaker.cib_reader import plain
from muster_common.pacemaker.values import normalize_role
from muster_spec.cib.operations import LEVEL
from muster_spec.cib.pcs import scalar
from muster_spec.cib.tracked import Fragment, Read, Reading, read_pairs, refused
from muster_spec.tables.live import Recommended
from muster_spec.tables.resources.agent_checks import OPERATION_OPTIONS

# The values that pcs accepts; Pacemaker allows more spellings.
_VALUES = {
    "on-fail": {
        "ignore",
        "block",
        "demote",
        "stop",
        "restart",
        "standby",
        "fence",
        "restart-container",
    },
    "role": {"Started", "Stopped", "Promoted", "Unpromoted"},
    "enabled": {"true", "false", "0", "1"},
    "record-pending": {"true", "false", "0", "1"},
}


def exported_operations(
    primitive: Element, defaults: Recommended, actions: Collection[str] | None, implied: Reading
) -> Fragment:
    """Return `operations` and `default_operations`.

    Args:
        primitive: the resource.
        defaults: what it gets for an action that the spec does not name.
        actions: those that its agent has, None if unknown.
        implied: gets the marks of the operations that need no key.
    """
    given = by_action(primitive, actions)
    usable = {name for name, reads in given.items() if not all(each.refused for each in reads)}
    complete = defaults.keys() <= usable
    found: Fragment = {}
    for name, reads in given.items():
        if complete and are_alike(name, reads, defaults.get(name, ())):
            implied.imply(*reads)
        else:
            found[name] = reads[0] if len(reads) == 1 or name not in usable else reads
    return {"operations": found, "default_operations": complete}


def by_action(primitive: Element, actions: Collection[str] | None = None) -> dict[str, list[Read]]:
    """Return a resource's operations, each as its options."""
    found: dict[str, list[Read]] = {}
    for op in primitive.iterfind("operations/op"):
        found.setdefault(op.get("name", ""), []).append(_operation(op, actions))
    return found


def _operation(op: Element, actions: Collection[str] | None) -> Read:
    reading = Reading()
    action = reading.get(op, "name")
    if actions is not None and action not in {*actions, "monitor"}:
        return refused(op, f"the agent has no action {action}")
    given = {name: reading.get(op, name) for name in op.attrib if name in OPERATION_OPTIONS}
    level = read_pairs(op, "instance_attributes").get(LEVEL)
    given |= {LEVEL: scalar(reading.required(level))} if level else {}
    options = shortest(action, given)
    for name, allowed in _VALUES.items():
        if name in options and options[name] not in allowed:
            return refused(op, f"pcs refuses {name}={options[name]}")
    if {"start-delay", "interval-origin"} <= options.keys():
        return refused(op, "pcs refuses start-delay with interval-origin")
    # pcs refuses an operation without any option.
    options = options or {"interval": given.get("interval") or "0s"}
    return reading.whole(op, {name: plain(value) for name, value in options.items()})


def shortest(action: str, given: Mapping[str, str]) -> dict[str, str]:
    """Return the options of an `<op>` or an agent's `<action>`, without the default interval."""
    options = {name: value for name, value in given.items() if name not in {"id", "name"} and value}
    if "role" in options:
        options["role"] = normalize_role(options["role"])
    if (depth := options.pop("depth", "0")) != "0":
        options[LEVEL] = depth
    if options.get("interval") in ({"60s"} if action == "monitor" else {"0", "0s"}):
        del options["interval"]
    return options


def are_alike(action: str, reads: Collection[Read], usual: Iterable[Mapping[str, str]]) -> bool:
    """Return True if the operations of one action are exactly the usual ones."""

    def counted(operations: Iterable[Mapping[str, str]]) -> Counter[object]:
        return Counter(frozenset(shortest(action, each).items()) for each in operations)

    if any(each.refused for each in reads):
        return False
    live = ({name: scalar(value) for name, value in each.value.items()} for each in reads)
    return counted(live) == counted(usual)
