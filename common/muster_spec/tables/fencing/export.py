"""Exports fence devices as `[fencing]` and `[[stonith]]`."""

import re
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.redaction import is_secret
from muster_spec.cib.tracked import Fragment, Read, Reading, read_pairs, refused
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.fencing import Fencing
from muster_spec.tables.fencing import stonith
from muster_spec.tables.fencing.fence_agents import stops_instances
from muster_spec.tables.fencing.predecessor import candidates, predecessor, redirect
from muster_spec.tables.fencing.stonith import MAP
from muster_spec.tables.live import Live, Recommended, Source, targets
from muster_spec.tables.resource_ids import fence_device
from muster_spec.tables.resources import agent_checks
from muster_spec.tables.resources.operations import are_alike, by_action

_USUAL: Recommended = {  # `stonith.OPERATIONS`
    "start": ({"timeout": "60s"},),
    "monitor": ({"interval": "300s", "timeout": "60s"},),
}
_OF_PCS: Recommended = {"monitor": ({},)}  # what `pcs stonith create` adds by itself
_LIST = "pcmk_host_list"


def main_device(source: Source) -> Read | None:
    """Return `[fencing]`: muster's own device, or the one that adoption replaces by it."""
    name, reading = fence_device(source.spec), Reading()
    device = next((each for each in candidates(source.root) if each.get("id") == name), None)
    own = device is not None
    if device is None:
        device = predecessor(source.root, source.live.nodes.keys(), ())
        if device is None:
            return None
        redirect(source.root, device, name)
        device.set("id", name)
    reading.mark(device, "class")
    agent = reading.get(device, "type")
    spec = replace(source.spec, fencing=Fencing(agent, fallback=source.spec.fencing.fallback))
    options = _options(source, device, spec, reading, blank=own)
    if stops_instances(spec):
        for pair in device.iterfind("instance_attributes/nvpair"):
            if is_secret(pair.get("name", "")):  # the instances' role replaces AWS keys
                reading.mark(pair, "name", "value")
        # The map is equivalent, and tracks the membership.
        if not own and _lists_members(options.get(_LIST), source.live):
            reading.imply(options.pop(_LIST))
    # `[fencing]` has no keys for these: anything but the defaults is reported.
    stonith.overrides(read_pairs(device, "meta_attributes"), stonith.DEVICE_META, reading)
    imply_usual(device, reading)
    return reading.of(device, {"agent": spec.fencing.agent, "options": options})


def imply_usual(device: Element, reading: Reading) -> None:
    """Mark the operations of a device that muster or pcs would create."""
    for action, reads in by_action(device).items():
        if any(are_alike(action, reads, each.get(action, ())) for each in (_USUAL, _OF_PCS)):
            reading.imply(*reads)


def further_devices(source: Source) -> list[Read]:
    """Return the `[[stonith]]` entries."""
    return [_further(source, each) for each in source.find("resources/primitive[@class='stonith']")]


def _further(source: Source, device: Element) -> Read:
    reading, live = Reading(), source.live
    agent = reading.get(device, "type")
    if not re.fullmatch(r"fence_[a-z0-9_]+", agent):
        return refused(device, "the spec takes only agents named fence_*")
    known = live.metadata(f"stonith:{agent}") if live.metadata else None
    if live.metadata and known is None:
        return refused(device, f"{agent} is not installed on this node")
    spec = replace(source.spec, fencing=Fencing(agent))
    options = _options(source, device, spec, reading, blank=True)
    given = {name for name, read in options.items() if read and not read.refused}
    required = known.required if known else frozenset()
    if missing := agent_checks.missing_fencing_options("it", agent, given, required):
        return refused(device, missing[0].what)
    options |= {name: reading.required(options[name]) for name in required & given}
    reading.mark(device, "class")
    entry: Fragment = {"id": device.get("id", ""), "agent": agent, "options": options}
    found = by_action(device, known.actions | {"start", "stop"} if known else None)
    if found.keys() == _USUAL.keys() and all(are_alike(a, found[a], _USUAL[a]) for a in found):
        reading.imply(*(read for reads in found.values() for read in reads))
    else:  # the spec takes one operation of each action
        entry["operations"] = {action: reads[0] for action, reads in found.items()}
        entry["default_operations"] = "monitor" in found and not found["monitor"][0].refused
    return reading.of(device, entry | {"meta": read_pairs(device, "meta_attributes")})


def _options(
    source: Source, device: Element, spec: Spec, reading: Reading, *, blank: bool
) -> Fragment:
    """Return the options with which muster would create this device.

    Args:
        source: the cluster.
        device: its element.
        spec: with the device's agent, and without options.
        reading: gets the marks of the options that need no key.
        blank: whether to disable the defaults that the device lacks.
    """
    live, agent = source.live, spec.fencing.agent
    parameters = frozenset(live.parameters(agent))

    def objection(name: str) -> str:
        taken = live.metadata is None or name in parameters or stonith.is_of_pacemaker(name)
        return "" if taken and name != "action" else f"pcs refuses this option of {agent}"

    given = read_pairs(device, "instance_attributes", objection)
    settings = stonith.device_options(spec, live.members, live.region, parameters)
    usual = {each.name: each for each in settings}
    if MAP in given and MAP in usual:
        if targets(device) == {each.name: each.instance_id for each in live.members}:
            given[MAP] = replace(given[MAP], value=usual[MAP].value)  # in any order
        elif device.get("id") == fence_device(spec):
            given[MAP] = refused(given[MAP].element, "muster maps only the members")
    elif _LIST in usual and {MAP, "pcmk_host_check"} & given.keys():
        del usual[_LIST]  # muster adds no list then
    elif _LIST in usual and _lists_members(given.get(_LIST), live):
        given[_LIST] = replace(given[_LIST], value=usual[_LIST].value)
    return stonith.overrides(given, usual.values(), reading, blank=blank)


def _lists_members(listed: Read | None, live: Live) -> bool:
    return listed is not None and {*str(listed.value).split()} == live.nodes.keys()
