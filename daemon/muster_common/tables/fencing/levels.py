"""`[[fencing.level]]`: the order in which Pacemaker tries fence devices."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from xml.etree.ElementTree import Element

from muster_common.cib.pcs import pattern_of
from muster_common.messages.cluster import settings as messages
from muster_common.messages.message import Problem
from muster_common.messages.spec import PATTERN_INVALID
from muster_common.model.config_diff import Part, PcsCommand, Place, Stage
from muster_common.spec.schema import HOST_NAME, PATTERN, FencingLevel, Spec
from muster_common.tables.checks import at
from muster_common.tables.facts import Facts
from muster_common.tables.fencing.devices import devices
from muster_common.tables.live import Exported, Live, optional
from muster_common.tables.table import WholeTable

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
                    problem = messages.LEVEL_DEVICE_UNKNOWN(
                        level=each.level, device=name, known=", ".join(known)
                    )
                    yield from at(f"{key}.devices", problem)
            seen[each.level, whom] += 1
            if seen[each.level, whom] == 2:
                yield from at(key, messages.LEVEL_TWICE(level=each.level, target=whom))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in spec.fencing.level:
            yield PcsCommand(
                ("stonith", "level", "add", str(each.level), target(each), *each.devices),
                f"[[fencing.level]] {each.level} of the spec",
                self.owner(f"{each.level} target {target(each)}"),
                Stage.REFERENCE,
            )

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        for each in self.elements(cib):
            yield Place(self.kinds[0], _level(each), Part.WHOLE), each.get("devices", "")

    def export(self, live: Live) -> Exported:
        found = [
            {
                "level": int(each.get("index", "1")),
                "devices": each.get("devices", "").split(","),
                **optional("target", _target(each.attrib)),
            }
            for each in self.elements(live.root)
        ]
        return Exported({"fencing": {"level": found}})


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


def _target(given: Mapping[str, str]) -> str:
    """Return a level's target for the spec, "" for every node."""
    if attribute := given.get("target-attribute"):
        return f"attrib%{attribute}={given.get('target-value')}"
    pattern = given.get("target-pattern", "")
    if f"regexp%{pattern}" == EVERY_NODE:
        return ""
    name = re.sub(r"\\(.)", r"\1", pattern.removeprefix("^").removesuffix("$"))
    if pattern == f"^{re.escape(name)}$" and re.fullmatch(HOST_NAME, name):
        return name
    return given.get("target") or f"regexp%{pattern}"
