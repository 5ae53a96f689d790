"""Compares the spec with the running cluster: commands for its changes, and manual drift.

Both sides come from configurations that pcs wrote, as values at places. A difference becomes a
command only where the spec has changed since it was last applied. Every other difference is manual
drift: reported, never reverted. No command deletes, stops or moves a resource; where only that
would help, the difference says what to type. What an administrator does to a cluster for a while
(maintenance, a disabled resource, the constraint of a move) is a state, which status shows, and no
difference.
"""

import hashlib
import json
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import groupby

from muster_common import spec_keys
from muster_common.messages.cluster import files as messages
from muster_common.messages.message import Problem
from muster_common.model.cluster import FORMER_ROLES
from muster_common.model.config_diff import (
    Comparison,
    Difference,
    PcsCommand,
    Place,
    PlannedCommand,
)
from muster_common.pacemaker_config import failure_handling, pcs_arguments
from muster_common.pacemaker_config.pcs_arguments import (
    CLONE,
    CREATES_BUNDLE,
    INTERVAL,
    made_by,
    making_way,
    operation_words,
    pairs_at,
    part_of,
    replacing,
    resetting,
)
from muster_common.pacemaker_config.stonith import CLUSTER_OPTIONS, UNSETTABLE
from muster_common.redaction import command_line, is_secret, shown
from muster_common.spec import editions

# What Pacemaker writes itself (pacemaker-controld(7)), and what pcs leaves behind.
_OF_PACEMAKER = frozenset(
    {"cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"}
)
_MAPS = frozenset({"pcmk_host_map", "pcmk_host_list"})
_AGENT, _OPTION, _META = "agent", "option", "meta"
_FOR_GOOD = frozenset({_AGENT, "group", "bundle"})  # what pcs cannot change
_UTILIZATION = "utilization"
_OPERATION = "op "  # `op monitor role=Promoted interval=10s`
_APPLY = "muster apply"
ZONE = "zone"  # the attribute that every node has
BUNDLE = "bundle of "  # the same, before the engine of its containers
# What [[constraint]] has no key for.
_WITHOUT_KEY = re.compile(r" (node-attribute|influence|score-attribute|lifetime)\b")
STOP_ALL = ("cluster", "stop", "--all")
START_ALL = ("cluster", "start", "--all", "--wait=180")  # seconds until all must have started
_RESTART = "corosync takes it only while the whole cluster is stopped"
DEFAULT, OPERATION_DEFAULT = "default", "operation default"  # kinds of places
DEFAULTS: Mapping[str, tuple[str, ...]] = {  # what changes them
    DEFAULT: ("resource", "defaults", "update"),
    OPERATION_DEFAULT: ("resource", "op", "defaults", "update"),
}
# The tables of the spec whose keys are the names of such places.
_TABLES = {
    "property": "property",
    DEFAULT: "resource-defaults",
    OPERATION_DEFAULT: "resource-op-defaults",
}

_MARK = Place(DEFAULT, name=editions.MARK)  # absent in the first edition
_EXPIRY = Place(DEFAULT, name=failure_handling.FAILURE_TIMEOUT)
# Options of the fence device that muster calculates from others: `fence_agents.own_timeout`.
_DERIVED = {
    name: {"fencing.options.power_timeout", "fencing.options.delay"}
    for name in ("pcmk_reboot_timeout", "pcmk_off_timeout")
}

Values = Mapping[Place, str]
Argv = tuple[str, ...]


def compare(
    wanted: Values,
    live: Values,
    creating: Collection[PcsCommand],
    changed: Collection[str],
    floating: Collection[str],
    defaults: Mapping[str, Argv] = DEFAULTS,
    other_editions: Iterable[Values] = (),
) -> Comparison:
    """Return what differs, and the commands for what of it the spec's own changes explain.

    Args:
        wanted: what the spec asks for.
        live: what the running cluster holds.
        creating: the commands that make each wanted resource and constraint.
        changed: the dotted keys of the spec that changed since it was applied last.
        floating: the ids of the resources that belong to `[[address]]`.
        defaults: the pcs commands that change the defaults, by the kind of their places.
        other_editions: what the spec asks for in these. A change of the edition explains a
            difference only where the cluster has one of their values.
    """
    states = {p: value for p, value in live.items() if p not in wanted and spec_keys.is_state(p)}
    live = {p: value for p, value in live.items() if p not in states}
    others = tuple(_alike(other, live) for other in other_editions)
    wanted, live = _alike(wanted, live)
    known = _Known(
        frozenset(changed), frozenset(floating), wanted, live, creating, defaults, states, others
    )
    differences: list[Difference] = []
    commands: list[PlannedCommand] = []
    for owner in sorted({(place.kind, place.owner) for place in {*wanted, *live}}):
        found = tuple(_compared(owner, known))
        differences += found
        commands += _commands(owner, [each for each in found if not each.drift], known)
    ordered = tuple(sorted(_possible(commands, known), key=_turn))
    places = [each.place for each in differences if each.place is not None]
    unfollowed = (
        key
        for key in sorted(set(changed))
        if any(map(replace(known, changed=frozenset({key})).explains, places))
    )
    return Comparison(digest(ordered), ordered, tuple(differences), tuple(unfollowed))


def normal(place: Place, value: str) -> str:
    """Return a value in a form to compare: the order of a map's pairs does not matter."""
    if place.name in _MAPS:
        return ";".join(sorted(value.replace(";", " ").split()))
    return value


@dataclass(frozen=True)
class _Known:
    """Both sides, and which parts of the spec have changed."""

    changed: frozenset[str]
    floating: frozenset[str]
    wanted: Values
    live: Values
    creating: Collection[PcsCommand]
    defaults: Mapping[str, Argv]
    states: Values
    other_editions: tuple[tuple[Values, Values], ...]  # wanted and live, named alike

    @cached_property
    def made_of_others(self) -> frozenset[str]:
        """Return the ids of groups and clones."""
        known = {**self.live, **self.wanted}
        of_resources = {place.owner for place in known if place.kind == "resource"}
        agents = {p.owner: value for p, value in known.items() if p.part == _AGENT}
        single = {owner for owner, agent in agents.items() if not agent.startswith(CLONE)}
        return frozenset(of_resources - single)

    @cached_property
    def further_devices(self) -> frozenset[str]:
        """Return the ids of the fence devices beside that of `[fencing]`, which is made first."""
        creating = (each.argv for each in self.creating if each.argv[:2] == ("stonith", "create"))
        return frozenset([made_by(argv) for argv in creating][1:])

    def explains(self, place: Place) -> bool:
        """Return True if a change of the spec can explain a difference at that place."""
        by_edition = editions.KEY in self.changed and self._is_of_other_edition(place)
        return by_edition or self._follows_keys(place)

    def _is_of_other_edition(self, place: Place) -> bool:
        whole = Place(place.kind, place.owner, _AGENT)
        if len({side[whole] for side in (self.wanted, self.live) if whole in side}) > 1:
            return False  # the values of one agent do not suit another
        return any(
            normal(place, other.get(place, "")) == normal(place, live.get(place, ""))
            for other, live in self.other_editions
        )

    def _follows_keys(self, place: Place) -> bool:
        match place.kind:
            case "corosync":
                return spec_keys.of_corosync(place) in self.changed
            case "resource":
                if place.owner in self.made_of_others and "group" in self.changed:
                    return True
                if self.is_bundle(place.owner):
                    return "bundle" in self.changed
                derived = (place.part, place.name) == (_META, failure_handling.FAILURE_TIMEOUT)
                if derived and place.owner not in self.floating and _MARK in self.wanted:
                    return bool(failure_handling.INPUTS & self.changed)
                section = "address" if place.owner in self.floating else "resource"
                return section in self.changed
            case "constraint":
                return bool({"constraint", "address"} & self.changed)
            case "node":
                return place.kind in self.changed
            case "stonith" if place.owner in self.further_devices:
                return "stonith" in self.changed
            case _ if place.kind in spec_keys.WHOLE:
                return spec_keys.explains_whole(place.kind, self.changed)
            case _ if place == _EXPIRY and self._is_calculated(place):
                return bool(failure_handling.INPUTS & self.changed)
            case _:
                keys = {"fencing.agent", f"fencing.options.{place.name}"}
                keys.add(f"{_TABLES.get(place.kind)}.{place.name}")
                keys |= _DERIVED.get(place.name, set())
                return bool(keys & self.changed)

    def _is_calculated(self, place: Place) -> bool:
        """Return True if both sides have a time in the form that muster calculates."""
        values = (side.get(place, "") for side in (self.wanted, self.live))
        return _MARK in self.wanted and all(re.fullmatch(r"[0-9]+s", each) for each in values)

    def is_bundle(self, owner: str) -> bool:
        """Return True for the id of a bundle."""
        whole = Place("resource", owner, _AGENT)
        return (self.wanted.get(whole) or self.live.get(whole, "")).startswith(BUNDLE)

    def making(self, place: Place) -> tuple[PcsCommand, ...]:
        """Return the commands that create a whole resource, device, clone or constraint."""
        return tuple(command for command in self.creating if made_by(command.argv) == place.owner)

    def table(self, place: Place) -> str:
        """Return the table of the spec that can hold such a value, "" where none can."""
        if place.kind == "corosync":
            return f"[{spec_keys.of_corosync(place).rpartition('.')[0]}]"
        if is_secret(place.name) or place.owner in self.floating:
            return ""
        if place.kind == "node":
            return "[[node]]" if place.name != ZONE else ""
        if place.kind == "resource":
            whole = replace(place, part=_AGENT, name="")
            agent = {**self.live, **self.wanted}.get(whole, "")
            name, clone = place.owner, ""
            if agent.startswith(CLONE):
                name, clone = agent.removeprefix(CLONE), " clone"
            kind = "group" if name in self.made_of_others else "resource"
            kind = "bundle" if self.is_bundle(name) else kind
            return f"[[{kind}]] {name}{clone}"
        if place.owner in self.further_devices:
            return f"[[stonith]] {place.owner}"
        if place.kind == "stonith" or place.name in CLUSTER_OPTIONS:
            return "[fencing.options]" if place.part in {"", _OPTION} else ""
        return (
            f"[{_TABLES[place.kind]}]" if place.name not in {*UNSETTABLE, *spec_keys.STATES} else ""
        )


def _alike(wanted: Values, live: Values) -> tuple[Values, Values]:
    """Name alike on both sides what pcs and people may name otherwise.

    A constraint is known by what it says. An operation is known by its action and role, and by its
    interval only where there are several. pcs removes one only by the name that its role has there.
    """
    former = {place.owner for place in live if _role(place) in FORMER_ROLES}
    wanted = {_in_words(p, former=p.owner in former): value for p, value in wanted.items()}
    said = {v: place for place, v in wanted.items() if place.kind == "constraint"}
    live = {said[v] if said.get(v, p) not in live else p: v for p, v in live.items()}
    several: set[Place] = set()
    for side in (wanted, live):
        parts = {replace(place, name="") for place in side if place.part.startswith(_OPERATION)}
        counts = Counter(_any_interval(part) for part in parts)
        several |= {part for part, count in counts.items() if count > 1}

    def named(side: Values) -> Values:
        names = {place: _any_interval(place) for place in side}
        return {
            place if replace(names[place], name="") in several else names[place]: value
            for place, value in side.items()
        }

    return named(wanted), named(live)


def _role(place: Place) -> str:
    """Return the role that an operation is for."""
    return place.part.partition(" role=")[2].partition(" ")[0]


def _in_words(place: Place, *, former: bool) -> Place:
    """Return an operation's place with the name that its role has, or had up to Pacemaker 2.0."""
    role = _role(place)
    name = FORMER_ROLES.get(role, role)
    if former:
        name = next((was for was, now in FORMER_ROLES.items() if now == name), name)
    return replace(place, part=place.part.replace(f" role={role}", f" role={name}"))


def _any_interval(place: Place) -> Place:
    return replace(place, part=place.part.partition(INTERVAL)[0])


# --- differences ------------------------------------------------------------------------------


def _compared(owner: tuple[str, str], known: _Known) -> Iterator[Difference]:
    ours, theirs = _of(owner, known.wanted), _of(owner, known.live)
    whole = next((place for place in {*ours, *theirs} if place.part == _AGENT), None)
    if whole is not None and not theirs:
        yield _missing(whole, known)
        return
    if whole is not None and not ours:
        yield from _added(whole, known)
        return
    told: set[str] = set()  # operations that differ as a whole
    for place in sorted({*ours, *theirs}):
        was, wish = theirs.get(place, ""), ours.get(place, "")
        if normal(place, was) == normal(place, wish) or place.part in told:
            continue
        if not wish and place.kind == "property" and place.name in _OF_PACEMAKER:
            continue
        explained = known.explains(place)
        if place.part in _FOR_GOOD and not (explained and _replaces(place, known)):
            yield _difference(place, was, wish, _replaced(place, known))
        elif place.part.startswith(_OPERATION) and _is_stuck(place, known):
            told.add(place.part)
            operation = replace(place, name="")
            was, wish = (" ".join(pairs_at(part_of(place, side), side)) for side in (theirs, ours))
            yield _difference(operation, was, wish, _drift(place, was, known))
        else:
            yield _difference(place, was, wish, None if explained else _drift(place, was, known))


def _of(owner: tuple[str, str], side: Values) -> Values:
    return {place: value for place, value in side.items() if (place.kind, place.owner) == owner}


def _missing(whole: Place, known: _Known) -> Difference:
    """Return the difference for a whole thing that only the spec has."""
    wish, explained = known.wanted[whole], known.explains(whole)
    if wish.startswith(CLONE) and wish in known.live.values():
        renamed = messages.DRIFT_CLONE_RENAMED(
            clone=whole.owner,
            resource=wish.removeprefix(CLONE),
            command=_APPLY if explained else _creating(whole, known),
        )
        return _difference(whole, "", wish, renamed)
    command = _creating(whole, known)
    missing = messages.DRIFT_DELETED(what=_name(whole), command=command)
    if whole.kind == "stonith" and whole.owner not in known.further_devices:  # no spec lacks it
        missing = messages.DRIFT_DEVICE_DELETED(device=whole.owner, command=command)
    return _difference(whole, "", wish, None if explained else missing)


def _added(whole: Place, known: _Known) -> Iterator[Difference]:
    """Yield the difference for a whole thing that only the cluster has."""
    kind, owner, value = whole.kind, whole.owner, known.live[whole]
    added = messages.DRIFT_ADDED(kind=kind, id=owner)
    if value.startswith(CLONE):
        resource = value.removeprefix(CLONE)
        if value in known.wanted.values() or resource not in {p.owner for p in known.wanted}:
            return  # told with the clone's other name, or with the resource
        added = messages.DRIFT_CLONED(resource=resource)
    elif value.startswith(BUNDLE):
        added = messages.DRIFT_PART_ADDED(
            kind=kind, id=owner, delete=f"pcs resource delete {owner}", table="a [[bundle]]"
        )
    elif kind in spec_keys.WHOLE:
        added = messages.DRIFT_PART_ADDED(
            kind=kind, id=owner, delete=spec_keys.deleting(kind, owner), table=spec_keys.table(kind)
        )
    elif kind == "constraint" and not _WITHOUT_KEY.search(value):
        added = messages.DRIFT_CONSTRAINT_ADDED(constraint=owner)
    elif kind == "resource" and ":" in value:
        names = (place.name for place in known.live if place.owner == owner)
        if not any(map(is_secret, names)):
            added = messages.DRIFT_RESOURCE_ADDED(resource=owner)
    yield Difference(f"{kind} {owner}", shown("", value), "", True, added.fix, kind=kind, id=owner)


def _replaces(place: Place, known: _Known) -> bool:
    """Return True for a constraint that pcs replaces when it is made again."""
    return any(command.argv[1:3] == ("location", "add") for command in known.making(place))


def _replaced(place: Place, known: _Known) -> Problem:
    return messages.DRIFT_REPLACED(
        what=_name(place),
        delete=spec_keys.deleting(place.kind, place.owner),
        command=_APPLY if known.explains(place) else _creating(place, known),
    )


def _is_stuck(place: Place, known: _Known) -> bool:
    """Return True for an operation that pcs can only change by removing it first."""
    if not part_of(place, known.live):
        return False
    return INTERVAL in place.part or not part_of(place, known.wanted)


def _creating(place: Place, known: _Known) -> str:
    """Return what creates a whole resource, device, constraint or alert."""
    made = known.making(place)
    if place.kind != "alert":  # the others are made by their first command
        made = made[:1]
    return " && ".join(command_line(("pcs", *each.argv)) for each in made) or _APPLY


def _name(place: Place) -> str:
    return " ".join(word for word in (place.kind, place.owner, place.part, place.name) if word)


def _difference(place: Place, was: str, wish: str, drift: Problem | None) -> Difference:
    """Return a difference; `drift` is None where the spec's own change explains it."""
    was, wish, cure = shown(place.name, was), shown(place.name, wish), drift.fix if drift else ""
    return Difference(_name(place), was, wish, drift=drift is not None, cure=cure, place=place)


def _drift(place: Place, was: str, known: _Known) -> Problem:
    """Return how to keep a manual change, and the command that reverts it."""
    changes = _changes((place.kind, place.owner), [place], known)
    what, table = _name(place), known.table(place)
    command = " && ".join(command_line(("pcs", *argv)) for argv in changes)
    if not table:
        return messages.DRIFT_VALUE_WITHOUT_KEY(what=what, command=command)
    if was:
        return messages.DRIFT_VALUE_CHANGED(what=what, command=command, table=table)
    if place.kind in {"resource", "node", "corosync"}:
        return messages.DRIFT_VALUE_DELETED(what=what, command=command, table=table)
    return messages.DRIFT_OPTION_DELETED(what=what, command=command, name=place.name, table=table)


# --- commands ---------------------------------------------------------------------------------


def _commands(
    owner: tuple[str, str], differences: list[Difference], known: _Known
) -> Iterator[PlannedCommand]:
    places = [each.place for each in differences if each.place is not None]
    if not places:
        return
    if places[0].part == _AGENT:
        for command in known.making(places[0]):
            yield PlannedCommand(command.argv, command.why)
        return
    why = "; ".join(f"{each.what} {_change(each)}" for each in differences)
    restart = owner[0] == "corosync"
    for argv in _changes(owner, places, known):
        yield PlannedCommand(argv, f"{why}; {_RESTART}" if restart else why, restart=restart)


def _possible(commands: Iterable[PlannedCommand], known: _Known) -> Iterator[PlannedCommand]:
    """Yield the commands that need not wait until a person has deleted something."""
    groups = pcs_arguments.unmade_groups(known.wanted, known.live, known.explains)
    cloned = pcs_arguments.still_cloned(known.wanted, known.live)
    for command in commands:
        waits = groups | cloned if command.argv[0] == "constraint" else groups
        if waits.isdisjoint((*command.argv, made_by(command.argv))):
            yield command


def _changes(owner: tuple[str, str], places: list[Place], known: _Known) -> Iterator[Argv]:
    """Yield the pcs commands that give an owner the wanted values at these places."""
    (kind, name), ours = owner, known.wanted
    match kind:
        case "corosync":
            changes = ((*_updating(part), *pairs_at(held, ours)) for part, held in _by_part(places))
            yield from (STOP_ALL, *changes, START_ALL)
        case "property":
            yield ("property", "set", *pairs_at(places, ours))
        case "node":
            for part, held in _by_part(places):
                yield (kind, part, name, *pairs_at(held, ours))
        case _ if kind in DEFAULTS:
            yield (*known.defaults[kind], *pairs_at(places, ours))
        case _ if known.is_bundle(name):
            states = {p.name: value for p, value in known.states.items() if p.owner == name}
            [made] = (
                each.argv for each in known.making(places[0]) if each.argv[:3] == CREATES_BUNDLE
            )
            yield resetting(made, states)
        case _ if name in known.made_of_others:
            yield (kind, _META, name, *pairs_at(places, ours))
        case _:
            yield from _updated(owner, places, known)


def _updated(owner: tuple[str, str], places: list[Place], known: _Known) -> Iterator[Argv]:
    """Yield the commands for a single resource or device."""
    (kind, name), ours = owner, known.wanted
    words: list[str] = []
    apart: list[Argv] = []
    ordered = sorted(places, key=_options_first)
    for part, group in groupby(ordered, key=lambda place: place.part):
        if part == _UTILIZATION:
            apart.append((kind, part, name, *pairs_at(group, ours)))
        elif not part.startswith(_OPERATION):
            words += [*([part] if part == _META else []), *pairs_at(group, ours)]
        elif INTERVAL in part or not part_of(next(group), ours):
            apart += replacing(Place(kind, name, part), known.live, ours)
        else:
            words += operation_words(Place(kind, name, part), ours)
    changed = [place for place in places if place.part.startswith(_OPERATION)]
    yield from making_way(changed, known.live, ours)
    if words:
        yield (kind, "update", name, *words)
    yield from apart


def _by_part(places: Iterable[Place]) -> Iterator[tuple[str, Iterator[Place]]]:
    return groupby(sorted(places), key=lambda place: place.part)


def _updating(part: str) -> Argv:
    """Return the pcs command that changes a part of corosync.conf."""
    return ("quorum", "update") if part == "quorum" else ("cluster", "config", "update", part)


def _turn(command: PlannedCommand) -> tuple[bool, int]:
    """Order commands: resources, what is made of them, what names these, whom roles are given."""
    late = ("clone", _META)
    if command.argv[:3] == CREATES_BUNDLE:
        return command.restart, -1  # what runs in it is made later
    if command.argv[0] in {"constraint", "acl", "tag"} or command.argv[1] == "level":
        return command.restart, len(late) + (2 if command.argv[1] in {"user", "group"} else 1)
    return command.restart, late.index(command.argv[1]) + 1 if command.argv[1] in late else 0


def _options_first(place: Place) -> tuple[bool, Place]:
    return place.part != _OPTION, place


def _change(each: Difference) -> str:
    if not each.live:
        return f"becomes {each.wanted}"
    return f"is {each.live}, becomes {each.wanted}" if each.wanted else f"is {each.live}, ends"


def digest(commands: Collection[PlannedCommand]) -> str:
    """Return a plan's name; `why` stands for the input of a command that has one."""
    text = json.dumps([(*each.argv, each.why) if each.element else each.argv for each in commands])
    return hashlib.sha256(text.encode()).hexdigest()
