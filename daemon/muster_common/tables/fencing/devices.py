"""`[fencing]` and `[[stonith]]`: the main fence device and further ones.

A further device gets the same defaults as the main one, and its targets also follow the members.
Without fencing levels, Pacemaker chooses among the devices that can fence a node.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from xml.etree.ElementTree import Element

from muster_common.cib import reader, resources
from muster_common.cib.pcs import pairs
from muster_common.messages.cluster import settings as messages
from muster_common.messages.cluster.files import DRIFT_DEVICE_DELETED
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place
from muster_common.redaction import is_secret
from muster_common.spec.schema import Fencing, Spec, StonithDevice
from muster_common.tables import unsupported
from muster_common.tables.checks import at, ids_of, validate_each, validate_options
from muster_common.tables.facts import Facts
from muster_common.tables.fencing import stonith
from muster_common.tables.fencing.fence_agents import EC2_AGENTS, OWN_AGENT
from muster_common.tables.fencing.stonith import CLUSTER_OPTIONS, MAP, Setting
from muster_common.tables.live import Exported, Live, Recommended, Toml, extended, optional
from muster_common.tables.properties import overridden_properties
from muster_common.tables.resource_ids import fence_device
from muster_common.tables.resources.base import (
    PrimitiveTable,
    align_operations,
    exported_operations,
)
from muster_common.tables.sides import Configuration, Sides

# It cuts an instance off the network and lets it run: its disks stay attached.
ISOLATING = "fence_aws_vpc_net"
# The options from which muster calculates these timeouts: `fence_agents.own_timeout`.
_TIMEOUTS = frozenset({"pcmk_reboot_timeout", "pcmk_off_timeout"})
_TIMEOUT_INPUTS = ("fencing.options.power_timeout", "fencing.options.delay")
_OPERATIONS: Recommended = {
    "start": ({"timeout": "60s"},),
    "monitor": ({"interval": "300s", "timeout": "60s"},),
}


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
        name, agent, meta = fence_device(spec), spec.fencing.agent, stonith.device_meta(spec)
        settings = _options(spec, facts)
        slow = "the agent" if agent == OWN_AGENT else "the agent loads the AWS library and"
        yield PcsCommand(
            (
                *("stonith", "create", name, agent, *stonith.words(settings), *stonith.OPERATIONS),
                *(("meta", *stonith.words(meta)) if meta else ()),
            ),
            f"{stonith.reasons((*settings, *meta))}; operations: {slow} asks the API,"
            " which the usual 20 s do not always cover, and every check costs API quota",
            Owner("stonith", name),
        )

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        return resources.primitives(cib, "stonith")

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        return align_operations("stonith", wanted, live)

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return owner.kind == "stonith" and all(each.id != owner.id for each in sides.spec.stonith)

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        inputs = _TIMEOUT_INPUTS if place.name in _TIMEOUTS else ()
        return ("fencing.agent", f"fencing.options.{place.name}", *inputs)

    def section(self, place: Place, sides: Sides) -> str:
        settable = place.part == Part.OPTION and not is_secret(place.name)
        return "[fencing.options]" if settable else ""

    def missing(self, owner: Owner, sides: Sides, command: str) -> Problem:
        return DRIFT_DEVICE_DELETED(device=owner.id, command=command)

    def export(self, live: Live) -> Exported:
        main = _main(live)
        # The instance role replaces the AWS keys of an EC2 agent.
        others = (each for each in _elements(live.root) if each.get("type") not in EC2_AGENTS)
        return Exported(
            {"fencing": {"agent": main.get("type", "")}} if main is not None else {},
            tuple(unsupported.secret_options(others, ("stonith",))),
        )

    def refine(self, spec: Spec, live: Live) -> Spec:
        main, found = _main(live), {}
        if main is not None:
            found = _overrides(main, spec, live, own=main.get("id") == fence_device(spec))
        cluster_options = overridden_properties(spec, live.root)
        found |= {name: each for name, each in cluster_options.items() if name in CLUSTER_OPTIONS}
        return replace(spec, fencing=replace(spec.fencing, options=found))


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

    def section(self, place: Place, sides: Sides) -> str:
        return "" if is_secret(place.name) else f"[[stonith]] {place.owner}"

    def refine(self, spec: Spec, live: Live) -> Spec:
        main = _main(live)
        found = [_exported(each, spec, live) for each in _elements(live.root) if each is not main]
        return extended(spec, {"stonith": found}) if found else spec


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


def _operations(device: StonithDevice) -> tuple[str, ...]:
    if not device.operations:
        return stonith.OPERATIONS
    words = (w for name, given in device.operations.items() for w in (name, *pairs(given)))
    return ("op", *words)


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
            problem = messages.STONITH_CLUSTER_OPTION(device=device.id, name=name)
            yield from at(f"options.{name}", problem)
    if device.agent == ISOLATING and spec.shared_disk and _may_fence_alone(spec, device):
        power = fence_device(spec)
        problem = messages.DISK_NOT_CUT_OFF(device=device.id, agent=ISOLATING, power=power)
        yield from at("agent", problem)


def _may_fence_alone(spec: Spec, device: StonithDevice) -> bool:
    """Return True if a fence can succeed with network isolation only."""
    isolating = {each.id for each in spec.stonith if each.agent == ISOLATING}
    levels = [set(each.devices) for each in spec.fencing.level]
    return not levels or any(device.id in held and held <= isolating for held in levels)


# --- export -----------------------------------------------------------------------------------


def _elements(root: Element) -> list[Element]:
    return root.findall(".//primitive[@class='stonith']")


def _main(live: Live) -> Element | None:
    """Return the device that fences the members: muster's own, else the first with a host map."""
    found = _elements(live.root)
    own = (each for each in found if each.get("id") == f"fence-{live.name}")
    mapped = (each for each in found if MAP in reader.pairs(each, "instance_attributes"))
    return next(own, next(mapped, None))


def _overrides(device: Element, spec: Spec, live: Live, *, own: bool) -> Toml:
    """Return the options with which muster would create this device, without secrets.

    Args:
        device: its element.
        spec: with the device's agent, and without options.
        live: the cluster.
        own: whether defaults that the device lacks are to be disabled in the spec.
    """
    parameters = frozenset(live.parameters(spec.fencing.agent))
    usual = stonith.device_options(spec, live.members, live.region, parameters)
    found = stonith.overrides(reader.pairs(device, "instance_attributes"), usual, own=own)
    return {name: value for name, value in found.items() if not is_secret(name)}


def _exported(device: Element, spec: Spec, live: Live) -> Toml:
    agent = device.get("type", "")
    alone = replace(spec, fencing=Fencing(agent))
    return {
        "id": device.get("id", ""),
        "agent": agent,
        **optional("options", _overrides(device, alone, live, own=True)),
        **optional("operations", exported_operations(device, _OPERATIONS)),
        **optional("meta", reader.plain_pairs(device, "meta_attributes")),
    }
