"""`[[constraint]]`, and the constraints that `[[address]]` and `data` imply."""

import re
from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.tables.drift import DRIFT_ADDED, DRIFT_CONSTRAINT_ADDED
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_spec.cib.states import TEMPORARY_CONSTRAINTS
from muster_spec.cib.tracked import Fragment
from muster_spec.spec.schema import Spec
from muster_spec.tables import resource_ids
from muster_spec.tables.addresses.base import start_bans
from muster_spec.tables.constraints.commands import creating_constraint
from muster_spec.tables.constraints.export import exported_constraint
from muster_spec.tables.constraints.relations import all_constraints, shortened
from muster_spec.tables.constraints.validation import keyed, validate_constraints
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import WholeTable

# Constraint attributes that [[constraint]] cannot express.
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
        is_for_data = place.owner in sides.derived(_for_data)
        return ("constraint", "address", *(("resource",) if is_for_data else ()))

    def surplus(self, owner: Owner, sides: Sides) -> Problem:
        if _WITHOUT_KEY.search(sides.value(Place(*owner, Part.WHOLE))):
            return DRIFT_ADDED(kind=owner.kind, id=owner.id)
        return DRIFT_CONSTRAINT_ADDED(constraint=owner.id)

    def export(self, source: Source) -> Fragment:
        """Return the constraints, without those of moves and those that muster adds itself."""
        names, found = resource_ids.spec_names(source.spec), []
        bans = {(ban.id, ban.resource, ban.rule, ban.score) for ban in start_bans(source.spec)}
        for each in self.elements(source.root):
            read = exported_constraint(each, names)
            if tuple(map((read.value or {}).get, ("id", "resource", "rule", "score"))) in bans:
                source.implied.imply(read)
            elif not each.get("id", "").startswith(TEMPORARY_CONSTRAINTS):
                found.append(read)
        return {"constraint": found}

    def refine(self, spec: Spec) -> Spec:
        return shortened(spec)


def _for_data(sides: Sides) -> set[str]:
    return {name for key, name, _ in keyed(sides.spec) if key == "resource"}


def _texts(side: Configuration) -> Iterator[tuple[Owner, str]]:
    for owner, values in side.items():
        if owner.kind == "constraint":
            yield from ((owner, text) for text in values.values())
