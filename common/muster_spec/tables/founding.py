"""`[founding]`: the state in which a new cluster starts. No plan changes it later."""

from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.tables.founding import PROOF_IN_MAINTENANCE
from muster_common.model.config_diff import Owner, PcsCommand, Scope
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.fencing import Proof
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.table import Table


class Founding(Table):
    """Maintenance mode from the start."""

    keys = ("founding",)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        if spec.founding.maintenance and spec.fencing.prove is Proof.REAL:
            yield from at("founding.maintenance", PROOF_IN_MAINTENANCE())

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        if spec.founding.maintenance:
            yield PcsCommand(
                ("property", "set", "maintenance-mode=true"),
                "[founding] maintenance: nothing starts before you end it",
                Owner("property"),
                scope=Scope.FOUNDING,
            )
