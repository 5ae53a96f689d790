"""Compares the spec with the running cluster: commands for spec changes, advice for drift.

Both sides are values read from configurations that pcs wrote. A difference becomes a command only
where the spec has changed since it was last applied. Any other difference is drift, which is
reported and never reverted. No command deletes a resource; where that is necessary, the difference
shows the command. Temporary states (`cib.states`) are not differences.
"""

import hashlib
import json
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import accumulate
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables import drift as messages
from muster_common.model.config_diff import (
    DEFINING,
    Comparison,
    Difference,
    Operation,
    Owner,
    Part,
    PcsCommand,
    Place,
    PlannedCommand,
    Stage,
    Values,
)
from muster_common.redaction import command_line, redact_value
from muster_spec.cib.canonical import normal
from muster_spec.cib.operations import needs_removal, options_of
from muster_spec.cib.pcs import pairs
from muster_spec.cib.states import is_state
from muster_spec.plan.kept import is_kept
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import Spec
from muster_spec.tables.registry import TABLES
from muster_spec.tables.sides import Configuration, Sides, by_owner, definition
from muster_spec.tables.table import Table

_APPLY = "muster apply"
_IMMUTABLE = DEFINING | {Part.GROUP, Part.BUNDLE}  # pcs cannot change these in place
_NO_CIB = Element("cib")


@dataclass(frozen=True)
class Change:
    """How the spec has changed since it was last applied.

    Attributes:
        keys: the dotted keys that changed.
        former: the values of the spec as it was last applied, if root still has that.
        known: the changed keys that `former` covers. They explain only the values that differ
            from `former`; any other changed key explains every value that depends on it.
    """

    keys: Collection[str] = ()
    former: Values = field(default_factory=dict)
    known: Collection[str] = ()


def compare(
    spec: Spec,
    wanted: Values,
    live: Values,
    creating: Iterable[PcsCommand],
    change: Change,
    cib: Element = _NO_CIB,
) -> Comparison:
    """Return all differences, and the commands for those that a change of the spec explains.

    Args:
        spec: the desired cluster.
        wanted: the values that the spec produces.
        live: the running cluster's values.
        creating: the commands that build the spec.
        change: how the spec has changed since it was last applied.
        cib: the running cluster's CIB.
    """
    states = {p: value for p, value in live.items() if is_state(p) and p not in wanted}
    found = by_owner({p: value for p, value in live.items() if p not in states} if states else live)
    commands: dict[Owner, list[PcsCommand]] = {}
    for command in creating:
        commands.setdefault(command.owner, []).append(command)
    sides = Sides(spec, *_aligned(wanted, found), by_owner(states), commands, cib)
    causes = _Causes(change, found)
    differences: list[Difference] = []
    planned: list[PcsCommand] = []
    pending: set[str] = set()
    for owner in sorted({*sides.wanted, *sides.live}):
        if sides.wanted.get(owner) != sides.live.get(owner):
            table = next(each for each in TABLES if each.owns(owner, sides))
            one = _OwnerDiff(table, owner, sides, causes)
            own = [each for each in one.differences() if not _is_tolerated(each, sides)]
            differences += own
            planned += one.commands([each for each in own if not each.drift])
            pending.update(key for each in own if each.place for key in one.causes(each.place))
    for table in TABLES:
        planned = list(table.arrange(planned, sides))
    ordered = tuple(
        PlannedCommand(each.argv, each.why, restart=each.stage is Stage.RESTART)
        for each in sorted(planned, key=lambda each: each.stage)
    )
    return Comparison(digest(ordered), ordered, tuple(differences), tuple(sorted(pending)))


def _is_tolerated(difference: Difference, sides: Sides) -> bool:
    keeps = sides.spec.agent_set == agent_sets.DISTRIBUTION
    return keeps and difference.place is not None and is_kept(difference.place, sides)


def digest(commands: Collection[PlannedCommand]) -> str:
    """Return a plan's digest; `why` stands in for a command's standard input."""
    text = json.dumps([(*each.argv, each.why) if each.element else each.argv for each in commands])
    return hashlib.sha256(text.encode()).hexdigest()


def _aligned(wanted: Values, live: Configuration) -> tuple[Configuration, Configuration]:
    ours: Configuration = by_owner(wanted)
    for each in TABLES:
        ours, live = each.align(ours, live)
    return ours, live


class _Causes:
    """Finds the changed keys of the spec that explain a difference."""

    def __init__(self, change: Change, live: Configuration) -> None:
        keys = change.keys
        self._swaps = agent_sets.KEY in keys
        self._known = {*change.known}
        self._former = _aligned(change.former, live) if change.known else ({}, {})
        self._below: dict[str, list[str]] = {}  # a key or a table -> the changed keys in it
        for key in keys:
            for prefix in accumulate(key.split("."), lambda table, name: f"{table}.{name}"):
                self._below.setdefault(prefix, []).append(key)

    def of(self, place: Place, table: Table, sides: Sides) -> set[str]:
        found = {key for each in table.sources(place, sides) for key in self._below.get(each, ())}
        if found & self._known and not self._has_changed(place, sides):
            found -= self._known
        has_new_agents = self._swaps and sides.spec.agent_set != agent_sets.DISTRIBUTION
        return found | {agent_sets.KEY} if has_new_agents and is_kept(place, sides) else found

    def _has_changed(self, place: Place, sides: Sides) -> bool:
        owner = Owner(place.kind, place.owner)
        former, live = (side.get(owner, {}) for side in self._former)
        wanted = sides.wanted.get(owner, {})
        if former == live:
            return True  # nothing was changed by hand
        if owner not in sides.live:  # any change of a deleted element creates it again
            return former != wanted
        was, wish = former.get(place, ""), wanted.get(place, "")
        if place.part == Part.MEMBERS:  # a new member does not change the order of the others
            return was.split() != [name for name in wish.split() if name in was.split()]
        return normal(place, was) != normal(place, wish)


class _OwnerDiff:
    """The differences and the commands of one owner."""

    def __init__(self, table: Table, owner: Owner, sides: Sides, causes: _Causes) -> None:
        self._table, self._owner, self._sides, self._causes = table, owner, sides, causes
        self._wanted, self._live = sides.of(owner)

    def causes(self, place: Place) -> set[str]:
        return self._causes.of(place, self._table, self._sides)

    def differences(self) -> Iterator[Difference]:
        ours, theirs = definition(self._wanted), definition(self._live)
        if ours and not self._live:
            yield self._missing(ours)
        elif theirs and not self._wanted:
            yield from self._surplus(theirs)
        elif ours and theirs and ours != theirs:  # such as a primitive that becomes a bundle
            was, wish = theirs.text(self._live[theirs]), ours.text(self._wanted[ours])
            yield _difference(ours, was, wish, self._replaced(ours))
        else:
            yield from self._values()

    def commands(self, differences: Sequence[Difference]) -> Iterator[PcsCommand]:
        places = [each.place for each in differences if each.place is not None]
        if any(place.part in DEFINING for place in places):
            yield from self._sides.commands.get(self._owner, ())
        elif places:
            why = "; ".join(f"{each.what} {_change(each)}" for each in differences)
            for each in self._table.update(self._owner, places, self._sides):
                yield replace(each, why=f"{why}; {each.why}" if each.why else why)

    def _values(self) -> Iterator[Difference]:
        wanted, live = self._wanted, self._live
        reported: set[Operation] = set()
        for place in sorted({*wanted, *live}):
            was, wish, operation = live.get(place, ""), wanted.get(place, ""), place.operation
            if normal(place, was) == normal(place, wish) or operation in reported:
                continue
            explained = bool(self.causes(place))
            if place.part in _IMMUTABLE and not (explained and self._is_replaceable()):
                yield _difference(place, place.text(was), place.text(wish), self._replaced(place))
            elif operation is not None and needs_removal(operation, wanted, live):
                reported.add(operation)
                old, new = (" ".join(pairs(options_of(operation, side))) for side in (live, wanted))
                yield _difference(replace(place, name=""), old, new, self._drift(place))
            else:
                yield _difference(place, was, wish, None if explained else self._drift(place))

    def _missing(self, place: Place) -> Difference:
        table, owner, sides = self._table, self._owner, self._sides
        explained = bool(self.causes(place))
        command = _APPLY if explained else self._recreate()
        drift = table.conflict(owner, sides, command)
        if drift is None and not explained:
            drift = table.missing(owner, sides, command)
            drift = drift or messages.DRIFT_DELETED(what=place, command=command)
        return _difference(place, "", place.text(self._wanted[place]), drift)

    def _surplus(self, place: Place) -> Iterator[Difference]:
        kind, name = self._owner
        if drift := self._table.surplus(self._owner, self._sides):
            value = redact_value("", place.text(self._live[place]))
            yield Difference(f"{kind} {name}", value, "", True, drift.fix, kind=kind, id=name)

    def _is_replaceable(self) -> bool:
        return any(each.replaces for each in self._sides.commands.get(self._owner, ()))

    def _recreate(self) -> str:
        return _typed(self._table.recreate(self._owner, self._sides)) or _APPLY

    def _replaced(self, place: Place) -> Problem:
        return messages.DRIFT_REPLACED(
            what=place,
            delete=" ".join(("pcs", *self._table.delete(self._owner))),
            command=_APPLY if self.causes(place) else self._recreate(),
        )

    def _drift(self, place: Place) -> Problem:
        """Return how to keep a manual change, and the command that reverts it."""
        command = _typed(self._table.update(self._owner, [place], self._sides))
        section = self._table.section(place, self._sides)
        if not section:
            return messages.DRIFT_VALUE_WITHOUT_KEY(what=place, command=command)
        if self._live.get(place):
            return messages.DRIFT_VALUE_CHANGED(what=place, command=command, table=section)
        if not self._table.has_defaults:
            return messages.DRIFT_VALUE_DELETED(what=place, command=command, table=section)
        return messages.DRIFT_OPTION_DELETED(
            what=place, command=command, name=place.name, table=section
        )


def _typed(commands: Iterable[PcsCommand]) -> str:
    """Return one shell line; the message puts `sudo` before its first command."""
    return " && sudo ".join(command_line(("pcs", *each.argv)) for each in commands)


def _difference(place: Place, was: str, wish: str, drift: Problem | None) -> Difference:
    """Return a difference; `drift` is None where a change of the spec explains it."""
    was, wish, cure = (
        redact_value(place.name, was),
        redact_value(place.name, wish),
        drift.fix if drift else "",
    )
    return Difference(str(place), was, wish, drift=drift is not None, cure=cure, place=place)


def _change(each: Difference) -> str:
    if not each.live:
        return f"becomes {each.wanted}"
    return f"is {each.live}, becomes {each.wanted}" if each.wanted else f"is {each.live}, ends"
