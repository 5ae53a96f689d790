"""Parses the output of systemd, Corosync and Pacemaker for the supervisor's rules."""

import re
from collections.abc import Collection, Mapping
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.corosync import cpgtool, quorumtool
from muster_common.host.systemd import COROSYNC, PACEMAKER
from muster_common.model.reports.supervision import Fault
from muster_common.pacemaker import cib_reader, crm_mon, fallback
from muster_common.safety import activity, commit_fence, fence_holds
from muster_supervisor import successor
from muster_supervisor.observation import Options, Placement, Ring, Signal

UNIT_PROPERTIES = (
    "--property=Id,ActiveState,ExecMainStatus,ExecMainStartTimestampMonotonic,NRestarts"
)
_FATAL = "100"  # pacemakerd's "do not respawn", which its unit counts as a success
_FABRIC_AGENTS = {"fence_scsi", "fence_mpath", "fence_aws_vpc_net"}
# A second process group of each supervisor.
HELD = "muster-held"  # this node hangs, and has no successor
_VERDICTS = "muster-successors:"  # then "+ID" or "-ID" for each hung peer
_LONGEST_GROUP = 127  # bytes


def fault(silent: tuple[str, ...], output: str) -> tuple[Fault | None, tuple[str, ...]]:
    """Return the fault and its parts; none while units start, stop, or were stopped cleanly.

    Args:
        silent: the daemons that do not respond.
        output: `systemctl show` of both units, with `UNIT_PROPERTIES`.
    """
    units = _units(output)
    corosync, pacemaker = (units.get(one, {}).get("ActiveState") for one in (COROSYNC, PACEMAKER))
    if corosync == "failed" and pacemaker != "deactivating":
        return Fault.UNIT_FAILED, (COROSYNC,)
    if is_fatal(output) and corosync in {"active", "inactive"}:  # pacemakerd shuts Corosync down
        return Fault.UNIT_FAILED, (PACEMAKER,)
    if corosync != "active":
        return None, ()
    if "corosync" in silent:
        return Fault.COROSYNC_HUNG, ("corosync",)
    if pacemaker == "active":
        return Fault.PACEMAKER_HUNG, silent
    return (Fault.UNIT_FAILED, (PACEMAKER,)) if pacemaker == "failed" else (None, ())


def is_fatal(output: str) -> bool:
    """Return True if pacemakerd has exited and asked not to be started again."""
    unit = _units(output).get(PACEMAKER, {})
    has_ended = unit.get("ActiveState") in {"inactive", "failed"}
    return has_ended and unit.get("ExecMainStatus") == _FATAL


def was_respawned(output: str) -> bool:
    """Return True if systemd has restarted Pacemaker since its last requested start."""
    return _units(output).get(PACEMAKER, {}).get("NRestarts", "0") != "0"


def pacemaker_started(output: str) -> float | None:
    """Return when pacemakerd was last started (monotonic seconds), None if that is unknown."""
    text = _units(output).get(PACEMAKER, {}).get("ExecMainStartTimestampMonotonic", "")
    return int(text) / 1e6 if text.isdecimal() and int(text) else None


def _units(output: str) -> dict[str, dict[str, str]]:
    blocks = (dict(re.findall(r"^(\w+)=(.*)$", block, re.M)) for block in output.split("\n\n"))
    return {unit.get("Id", ""): unit for unit in blocks}


def ring(output: str) -> Ring | None:
    """Return the membership from `corosync-quorumtool -s`, None if it shows none."""
    found = quorumtool.parse(output)
    if found is None:
        return None
    return Ring(found.own_id, found.votes, found.total, found.quorum, found.quorate, found.ring)


def links(output: str) -> dict[tuple[int, int], bool]:
    """Return (link, node id) -> connected, from `corosync-cfgtool -s`, without this node."""
    found = {}
    for link, block in re.findall(r"^LINK ID (\d+)(.*?)(?=^LINK ID|\Z)", output, re.M | re.S):
        for node, state in re.findall(r"nodeid:? +(\d+):\s+(connected|disconnected)\b", block):
            found[int(link), int(node)] = state == "connected"
    return found


def signals(output: str) -> dict[int, Signal]:
    """Return each node's announcement, from `corosync-cpgtool -e`."""
    known = {str(signal): signal for signal in Signal}
    return {node: known[group] for group, node in cpgtool.members(output) if group in known}


def is_all_well(output: str, ring: Ring) -> bool:
    """Return True if every member announces `Signal.OK`, and none anything else."""
    others = {HELD, *map(str, Signal)} - {str(Signal.OK)}
    if any(group in others or group.startswith(_VERDICTS) for group, _ in cpgtool.members(output)):
        return False
    return signals(output).keys() == ring.votes.keys()


def held_nodes(output: str) -> frozenset[int]:
    """Return the nodes that announce that they have no successor."""
    return frozenset(node for group, node in cpgtool.members(output) if group == HELD)


def verdicts(output: str, hung: int, ignore: Collection[int] = ()) -> frozenset[bool]:
    """Return the verdicts on whether a node has a successor, except those of some peers."""
    return frozenset(
        sign == "+"
        for group, peer in cpgtool.members(output)
        if group.startswith(_VERDICTS) and peer not in ignore
        for sign, node in re.findall(r"([+-])(\d+)", group.removeprefix(_VERDICTS))
        if int(node) == hung
    )


def verdicts_group(found: Mapping[int, bool]) -> str:
    """Return the group that announces verdicts by node id, objections first; "" for none."""
    group = _VERDICTS
    for node, is_possible in sorted(found.items(), key=lambda item: (item[1], item[0])):
        longer = f"{group}{'+' if is_possible else '-'}{node}"
        group = longer if len(longer) <= _LONGEST_GROUP else group
    return group if found else ""


def xml(document: str | bytes) -> Element | None:
    """Return the root of a document that Pacemaker wrote, None if it is incomplete."""
    try:
        return ElementTree.fromstring(document)  # noqa: S314 - hacluster controls the cluster anyway
    except ElementTree.ParseError:
        return None


def options(cib: Element | None, *, recent: bool) -> Options:
    """Return the options of a CIB; one that cannot be read allows nothing."""
    if cib is None:
        return Options(maintenance=True, fencing=False, recent=recent)
    maintenance = bool(activity.maintenance(cib))
    fencing = cib_reader.has_fencing(cib)
    fabric = any(
        device.get("type") in _FABRIC_AGENTS
        or device.find(".//nvpair[@name='provides'][@value='unfencing']") is not None
        for device in cib.iterfind("configuration/resources//primitive[@class='stonith']")
    )
    is_covered = not commit_fence.obstacles(cib)
    held = frozenset((each.target, each.since) for each in fence_holds.read(cib).values())
    return Options(maintenance, fencing, recent, fabric, fallback.is_enabled(cib), is_covered, held)


def placement(status: Element, ids: Mapping[str, int], own_name: str) -> Placement:
    """Return the DC and the nodes that run a service, from crm_mon's XML."""
    return Placement(
        dc=ids.get(crm_mon.current_dc(status)),
        serving=frozenset(ids[name] for name in successor.serving_nodes(status) if name in ids),
        being_fenced=own_name in crm_mon.being_fenced(status),
    )


def has_joined(status: Element, name: str) -> bool:
    """Return True if there is a DC, and it counts this node as online."""
    online = {node.name for node in crm_mon.nodes(status) if node.online and not node.pending}
    return name in online and crm_mon.current_dc(status) != ""


def unmanaged(status: Element) -> set[str]:
    """Return the ids of the resources that are unmanaged or in maintenance mode."""
    return {each.primitive for each in crm_mon.resources(status) if not each.managed}
