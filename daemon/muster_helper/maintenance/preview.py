"""Compares the running cluster with a muster.toml that is not installed. Read-only."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, replace
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

from muster_common.pacemaker.crm_mon import current_dc
from muster_helper.checks.guards import unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.maintenance import database_changes, export_cluster
from muster_helper.maintenance.diff_config import compare
from muster_helper.system import spec_history
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import (
    CompareParams,
    ConfigureParams,
    Identity,
    WireMember,
)
from muster_spec.spec import loader
from muster_spec.spec.digest import differing
from muster_spec.spec.schema import Spec, Tags
from muster_spec.tables.live import Live

# By these the nodes find and recognize each other, and a new node never inherits them.
_FIXED = ("cluster.name", "discovery.source", "discovery.tag", "secret.")


def preview(host: Host, folder: Path) -> dict[str, Any]:
    """Return the plan that musterd would show with another muster.toml.

    Args:
        host: a member.
        folder: has that `muster.toml`, and in `applied.json` musterd's hashes of the applied spec.

    Returns:
        The keys of a `Plan` of muster_api, and `changed`, `kept`, `fixed`, `consents`, `node` and
        `dc`. If keys have changed that must not (`fixed`), there is no plan.

    Raises:
        MusterError: the cluster does not run here, or the file does not suit it.
    """
    found = Snapshot(host)
    unless_running(found)
    live, tags, file = export_cluster.read(found), host.tags(), folder / "muster.toml"
    tags = replace(tags, cluster=live.name) if tags.cluster else tags
    current, proposed = host.settings(tags), host.settings(tags, file)
    edited = differing(current.keys, proposed.keys)
    if fixed := [key for key in edited if key.startswith(_FIXED)]:
        return {"fixed": fixed}
    spec_history.remember(host, current)
    applied = _read_applied(folder / "applied.json") or current.keys
    changed = differing(applied, proposed.keys)
    tables = tuple((key, applied.get(key, "")) for key in changed if "." not in key)
    params = CompareParams(inputs_of(live, proposed.spec, tags, proposed.digest), changed, tables)
    with ThreadPoolExecutor(1) as pool:  # one at a time: a trial measures the free memory
        trials = database_changes.Trials(host, pool)
        if "resource" in changed:
            trials.anticipate(found.cib, proposed.spec)
        plan = compare(replace(host, proposed_spec=file), params)
        plan, consents = database_changes.with_trials(found, proposed.spec, plan, trials)
    return {
        "plan": plan.digest,
        "commands": [
            {"command": each.shown, "why": each.why, "restart": each.restart}
            for each in plan.commands
        ],
        "differences": [
            {key: value for key, value in vars(each).items() if key != "place"}
            for each in plan.differences
        ],
        "effects": [asdict(each) for each in plan.effects],
        "effects_unknown": plan.effects_unknown,
        "unapplied": plan.unfollowed,
        "consents": consents,
        "changed": edited,
        "kept": _kept_keys(proposed, file),
        "node": host.name,
        "dc": current_dc(found.cluster),
    }


def inputs_of(live: Live, spec: Spec, tags: Tags, digest: str) -> ConfigureParams:
    """Return the inputs of a comparison from root's own sources."""
    peers = {str(peer.address): peer.instance_id for peer in spec.discovery.peers}
    # Instance ids decide only values, such as a node's zone: an unknown one gets a placeholder.
    members = tuple(
        WireMember(
            m.instance_id or peers.get(m.address, f"i-{n:017x}"), m.name, IPv4Address(m.address)
        )
        for n, m in enumerate(live.members)
    )
    uuid = live.conf.get("totem", "cluster_uuid")
    return ConfigureParams(Identity(live.name, uuid, members, spec.corosync.token_ms), tags, digest)


def _read_applied(path: Path) -> dict[str, str]:
    """Return the hashes; they come from musterd and name files, so anything else is dropped."""
    return {
        key: value
        for key, value in json.loads(path.read_bytes()).items()
        if isinstance(value, str) and re.fullmatch(r"[0-9a-f]{1,64}", value)
    }


def _kept_keys(settings: loader.Settings, file: Path) -> list[str]:
    """Return the keys that the file lacks, and that tags or user data supply."""
    return sorted(
        key
        for key, origin in settings.origins.items()
        if origin not in {str(file), loader.DEFAULT}
        and key in settings.keys
        and not key.startswith(_FIXED)
    )
