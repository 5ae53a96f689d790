"""The steps that read and change a shared disk in the CIB. They raise ClientError."""

import secrets
import time
from contextlib import suppress
from copy import deepcopy
from dataclasses import asdict, replace
from pathlib import Path
from xml.etree.ElementTree import Element, SubElement, tostring

from muster.cluster import names, root_helper
from muster.cluster.programs import pacemaker
from muster.data import hold
from muster.data.disk import records
from muster.data.model import Say
from muster.errors import ClientError
from muster_api.json_fields import Document, part, text, texts
from muster_common.data_directories import MOUNTS
from muster_common.host import scratch
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.pacemaker import cluster_state, live
from muster_common.records import data_ledger, volume_switches
from muster_common.records.volume_switches import VolumeSwitch
from muster_common.safety.holds import Action

_KEPT = 20  # completed entries of a disk
_START = 1800.0  # seconds for the stop, and the start with the service's own recovery


def list_users(cib: Element, store: str) -> list[str]:
    """Return the resources with data on a store."""
    bindings = data_ledger.read_bindings(cib).values()
    return sorted({name for x in bindings if x.store == f"{MOUNTS}/{store}" for name in x.users})


def describe(arguments: Document, _say: Say) -> Document:
    """Return the values of a `DiskState`."""
    disk, cluster, cib = text(arguments, "disk"), _read_cluster(), records.read_cib(pacemaker())
    if not (spec := part(root_helper.describe_shared_disks(), disk)):
        raise ClientError(f"the spec has no [[shared_disk]] named {disk}", fix="muster plan")
    members = [name for name in cluster.online if not cluster.node(name).is_remote]
    return {
        "spec": spec,
        "volume": volume_switches.read_volumes(cib).get(disk),
        "configured": volume_switches.list_configured(cib),
        "users": list_users(cib, disk),
        "holder": next((x.node for x in cluster.resources if x.id == f"{disk}-mount"), ""),
        "online": members,
        "instances": names.map_instances(cib),
        "node": pacemaker().node_name(),
        "switches": [asdict(each) for each in volume_switches.read(cib, disk) if each.new],
        "pending": [each.id for each in volume_switches.read(cib, disk) if not each.new],
    }


def begin(arguments: Document, _say: Say) -> Document:
    """Record a pending switch, unless the same one is pending; return its id."""
    disk, old, source = (text(arguments, key) for key in ("disk", "old", "source"))
    hold.require_calm()
    cib = records.read_cib(pacemaker())
    _require_switchable(cib, _read_cluster(), disk, old)
    switches = volume_switches.read(cib, disk)
    same = (each for each in switches if (each.old, each.source, each.new) == (old, source, ""))
    pending = next(same, None) or VolumeSwitch(secrets.token_hex(8), disk, old, source)
    pacemaker().run(live.create_or_modify("crm_config", volume_switches.to_element(pending)))
    for each in switches:
        if each != pending and (not each.new or each in switches[:-_KEPT]):
            pacemaker().run(live.delete_at(each.path))
    return {"id": pending.id}


def withdraw(arguments: Document, say: Say) -> Document:
    """Cancel the pending switch with an `id`, or all; then return as `describe`."""
    for each in volume_switches.read(records.read_cib(pacemaker()), text(arguments, "disk")):
        if not each.new and text(arguments, "id") in {"", each.id}:
            hold.outrank_absent_members()  # one that was cut off may have committed it alone
            pacemaker().run(live.delete_at(each.path))
    return describe(arguments, say)


def begin_cleanup(arguments: Document, say: Say) -> Document:
    """As `continue_cleanup`, unless other work may be changing the volume."""
    hold.require_calm(Action.CLEAN_UP)
    return continue_cleanup(arguments, say)


def continue_cleanup(arguments: Document, say: Say) -> Document:
    """Make restores and applies wait for a mark's lifetime; then `withdraw`."""
    hold.open_mark().renew(time.time())
    return withdraw(arguments, say)


def end_cleanup(_arguments: Document, _say: Say) -> Document:
    """Let them go ahead."""
    hold.open_mark().remove()
    return {}


def switch(arguments: Document, say: Say, *, starts: bool = True) -> Document:
    """Put a prepared volume into service; return the resources that have not started on it."""
    disk = text(arguments, "disk")
    with hold.restoring():
        cluster, before = _read_cluster(), records.read_cib(pacemaker())
        switches = volume_switches.read(before, disk)
        pending = next((x for x in switches if x.id == text(arguments, "id") and not x.new), None)
        if pending is None:
            raise ClientError(
                "this restore was withdrawn",
                why="another restore or a cleanup has begun in the meantime",
                fix="sudo muster data list",
            )
        _require_switchable(before, cluster, disk, pending.old)
        require_unconfigured(before, text(arguments, "new"))
        if unchecked := sorted({*cluster.online} - {*texts(arguments, "checked")}):
            raise ClientError(
                f"{', '.join(unchecked)} has joined in the meantime", fix="the same command again"
            )
        after, done = deepcopy(before), replace(pending, new=text(arguments, "new"), at=time.time())
        volume_switches.commit(after, done)
        users = ", ".join(list_users(before, disk))
        if not starts:
            _set_disabled(after, disk, is_disabled=True)
        say(f"restarting {users} on {text(arguments, 'new')}" if starts else f"stopping {users}")
        _push(before, after)  # the commit point
        _secure(done, say)
        return _await_services(before, cluster, disk, starts=starts)


def _secure(done: VolumeSwitch, say: Say) -> None:
    """Return once the members keep a switch, which no older configuration can then undo."""
    if late := records.await_copies(pacemaker()):
        say(f"{', '.join(late)} has not stored the switch; check muster-supervisor there")
    if done not in volume_switches.read(records.read_cib(pacemaker()), done.disk):
        raise ClientError(
            f"{done.disk} is still on {done.old}",
            why="another command has replaced the configuration at the moment of the switch",
            fix="the same command again",
        )


def switch_stopped(arguments: Document, say: Say) -> Document:
    """As `switch`, and disable the services."""
    return switch(arguments, say, starts=False)


def start(arguments: Document, _say: Say) -> Document:
    """Enable a disk's services; return as `switch`."""
    disk = text(arguments, "disk")
    with hold.restoring():  # during a roll, a node may still have the other software
        cluster, before = _read_cluster(), records.read_cib(pacemaker())
        _set_disabled(after := deepcopy(before), disk, is_disabled=False)
        if tostring(after) != tostring(before):
            _push(before, after)
        return _await_services(before, cluster, disk, starts=True)


def _set_disabled(cib: Element, disk: str, *, is_disabled: bool) -> None:
    users = list_users(cib, disk)
    for primitive in cib.iterfind("configuration/resources//primitive"):
        if (name := primitive.get("id")) not in users:
            continue
        sets = primitive.findall("meta_attributes")
        for each in sets:
            each[:] = [pair for pair in each if pair.get("name") != "target-role"]
        if is_disabled:
            sets = sets or [SubElement(primitive, "meta_attributes", id=f"{name}-meta_attributes")]
            pair_id = f"{sets[0].get('id')}-target-role"
            SubElement(sets[0], "nvpair", id=pair_id, name="target-role", value="Stopped")


def _await_services(cib: Element, before: ClusterState, disk: str, *, starts: bool) -> Document:
    """Return the resources that are `down` once Pacemaker has acted on a change."""
    own = _list_affected(cib, before, disk)
    groups = {each.group for each in own} - {""}  # with their addresses and health checks
    affected = {x.id for x in before.resources if x in own or x.group in groups}
    for resource, node in sorted(before.failed):
        if resource in affected:  # what has failed on the old data would not be started again
            with suppress(ClientError):  # the state below shows what is missing
                pacemaker().run(live.cleanup(resource, node, alone=True))
    try:
        pacemaker(_START + 30).run(live.wait_for_idle(_START))
    except ClientError:  # what is started may still be on the old volume
        return {"down": dict.fromkeys(list_users(cib, disk), "unknown")}
    after = _read_cluster()
    expected = _list_started(before) if starts else set()
    missing = (affected | expected) - _list_started(after)
    down = {
        x.id: "disabled" if x.disabled else "failed" for x in after.resources if x.id in missing
    }
    # A disabled resource explains the others, unless they have run until now, or have failed.
    suspects = expected | {resource for resource, _ in after.failed}
    return {"down": {x: y for x, y in down.items() if x in suspects and y == "failed"} or down}


def _list_started(cluster: ClusterState) -> set[str]:
    return {each.id for each in cluster.resources if each.state is ResourceState.STARTED}


def require_unconfigured(cib: Element, volume: str) -> None:
    """Raise ClientError if Pacemaker may mount a volume."""
    if volume in volume_switches.list_configured(cib):
        raise ClientError(
            f"{volume} is already in service",
            why="another restore has completed in the meantime, or another resource has it",
            fix="sudo muster data list",
        )


def _read_cluster() -> ClusterState:
    cluster = cluster_state.read(pacemaker().status())
    if cluster is None or not cluster.quorate:  # its CIB may be outdated
        raise ClientError("this node is not in a cluster with quorum", fix="muster status")
    return cluster


def _list_affected(cib: Element, cluster: ClusterState, disk: str) -> list[ClusterResource]:
    users = list_users(cib, disk)
    return [each for each in cluster.resources if each.id in users or each.group == f"{disk}-store"]


def _require_switchable(cib: Element, cluster: ClusterState, disk: str, old: str) -> None:
    if (present := volume_switches.read_volumes(cib).get(disk)) != old:
        raise ClientError(
            f"{disk} is now on {present}, not on {old}",
            why="another restore or an apply has changed it",
            fix="sudo muster data list",
        )
    if others := volume_switches.list_other_users(cib, disk):
        raise ClientError(
            f"{old} is also in the options of {', '.join(others)}",
            why="those would stay on it, and a storage fence would not protect the new volume",
            fix="restore with --beside, or name another volume in the spec (docs/backups.md)",
        )
    for each in _list_affected(cib, cluster, disk):
        if each.unmanaged or each.id in cluster.blocked:
            raise ClientError(
                f"Pacemaker does not manage {each.id}",
                why="it would stay on the present data, and change at some later time",
                fix="muster status",
            )


def _push(before: Element, after: Element) -> None:
    with scratch.open_directory("muster-restore-") as folder:
        files = [Path(folder, name) for name in ("before.xml", "after.xml")]
        for file, cib in zip(files, (before, after), strict=True):
            file.write_bytes(tostring(cib))
        pacemaker().push_difference(*map(str, files))
