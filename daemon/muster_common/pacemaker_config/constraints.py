"""Turns `[[constraint]]` into pcs commands: where resources run, together, and in which order.

The spec names resources and groups; pcs wants the id of the clone around them. Each constraint gets
an id, by which a plan finds it again.
"""

import re
import shlex
from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import singledispatch

from muster_common.messages import spec as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import PcsCommand
from muster_common.pacemaker_config import resources
from muster_common.pacemaker_config.pcs_arguments import pattern_of, scalar
from muster_common.spec import contradictions
from muster_common.spec.schema import (
    PATTERN,
    Action,
    Address,
    Colocation,
    Constraint,
    DnsName,
    Group,
    Location,
    Order,
    Resource,
    ResourceSet,
    Spec,
    Ticket,
)

_WORD = re.compile(r"[^\s()]+")
_COMPARISONS = {"lt", "gt", "lte", "gte", "eq", "ne"}
_TYPES = {"string", "integer", "number", "version"}
_PAIR = re.compile(r"[a-z]+=[0-9-]+")


def pcs_commands(spec: Spec) -> tuple[PcsCommand, ...]:
    """Return one command for each constraint; `refusals` has found nothing."""
    names = cib_ids(spec)
    return tuple(
        PcsCommand(("constraint", *_words(each, name, names)), f"[[constraint]] {name} of the spec")
        for name, each in _wanted(spec)
    )


def refusals(spec: Spec) -> tuple[Problem, ...]:
    """Return why pcs or Pacemaker would not take the constraints; empty if they do."""
    found: list[Problem] = []
    names, promotable, wanted = cib_ids(spec), _promotable(spec), tuple(_wanted(spec))
    taken = {*names.values(), *resources.wanted_ids(spec), *_other_ids(spec)}
    found += (
        messages.ADDRESS_ROLE_UNUSED(address=resources.address_resources(each)[-1])
        for each in spec.address
        if each.with_ is None and each.with_role != "Started"
    )
    groups = {resource.id: resource.group for resource in spec.resource if resource.group}
    for name, each in wanted:
        where = f"[[constraint]] {name}"
        roles = _roles(each)
        if name in taken:
            found.append(messages.CIB_ID_TWICE(name=name, count=2))
        taken.add(name)
        found += (
            messages.CONSTRAINT_RESOURCE_UNKNOWN(where=where, resource=resource)
            for resource in dict.fromkeys(resource for resource, _ in roles)
            if resource not in names
        )
        found += (
            messages.CONSTRAINT_ROLE_WITHOUT_CLONE(where=where, resource=resource, role=role)
            for resource, role in roles
            if role in {"Promoted", "Unpromoted"} and resource in names.keys() - promotable
        )
        found += _incomplete(each, where)
        found += _with_itself(each, where, names, groups)
    for twice, count in Counter(_meaning(each) for _, each in wanted).items():
        if count > 1:
            found.append(messages.CONSTRAINT_TWICE(what=" ".join(twice)))
    if found:
        return tuple(found)
    several = {*resources.clones(spec).values(), *(bundle.id for bundle in spec.bundle)}
    everywhere = {name for name, own in names.items() if own in several}
    members = members_of(spec)
    return tuple(contradictions.refusals([each for _, each in wanted], members, everywhere))


def _other_ids(spec: Spec) -> Iterator[str]:
    """Yield the ids that tables beside resources and constraints put into the CIB."""
    yield from (each.id for each in spec.alert)
    yield from (each.id for each in spec.tag)
    yield from (each.id for each in spec.stonith)
    yield from (each.id for each in spec.acl_role)
    yield from (each.id for each in (*spec.acl_user, *spec.acl_group))
    yield from (each.id for each in (*spec.resource_defaults_set, *spec.resource_op_defaults_set))


def needs(spec: Spec) -> dict[str, frozenset[str]]:
    """Return resource id -> the resources without which Pacemaker does not start it.

    Those before it in its group, and those of constraints that leave no choice.
    """
    together = [
        (each.resource, each.with_)
        for _, each in _wanted(spec)
        if isinstance(each, Colocation) and each.score == "INFINITY"
    ]
    return _behind(spec, [*together, *_ordered(spec)])


def started_before(spec: Spec) -> dict[str, frozenset[str]]:
    """Return resource id -> the resources that Pacemaker always starts before it on a node."""
    return _behind(spec, _ordered(spec))


def _ordered(spec: Spec) -> list[tuple[str | None, str | None]]:
    return [
        (each.then, each.first)
        for _, each in _wanted(spec)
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


def members_of(spec: Spec) -> dict[str, list[str]]:
    """Return each group, bundle and clone -> the resources in it, in their order."""
    members: dict[str, list[str]] = {}
    for address in spec.floating_ips:
        members.setdefault(address.group, []).extend(resources.address_resources(address))
    for resource in spec.resource:
        around = resource.group or resource.bundle or resource.id
        members.setdefault(around, []).append(resource.id)
    for last in spec.dns_names:
        members.setdefault(last.group, []).extend(resources.address_resources(last))
    # A constraint may name a clone instead of what it runs.
    return members | {
        clone: members.get(name, []) for name, clone in resources.clones(spec).items()
    }


def shortened(spec: Spec) -> Spec:
    """Return the same spec, in which addresses say themselves what they follow.

    Constraints that come from that are gone, and so are ids that a constraint would get anyway.
    """
    bare = {each: replace(each, id=None) for each in spec.constraint}
    for one in bare.values():
        if not isinstance(one, Colocation) or one.with_ is None:
            continue
        followed = replace(spec, address=tuple(_following(each, one) for each in spec.address))
        implied = {*_of_addresses(followed)} - {*_of_addresses(spec)}
        if implied and implied <= {*bare.values()}:
            kept = tuple(each for each in spec.constraint if bare[each] not in implied)
            spec = replace(followed, constraint=kept)
    unnamed = replace(spec, constraint=tuple(bare[each] for each in spec.constraint))
    usual = {each: name for name, each in _wanted(unnamed)}
    kept = tuple(bare[c] if c.id == usual[bare[c]] else c for c in spec.constraint)
    return replace(spec, constraint=kept)


def _following(address: Address | DnsName, colocation: Colocation) -> Address | DnsName:
    if address.group != colocation.resource:
        return address
    return replace(address, with_=colocation.with_, with_role=colocation.with_role)


def _wanted(spec: Spec) -> Iterator[tuple[str, Constraint]]:
    """Yield each constraint with its id, those of `[[address]] with` first."""
    used: Counter[str] = Counter()
    for each in (*_of_addresses(spec), *spec.constraint, *resources.start_bans(spec)):
        words = _meaning(each)
        if isinstance(each, Location) and each.rule is not None:
            words = (each.type, each.resource, "rule")
        if isinstance(each, Location) and each.resource.startswith(PATTERN):
            words = (each.type, "pattern", *words[2:])
        name = each.id or "-".join(word for word in words if word != "Started")
        used[name] += 1
        yield (name if used[name] == 1 or each.id else f"{name}-{used[name]}"), each


def _of_addresses(spec: Spec) -> Iterator[Constraint]:
    """Yield what keeps a group of addresses with another resource, once for each group."""
    for group, other, role in dict.fromkeys(
        (address.group, address.with_, address.with_role) for address in spec.address
    ):
        if other is not None:
            yield Colocation("colocation", group, with_=other, with_role=role)
            action: Action = "promote" if role == "Promoted" else "start"
            yield Order("order", other, action, group)


def cib_ids(spec: Spec) -> dict[str, str]:
    """Return what the spec calls resources, groups and clones -> the id for a constraint."""
    clones = resources.clones(spec)
    groups = {group: clones.get(group, group) for group in resources.groups(spec)}
    known = dict(groups)
    for address in spec.address:
        known |= dict.fromkeys(resources.address_resources(address), "")
    for resource in spec.resource:
        inside = clones.get(resource.group or "") or resource.bundle
        known[resource.id] = inside or clones.get(resource.id, resource.id)
    known |= {bundle.id: bundle.id for bundle in spec.bundle}
    known = {name: found or name for name, found in known.items()}
    return known | {clone: clone for clone in clones.values()}


def _promotable(spec: Spec) -> set[str]:
    """Return what can be promoted, by each of its names."""
    cloned: list[Resource | Group] = [*spec.resource, *spec.group]
    found = {
        name
        for each in cloned
        if isinstance(each.clone, dict) and scalar(each.clone.get("promotable", False)) == "true"
        for name in (each.id, resources.clone_id(each))
    }
    found |= {
        each.id for each in spec.bundle if scalar(each.container.get("promoted-max", 0)) != "0"
    }
    return found | {
        resource.id for resource in spec.resource if {resource.group, resource.bundle} & found
    }


def _roles(each: Constraint) -> tuple[tuple[str, str], ...]:
    """Return the resources of a constraint, each with the role that it is to have."""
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


def _meaning(each: Constraint) -> tuple[str, ...]:
    """Return what pcs takes one of for a duplicate, in words that are a name as well."""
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


# --- commands ---------------------------------------------------------------------------------


@singledispatch
def _words(each: Constraint, name: str, names: dict[str, str]) -> tuple[str, ...]:
    """Return the arguments of `pcs constraint` for one constraint."""
    raise TypeError(f"no command for {type(each).__name__} {name}, {names}")


@_words.register
def _(each: Location, name: str, names: dict[str, str]) -> tuple[str, ...]:
    resource, rule = names.get(each.resource, each.resource), each.rule
    if rule is None and each.role is None:
        discovery = (f"resource-discovery={each.discovery}",) if each.discovery != "always" else ()
        score = str(each.score)  # a negative one would be read as an option of pcs
        apart = ("--",) if score.startswith("-") else ()
        return ("location", "add", *apart, name, resource, str(each.node), score, *discovery)
    return (
        *("location", resource, "rule", f"constraint-id={name}"),
        *((f"resource-discovery={each.discovery}",) if each.discovery != "always" else ()),
        *((f"role={each.role}",) if each.role is not None else ()),
        *(f"score={each.score}", *rule_words(rule or f"#uname eq {each.node}")),
    )


@_words.register
def _(each: Colocation, name: str, names: dict[str, str]) -> tuple[str, ...]:
    if each.sets:
        options = (f"id={name}", f"score={each.score}")
        return ("colocation", *_sets(each.sets, names), "setoptions", *options)
    resource, other = names[each.resource or ""], names[each.with_ or ""]
    return (
        *("colocation", "add", *_role(each.role), resource, "with", *_role(each.with_role), other),
        *(f"score={each.score}", f"id={name}"),
    )


@_words.register
def _(each: Order, name: str, names: dict[str, str]) -> tuple[str, ...]:
    options = [f"id={name}"]
    options += [f"kind={each.kind}"] if each.kind != "Mandatory" else []
    options += ["symmetrical=false"] if not each.symmetrical else []
    if each.sets:
        return ("order", *_sets(each.sets, names), "setoptions", *options)
    options += ["require-all=false"] if not each.require_all else []
    first, then = names[each.first or ""], names[each.then or ""]
    return ("order", each.first_action, first, "then", each.then_action, then, *options)


@_words.register
def _(each: Ticket, name: str, names: dict[str, str]) -> tuple[str, ...]:
    options = [f"id={name}", *([f"loss-policy={each.loss}"] if each.loss is not None else [])]
    if each.sets:
        ticket = f"ticket={each.ticket}"
        return ("ticket", *_sets(each.sets, names), "setoptions", ticket, *options)
    resource = names[each.resource or ""]
    return ("ticket", "add", each.ticket, *_role(each.role), resource, *options)


def _role(role: str) -> tuple[str, ...]:
    return (role,) if role != "Started" else ()


def _sets(sets: tuple[ResourceSet, ...], names: dict[str, str]) -> Iterator[str]:
    for held in sets:
        yield "set"
        yield from (names[name] for name in held.resources)
        yield from (f"{key}={value}" for key, value in _set_options(held))


def _set_options(held: ResourceSet) -> Iterator[tuple[str, str]]:
    if not held.sequential:
        yield "sequential", "false"
    if not held.require_all:
        yield "require-all", "false"
    if held.action is not None:
        yield "action", held.action
    if held.role is not None:
        yield "role", held.role


# --- what pcs would refuse --------------------------------------------------------------------


def _incomplete(each: Constraint, where: str) -> Iterator[Problem]:
    """Yield what a constraint lacks, or has beside something that excludes it."""
    given: tuple[str | None, ...]
    if isinstance(each, Location):
        if (each.node is None) == (each.rule is None):
            yield messages.CONSTRAINT_KEYS(where=where, keys="node or rule")
        if each.rule is not None and not _is_rule(rule_words(each.rule)):
            yield messages.CONSTRAINT_RULE_INVALID(where=where, rule=each.rule)
        if each.resource.startswith(PATTERN) and pattern_of(each.resource) is None:
            yield messages.PATTERN_INVALID(where=where, pattern=each.resource)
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
    """Yield what a constraint relates to itself, or orders although its group does.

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


def rule_words(text: str) -> tuple[str, ...]:
    """Return a rule as the arguments that pcs reads; each parenthesis is one."""
    try:
        words = shlex.split(text.replace("(", " ( ").replace(")", " ) "))
    except ValueError:  # a quotation without an end
        return ()
    return tuple(words)


def _is_rule(words: tuple[str, ...]) -> bool:
    """Return True if pcs reads these words as a rule (pcs(8), "constraint location ... rule").

    pcs 0.12 joins them, and then knows no quotation marks: no word may be empty or have a space.
    """
    rest = _expression(list(words))
    return rest == [] and not any(word.startswith("-") or word.split() != [word] for word in words)


def _expression(words: list[str]) -> list[str] | None:
    """Return what follows an expression, None if there is none."""
    rest = _term(words)
    while rest and rest[0] in {"and", "or"}:
        rest = _term(rest[1:])
    return rest


def _term(words: list[str]) -> list[str] | None:
    match words:
        case ["(", *inside]:
            rest = _expression(inside)
            return rest[1:] if rest and rest[0] == ")" else None
        case ["defined" | "not_defined", attribute, *rest] if _WORD.fullmatch(attribute):
            return rest
        case ["date", "gt" | "lt", _, *rest]:
            return rest
        case ["date", "in_range", "to", _, *rest] | ["date", "in_range", _, "to", _, *rest]:
            return _after_pairs(rest)
        case ["date-spec", pair, *rest] if _PAIR.fullmatch(pair):
            return _after_pairs(rest)
        case [attribute, comparison, kind, _, *rest] if kind in _TYPES:
            return rest if comparison in _COMPARISONS and _WORD.fullmatch(attribute) else None
        case [attribute, comparison, _, *rest] if comparison in _COMPARISONS:
            return rest if _WORD.fullmatch(attribute) else None
    return None


def _after_pairs(words: list[str]) -> list[str]:
    """Return what follows the parts of a date or of a duration."""
    while words and _PAIR.fullmatch(words[0]):
        words = words[1:]
    return words
