"""`[[constraint]]`, and the constraints that `[[address]]` implies."""

import re
from collections.abc import Iterator
from dataclasses import replace

from muster_common.cib import resources
from muster_common.cib.states import OF_MOVES
from muster_common.messages.cluster import files as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_common.spec.schema import Spec
from muster_common.tables import resource_ids, unsupported
from muster_common.tables.addresses.base import start_bans
from muster_common.tables.constraints.commands import creating_constraint
from muster_common.tables.constraints.export import exported_constraint
from muster_common.tables.constraints.relations import all_constraints, shortened
from muster_common.tables.constraints.validation import keyed, validate_constraints
from muster_common.tables.facts import Facts
from muster_common.tables.live import Exported, Live
from muster_common.tables.sides import Configuration, Sides
from muster_common.tables.table import WholeTable

# What [[constraint]] has no key for.
_WITHOUT_KEY = re.compile(r" (node-attribute|influence|score-attribute|lifetime)\b")


class Constraints(WholeTable):
    """Location, colocation, order and ticket constraints."""

    keys = ("constraint",)
    kinds = ("constraint",)
    path = "constraints/*"

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ((key, name) for key, name, _ in keyed(spec))

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validate_constraints(spec)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        names = resource_ids.cib_ids(spec)
        return (creating_constraint(each, name, names) for name, each in all_constraints(spec))

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        """A constraint is identified by its content: give a live one the id of its equal."""
        ours = {text: owner for owner, text in _texts(wanted)}
        found = dict(live)
        for owner, text in _texts(live):
            if (equal := ours.get(text, owner)) not in found:
                del found[owner]
                found[equal] = wanted[equal]
        return wanted, found

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        return ("constraint", "address")

    def surplus(self, owner: Owner, sides: Sides) -> Problem:
        if _WITHOUT_KEY.search(sides.value(Place(*owner, Part.WHOLE))):
            return messages.DRIFT_ADDED(kind=owner.kind, id=owner.id)
        return messages.DRIFT_CONSTRAINT_ADDED(constraint=owner.id)

    def export(self, live: Live) -> Exported:
        clones = resources.cloned(live.root)
        found, left = [], []
        for each in self.elements(live.root):
            if each.get("id", "").startswith(OF_MOVES):
                continue
            if (entry := exported_constraint(each, clones)) is not None:
                found.append(entry)
            else:
                left.append(unsupported.element(each))
        return Exported({"constraint": found}, tuple(left))

    def refine(self, spec: Spec, live: Live) -> Spec:
        spec = shortened(spec)
        bans = {each.id for each in start_bans(spec)}
        return replace(spec, constraint=tuple(c for c in spec.constraint if c.id not in bans))


def _texts(side: Configuration) -> Iterator[tuple[Owner, str]]:
    for owner, values in side.items():
        if owner.kind == "constraint":
            yield from ((owner, text) for text in values.values())
