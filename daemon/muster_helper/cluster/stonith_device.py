"""The running cluster's stonith device, and the options that depend on the number of members."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import partial
from xml.etree.ElementTree import Element

from muster_common.host.runner import require_success
from muster_common.messages.cluster.running import COMMAND_FAILED, FENCE_FAILED, HOST_MAP_WRONG
from muster_common.messages.message import Problem
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.live import fence as fence_command
from muster_helper.cluster import agent_metadata, cib
from muster_helper.system.node import Host
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.tables.fencing import devices, stonith
from muster_spec.tables.fencing.fence_agents import stops_instances
from muster_spec.tables.fencing.stonith import Setting
from muster_spec.tables.resource_ids import fence_device

_PCS_TIMEOUT = 90.0  # seconds; typically 1
# Seconds; longer than pcmk_reboot_timeout, shorter than the daemon's timeout.
_FENCE_TIMEOUT = 540  # a plain number: stonith_admin 2.1 takes no unit
_GRACE = 20.0
# The first is for EC2 agents, the second for any other.
_MAPS = frozenset({stonith.MAP, "pcmk_host_list"})


def fence(host: Host, name: str) -> None:
    """Have Pacemaker reboot a node by its device, and wait for its success.

    Raises:
        HelperError: it failed.
    """
    asked = fence_command(name, _FENCE_TIMEOUT)
    require_success(host.run(asked, timeout=_FENCE_TIMEOUT + _GRACE), FENCE_FAILED(node=name))


def host_map(root: Element, device: str) -> dict[str, str]:
    """Return node name -> instance id, from the stonith device's host map."""
    return cib_reader.host_map(cib.device_option(root, device, stonith.MAP) or "") or {}


def remote_nodes(live: Element, spec: Spec) -> tuple[Member, ...]:
    """Return the cluster's remote nodes, with the instances that the device's map names.

    One without an instance was added manually: the device cannot fence it.
    """
    mapped = host_map(live, fence_device(spec))
    return tuple(Member(mapped.get(n, ""), n, at) for n, at in cib.remote_nodes(live).items())


def remote_targets(live: Element, spec: Spec) -> tuple[Member, ...]:
    """Return the remote nodes that the device can fence."""
    return tuple(node for node in remote_nodes(live, spec) if node.instance_id)


def map_hosts(
    host: Host, live: Element, spec: Spec, members: Iterable[Member], adding: Member | None = None
) -> bool:
    """Put exactly these nodes into each device's map; return True if that changed one.

    Args:
        host: the node.
        live: the running cluster's CIB, whose remote nodes stay in the map.
        spec: the root-owned one.
        members: of the cluster.
        adding: a remote node that the CIB does not have yet.
    """
    listed, changed = tuple(members), False
    remotes = remote_targets(live, spec)
    if adding is not None:
        remotes = (*(node for node in remotes if node.name != adding.name), adding)
    for device, alone in _devices(live, spec):
        options = _options(host, alone, listed, remotes)
        wanted = [setting for setting in options if setting.name in _MAPS]
        changed |= _update_device(host, live, device, {each.name: each.value for each in wanted})
    return changed


def follow_size(
    host: Host, live: Element, spec: Spec, before: tuple[Member, ...], after: tuple[Member, ...]
) -> Iterator[str]:
    """Update only the options that depend on the number of members.

    An administrator's override is preserved, unless the option's rule changes.

    Yields:
        Each change, with its reason.
    """
    for device, alone in _devices(live, spec):
        options, why = _difference(*(_options(host, alone, members) for members in (before, after)))
        options = {name: value for name, value in options.items() if name not in _MAPS}
        if _update_device(host, live, device, options):
            yield f"stonith device {device}: {_words(options)}{why}"
    for command, there, rules in (
        (("property", "set"), cib_reader.properties(live), partial(stonith.cluster_options, spec)),
        (
            cib_reader.changing_defaults(live),
            cib_reader.defaults(live),
            partial(stonith.resource_defaults, spec),
        ),
    ):
        options, why = _difference(rules(len(before)), rules(len(after)))
        wrong = {name: value for name, value in options.items() if there.get(name, "") != value}
        if wrong:
            _pcs(host, [*command, *_pairs(wrong)])
            yield f"{' '.join(command[:2])}: {_words(wrong)}{why}"


def _devices(live: Element, spec: Spec) -> Iterator[tuple[str, Spec]]:
    """Yield the device of `[fencing]`, and the further ones that the cluster has."""
    own = fence_device(spec)
    for device, alone in devices.devices(spec):
        if device == own or cib.has_resource(live, device):  # another may not be applied yet
            yield device, alone


def _options(
    host: Host, spec: Spec, members: tuple[Member, ...], remotes: tuple[Member, ...] = ()
) -> tuple[Setting, ...]:
    parameters = agent_metadata.fence_agent(host, spec.fencing.agent).parameters
    return stonith.device_options(spec, members, host.region(), parameters, remotes)


def _difference(before: Iterable[Setting], after: Iterable[Setting]) -> tuple[dict[str, str], str]:
    """Return the settings that change, an empty value for those that end, and the reasons."""
    old = {setting.name: setting.value for setting in before}
    new = {setting.name: setting.value for setting in after}
    changed = {name: new.get(name, "") for name in {*old, *new} if old.get(name) != new.get(name)}
    reasons = sorted({s.why for s in after if s.name in changed})
    return dict(sorted(changed.items())), f" ({'; '.join(reasons)})" if reasons else ""


def _update_device(host: Host, live: Element, device: str, options: Mapping[str, str]) -> bool:
    wrong = {
        name: value
        for name, value in options.items()
        if (cib.device_option(live, device, name) or "") != value
    }
    if not wrong:
        return False
    host.say(f"{device}: {_words(wrong)}")
    _pcs(host, ["stonith", "update", device, *_pairs(wrong)])
    return True


def _pcs(host: Host, words: list[str]) -> None:
    require_success(
        host.run(["pcs", *words], timeout=_PCS_TIMEOUT),
        COMMAND_FAILED(command=" ".join(("pcs", *words[:3]))),
    )


def _pairs(options: Mapping[str, str]) -> tuple[str, ...]:
    return tuple(f"{name}={value}" for name, value in options.items())


def _words(options: Mapping[str, str]) -> str:
    return ", ".join(f"{n} is {v}" if v else f"{n} ends" for n, v in options.items())


def map_faults(
    live: Element, listed: Collection[str], spec: Spec, members: Iterable[Member]
) -> tuple[Problem, ...]:
    """Return the errors in the running stonith device's host map, which administrators can edit.

    Args:
        live: the running cluster's CIB; an unconfigured one has no errors.
        listed: the names in corosync.conf. An extra name in the map is not an error: it occurs
            while a node is added or removed.
        spec: the root-owned spec.
        members: the cluster's members.
    """
    text = cib.device_option(live, fence_device(spec), stonith.MAP)
    if text is None or not stops_instances(spec):
        return ()
    actual = cib_reader.host_map(text)
    if actual is not None:
        actual = {name: instance_id for name, instance_id in actual.items() if name in listed}
    faults = "; ".join(stonith.wrong_map(actual, [m for m in members if m.name in listed]))
    return (HOST_MAP_WRONG(fault=faults),) if faults else ()
