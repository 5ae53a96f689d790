"""Compares the operations of a primitive, and returns the pcs commands that update a primitive.

Every function takes the values of one primitive.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import groupby

from muster_common.model.config_diff import Operation, Owner, Part, Place, Values
from muster_common.pacemaker.cib_reader import Argv
from muster_common.pacemaker.values import FORMER_ROLES
from muster_spec.cib.pcs import assignments, pairs

LEVEL = "OCF_CHECK_LEVEL"
# pcs requires it for a second operation with the same action, role and check level.
_BESIDE_ONE_ALIKE = "--force"


def aligned(wanted: Values, live: Values) -> tuple[Values, Values]:
    """Give corresponding operations the same name on both sides.

    An operation is identified by action and role, and by its interval only if there are several.
    Roles keep the cluster's spelling, because pcs removes an operation only by that.
    """
    legacy = any(each.role in FORMER_ROLES for each in _operations(live))
    roles = {now: was for was, now in FORMER_ROLES.items()} if legacy else FORMER_ROLES
    wanted = _renamed(wanted, lambda each: replace(each, role=roles.get(each.role, each.role)))
    counts = (Counter((op.action, op.role) for op in _operations(side)) for side in (wanted, live))
    several = {name for side in counts for name, count in side.items() if count > 1}

    def named(each: Operation) -> Operation:
        return each if (each.action, each.role) in several else Operation(each.action, each.role)

    return _renamed(wanted, named), _renamed(live, named)


def _operations(values: Values) -> set[Operation]:
    return {place.operation for place in values if place.operation is not None}


def _renamed(values: Values, name: Callable[[Operation], Operation]) -> Values:
    return {
        place if place.operation is None else replace(place, operation=name(place.operation)): value
        for place, value in values.items()
    }


def options_of(operation: Operation, values: Values) -> dict[str, str]:
    """Return the options of an operation, sorted by name; empty if there is no such operation."""
    found = {place.name: value for place, value in values.items() if place.operation == operation}
    return dict(sorted(found.items()))


def needs_removal(operation: Operation, wanted: Values, live: Values) -> bool:
    """Return True for an existing operation that pcs can change only by removing it first."""
    if not options_of(operation, live):
        return False
    return operation.interval is not None or not options_of(operation, wanted)


def updates(
    owner: Owner, places: Collection[Place], wanted: Values, live: Values
) -> Iterator[Argv]:
    """Yield the pcs commands that give a primitive the wanted values at these places."""
    kind, name = owner
    words: list[str] = []
    separate: list[Argv] = []
    ordered = sorted(places, key=lambda place: (place.part != Part.OPTION, place))
    for (part, operation), held in groupby(ordered, key=lambda one: (one.part, one.operation)):
        if part == Part.UTILIZATION:
            separate.append((kind, "utilization", name, *assignments(held, wanted)))
        elif operation is None:
            words += [*(["meta"] if part == Part.META else []), *assignments(held, wanted)]
        elif operation.interval is not None or not options_of(operation, wanted):
            separate += _replacing(owner, operation, wanted, live)
        else:
            words += ["op", *_arguments(operation, _updated(operation, held, wanted, live))]
    changed = {place.operation for place in places if place.operation is not None}
    yield from making_way(owner, changed, wanted, live)
    if words:
        yield (kind, "update", name, *words)
    yield from separate


def _updated(
    operation: Operation, places: Iterable[Place], wanted: Values, live: Values
) -> dict[str, str]:
    """Return an operation's live options, with the wanted values at these places only."""
    options = {"interval": options_of(operation, wanted).get("interval", "")}
    options |= options_of(operation, live)
    options |= {place.name: wanted.get(place, "") for place in places}
    return {name: value for name, value in sorted(options.items()) if value}


def _arguments(operation: Operation, options: Mapping[str, str]) -> Argv:
    """Return an operation with all its options: pcs replaces an operation as a whole."""
    role = (f"role={operation.role}",) if operation.role else ()
    return (operation.action, *role, *pairs(options))


def _replacing(owner: Owner, operation: Operation, wanted: Values, live: Values) -> Iterator[Argv]:
    """Yield the commands for an operation that `update` would confuse with another of its role."""
    if options_of(operation, live):
        yield _removing(owner, operation, live)
    if options := options_of(operation, wanted):
        duplicate = any(
            options_of(other, live).get(LEVEL, "") == options.get(LEVEL, "")
            for other in _operations(live) - {operation}
            if (other.action, other.role) == (operation.action, operation.role)
        )
        force = (_BESIDE_ONE_ALIKE,) if duplicate else ()
        yield (owner.kind, "op", "add", owner.id, *_arguments(operation, options), *force)


def making_way(
    owner: Owner, changed: Collection[Operation], wanted: Values, live: Values
) -> Iterator[Argv]:
    """Yield the commands that remove operations whose interval a changed operation takes over.

    pcs rejects two operations with the same action and interval, whatever their roles.
    """
    for operation in sorted(changed):
        taken = options_of(operation, wanted).get("interval")
        for place, value in live.items():
            other = place.operation
            if other is None or other == operation or (place.name, value) != ("interval", taken):
                continue
            if other.action == operation.action and (
                other in changed or not options_of(other, wanted)
            ):
                yield _removing(owner, other, live)


def _removing(owner: Owner, operation: Operation, live: Values) -> Argv:
    # pcs matches XML attributes, and the check level is not one.
    options = {name: value for name, value in options_of(operation, live).items() if name != LEVEL}
    return (owner.kind, "op", "remove", owner.id, *_arguments(operation, options))
