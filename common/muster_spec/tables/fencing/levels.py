"""`[[fencing.level]]`: the order in which Pacemaker tries fence devices."""

import re
from collections import Counter
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common.messages.cloud.fallback import FOREIGN_DEVICES
from muster_common.messages.message import Problem
from muster_common.messages.tables.common import PATTERN_INVALID
from muster_common.messages.tables.fencing import LEVEL_DEVICE_UNKNOWN, LEVEL_TWICE
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Stage
from muster_common.pacemaker.cib_reader import plain
from muster_spec.cib.pcs import pattern_of
from muster_spec.cib.tracked import Fragment, Read, Reading, refused
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.fencing import FALLBACK_KEY, FencingLevel
from muster_spec.spec.sections.values import HOST_NAME, PATTERN
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import watchdog
from muster_spec.tables.fencing.devices import devices
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import WholeTable

EVERY_NODE = "regexp%.*"


class Levels(WholeTable):
    """Fencing levels. pcs identifies one by its index and its target."""

    keys = ("fencing.level",)
    kinds = ("stonith level",)
    path = "fencing-topology/fencing-level"

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        known = [name for name, _ in devices(spec)]
        seen: Counter[tuple[int, str]] = Counter()
        for index, each in enumerate(spec.fencing.level):
            key, whom = f"fencing.level.{index}", target(each)
            if whom.startswith(PATTERN) and pattern_of(whom) is None:
                where = f"[[fencing.level]] {each.level}"
                problem = PATTERN_INVALID(where=where, pattern=each.target)
                yield from at(f"{key}.target", problem)
            for name in each.devices:
                if name not in known:
                    problem = LEVEL_DEVICE_UNKNOWN(
                        level=each.level, device=name, known=", ".join(known)
                    )
                    yield from at(f"{key}.devices", problem)
            seen[each.level, whom] += 1
            if seen[each.level, whom] == 2:
                yield from at(key, LEVEL_TWICE(level=each.level, target=whom))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        source = "[fencing] fallback: level" if spec.fencing.has_fallback else "[[fencing.level]]"
        for each in (*spec.fencing.level, *watchdog.levels(spec)):
            yield PcsCommand(
                ("stonith", "level", "add", str(each.level), target(each), *each.devices),
                f"{source} {each.level} of the spec",
                self.owner(f"{each.level} target {target(each)}"),
                Stage.REFERENCE,
            )

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        return (*self.keys, FALLBACK_KEY)

    def conflict(self, owner: Owner, sides: Sides, command: str) -> Problem | None:
        foreign = sorted(
            one.id for one in sides.live.keys() - sides.wanted if one.kind == "stonith"
        )
        is_lost = sides.spec.fencing.has_fallback and foreign
        return FOREIGN_DEVICES(devices=", ".join(foreign)) if is_lost else None

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        for each in self.elements(cib):
            yield Place(self.kinds[0], _level(each), Part.WHOLE), each.get("devices", "")

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        """A level for a node name equals the one with the pattern that `target` derives."""
        found = dict(live)
        for owner in (each for each in live if each.kind == self.kinds[0]):
            index, _, name = owner.id.partition(" target ")
            same = self.owner(f"{index} target regexp%^{re.escape(name)}$")
            if same not in live and [*wanted.get(same, {}).values()] == [*live[owner].values()]:
                del found[owner]
                found[same] = wanted[same]
        return wanted, found

    def export(self, source: Source) -> Fragment:
        implied = {
            (f"{each.level} target {EVERY_NODE}", *each.devices)
            for each in watchdog.levels(source.spec)
        }
        found = []
        for each in self.elements(source.root):
            if (_level(each), each.get("devices")) in implied:
                source.implied.mark(each, "index", "target-pattern", "devices")
            else:
                found.append(each)
        mixed = len({"target" in each.attrib for each in found}) > 1
        return {"fencing": {"level": [_exported(each, mixed=mixed) for each in found]}}


def target(level: FencingLevel) -> str:
    """Return a level's target in pcs syntax.

    A name becomes a pattern: Pacemaker takes a name only of a node that it has seen.
    """
    if level.target is None:
        return EVERY_NODE
    named = re.fullmatch(HOST_NAME, level.target)
    return f"regexp%^{re.escape(level.target)}$" if named else level.target


def _level(element: Element) -> str:
    """Return a level's name as `pcs stonith level delete` takes it."""
    name, pattern = element.get("target"), element.get("target-pattern")
    attribute = f"attrib%{element.get('target-attribute')}={element.get('target-value')}"
    target = name or (attribute if pattern is None else f"regexp%{pattern}")
    return f"{element.get('index')} target {target}"


def _exported(level: Element, *, mixed: bool) -> Read:
    reading = Reading()
    table: Fragment = {
        "level": plain(reading.get(level, "index")),
        "devices": reading.get(level, "devices").split(","),
    }
    if name := reading.get(level, "target"):
        if mixed:  # the spec would turn the name into a pattern
            return refused(level, "a level for a node's name takes precedence over the others")
        table["target"] = name
    elif attribute := reading.get(level, "target-attribute"):
        table["target"] = f"attrib%{attribute}={reading.get(level, 'target-value')}"
    elif (whom := f"regexp%{reading.get(level, 'target-pattern')}") != EVERY_NODE:
        name = re.sub(r"\\(.)", r"\1", whom.removeprefix("regexp%^").removesuffix("$"))
        exact = whom == f"regexp%^{re.escape(name)}$" and re.fullmatch(HOST_NAME, name)
        table["target"] = name if exact else whom
    return reading.whole(level, table)
