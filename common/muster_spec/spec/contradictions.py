"""Detects constraints that contradict each other.

pcs and crm_verify accept them. Pacemaker's scheduler then either never starts some of their
resources, so that founders would wait indefinitely, or honours one constraint and violates the
other (2.1.5).
"""

from collections.abc import Collection, Iterator, Mapping
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise, product

from muster_common.messages.message import Problem
from muster_common.messages.tables.constraints import CONSTRAINTS_APART, CONSTRAINTS_IN_CIRCLE
from muster_spec.spec.sections.constraints import Colocation, Constraint, Order, ResourceSet

_INFINITY = 1_000_000  # Pacemaker's own
_BEGINS = frozenset({"start", "promote"})

Pair = tuple[str, str]


def validate(
    wanted: Collection[Constraint],
    members: Mapping[str, Collection[str]],
    everywhere: Collection[str],
) -> Iterator[Problem]:
    """Yield the contradictions.

    Args:
        wanted: all constraints.
        members: group or clone -> its resources, in start order.
        everywhere: the resources that run on several nodes, and so can be colocated with resources
            that are kept apart.
    """
    if circle := _circle([each for each in wanted if isinstance(each, Order)], members):
        yield CONSTRAINTS_IN_CIRCLE(resources=" -> ".join(circle))
    colocations = [each for each in wanted if isinstance(each, Colocation)]
    for one, other in _apart_and_together(colocations, members, everywhere):
        yield CONSTRAINTS_APART(one=one, other=other)


def _circle(orders: Collection[Order], members: Mapping[str, Collection[str]]) -> tuple[str, ...]:
    """Return resources of which each starts only after the one before it, empty without any.

    Orders of every kind count: the scheduler starts nothing in a circle of `Optional` ones or of
    `Serialize` either (crm_simulate 2.1.5).
    """
    before = TopologicalSorter[Pair]()
    for held in members.values():
        for one, other in pairwise(held):
            before.add((other, "start"), (one, "start"))
    for each in orders:
        for (first, action), (then, next_action) in _steps(each):
            for one, other in product(members.get(first, (first,)), members.get(then, (then,))):
                for name in {one, other}:
                    before.add((name, "promote"), (name, "start"))
                if one != other and {action, next_action} <= _BEGINS:
                    before.add((other, next_action), (one, action))
    try:
        before.prepare()
    except CycleError as found:
        return tuple(dict.fromkeys(name for name, _ in found.args[1]))
    return ()


def _steps(order: Order) -> Iterator[tuple[Pair, Pair]]:
    """Yield what an order has one after the other: resources, each with its action."""
    if order.first is not None and order.then is not None:
        yield (order.first, order.first_action), (order.then, order.then_action)
    actions = {name: held.action or "start" for held in order.sets for name in held.resources}
    for one, other in _neighbours(order.sets):
        yield (one, actions[one]), (other, actions[other])


def _neighbours(sets: tuple[ResourceSet, ...]) -> Iterator[Pair]:
    """Yield the pairs that sets are about: within each set, and between it and the next one."""
    for held in sets:
        if held.sequential:
            yield from pairwise(held.resources)
    for one, other in pairwise(sets):
        last = one.resources[-1:] if one.sequential else one.resources
        yield from product(last, other.resources[:1] if other.sequential else other.resources)


def _apart_and_together(
    colocations: Collection[Colocation],
    members: Mapping[str, Collection[str]],
    everywhere: Collection[str],
) -> Iterator[Pair]:
    """Yield two resources that must be on one node, and must not."""
    place: dict[str, str] = {name: group for group, held in members.items() for name in held}
    apart: list[Pair] = []
    for each in colocations:
        if "Stopped" in {each.role, each.with_role, *(held.role for held in each.sets)}:
            continue
        pairs = [*_neighbours(each.sets)]
        if each.resource is not None and each.with_ is not None:
            pairs.append((each.resource, each.with_))
        for one, other in pairs:
            if {one, other} & {*everywhere}:
                continue
            if each.score in {"-INFINITY", -_INFINITY}:
                apart.append((one, other))
            elif each.score in {"INFINITY", _INFINITY}:
                here, there = place.get(one, one), place.get(other, other)
                place |= {
                    name: here for name, at in [*place.items(), (there, there)] if at == there
                }
    yield from (
        (one, other) for one, other in apart if place.get(one, one) == place.get(other, other)
    )
