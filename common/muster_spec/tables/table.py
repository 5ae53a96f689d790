"""The interface between a table of the spec and the loops in `muster_spec.plan`."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from xml.etree.ElementTree import Element

from muster_common.corosync.corosync_conf import Section
from muster_common.messages.message import Problem
from muster_common.messages.tables.drift import DRIFT_ADDED, DRIFT_PART_ADDED
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Values
from muster_spec.cib.canonical import describe
from muster_spec.cib.tracked import Fragment
from muster_spec.spec.schema import Spec
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Configuration, Sides


class Table:
    """Everything muster does with one table. Each method has a default that does nothing.

    Attributes:
        keys: the spec keys that it owns.
        kinds: the kinds of places that it compares.
        has_defaults: whether muster sets values that the spec removes with an empty string.
        export_turn: tables are exported in registry order, those with a higher turn later.
    """

    keys: tuple[str, ...] = ()
    kinds: tuple[str, ...] = ()
    has_defaults = False
    export_turn = 0

    # --- validate and build ---

    def ids(self, spec: Spec) -> Iterable[tuple[str, str]]:
        """Return the spec key and the id of each element that it adds to the CIB."""
        return ()

    def validate(self, spec: Spec, facts: Facts) -> Iterable[Problem]:
        """Return all problems, each with its spec key (`checks.at`). Ids are checked centrally."""
        return ()

    def create(self, spec: Spec, facts: Facts) -> Iterable[PcsCommand]:
        """Return the commands that configure a valid spec."""
        return ()

    # --- diff ---

    def read(self, cib: Element) -> Iterable[tuple[Place, str]]:
        """Return its values in a CIB, either the live one or the one that `create` produced."""
        return ()

    def observe(
        self, spec: Spec, facts: Facts, cib: Element, conf: Section
    ) -> tuple[Values, Values]:
        """Return the wanted and the live values that an offline CIB cannot hold."""
        return {}, {}

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        """Return both sides without differences that have no meaning, such as generated ids."""
        return wanted, live

    def owns(self, owner: Owner, sides: Sides) -> bool:
        """Return True if it compares this owner; the first such table in the registry does."""
        return owner.kind in self.kinds

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        """Return the spec keys that determine the value at a place."""
        return self.keys

    def section(self, place: Place, sides: Sides) -> str:
        """Return the section of the spec that can hold a value, or "" if none can."""
        return ""

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterable[PcsCommand]:
        """Return the commands that give an existing owner the wanted values at these places."""
        return ()

    def recreate(self, owner: Owner, sides: Sides) -> Sequence[PcsCommand]:
        """Return the commands that an administrator runs to restore a deleted owner."""
        return sides.commands.get(owner, ())[:1]

    def delete(self, owner: Owner) -> tuple[str, ...]:
        """Return the pcs arguments that delete an owner. A plan shows them, and never runs them."""
        return (*owner.kind.split(), "delete", owner.id)

    def missing(self, owner: Owner, sides: Sides, command: str) -> Problem | None:
        """Return the drift for an owner that the cluster lacks, if the usual advice is wrong."""
        return None

    def conflict(self, owner: Owner, sides: Sides, command: str) -> Problem | None:
        """Return the manual step required before `command` can create a missing owner."""
        return None

    def surplus(self, owner: Owner, sides: Sides) -> Problem | None:
        """Return the drift for an owner that only the cluster has; None if reported elsewhere."""
        return DRIFT_ADDED(kind=owner.kind, id=owner.id)

    def arrange(self, commands: Sequence[PcsCommand], sides: Sides) -> Sequence[PcsCommand]:
        """Return a plan's commands, adjusted to the live cluster, without those that would fail."""
        return commands

    # --- export ---

    def export(self, source: Source) -> Fragment:
        """Return its part of the spec, read through `cib.tracked`. What it skips is reported."""
        return {}

    def refine(self, spec: Spec) -> Spec:
        """Shorten the complete export without changing its meaning."""
        return spec


class WholeTable(Table):
    """A table whose entries are compared as a whole, and created again instead of updated.

    Its one kind is the pcs command group that deletes an entry.

    Attributes:
        path: of its elements below the CIB's `configuration`.
    """

    path = ""

    def elements(self, cib: Element) -> list[Element]:
        """Return its elements in a CIB."""
        return cib.findall(f"configuration/{self.path}")

    def owner(self, name: str) -> Owner:
        """Return the owner for an entry's id."""
        return Owner(self.kinds[0], name)

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        for each in self.elements(cib):
            yield Place(self.kinds[0], each.get("id", ""), Part.WHOLE), describe(each)

    def recreate(self, owner: Owner, sides: Sides) -> Sequence[PcsCommand]:
        return sides.commands.get(owner, ())

    def heading(self) -> str:
        """Return how messages name an entry."""
        return f"a [[{self.keys[0]}]]"

    def surplus(self, owner: Owner, sides: Sides) -> Problem:
        delete = " ".join(("pcs", *self.delete(owner)))
        return DRIFT_PART_ADDED(kind=owner.kind, id=owner.id, delete=delete, table=self.heading())
