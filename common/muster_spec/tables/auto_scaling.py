"""`[auto-scaling]`: it has no part in the CIB, but rules out some other settings."""

from collections.abc import Iterator

from muster_common.messages.cloud.auto_scaling import SPEC_CONFLICT
from muster_common.messages.message import Problem
from muster_spec.spec.schema import DiscoverySource, Spec
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.remote import LARGEST
from muster_spec.tables.table import Table


class AutoScalingTable(Table):
    """The settings with which a group could not replace a member."""

    keys = ("auto-scaling",)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        for setting, why in _conflicts(spec) if spec.auto_scaling.enabled else ():
            yield from at("auto-scaling.enabled", SPEC_CONFLICT(setting=setting, why=why))


def _conflicts(spec: Spec) -> Iterator[tuple[str, str]]:
    if spec.discovery.source is DiscoverySource.STATIC:
        yield "static discovery", "the spec cannot list the instances that a group will launch"
    if spec.remote.max:
        yield "[remote]", "a member's successor would join as a remote node"
    if spec.cluster.size >= LARGEST:
        yield f"size = {LARGEST}", "a member's successor joins before that member leaves"
