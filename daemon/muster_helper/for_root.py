"""Queries from root's client, which runs `muster-helper QUESTION` directly.

They change nothing in the cluster but the mark of a roll and the ledger of `data`, and take no
input from musterd. They are not available through the socket, whose unit starts the helper without
arguments.
"""

import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

from muster_common.messages.cluster.fence_holds import WORK_WAITS
from muster_common.pacemaker.live import Tools
from muster_common.records import data_ledger
from muster_common.safety import fence_holds
from muster_common.safety.activity import Kind
from muster_common.safety.last_copy import Request
from muster_common.safety.marks import Mark
from muster_helper.checks import last_copy
from muster_helper.checks.guards import malformed, refuse, unless_running
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, stonith_device
from muster_helper.maintenance import backup_settings, export_cluster, fresh_starts, preview
from muster_helper.maintenance.diff_config import compare
from muster_helper.system.ec2_instance import Described
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import CompareParams
from muster_spec.spec.schema import INSTANCE_ID, Tags
from muster_spec.tables import shared_disks

_TIMEOUT = 10.0  # seconds


def answer(host: Host, question: Sequence[str]) -> dict[str, Any]:
    """Return the result as plain values. Raises MusterError."""
    match question:
        case ["export" | "adoption" as purpose]:
            exported = export_cluster.with_secrets(host, adoption=purpose == "adoption")
            obstacles = [
                {"what": each.sentence, "cure": each.fix, "code": each.code}
                for each in exported.obstacles
            ]
            return {
                "spec": exported.spec,
                "unsaid": [asdict(each) for each in exported.unsupported if not each.temporary],
                "temporary": [asdict(each) for each in exported.unsupported if each.temporary],
                "obstacles": obstacles,
            }
        case ["backup" | "local-directories" | "shared-disks" as subject]:
            return _read_spec(host, subject)
        case ["surplus"]:
            return {"surplus": _surplus(host)}
        case ["release", *deleted]:
            return {"released": _release(host, deleted)}
        case ["preview", folder]:
            return preview.preview(host, Path(folder))
        case ["addresses"]:
            return {"nodes": _addresses(host)}
        case ["nodes", instance_id] if re.fullmatch(INSTANCE_ID, instance_id):
            return {"nodes": [{"name": name} for name in _nodes_of(host, instance_id)]}
        case ["copies", "move", resource, node]:
            last_copy.require_for_promotion(Snapshot(host), resource, node)
            return {}
        case ["copies", request, *nodes] if request in set(Request):
            found = Snapshot(host)
            last_copy.require_for_command(found, Request(request), nodes, partial(_resolve, found))
            return {}
        case ["roll", "goes-on" | "ends" as news]:
            _mark_roll(host, has_ended=news == "ends")
            return {}
    raise malformed(
        "the questions are export, adoption, backup, surplus, addresses, local-directories,"
        " shared-disks, preview FOLDER, release ID..., nodes INSTANCE-ID,"
        " copies COMMAND NODE... and roll goes-on|ends"
    )


def needs_lock(question: Sequence[str]) -> bool:
    """Return False for a question that must not wait for a verb, such as a long drain."""
    return question[0] not in {"copies", "local-directories", "roll", "shared-disks"}


def _read_spec(host: Host, subject: str) -> dict[str, Any]:
    if subject == "local-directories":
        return _list_local_directories(host)
    if subject == "shared-disks":
        return {"disks": _describe_shared_disks(host)}
    return backup_settings.read(host)


def _mark_roll(host: Host, *, has_ended: bool) -> None:
    mark = Mark(Tools(host.run, _TIMEOUT), Kind.ROLL, host.name)
    if has_ended:
        mark.remove()
    else:
        mark.renew(time.time())


def _list_local_directories(host: Host) -> dict[str, dict[str, list[str]]]:
    """Return where each resource may keep files on each node, and its verified directories."""
    # The size only has to pass validation, also with a short list of static peers.
    spec = host.settings(Tags(Snapshot(host).conf.get("totem", "cluster_name"), 2)).spec
    local = {
        each.id: ["/"] if each.data is False else [x.rstrip("/") for x in each.local_directories]
        for each in spec.resource
    }
    verified = {
        each.id: directories
        for each in spec.resource
        if (directories := [x.directory.rstrip("/") for x in each.directories if x.verified])
    }
    return {"resources": local} | ({"verified": verified} if verified else {})


def _describe_shared_disks(host: Host) -> dict[str, Any]:
    """Return disk -> its entry in root's spec, and the tags of its volume."""
    spec = host.settings(Tags(Snapshot(host).conf.get("totem", "cluster_name"), 2)).spec
    return {
        each.name: {**asdict(each), "tags": shared_disks.tags(spec, each)}
        for each in spec.shared_disk
        if each.name
    }


def _surplus(host: Host) -> list[dict[str, str]]:
    """Return the cluster objects that are not in root's spec."""
    found = Snapshot(host)
    unless_running(found)
    live = export_cluster.read(found)
    tags = Tags(live.name)
    settings = host.settings(tags)
    inputs = preview.inputs_of(live, settings.spec, tags, settings.digest)
    offline = replace(host, instances=lambda ids, _region: dict.fromkeys(ids, Described()))
    differences = compare(offline, CompareParams(inputs, ())).differences
    held = fence_holds.list_held(found.cib)
    for each in (each for each in differences if each.kind and each.id in held):
        refuse(WORK_WAITS(action=f"delete {each.id}", node=held[each.id]))
    of_data = {name: {"role": "data"} for name in data_ledger.read_bindings(found.cib)}
    return [
        {"kind": each.kind, "id": each.id, **of_data.get(each.id, {})}
        for each in differences
        if each.kind
    ]


def _release(host: Host, deleted: Sequence[str]) -> bool:
    """Prepare the deletion of these objects; return True if that gives up a directory."""
    found = Snapshot(host)
    unless_running(found)
    spec = host.settings(Tags(found.conf.get("totem", "cluster_name"))).spec
    return fresh_starts.release(found, spec, deleted)


def _addresses(host: Host) -> list[dict[str, str | bool]]:
    """Return every member and remote node with its address."""
    found = Snapshot(host)
    if state_of(found) is NodeState.REMOTE:
        members = _members_by_cib(found)
    else:
        unless_running(found)
        members = found.nodes
    remotes = cib.remote_nodes(found.cib)
    return [
        {"name": name, "address": address, "remote": name in remotes}
        for name, address in {**members, **remotes}.items()
    ]


def _members_by_cib(found: Snapshot) -> Mapping[str, str]:
    """Return name -> address on a remote node, which has no corosync.conf.

    The address is EC2's; the name stands in for it where no fence device maps the instance.
    """
    listed = found.cib.iterfind("configuration/nodes/node")
    names = [each.get("uname", "") for each in listed if each.get("type", "member") == "member"]
    mapped = _mapped(found)
    ids = {name: mapped[name] for name in names if re.fullmatch(INSTANCE_ID, mapped.get(name, ""))}
    known = found.host.instances(ids.values(), found.host.region()) if ids else {}
    return {name: known.get(ids.get(name, ""), Described()).address or name for name in names}


def _mapped(found: Snapshot) -> dict[str, str]:
    """Return node name -> instance id, as the fence devices map them."""
    mapped: dict[str, str] = {}
    for device in found.cib.iterfind("configuration/resources//primitive[@class='stonith']"):
        hosts = stonith_device.host_map(found.cib, device.get("id", ""))
        mapped |= {name: one for name, one in hosts.items() if re.fullmatch(INSTANCE_ID, one)}
    return mapped


def _resolve(found: Snapshot, typed: str) -> tuple[str, str]:
    """Return a node's name and instance id. An instance that is no node is named by its id."""
    mapped = _mapped(found)
    if not re.fullmatch(INSTANCE_ID, typed):
        return typed, mapped.get(typed, "")
    names = [name for name in mapped if mapped[name] == typed]
    if not mapped:  # only agents for EC2 map instance ids
        names = _nodes_of(found.host, typed)
    return (names[0] if names else typed), typed


def _nodes_of(host: Host, instance_id: str) -> list[str]:
    """Return the members on an instance, by the spec's peers or else by EC2."""
    found = Snapshot(host)
    peers = host.settings(Tags(found.conf.get("totem", "cluster_name"))).spec.discovery.peers
    addresses = {str(peer.address) for peer in peers if peer.instance_id == instance_id}
    if not peers:
        addresses |= host.instance(instance_id, host.region()).addresses
    return [name for name, address in found.nodes.items() if address in addresses]
