"""The wanted and the live configuration, as a table sees them while they are compared."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar
from xml.etree.ElementTree import Element

from muster_common.model.config_diff import DEFINING, Owner, Part, PcsCommand, Place, Values
from muster_spec.spec.schema import Spec

_Result = TypeVar("_Result")
Configuration = Mapping[Owner, Values]


def by_owner(values: Values) -> dict[Owner, dict[Place, str]]:
    """Index values by their owner."""
    found: dict[Owner, dict[Place, str]] = {}
    for place, value in values.items():
        found.setdefault(Owner(place.kind, place.owner), {})[place] = value
    return found


def definition(values: Values) -> Place | None:
    """Return the place that defines one owner; groups, nodes and cluster options have none."""
    return next((place for place in values if place.part in DEFINING), None)


@dataclass(frozen=True)
class Sides:
    """Both configurations.

    Attributes:
        spec: the wanted cluster.
        wanted: the values that the spec produces.
        live: the running cluster's values, without `states`.
        states: the temporary states that administrators have set.
        commands: the commands that create each wanted owner.
        cib: the running cluster's CIB.
    """

    spec: Spec
    wanted: Configuration
    live: Configuration
    states: Configuration
    commands: Mapping[Owner, Sequence[PcsCommand]]
    cib: Element
    _derived: dict[object, Any] = field(default_factory=dict, init=False)

    def of(self, owner: Owner) -> tuple[Values, Values]:
        """Return the wanted and the live values of an owner."""
        return self.wanted.get(owner, {}), self.live.get(owner, {})

    def derived(self, calculate: Callable[["Sides"], _Result]) -> _Result:
        """Return a function's result for these sides, calculated once. It keeps a diff linear."""
        if calculate not in self._derived:
            self._derived[calculate] = calculate(self)
        result: _Result = self._derived[calculate]
        return result

    def form(self, owner: Owner) -> Part | None:
        """Return the part that defines an owner, preferring the wanted side."""
        found = next(filter(None, map(definition, self.of(owner))), None)
        return found.part if found else None

    def value(self, place: Place) -> str:
        """Return the wanted value at a place, else the live one, else ""."""
        wanted, live = self.of(Owner(place.kind, place.owner))
        return wanted.get(place, live.get(place, ""))
