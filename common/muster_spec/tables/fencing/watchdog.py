"""`[fencing] fallback`: the device that assumes a reset, and the specs that cannot have it.

Its switch is a resource default (`stonith.resource_defaults`), because a plan deletes no device.
Its levels are in `levels`.
"""

from collections.abc import Iterator

from muster_common import lease
from muster_common.messages.cloud.fallback import FALLBACK_UNSAFE
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Owner, PcsCommand, Place
from muster_common.pacemaker import fallback
from muster_spec.cib.pcs import scalar
from muster_spec.cib.tracked import Fragment, Reading, read_pairs
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.fencing import FALLBACK_KEY, Fallback, FencingLevel
from muster_spec.spec.sections.values import Options
from muster_spec.tables import efs
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import stonith
from muster_spec.tables.fencing.export import imply_usual
from muster_spec.tables.fencing.fence_agents import MARGIN, OWN_AGENT
from muster_spec.tables.fencing.stonith import Setting
from muster_spec.tables.live import Source
from muster_spec.tables.resource_ids import cloned_entries, fence_device, watchdog_device
from muster_spec.tables.resources.base import PrimitiveTable
from muster_spec.tables.sides import Sides

_LIMIT = str(fallback.AGENT_TIMEOUT + MARGIN), "the agent ends before, unless its node is lost"
_OPTIONS = (
    Setting("pcmk_host_check", "none", "the agent decides which nodes are armed"),
    Setting("pcmk_reboot_timeout", *_LIMIT),
    Setting("pcmk_off_timeout", *_LIMIT),
    Setting("pcmk_reboot_retries", "1", "after a refusal, EC2's stop is tried again"),
    Setting("pcmk_off_retries", "1", "the same"),
    Setting("pcmk_action_limit", "-1", "the waits for several nodes overlap"),
)
_MINORITY = "a node that is cut off could keep quorum"


class WatchdogDevice(PrimitiveTable):
    """The fallback's fence device. `MainDevice` reads it with all others."""

    keys = (FALLBACK_KEY,)
    kinds = ("stonith",)
    export_turn = -1  # the main device's defaults depend on it

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        if spec.fencing.has_fallback:
            yield FALLBACK_KEY, watchdog_device(spec)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return at(FALLBACK_KEY, *(refusals(spec) if spec.fencing.has_fallback else ()))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        if spec.fencing.has_fallback:
            name = watchdog_device(spec)
            words = (*stonith.words(_OPTIONS), *stonith.OPERATIONS)
            argv = ("stonith", "create", name, fallback.AGENT, *words)
            yield PcsCommand(argv, stonith.reasons(_OPTIONS), Owner("stonith", name))

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return owner == Owner("stonith", watchdog_device(sides.spec))

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        return self.keys

    def export(self, source: Source) -> Fragment:
        found = source.find(f"resources/primitive[@type='{fallback.AGENT}']")
        device = next((one for one in found if one.get("id") == watchdog_device(source.spec)), None)
        if device is None or not fallback.is_enabled(source.root):
            return {}
        reading = Reading()
        reading.mark(device, "class", "type")
        stonith.overrides(read_pairs(device, "instance_attributes"), _OPTIONS, reading)
        imply_usual(device, reading)
        keys = {"agent": OWN_AGENT, "fallback": Fallback.WATCHDOG.value}
        return {"fencing": reading.of(device, keys)}


def levels(spec: Spec) -> tuple[FencingLevel, ...]:
    """Return the fallback's levels, none without it.

    Pacemaker asks only one node at each level, and none twice for a device. So the third level
    gives another node its turn at EC2.
    """
    if not spec.fencing.has_fallback:
        return ()
    devices = (fence_device(spec), watchdog_device(spec), fence_device(spec))
    return tuple(FencingLevel(index, (name,)) for index, name in enumerate(devices, 1))


def refusals(spec: Spec) -> Iterator[Problem]:
    """Yield why a spec cannot have the fallback, whether or not it asks for it."""
    for what, why in _conflicts(spec):
        yield FALLBACK_UNSAFE(what=what, why=why)


def _conflicts(spec: Spec) -> Iterator[tuple[str, str]]:
    if spec.cluster.size < lease.MIN_MEMBERS:
        yield f"size = {spec.cluster.size}", "only three or more members have a majority to lose"
    if spec.quorum.device is not None:
        yield "a quorum device", "a node can keep its vote for longer than the watchdog's time"
    for name in fallback.UNEVEN_QUORUM:
        if getattr(spec.quorum, name):
            yield f"[quorum] {name}", _MINORITY
    if spec.shared_disk:
        yield "[[shared_disk]]", "a paused node could write to the disk after its assumed reset"
    for each in efs.databases(spec):
        why = "EFS would accept a paused node's writes after its assumed reset"
        yield f"the database {each.id} on [[efs]]", why
    if spec.remote.max:
        yield "remote nodes", "they have no quorum to watch"
    policy = scalar(spec.property.get("no-quorum-policy", "")).lower()
    if policy and policy not in fallback.SAFE_POLICIES:
        yield f"no-quorum-policy = {policy}", "a node that has reset would start resources alone"
    if any(scalar(meta.get("requires", "")).lower() == "nothing" for meta in _list_meta(spec)):
        yield 'requires = "nothing"', "a node that has reset would start that resource alone"
    if spec.fencing.agent != OWN_AGENT:
        yield spec.fencing.agent, f"only {OWN_AGENT} gives up in time for the fallback"
    if spec.stonith or spec.fencing.level:
        yield "[[stonith]] or [[fencing.level]]", "the fallback defines the fencing levels itself"


def _list_meta(spec: Spec) -> Iterator[Options]:
    """Yield every table of meta attributes that can apply to a resource."""
    yield spec.resource_defaults
    for entries in (spec.resource, spec.group, spec.bundle, spec.resource_defaults_set):
        yield from (each.meta for each in entries)
    yield from (each.clone for each in cloned_entries(spec) if isinstance(each.clone, dict))
