"""The table of the primitives that `data` implies."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from muster_common.messages.message import Problem
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_spec.spec.schema import Spec
from muster_spec.tables.data import export, stores, validation
from muster_spec.tables.facts import Facts
from muster_spec.tables.resources.base import PrimitiveTable, without_monitor
from muster_spec.tables.resources.primitives import creating
from muster_spec.tables.sides import Configuration, Sides


class DataDirectories(PrimitiveTable):
    """`Resources` reads and exports them, and reports those that the spec no longer has."""

    keys = ("resource",)
    kinds = ("resource",)

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        indexes = {each.id: index for index, each in enumerate(spec.resource)}
        keys = {
            each.group: f"resource.{indexes[each.directories[0].users[0]]}.data"
            for each in stores.of(spec)
        }
        yield from ((key, group) for group, key in keys.items())
        yield from ((keys[each.group or ""], each.id) for each in stores.primitives(spec))

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validation.validate(spec)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in stores.primitives(spec, facts):
            yield replace(creating(each, {}), why=f"{each.group} mounts the data of a [[resource]]")
            yield from without_monitor("resource", each)

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        """Ignore the order of a store's directories."""
        aligned = dict(live)
        for owner in (each for each in wanted if each.id.endswith(stores.GROUP_SUFFIX)):
            place = Place(*owner, Part.MEMBERS)
            if place in wanted[owner] and place in live.get(owner, {}):
                members, like = (side[owner][place].split() for side in (live, wanted))
                ordered = " ".join(stores.sort_directories(members, like))
                aligned[owner] = {**live[owner], place: ordered}
        return wanted, aligned

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return owner in sides.derived(_owners) and sides.form(owner) == Part.AGENT

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        return ("resource", "shared_disk", "efs", "efs-ids")

    def refine(self, spec: Spec) -> Spec:
        return export.collapsed(spec)


def _owners(sides: Sides) -> set[Owner]:
    return {Owner("resource", each.id) for each in stores.primitives(sides.spec)}
