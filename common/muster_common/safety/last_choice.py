"""Makes a member that EC2 is stopping the last choice for services. Pure.

A negative score would exclude the node, so constraints add a positive one to all others. Their
rules test the node's transient attribute: once that is gone, they favor no node. PostgreSQL's
agent lowers its promotion scores instead, and no constraint overrules any agent's scores.
"""

import hashlib
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement

from muster_common.model.placement import INFINITY
from muster_common.pacemaker import cib_reader, replica_configuration
from muster_common.pacemaker.attributes import STOP_PENDING
from muster_common.pacemaker.transition import Action
from muster_common.pacemaker.values import is_false
from muster_common.replicas.count import parse_score
from muster_common.safety import local_data, moves

_CONSTRAINTS = "configuration/constraints"
_BONUS = 10_000  # above the usual stickiness and preferences, and below a move's INFINITY
_TOTAL = (
    INFINITY // 2
)  # colocations add the bonuses up; at INFINITY, stickiness would count no more
_WEAK = 1000  # a colocation up to this score passes on at most a thousandth of a bonus
_RESOURCES = frozenset({"primitive", "group", "clone", "bundle"})
_ANY_NODE = ""


def list_marked(cib: Element) -> frozenset[str]:
    """Return the members whose stop is pending."""
    mark = f"transient_attributes/instance_attributes/nvpair[@name='{STOP_PENDING}']"
    return frozenset(
        state.get("uname", "")
        for state in cib.iterfind("status/node_state")
        if any(pair.get("value") for pair in state.iterfind(mark))
    )


def list_written(cib: Element) -> frozenset[str]:
    """Return the ids of the constraints that `build` has made."""
    names = (each.get("id", "") for each in cib.iterfind(f"{_CONSTRAINTS}/rsc_location"))
    return frozenset(name for name in names if name.startswith(STOP_PENDING))


def build(cib: Element, marked: Collection[str]) -> dict[str, Element]:
    """Return the constraints for these members, by id. An id changes with the content."""
    layout, favored = _Layout(cib), dict[str, list[str]]()
    tied = {each.resource for each in local_data.read(cib) if each.node in marked}
    fixed = layout.find_tops(tied | replica_configuration.promotable(cib)) | layout.avoiding
    for top in cib.iterfind("configuration/resources/*") if marked else ():
        name = top.get("id", "")
        is_service = top.tag in {"primitive", "group"} and top.get("class") != "stonith"
        if is_service and fixed.isdisjoint(layout.companions[name]):
            for node in layout.list_allowed(layout.companions[name]):
                favored.setdefault(node, []).append(name)
    score = min(_BONUS, _TOTAL // max(len(layout.companions), 1))
    built = (_prefer(node, sorted(names), score) for node, names in sorted(favored.items()))
    return {each.attrib["id"]: each for each in built}


def with_constraints(cib: Element, constraints: Mapping[str, Element]) -> Element:
    """Return a copy of a CIB with these constraints in place of the written ones."""
    changed, written = deepcopy(cib), list_written(cib)
    for section in changed.iterfind(_CONSTRAINTS):
        section[:] = [*(x for x in section if x.get("id") not in written), *constraints.values()]
    return changed


def is_harmless(
    cib: Element,
    constraints: Mapping[str, Element],
    marked: Collection[str],
    pending: Callable[[Element], Sequence[Action]],
) -> bool:
    """Return True if the constraints would only take working services off these members.

    Args:
        cib: the live one.
        constraints: from `build`.
        marked: the members whose stop is pending.
        pending: returns the actions of a CIB's next transition.
    """
    before, after = pending(with_constraints(cib, {})), pending(with_constraints(cib, constraints))
    # What Pacemaker recovers anyway may go elsewhere, but it must still go somewhere.
    recovered = _list_arriving(before)
    caused = [each for each in after if each not in before and each.resource not in recovered]
    return recovered <= _list_arriving(after) and all(
        moves.only_follow([x for x in caused if x.node == node or x.node not in marked], node)
        for node in marked
    )


def _list_arriving(actions: Sequence[Action]) -> set[str]:
    return {each.resource for each in actions if each.action not in {"stop", "demote", "fence"}}


def _prefer(node: str, resources: Sequence[str], score: int) -> Element:
    # Unlike a reference, a pattern does not keep anybody from deleting a resource.
    pattern = f"^({'|'.join(resources)})$".replace(".", "[.]")
    name = f"{STOP_PENDING}-{hashlib.sha256(f'{node} {pattern} {score}'.encode()).hexdigest()[:8]}"
    location = Element("rsc_location", {"id": name, "rsc-pattern": pattern})
    rule = SubElement(location, "rule", id=f"{name}-rule", score=str(score))
    terms = [{"attribute": STOP_PENDING, "operation": "not_defined"}]
    terms += [{"attribute": "#uname", "operation": "eq", "value": node}] if node else []
    for number, term in enumerate(terms):
        SubElement(rule, "expression", term, id=f"{name}-{number}")
    return location


class _Layout:
    """The owner's constraints, by top-level resource.

    Attributes:
        companions: the resources that each is placed with, and itself.
        avoiding: those that must stay away from another. Pacemaker subtracts their scores from the
            other's, so their bonus would drive that one onto the marked node.
    """

    def __init__(self, cib: Element) -> None:
        self._cib = cib
        self._tops = {
            part.get("id", ""): top.get("id", "")
            for top in cib.iterfind("configuration/resources/*")
            for part in top.iter()
            if part.tag in _RESOURCES
        }
        self.companions = {name: {name} for name in self._tops.values()}
        self.avoiding: set[str] = set()
        for each in cib.iterfind(f"{_CONSTRAINTS}/rsc_colocation"):
            scores = [parse_score(x.get("score")) or 0 for x in each.iter() if x.get("score")]
            ends = self._find_named(each, "rsc", "with-rsc")
            if min(scores, default=0) < -_WEAK:
                self.avoiding |= self._find_named(each, "rsc")
            if max(scores, default=INFINITY) > _WEAK:
                joined = set[str]().union(*(self.companions[name] for name in ends))
                self.companions |= dict.fromkeys(joined, joined)

    def find_tops(self, names: Collection[str]) -> set[str]:
        """Return the top-level resources that have these ids in them."""
        return {self._tops[name] for name in names if name in self._tops}

    def list_allowed(self, resources: Collection[str]) -> Collection[str]:
        """Return the nodes on which a bonus lifts no exclusion of these resources.

        It would do that with a finite negative score, and in an opt-in cluster.
        """
        nodes = set(cib_reader.node_names(self._cib))
        if {"progressive", "custom"} & {*self._read_property("node-health-strategy")}:
            return ()
        shunned = set(self._list_shunned(resources))
        if _ANY_NODE in shunned:
            return ()
        if not any(map(is_false, self._read_property("symmetric-cluster"))):
            return nodes - shunned if shunned else (_ANY_NODE,)
        for name in resources:
            own = self._cib.iterfind(f"{_CONSTRAINTS}/rsc_location[@rsc='{name}']")
            nodes &= {each.get("node", "") for each in own}
        return nodes - shunned

    def _list_shunned(self, resources: Collection[str]) -> Iterator[str]:
        for each in self._cib.iterfind(f"{_CONSTRAINTS}/rsc_location"):
            is_against = any(
                x.get("score-attribute") or -INFINITY < (parse_score(x.get("score")) or 0) < 0
                for x in each.iter()
            )
            named = self.companions if each.get("rsc-pattern") else self._find_named(each, "rsc")
            if is_against and any(name in named for name in resources):
                yield each.get("node", _ANY_NODE)

    def _find_named(self, constraint: Element, *keys: str) -> set[str]:
        """Return the resources of a constraint; all of them if it names a tag or a template."""
        names = {constraint.get(key, "") for key in keys} - {""}
        names |= {each.get("id", "") for each in constraint.iter("resource_ref")}
        return self.find_tops(names) if names <= self._tops.keys() else set(self.companions)

    def _read_property(self, name: str) -> list[str]:
        return cib_reader.possible_values(self._cib, cib_reader.PROPERTIES, name)
