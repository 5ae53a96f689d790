"""The pcs commands for constraints. The spec names resources; pcs needs the enclosing clone."""

from collections.abc import Iterator
from functools import singledispatch

from muster_common.model.config_diff import Owner, PcsCommand, Stage
from muster_spec.cib.rules import rule_words
from muster_spec.spec.sections.constraints import (
    Colocation,
    Constraint,
    Location,
    Order,
    ResourceSet,
    Ticket,
)
from muster_spec.tables.constraints.relations import roles_of


def creating_constraint(each: Constraint, name: str, names: dict[str, str]) -> PcsCommand:
    """Return the command for one constraint; `names` is `resource_ids.cib_ids`."""
    return PcsCommand(
        ("constraint", *_words(each, name, names)),
        f"[[constraint]] {name} of the spec",
        Owner("constraint", name),
        Stage.REFERENCE,
        tuple(names[resource] for resource, _ in roles_of(each)),
        replaces=isinstance(each, Location) and each.rule is None and each.role is None,
    )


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
