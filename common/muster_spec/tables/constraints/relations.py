"""All constraints of a spec, including implied ones, and the dependencies that they create.

Every constraint gets an id, by which a plan finds it again.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Set
from dataclasses import dataclass, replace
from itertools import pairwise

from muster_common.postgresql.options import AGENT as POSTGRESQL
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AnyAddress
from muster_spec.spec.sections.constraints import (
    Action,
    Colocation,
    Constraint,
    Location,
    Order,
    Ticket,
)
from muster_spec.spec.sections.values import PATTERN
from muster_spec.tables.addresses import base
from muster_spec.tables.data import constraints as data_constraints
from muster_spec.tables.resource_ids import address_resources, members_of
from muster_spec.tables.resources import services


def all_constraints(spec: Spec) -> Iterator[tuple[str, Constraint]]:
    """Yield each constraint with its id: `[[address]] with`, the spec's own, then implied ones."""
    used: Counter[str] = Counter()
    for each in (*of_addresses(spec), *spec.constraint, *base.start_bans(spec), *of_data(spec)):
        words = meaning(each)
        if isinstance(each, Location) and each.rule is not None:
            words = (each.type, each.resource, "rule")
        if isinstance(each, Location) and each.resource.startswith(PATTERN):
            words = (each.type, "pattern", *words[2:])
        name = each.id or "-".join(word for word in words if word != "Started")
        used[name] += 1
        yield (name if used[name] == 1 or each.id else f"{name}-{used[name]}"), each


def of_addresses(spec: Spec) -> Iterator[Constraint]:
    """Yield the constraints that keep a group of addresses with another resource."""
    for group, other, role in dict.fromkeys(
        (address.group, address.with_, address.with_role) for address in spec.address
    ):
        if other is not None:
            yield Colocation("colocation", group, with_=other, with_role=role)
            action: Action = "promote" if role == "Promoted" else "start"
            order = Order("order", other, action, group)
            is_kept = action == "promote" and _outlasts_promotion(spec, group, other)
            yield replace(order, kind="Optional") if is_kept else order


def _outlasts_promotion(spec: Spec, group: str, database: str) -> bool:
    """Return True if a group may keep running while its node's database is promoted again.

    Pacemaker does that after an interrupted reload, so new settings would restart the addresses.
    """
    is_own = any((each.id, each.agent) == (database, POSTGRESQL) for each in spec.resource)
    return is_own and all(each.group != group for each in spec.resource)


def of_data(spec: Spec) -> Iterator[Constraint]:
    """Yield the constraints of the resources' `data`, except those that the spec spells out."""
    written = (*of_addresses(spec), *spec.constraint)
    for each in data_constraints.derived(spec, written):
        if not any(replace(one, id=None) == each for one in written):
            yield each


def meaning(each: Constraint) -> tuple[str, ...]:
    """Return the words by which pcs detects a duplicate; they also form the default id."""
    if not isinstance(each, Location) and each.sets:
        return (each.type, "set", *(name for held in each.sets for name in held.resources))
    match each:
        case Location():
            return (each.type, each.resource, each.node or each.rule or "", each.role or "Started")
        case Colocation():
            roles = (role for role in (each.role, each.with_role) if role != "Started")
            return (each.type, each.resource or "", each.with_ or "", *roles)
        case Order():
            actions = (each.first_action, each.then_action)
            told = () if actions == ("start", "start") else actions
            return (each.type, each.first or "", each.then or "", *told)
        case Ticket():
            return (each.type, each.ticket, each.resource or "", each.role)


def roles_of(each: Constraint) -> tuple[tuple[str, str], ...]:
    """Return the resources of a constraint, each with its role."""
    pairs: list[tuple[str | None, str | None]]
    match each:
        case Location():
            pairs = [(each.resource, each.role)] if not each.resource.startswith(PATTERN) else []
        case Colocation():
            pairs = [(each.resource, each.role), (each.with_, each.with_role)]
        case Order():
            roles = {"promote": "Promoted", "demote": "Promoted"}
            pairs = [(each.first, roles.get(each.first_action)), (each.then, None)]
            pairs[1] = (each.then, roles.get(each.then_action))
        case Ticket():
            pairs = [(each.resource, each.role)]
    if not isinstance(each, Location):
        pairs += [(name, held.role) for held in each.sets for name in held.resources]
    return tuple((name, role or "Started") for name, role in pairs if name is not None)


def needs(spec: Spec) -> dict[str, frozenset[str]]:
    """Return resource id -> the resources without which Pacemaker does not start it.

    Those before it in its group, and those of constraints that leave no choice.
    """
    together = [
        (each.resource, each.with_)
        for _, each in all_constraints(spec)
        if isinstance(each, Colocation) and each.score == "INFINITY"
    ]
    found = _behind(spec, [*together, *_ordered(spec)])
    for _, check in services.check_ids(spec):
        checked = check.removesuffix(services.CHECK_SUFFIX)
        found[check] = found.get(checked, frozenset()) | {checked}
    return found


@dataclass(frozen=True)
class Ties:
    """Which primitives must run on the same node.

    Attributes:
        follows: id -> those before it in its group, and those that it is colocated with.
        promoted: those that a colocation names in the promoted role.
        addresses: those of the addresses.
        fronted: the members of the addresses' groups.
    """

    follows: Mapping[str, frozenset[str]]
    promoted: frozenset[str]
    addresses: frozenset[str]
    fronted: frozenset[str]

    def around(self, ids: Set[str]) -> set[str]:
        """Return these ids with all that they follow, and all that follow them.

        A follower in the group of another address serves other clients.
        """
        leaders, followers = set(ids), set(ids)
        while more := {other for name in leaders for other in self.follows.get(name, ())} - leaders:
            leaders |= more
        free = {name: others for name, others in self.follows.items() if name not in self.fronted}
        while more := {name for name, others in free.items() if others & followers} - followers:
            followers |= more
        return leaders | followers


def find_ties(spec: Spec) -> Ties:
    """Return the ties of the groups, the mandatory colocations and the health checks."""
    members = members_of(spec)
    pairs: list[tuple[str | None, str | None]] = []
    promoted: set[str] = set()
    for _, each in all_constraints(spec):
        if isinstance(each, Colocation) and each.score in data_constraints.MANDATORY:
            roles = roles_of(each)
            links = [*pairwise(name for name, _ in roles)]
            pairs += [*links, *((other, name) for name, other in links if each.sets)]
            named = (name for name, role in roles if role == "Promoted")
            promoted.update(member for name in named for member in members.get(name, [name]))
    follows = _behind(spec, pairs)
    for _, check in services.check_ids(spec):
        follows[check] = frozenset({check.removesuffix(services.CHECK_SUFFIX)})
    return Ties(
        follows,
        frozenset(promoted),
        frozenset(name for address in spec.address for name in address_resources(address)),
        frozenset(name for address in spec.address for name in members[address.group]),
    )


def started_before(spec: Spec) -> dict[str, frozenset[str]]:
    """Return resource id -> the resources that Pacemaker always starts before it on a node."""
    return _behind(spec, _ordered(spec))


def _ordered(spec: Spec) -> list[tuple[str | None, str | None]]:
    return [
        (each.then, each.first)
        for _, each in all_constraints(spec)
        if isinstance(each, Order)
        and each.kind == "Mandatory"
        and {each.first_action, each.then_action} <= {"start", "promote"}
    ]


def _behind(
    spec: Spec, pairs: Collection[tuple[str | None, str | None]]
) -> dict[str, frozenset[str]]:
    """Return resource id -> those before it in its group, and those of these pairs."""
    members = members_of(spec)
    found = {
        name: set(held[:place]) for held in members.values() for place, name in enumerate(held)
    }
    for one, other in pairs:
        if one is None or other is None:  # sets
            continue
        for name in members.get(one, [one]):
            found.setdefault(name, set()).update(members.get(other, [other]))
    return {name: frozenset(others) for name, others in found.items()}


def shortened(spec: Spec) -> Spec:
    """Return an equivalent spec in which addresses use `with` instead of constraints.

    Constraints that come from that are gone, and so are ids that a constraint would get anyway.
    """
    bare = {each: replace(each, id=None) for each in spec.constraint}
    for one in bare.values():
        if not isinstance(one, Colocation) or one.with_ is None:
            continue
        followed = replace(spec, address=tuple(_following(each, one) for each in spec.address))
        implied = {*of_addresses(followed)} - {*of_addresses(spec)}
        if implied and implied <= {*bare.values()}:
            kept = tuple(each for each in spec.constraint if bare[each] not in implied)
            spec = replace(followed, constraint=kept)
    unnamed = replace(spec, constraint=tuple(bare[each] for each in spec.constraint))
    usual = {each: name for name, each in all_constraints(unnamed)}
    kept = tuple(bare[c] if c.id == usual[bare[c]] else c for c in spec.constraint)
    return replace(spec, constraint=kept)


def _following(address: AnyAddress, colocation: Colocation) -> AnyAddress:
    if address.group != colocation.resource:
        return address
    return replace(address, with_=colocation.with_, with_role=colocation.with_role)
