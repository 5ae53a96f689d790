"""Finds the constraints that pcs or Pacemaker would reject."""

from collections import Counter
from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.tables import constraints as messages
from muster_common.messages.tables.common import PATTERN_INVALID
from muster_spec.cib.pcs import pattern_of
from muster_spec.cib.rules import is_rule, rule_words
from muster_spec.spec import contradictions
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Colocation, Constraint, Location, Order, Ticket
from muster_spec.spec.sections.values import PATTERN
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at
from muster_spec.tables.constraints.relations import (
    all_constraints,
    meaning,
    of_addresses,
    of_data,
    roles_of,
)
from muster_spec.tables.resource_ids import address_resources


def validate_constraints(spec: Spec) -> Iterator[Problem]:
    """Yield all problems; contradictions only once each constraint is individually valid."""
    found = list(_invalid(spec))
    yield from found
    if not found:
        several = {*resource_ids.clones(spec).values(), *(bundle.id for bundle in spec.bundle)}
        everywhere = {name for name, own in resource_ids.cib_ids(spec).items() if own in several}
        listed = [each for _, each in all_constraints(spec)]
        members = resource_ids.members_of(spec)
        yield from at("constraint", *contradictions.validate(listed, members, everywhere))


def keyed(spec: Spec) -> Iterator[tuple[str, str, Constraint]]:
    """Yield each constraint with its spec key and its id."""
    implied = sum(1 for _ in of_addresses(spec))
    for_data = {*of_data(spec)}
    for index, (name, each) in enumerate(all_constraints(spec), -implied):
        other = "resource" if each in for_data else "address"
        yield f"constraint.{index}" if 0 <= index < len(spec.constraint) else other, name, each


def _invalid(spec: Spec) -> Iterator[Problem]:
    names = resource_ids.cib_ids(spec)
    unpromotable = names.keys() - resource_ids.promotable(spec)
    for index, address in enumerate(spec.address):
        if address.with_ is None and address.with_role != "Started":
            problem = messages.ADDRESS_ROLE_UNUSED(address=address_resources(address)[-1])
            yield from at(f"address.{index}.with-role", problem)
    groups = {resource.id: resource.group for resource in spec.resource if resource.group}
    seen: Counter[tuple[str, ...]] = Counter()
    for key, name, each in keyed(spec):
        where, roles = f"[[constraint]] {name}", roles_of(each)
        found = [
            messages.CONSTRAINT_RESOURCE_UNKNOWN(where=where, resource=resource)
            for resource in dict.fromkeys(resource for resource, _ in roles)
            if resource not in names
        ]
        found += (
            messages.CONSTRAINT_ROLE_WITHOUT_CLONE(where=where, resource=resource, role=role)
            for resource, role in roles
            if role in {"Promoted", "Unpromoted"} and resource in unpromotable
        )
        found += (*_incomplete(each, where), *_with_itself(each, where, names, groups))
        seen[meaning(each)] += 1
        if seen[meaning(each)] == 2:
            found.append(messages.CONSTRAINT_TWICE(what=" ".join(meaning(each))))
        yield from at(key, *found)


def _incomplete(each: Constraint, where: str) -> Iterator[Problem]:
    """Yield the missing keys of a constraint, and those that exclude each other."""
    given: tuple[str | None, ...]
    if isinstance(each, Location):
        if (each.node is None) == (each.rule is None):
            yield messages.CONSTRAINT_KEYS(where=where, keys="node or rule")
        if each.rule is not None and not is_rule(rule_words(each.rule)):
            yield messages.CONSTRAINT_RULE_INVALID(where=where, rule=each.rule)
        if each.resource.startswith(PATTERN) and pattern_of(each.resource) is None:
            yield PATTERN_INVALID(where=where, pattern=each.resource)
        return
    match each:
        case Colocation():
            keys, given = "resource and with", (each.resource, each.with_)
        case Order():
            keys, given = "first and then", (each.first, each.then)
        case Ticket():
            keys, given = "resource", (each.resource,)
    if (None in given) if not each.sets else any(given):
        yield messages.CONSTRAINT_KEYS(where=where, keys=f"{keys}, or set")


def _with_itself(
    each: Constraint, where: str, names: dict[str, str], groups: dict[str, str]
) -> Iterator[Problem]:
    """Yield a problem if a constraint relates a resource to itself, or orders members of one group.

    pcs refuses the second. It takes an order of a clone with itself, over which Pacemaker's
    scheduler aborts (2.1.5).
    """
    match each:
        case Colocation():
            ends = [each.resource, each.with_]
        case Order():
            ends = [groups.get(end or "", end) for end in (each.first, each.then)]
        case _:
            return
    if each.sets:
        inside = groups if isinstance(each, Order) else {}
        ends = [inside.get(name, name) for held in each.sets for name in held.resources]
    counts = Counter(names.get(end, end) for end in ends if end is not None)
    for name, count in counts.items():
        if count > 1:
            yield messages.CONSTRAINT_WITH_ITSELF(where=where, resource=name)
