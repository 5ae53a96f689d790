"""What a CIB's configuration says about the failures of each resource.

Pacemaker has no tool that prints the options in force for an operation. Where a rule cannot be
evaluated here, its set counts as applying, which can only prevent a retry or a drill's kill.
"""

import re
from collections.abc import Iterable, Iterator
from xml.etree.ElementTree import Element

from muster_common.pacemaker.values import is_false
from muster_common.text import durations

_SETS = ("meta_attributes", "instance_attributes")
_RESOURCES = {"primitive", "group", "clone", "master", "bundle"}
_BUNDLE_PART = re.compile(r"(.+?)(-(docker|podman|rkt)-\d+|-ip-[\w.:]+|-\d+)")
_REFERENCES = ("rsc", "with-rsc", "first", "then")


class Configuration:
    """Lookups by the name that a resource has in the status section."""

    def __init__(self, cib: Element) -> None:
        self._root = next(cib.iterfind("configuration"), Element("configuration"))
        self._by_id = {each.get("id", ""): each for each in self._root.iter()}
        self._lineages = dict(_lineages(self._root.iterfind("resources/*"), ()))
        self._components = self._find_components()

    def is_known(self, name: str) -> bool:
        """Return False for a resource that was deleted; Pacemaker clears its failures."""
        return bool(self._lineage(name))

    def container(self, name: str) -> str:
        """Return the resource for which this one's failures count: its `container`, or itself."""
        named = (v for each in self._lineage(name)[:1] for v in self._values(each, "container"))
        return next(filter(self.is_known, named), name)

    def has_own_timeout(self, name: str) -> bool:
        """Return True if the owner has decided when its failures expire, even if that is never."""
        lineage = self._lineage(name)
        defaults = self._defaults("rsc_defaults", "failure-timeout", name, None)
        return any(defaults) or any(
            any(self._values(each, option))
            for each in lineage
            for option in ("failure-timeout", "reconnect_interval")  # the latter of a remote node
        )

    def on_fail(self, name: str, action: str, interval: int) -> frozenset[str]:
        """Return the values of `on-fail` that may apply to an operation; `interval` is in ms."""
        own = [each for each in self._operations(name, action) if _interval(each) == interval]
        values = [value for each in own for value in self._option(each, "on-fail")]
        inherited = self._defaults("op_defaults", "on-fail", name, (action, interval))
        return frozenset(value.lower() for value in values or inherited)

    def on_failed_monitor(self, name: str) -> frozenset[str]:
        """Return the values of `on-fail` that may apply to its recurring monitors."""
        intervals = filter(None, map(_interval, self._operations(name, "monitor")))
        return frozenset[str]().union(*(self.on_fail(name, "monitor", each) for each in intervals))

    def is_monitored(self, name: str) -> bool:
        """Return True if it has a recurring monitor that is enabled."""
        return any(
            _interval(each) and not any(map(is_false, self._option(each, "enabled")))
            for each in self._operations(name, "monitor")
        )

    def monitor_cycle(self, name: str) -> float:
        """Return the seconds that its slowest monitor may need to detect a failure."""
        monitors = self._operations(name, "monitor")
        return max((_interval(op) + self._timeout(name, op) for op in monitors), default=0) / 1000

    def timeout(self, name: str, action: str) -> float:
        """Return the seconds that its start or stop may take; 0 if the CIB does not say."""
        operation = next(self._operations(name, action), Element("op", name=action))
        return self._timeout(name, operation) / 1000

    def _timeout(self, name: str, operation: Element) -> int:
        key = (operation.get("name", ""), _interval(operation))
        values = self._option(operation, "timeout") or self._defaults(
            "op_defaults", "timeout", name, key
        )
        return max((durations.milliseconds(each) or 0 for each in values), default=0)

    def component(self, name: str) -> str:
        """Return a label that resources share if one can affect the placement of the other."""
        lineage = self._lineage(name)
        return self._components.get(lineage[-1].get("id", ""), "") if lineage else ""

    def _lineage(self, name: str) -> tuple[Element, ...]:
        """Return a resource's element, its template, and the elements around it."""
        found = self._lineages.get(name.partition(":")[0], ())
        if not found and (part := _BUNDLE_PART.fullmatch(name)):
            return tuple(each for each in self._lineages.get(part[1], ()) if each.tag == "bundle")
        template = self._by_id.get(found[0].get("template", "?")) if found else None
        return found if template is None else (found[0], template, *found[1:])

    def _operations(self, name: str, action: str) -> Iterator[Element]:
        for holder in self._lineage(name):
            for operations in self._children(holder, "operations"):
                yield from (op for op in operations if op.get("name") == action)

    def _option(self, operation: Element, option: str) -> list[str]:
        return [*filter(None, [operation.get(option)]), *self._values(operation, option)]

    def _children(self, parent: Element, *tags: str) -> Iterator[Element]:
        children = (each for each in parent if each.tag in tags)
        return (self._by_id.get(each.get("id-ref", "?"), each) for each in children)

    def _values(self, holder: Element, option: str) -> Iterator[str]:
        for pairs in self._children(holder, *_SETS):
            yield from self._in_set(pairs, option)

    def _in_set(self, pairs: Element, option: str) -> Iterator[str]:
        named = (each for each in self._children(pairs, "nvpair") if each.get("name") == option)
        return (each.get("value", "") for each in named)

    def _defaults(
        self, section: str, option: str, name: str, operation: tuple[str, int] | None
    ) -> Iterator[str]:
        agent = next((each for each in self._lineage(name) if each.get("class")), None)
        for holder in self._root.iterfind(section):
            for pairs in self._children(holder, *_SETS):
                if all(_may_apply(r, agent, operation) for r in self._children(pairs, "rule")):
                    yield from self._in_set(pairs, option)

    def _find_components(self) -> dict[str, str]:
        """Return top-level resource -> label; nothing if all resources affect each other."""
        strategies = self._root.iterfind("crm_config//nvpair[@name='placement-strategy']")
        stickiness = [
            each.get("value", "")
            for each in self._root.iterfind(".//nvpair[@name='resource-stickiness']")
        ]
        # Capacities and load balancing connect resources that no constraint does.
        if any(each.get("value") != "default" for each in strategies):
            return {}
        if not stickiness or any(each.startswith(("0", "-")) for each in stickiness):
            return {}
        tops = {name: lineage[-1].get("id", "") for name, lineage in self._lineages.items()}
        members = {top: {top} for top in tops.values()}
        for names in self._relations():
            if not names <= tops.keys():
                return {}  # a tag or a template
            joined = set[str]().union(*(members[tops[name]] for name in names))
            members |= dict.fromkeys(joined, joined)
        return {top: min(joined) for top, joined in members.items()}

    def _relations(self) -> Iterator[set[str]]:
        for each in self._root.iterfind("constraints/*"):
            if each.tag in {"rsc_colocation", "rsc_order"}:
                names = {each.get(key, "") for key in _REFERENCES}
                yield names.union(ref.get("id", "") for ref in each.iter("resource_ref")) - {""}
        yield from ({name, self.container(name)} for name in self._lineages)


def _lineages(
    elements: Iterable[Element], around: tuple[Element, ...]
) -> Iterator[tuple[str, tuple[Element, ...]]]:
    for each in elements:
        if each.tag in _RESOURCES:
            yield each.get("id", ""), (each, *around)
            yield from _lineages(each, (each, *around))


def _interval(operation: Element) -> int:
    return durations.milliseconds(operation.get("interval", "0")) or 0


def _may_apply(rule: Element, agent: Element | None, operation: tuple[str, int] | None) -> bool:
    """Return False only if a rule certainly selects other agents or operations."""
    if rule.tag == "rsc_expression" and agent is not None:
        return all(rule.get(k) in {None, agent.get(k)} for k in ("class", "provider", "type"))
    if rule.tag == "op_expression" and operation is not None:
        interval = _interval(rule) if rule.get("interval") else operation[1]
        return (rule.get("name"), interval) == operation
    results = [_may_apply(each, agent, operation) for each in rule] if rule.tag == "rule" else []
    return any(results) if rule.get("boolean-op") == "or" else all(results)
