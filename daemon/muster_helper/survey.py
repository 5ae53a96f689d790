"""`survey`: reports the node's state and missing parts. Reads files; never runs pcs (0.5 s)."""

import re
from collections.abc import Set
from contextlib import suppress
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError, NoClusterError, SettingsError
from muster_common.host import cluster_mark, systemd
from muster_common.messages.cloud.fence_agent import FENCE_AWS_UNLIMITED
from muster_common.messages.cluster.running import MOVE_PREFERS
from muster_common.messages.host import (
    AWS_PROFILE_WITHOUT_REGION,
    CLOUD_SETUP_ON,
    FIREWALL_BLOCKS_DATABASE,
    FIREWALL_CLOSED,
    PCSD_OFF,
    STUB_CLUSTER_FOUND,
)
from muster_common.messages.message import Problem
from muster_common.model.reports.readiness import ClusterFile
from muster_common.pacemaker.live import query_version
from muster_common.safety import commit_fence, fence_holds, local_data
from muster_helper.bootstrap import full_restart
from muster_helper.bootstrap.authorize_pcs import outdated_remotes, trusted
from muster_helper.bootstrap.build_cib import kept
from muster_helper.checks import (
    held_states,
    imds_guard,
    operating_system,
    requirements,
    selinux,
    services,
    workloads,
)
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_metadata, cib, health_checks, stonith_device
from muster_helper.host_setup import aws_cli_profile, firewalld
from muster_helper.maintenance import restore_files
from muster_helper.membership.join_token import offered, serves
from muster_helper.migration.configuration import is_outdated
from muster_helper.system import spec_file, spec_history, terminated
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Identity, SurveyParams, members_of
from muster_spec.protocol.members import Member
from muster_spec.protocol.node_facts import CorosyncConfig, NodeFacts
from muster_spec.spec.bounds import MANY, SENTENCE
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import INSTANCE_ID, Spec
from muster_spec.tables import facts
from muster_spec.tables.fencing import devices, stonith
from muster_spec.tables.fencing.fence_agents import (
    AWS_AGENT,
    EC2_AGENTS,
    SKIP_SHUTDOWN,
    needs_deadline,
    stops_instances,
)
from muster_spec.tables.resource_ids import fence_device
from muster_spec.tables.resources import agent_checks

_VERSION_TIMEOUT = 10.0  # seconds; each takes about 10 ms
_VERSION = r"(\d+(?:\.\d+)+\S*?)(?=['\s]|$)"


def survey(host: Host, params: SurveyParams) -> NodeFacts:
    """Inspect this node, and its role in the cluster if the request names one."""
    identity, found = params.identity, Snapshot(host, params.identity, local=True)
    corosync = found.verdict
    host.reach("survey:middle")
    cluster_mark.follow_membership(
        host.paths, host.name, active=found.active, enabled=found.enabled
    )
    damaged = restore_files.survey(found)
    agent_set = host.agent_set()
    settings, complaint = _settings(host, params, agent_set)
    if settings is not None:
        spec_history.remember(host, settings)
    missing = tuple(requirements.missing(host, settings.spec if settings else None))
    unsuitable = () if missing or settings is None else _unsuitable(host, settings.spec)
    spec = settings.spec if settings else None
    imds_guard.follow(found, spec)
    left, pacemaker = unprepared(found, spec), _printed(host, [*query_version(features=True)])
    system, monitor, alerts = operating_system.examine(host, spec)
    facts = NodeFacts(
        instance_id=_instance_id(host, params),
        name=host.name,
        versions=_versions(host, pacemaker),
        feature_set=_search_group(r"Supporting v([\d.]+):", pacemaker),
        missing=(*missing, *complaint, *unsuitable),
        corosync=corosync.kind,
        corosync_detail=corosync.detail,
        corosync_digest=found.corosync_digest,
        keys_digest=found.keys_digest,
        cib=found.foreign_cib,
        prepared=not left,
        laid=corosync.kind is CorosyncConfig.OURS and bool(found.keys_digest),
        trusted=identity is not None and trusted(found, identity),
        enabled=found.enabled,
        running=found.running,
        built=identity is not None
        and settings is not None
        and kept(host, identity, settings.digest) is not None,
        boot_id=found.boot_id,
        unprepared=left,
        offered=identity is not None and offered(found, identity),
        interface=host.interface(),
        start_owed=full_restart.is_start_pending(host),
        skips_shutdown=_skips_shutdown(host, spec),
        is_remote=identity is not None and serves(found, identity),
        agent_set=agent_set,
        health_checks=health_checks.stored(host),
        workloads=_workload_problems(host, spec) if spec else (),
        drbd_ports=workloads.drbd_ports(host, spec) if spec else (),
        blocked=_blocked(found),
        host=system,
        monitor=monitor,
        alerts=alerts,
        guard=imds_guard.check(host, found.units[systemd.IMDS_GUARD]),
        terminated=_terminated(found, params),
        spec_rewritten=ClusterFile.SPEC not in damaged and spec_file.follow(host),
        damaged=tuple(map(str, damaged)),
        challenge=restore_files.challenge(found) if damaged else "",
    )
    ours = corosync.kind is CorosyncConfig.OURS and found.running
    if not ours or identity is None or settings is None:
        return facts
    return _with_cluster(facts, found, identity, settings.spec)


def _blocked(found: Snapshot) -> tuple[Problem, ...]:
    """Return the required unit that keeps an enabled cluster from running, as after a boot."""
    if found.running or not found.enabled:
        return ()
    cause = systemd.failed_dependency(found.host.run, systemd.CLUSTER)
    return (cause,) if cause else ()


def _terminated(found: Snapshot, params: SurveyParams) -> tuple[str, ...]:
    """Return the cluster's nodes that root has seen terminated, now or before."""
    host = found.host
    with suppress(HelperError):  # the next survey retries
        terminated.among(host, params.terminated)
    known = terminated.remembered(host)
    if not known or params.identity is None:
        return ()
    nodes = {member.instance_id for member in params.identity.members}
    # Remote nodes are only in the stonith device's map.
    nodes.update(re.findall(r"\bi-[0-9a-f]+\b", host.read(host.paths.cib) or ""))
    return tuple(sorted(known & nodes))


def _with_cluster(facts: NodeFacts, found: Snapshot, identity: Identity, spec: Spec) -> NodeFacts:
    """Add the running cluster's view of its members.

    The stonith device's host map, which needs quorum to change, assigns names to instances.
    musterd's values fill its gaps.
    """
    try:
        live = found.cib
    except HelperError:
        return facts  # Pacemaker starts or stops
    listed, mapped = found.nodes, stonith_device.host_map(live, fence_device(spec))
    ids = {member.name: member.instance_id for member in identity.members} | mapped
    remotes = stonith_device.remote_nodes(live, spec)
    nodes = {*listed, *(node.name for node in remotes)}
    lingering = (mapped[name] for name in mapped if name not in nodes)
    return replace(
        facts,
        trusted=facts.trusted and not outdated_remotes(found.host, identity, remotes),
        device=found.device,
        needs_migration=is_outdated(live),
        members=tuple(Member(ids.get(name, ""), name, at) for name, at in listed.items()),
        lingering=tuple(lingering) if stops_instances(spec) else (),
        held=held_states.begun(found.host.paths.cib_folder, live),
        remotes=remotes,
        health_checks=health_checks.kinds(live),
        local_data=_list_local_data(live, nodes),
        commit_obstacles=tuple(each[:SENTENCE] for each in commit_fence.obstacles(live)),
        waiting=tuple(each[:SENTENCE] for each in sorted(fence_holds.list_waiting(live))[:MANY]),
        leaving=tuple(sorted(cib.leaving(live) & nodes)),
        moves=tuple(
            MOVE_PREFERS(resource=resource, node=node, constraint=constraint)
            for constraint, resource, node in cib.preferences(live)
        ),
        map_faults=stonith_device.map_faults(live, listed, spec, members_of(identity)),
    )


def _list_local_data(live: Element, nodes: Set[str]) -> dict[str, dict[str, str]]:
    attributes: dict[str, dict[str, str]] = {}
    for mark in local_data.read(live)[:MANY]:
        if mark.node in nodes:
            attributes.setdefault(mark.node, {})[mark.name] = mark.value[:SENTENCE]
    return attributes


def unprepared(found: Snapshot, spec: Spec | None) -> tuple[Problem, ...]:
    """Return the pending steps of `prepare`; none if the node is ready for a cluster."""
    host, units, left = found.host, found.units, []
    if found.kind is CorosyncConfig.STUB:
        left.append(STUB_CLUSTER_FOUND())
    if not (units[systemd.PCSD].running and units[systemd.PCSD].enabled):
        left.append(PCSD_OFF())
    if any(units[name].enabled or units[name].running for name in systemd.CLOUD_SETUP):
        left.append(CLOUD_SETUP_ON())
    try:
        if units[systemd.FIREWALLD].running:
            left += [FIREWALL_CLOSED(zone=zone) for zone in firewalld.closed(host)]
            blocked = firewalld.closed_to_databases(found, spec)
            left += [FIREWALL_BLOCKS_DATABASE(zone=zone, port=port) for zone, port in blocked]
        if not aws_cli_profile.region(host):
            left.append(AWS_PROFILE_WITHOUT_REGION(path=host.paths.aws_config))
        if spec is not None and needs_deadline(spec) and aws_cli_profile.missing_limits(host):
            left.append(FENCE_AWS_UNLIMITED(path=host.paths.aws_config))
    except HelperError as refused:  # prepare refuses too, with the reason
        left.append(refused.problem)
    return tuple(left)


def _skips_shutdown(host: Host, spec: Spec | None) -> bool | None:
    """Look for the option in the script of fence_aws: its metadata take a second to print."""
    if spec is None or spec.fencing.agent != AWS_AGENT:
        return None
    script = host.read(host.paths.below(f"/usr/sbin/{AWS_AGENT}"))
    return None if script is None else SKIP_SHUTDOWN in script


def _unsuitable(host: Host, spec: Spec) -> tuple[Problem, ...]:
    """Return the parts of the spec that this node's agents reject.

    Checked here, as root, because the metadata is cached here: a fence agent's library alone would
    fill a quarter of the daemon's memory. Pacemaker will run the same files as root.
    """
    known: dict[str, facts.Metadata] = {}
    found = list(stonith.validate(spec))
    try:
        for resource in spec.resource:
            metadata = agent_metadata.of_resource(host, resource.agent)
            if metadata is not None:
                known[resource.agent] = metadata
        for where, alone in devices.options(spec) if not found else ():
            device = alone.fencing
            # Its own defaults suit the agent: only changed options are checked.
            if device.options or device.agent not in EC2_AGENTS:
                fence = agent_metadata.fence_agent(host, device.agent)
                found += stonith.validate(alone, (), fence.parameters, where)
                found += agent_checks.missing_fencing_options(
                    where, device.agent, device.options, fence.required
                )
    except HelperError as failed:
        return (failed.problem,)
    found += agent_checks.validate(spec, known)
    return tuple(replace(each, fix=f"{each.fix}; then run `sudo muster join`") for each in found)


def _settings(
    host: Host, params: SurveyParams, agent_set: int
) -> tuple[Settings | None, tuple[Problem, ...]]:
    """Return the spec as root reads it, or why it cannot be read."""
    try:
        return host.settings(params.tags).for_cluster(agent_set or params.agent_set), ()
    except NoClusterError:
        return None, ()  # without a spec, nothing is missing
    except SettingsError as unusable:
        return None, (unusable.problem,)


def _instance_id(host: Host, params: SurveyParams) -> str:
    """Return this instance's id without querying IMDS, "" if it is unavailable.

    On Nitro the board's asset tag is the instance id; cloud-init keeps it in a file.
    """
    for path in (
        "/sys/devices/virtual/dmi/id/board_asset_tag",
        "/var/lib/cloud/data/instance-id",
    ):
        text = (host.read(host.paths.below(path)) or "").strip()
        if re.fullmatch(INSTANCE_ID, text):
            return text
    members = params.identity.members if params.identity is not None else ()
    return next((member.instance_id for member in members if member.name == host.name), "")


def _versions(host: Host, pacemaker: str) -> dict[str, str]:
    """Return the versions members must share; a program that is missing has none."""
    return {
        "corosync": _search_group(_VERSION, _printed(host, ["corosync", "-v"])),
        "pacemaker": _search_group(_VERSION, pacemaker),
        "pcs": _pcs_version(host),
    }


def _printed(host: Host, argv: list[str]) -> str:
    try:
        return host.run(argv, timeout=_VERSION_TIMEOUT).out
    except HelperError:
        return ""  # reported in `missing`


def _search_group(pattern: str, text: str) -> str:
    match = re.search(pattern, text)
    return match[1] if match else ""


def _pcs_version(host: Host) -> str:
    """Read pcs's version off its Python metadata: `pcs --version` takes half a second."""
    for folder in ("usr/lib", "usr/lib64"):
        for found in host.paths.root.glob(f"{folder}/python3*/*-packages/pcs-*-info"):
            return found.name.removeprefix("pcs-").rpartition(".")[0].split("-py")[0]
    return ""


def _workload_problems(host: Host, spec: Spec) -> tuple[Problem, ...]:
    checks = (workloads.problems, services.warnings, selinux.warnings)
    return tuple(problem for check in checks for problem in check(host, spec))
