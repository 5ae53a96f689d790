"""`[fencing]` and `[[stonith]]`: the main fence device and further ones.

A further device gets the same defaults as the main one, and its targets also follow the members.
Without fencing levels, Pacemaker chooses among the devices that can fence a node.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables.drift import DRIFT_DEVICE_DELETED
from muster_common.messages.tables.fencing import DISK_NOT_CUT_OFF, STONITH_CLUSTER_OPTION
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_common.redaction import is_secret
from muster_spec.cib import resources
from muster_spec.cib.pcs import pairs
from muster_spec.cib.tracked import Fragment, nonempty
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.fencing import FALLBACK_KEY, Fencing, StonithDevice
from muster_spec.tables.checks import at, ids_of, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import stonith
from muster_spec.tables.fencing.export import further_devices, main_device
from muster_spec.tables.fencing.fence_agents import OWN_AGENT
from muster_spec.tables.fencing.stonith import CLUSTER_OPTIONS, Setting
from muster_spec.tables.live import Source
from muster_spec.tables.resource_ids import fence_device, watchdog_device
from muster_spec.tables.resources.base import (
    PrimitiveTable,
    align_operations,
    operation_words,
    without_monitor,
)
from muster_spec.tables.sides import Configuration, Sides

# It isolates an instance from the network but leaves it running, with its disks attached.
ISOLATING = "fence_aws_vpc_net"
# The options from which muster calculates these timeouts: `fence_agents.own_timeout`.
_TIMEOUTS = frozenset({"pcmk_reboot_timeout", "pcmk_off_timeout"})
_TIMEOUT_INPUTS = ("fencing.options.power_timeout", "fencing.options.delay", FALLBACK_KEY)


class MainDevice(PrimitiveTable):
    """The device of `[fencing]`. It also compares devices that the spec does not have."""

    keys = ("fencing",)
    kinds = ("stonith",)
    has_defaults = True

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        yield "cluster.name", fence_device(spec)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        parameters = facts.parameters(spec.fencing.agent)
        return at("fencing", *stonith.validate(spec, facts.members, parameters))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        name, agent, meta = fence_device(spec), spec.fencing.agent, stonith.DEVICE_META
        settings = _options(spec, facts)
        slow = "the agent" if agent == OWN_AGENT else "the agent loads the AWS library and"
        yield PcsCommand(
            (
                *("stonith", "create", name, agent, *stonith.words(settings), *stonith.OPERATIONS),
                *("meta", *stonith.words(meta)),
            ),
            f"{stonith.reasons((*settings, *meta))}; operations: {slow} calls the API, which can"
            " take over the usual 20 s, and every check uses API quota",
            Owner("stonith", name),
        )

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        return resources.primitives(cib, "stonith")

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        return align_operations("stonith", wanted, live)

    def owns(self, owner: Owner, sides: Sides) -> bool:
        others = {watchdog_device(sides.spec), *(each.id for each in sides.spec.stonith)}
        return owner.kind == "stonith" and owner.id not in others

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        inputs: tuple[str, ...] = _TIMEOUT_INPUTS if place.name in _TIMEOUTS else ()
        inputs = (FALLBACK_KEY,) if place.name == "power_timeout" else inputs
        return ("fencing.agent", f"fencing.options.{place.name}", *inputs)

    def section(self, place: Place, sides: Sides) -> str:
        settable = place.part == Part.OPTION and not is_secret(place.name)
        return "[fencing.options]" if settable else ""

    def missing(self, owner: Owner, sides: Sides, command: str) -> Problem:
        return DRIFT_DEVICE_DELETED(device=owner.id, command=command)

    def export(self, source: Source) -> Fragment:
        return nonempty(fencing=main_device(source))


class FurtherDevices(PrimitiveTable):
    """The devices of `[[stonith]]`."""

    keys = ("stonith",)
    kinds = ("stonith",)
    has_defaults = True

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of("stonith", spec.stonith)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validate_each("stonith", spec.stonith, partial(_validate, spec, facts))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in spec.stonith:
            yield PcsCommand(
                (
                    *("stonith", "create", each.id, each.agent),
                    *stonith.words(_options(_alone(spec, each), facts)),
                    *_operations(each),
                    *(("meta", *pairs(each.meta)) if each.meta else ()),
                ),
                f"[[stonith]] {each.id} of the spec",
                Owner("stonith", each.id),
            )
            yield from without_monitor("stonith", each)

    def section(self, place: Place, sides: Sides) -> str:
        return "" if is_secret(place.name) else f"[[stonith]] {place.owner}"

    def export(self, source: Source) -> Fragment:
        return {"stonith": further_devices(source)}


def devices(spec: Spec) -> Iterator[tuple[str, Spec]]:
    """Yield each device's id and a spec that has it in `[fencing]`, the main device first."""
    yield fence_device(spec), spec
    for each in spec.stonith:
        yield each.id, _alone(spec, each)


def options(spec: Spec) -> Iterator[tuple[str, Spec]]:
    """Yield the section with each device's options, and a spec with only that device."""
    yield "[fencing.options]", spec
    yield from ((_where(each), _alone(spec, each)) for each in spec.stonith)


def _where(device: StonithDevice) -> str:
    return f"[[stonith]] {device.id} options"


def _alone(spec: Spec, device: StonithDevice) -> Spec:
    """Return the spec as if this were its only device."""
    own = Fencing(device.agent, spec.fencing.prove, device.options)
    return replace(spec, fencing=own)


def _operations(device: StonithDevice) -> Sequence[str]:
    if device.default_operations and not device.operations:
        return stonith.OPERATIONS
    return operation_words(device.operations.items())


def _options(spec: Spec, facts: Facts) -> tuple[Setting, ...]:
    parameters = facts.parameters(spec.fencing.agent) or ()
    return stonith.device_options(spec, facts.members, facts.region, parameters, facts.remotes)


def _validate(spec: Spec, facts: Facts, device: StonithDevice) -> Iterator[Problem]:
    where, parameters = f"[[stonith]] {device.id}", facts.parameters(device.agent)
    yield from stonith.validate(_alone(spec, device), (), parameters, _where(device))
    yield from validate_options(f"{where} meta", "meta", device.meta)
    for name, given in device.operations.items():
        yield from validate_options(f"{where} operations.{name}", f"operations.{name}", given)
    for name in device.options:
        if name in CLUSTER_OPTIONS:
            problem = STONITH_CLUSTER_OPTION(device=device.id, name=name)
            yield from at(f"options.{name}", problem)
    if device.agent == ISOLATING and spec.shared_disk and _may_fence_alone(spec, device):
        power = fence_device(spec)
        problem = DISK_NOT_CUT_OFF(device=device.id, agent=ISOLATING, power=power)
        yield from at("agent", problem)


def _may_fence_alone(spec: Spec, device: StonithDevice) -> bool:
    """Return True if a fence can succeed with network isolation only."""
    isolating = {each.id for each in spec.stonith if each.agent == ISOLATING}
    levels = [set(each.devices) for each in spec.fencing.level]
    return not levels or any(device.id in held and held <= isolating for held in levels)
