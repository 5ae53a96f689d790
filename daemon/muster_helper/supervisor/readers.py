"""Parses the output of systemd, Corosync and Pacemaker for the supervisor's rules."""

import re
from collections.abc import Mapping
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.model.supervision import Fault
from muster_helper.supervisor.rules import Options, Placement, Ring, Signal
from muster_helper.system.systemd import COROSYNC, PACEMAKER

UNIT_PROPERTIES = "--property=Id,ActiveState,ExecMainStatus"
_FATAL = "100"  # pacemakerd's "do not respawn", which its unit counts as a success
_TRUE = {"true", "on", "yes", "y", "1"}  # crm_str_to_boolean
_PROMOTED = {"Promoted", "Master"}


def fault(silent: tuple[str, ...], shown: str) -> tuple[Fault | None, tuple[str, ...]]:
    """Return the fault and its parts; none while units start, stop, or were stopped cleanly.

    Args:
        silent: the daemons that do not respond.
        shown: `systemctl show` of both units, with `UNIT_PROPERTIES`.
    """
    blocks = (dict(re.findall(r"^(\w+)=(.*)$", block, re.M)) for block in shown.split("\n\n"))
    units = {unit.get("Id"): unit for unit in blocks}
    corosync, pacemaker = (units.get(one, {}).get("ActiveState") for one in (COROSYNC, PACEMAKER))
    if corosync == "failed" and pacemaker != "deactivating":
        return Fault.UNIT_FAILED, (COROSYNC,)
    if corosync != "active":
        return None, ()
    if "corosync" in silent:
        return Fault.COROSYNC_HUNG, ("corosync",)
    if pacemaker == "active":
        return Fault.PACEMAKER_HUNG, silent
    gave_up = pacemaker == "inactive" and units[PACEMAKER].get("ExecMainStatus") == _FATAL
    return (Fault.UNIT_FAILED, (PACEMAKER,)) if gave_up or pacemaker == "failed" else (None, ())


def ring(shown: str) -> Ring | None:
    """Return the membership from `corosync-quorumtool -s`, None if it shows none."""
    said = dict(re.findall(r"^([A-Za-z ]+): +(\w+)", shown, re.M))
    rows = re.findall(r"^ *([1-9]\d*) +(\d+) ", shown, re.M)  # the quorum device has id 0
    try:
        votes = {int(node): int(count) for node, count in rows}
        total, quorum = int(said["Total votes"]), int(said["Quorum"])
        return Ring(int(said["Node ID"]), votes, total, quorum, said["Quorate"] == "Yes")
    except (KeyError, ValueError):
        return None


def links(shown: str) -> dict[tuple[int, int], bool]:
    """Return (link, node id) -> connected, from `corosync-cfgtool -s`, without this node."""
    found = {}
    for link, block in re.findall(r"^LINK ID (\d+)(.*?)(?=^LINK ID|\Z)", shown, re.M | re.S):
        for node, state in re.findall(r"nodeid:? +(\d+):\s+(connected|disconnected)\b", block):
            found[int(link), int(node)] = state == "connected"
    return found


def signals(shown: str) -> dict[int, Signal]:
    """Return each node's announcement, from `corosync-cpgtool -e`."""
    found, known, group = {}, {str(signal): signal for signal in Signal}, ""
    for line in shown.splitlines():
        member = re.match(r"\s+\d+\s+(\d+)", line)
        if member is None:
            group = line.strip()
        elif group in known:
            found[int(member[1])] = known[group]
    return found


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

    def values(path: str, *names: str) -> list[bool]:
        pairs = cib.iterfind(f"configuration/{path}//nvpair")
        return [one.get("value", "").lower() in _TRUE for one in pairs if one.get("name") in names]

    maintenance = values("crm_config", "maintenance-mode") + values("nodes", "maintenance")
    fencing = values("crm_config", "stonith-enabled", "fencing-enabled")
    return Options(any(maintenance), all(fencing), recent)


def placement(status: Element, ids: Mapping[str, int], own_name: str) -> Placement:
    """Return the DC and the nodes that run a service, from crm_mon's XML.

    Fence devices and unpromoted clone instances run everywhere, and are no service by themselves.
    """
    cloned = set(status.iterfind("resources/clone//resource"))
    serving = {
        node.get("name", "")
        for resource in status.iterfind("resources//resource")
        if not resource.get("resource_agent", "").startswith("stonith:")
        and (resource not in cloned or resource.get("role") in _PROMOTED)
        for node in resource.iterfind("node")
    }
    dc = status.find("summary/current_dc")
    pending = status.iterfind("fence_history/fence_event[@status='pending']")
    return Placement(
        dc=ids.get(dc.get("name", "")) if dc is not None else None,
        serving=frozenset(ids[name] for name in serving if name in ids),
        being_fenced=any(fence.get("target") == own_name for fence in pending),
    )


def outline(status: Element | None) -> object:
    """Return a summary on which two up-to-date crm_mon outputs agree."""
    if status is None:
        return None
    nodes = (
        tuple(node.get(key, "") for key in ("name", "online", "unclean", "standby", "is_dc"))
        for node in status.iterfind("nodes/node")
    )
    resources = (
        (one.get("id", ""), one.get("role", ""), one.get("managed", ""), node.get("name", ""))
        for one in status.iterfind("resources//resource")
        for node in one.iterfind("node")
    )
    quorate = status.find("summary/current_dc[@with_quorum='true']") is not None
    return sorted(nodes), sorted(resources), quorate
