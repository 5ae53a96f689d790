"""Reads the facts for the repair rules from root's own sources."""

import re
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.corosync import corosync_conf
from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.messages.cluster.running import STATE_NOT_SHOWN
from muster_common.model.cloud import InstanceState
from muster_common.pacemaker import cluster_state, replica_configuration
from muster_common.pacemaker.attributes import RETIRING
from muster_common.safety import local_data
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, stonith_device, votequorum
from muster_helper.membership import join_token
from muster_helper.repair.facts import Facts, Machine, StatusCheck
from muster_helper.system import terminated
from muster_helper.system.ec2_instance import Described
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import RepairParams
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import INSTANCE_ID, DiscoverySource, Spec
from muster_spec.tables.resource_ids import fence_device

_ASLEEP = 10.0  # seconds; the resolution at which hibernation is detected


def gather(found: Snapshot, spec: Spec, params: RepairParams) -> Facts:
    """Return the facts. EC2 is queried only while a member is absent.

    Raises:
        HelperError: Corosync, Pacemaker or EC2 does not respond.
    """
    host = found.host
    votes = votequorum.votes(host)  # first: an old ring number errs on the safe side
    cluster = cluster_state.read(found.cluster)
    if cluster is None:
        raise HelperError(STATE_NOT_SHOWN(), refused=False)
    live = found.cib
    mapped = stonith_device.host_map(live, fence_device(spec))
    ids = {name: one for name, one in mapped.items() if re.fullmatch(INSTANCE_ID, one)}
    promotable = replica_configuration.promotable(live)
    has_device = any(corosync_conf.device(found.conf))
    now, asleep = uptime()
    facts = Facts(
        now=now,
        boot=found.boot_id,
        run=_run(host, live, asleep),
        own=host.name,
        members=tuple(Member(ids.get(name, ""), name, at) for name, at in found.nodes.items()),
        votes=replace(votes, is_plain=votes.is_plain and not has_device),
        cluster=cluster,
        policy=spec.replace,
        leaving=cib.leaving(live),
        retiring=cib.marked(live, RETIRING),
        promotable=promotable,
        local_data=local_data.read(live),
        histories=_histories(live, promotable),
        wall=time.time(),
        runs_without_quorum=_runs_without_quorum(live),
    )
    if not facts.absent:
        return facts
    facts = replace(facts, machines=_machines(host, facts))
    return replace(facts, others=_others(found, spec, params, facts)) if facts.is_dc else facts


def uptime() -> tuple[float, float]:
    """Return the seconds since boot, and how many of them the system was hibernated."""
    awake, total = time.monotonic(), time.clock_gettime(time.CLOCK_BOOTTIME)
    return total, max(0.0, total - awake)


def _run(host: Host, live: Element, asleep: float) -> str:
    """Return an id for this run of the cluster's services that changes with every fence.

    A further fence device may only cut a node off. A fence also succeeds for an instance that its
    owner has hibernated, which then resumes with the same processes.
    """
    if len(live.findall("configuration/resources//primitive[@class='stonith']")) > 1:
        return ""
    invocations = systemd.invocations(host.run, systemd.CLUSTER)
    return f"{'/'.join(invocations)}/{asleep // _ASLEEP:.0f}" if all(invocations) else ""


def _runs_without_quorum(live: Element) -> bool:
    """Return True if any resource but a fence device may start without quorum or fencing."""
    policies = live.iterfind("configuration/crm_config//nvpair[@name='no-quorum-policy']")
    of_devices = set(live.iterfind("configuration/resources//primitive[@class='stonith']//nvpair"))
    requires = set(live.iterfind("configuration//meta_attributes/nvpair[@name='requires']"))
    values = {each.get("value", "").lower() for each in (*policies, *requires - of_devices)}
    return not values.isdisjoint({"ignore", "nothing", "quorum"})


def _histories(live: Element, promotable: frozenset[str]) -> dict[str, str]:
    """Return node name -> the last operation there on each of these resources.

    The status section keeps it for a lost node until that is fenced, and a pending one counts.
    """
    found = {}
    for node in live.iterfind("status/node_state"):
        operations = sorted(
            ":".join(last.get(key, "") for key in ("operation_key", "call-id", "last-rc-change"))
            for resource in node.iterfind("lrm/lrm_resources/lrm_resource")
            if resource.get("id", "").partition(":")[0] in promotable
            for last in resource.iterfind("lrm_rsc_op")
            if last.get("id", "").endswith(("_last_0", "_last_failure_0"))
        )
        if operations:
            found[node.get("uname", "")] = " ".join(operations)
    return found


def _machines(host: Host, facts: Facts) -> dict[str, Machine]:
    ids = {member.instance_id for member in facts.absent} - {""}
    ended = terminated.remembered(host) & ids
    descriptions = host.instances(ids - ended, host.region()) if ids - ended else {}
    machines = {
        one: Machine(InstanceState(each.state), each.launched, each.reason)
        for one, each in descriptions.items()
    }
    terminated.remember(
        host, [one for one in descriptions if descriptions[one].state == terminated.TERMINATED]
    )
    running = {
        one: each for one, each in descriptions.items() if each.state == InstanceState.RUNNING
    }
    if running and facts.is_dc and not facts.votes.quorate:
        machines |= _with_status_checks(host, running, machines)
    return machines | dict.fromkeys(ended, Machine(InstanceState.TERMINATED))


def _with_status_checks(
    host: Host, running: Mapping[str, Described], machines: Mapping[str, Machine]
) -> dict[str, Machine]:
    """Return the running machines with the evidence on whether they hang."""
    try:
        checks = host.status_checks(running, host.region())
        failed = {one for one in running if checks.get(one, StatusCheck()).failed_at is not None}
        kinds = {running[one].kind for one in failed}
        ebs_only = host.ebs_only(kinds, host.region()) if kinds else frozenset()
    except HelperError as error:  # the other rules need no status check
        unread = StatusCheck(error=error.why)
        return {one: replace(machines[one], check=unread) for one in running}
    with ThreadPoolExecutor() as pool:  # each waits for its timeout
        answers = {one: pool.submit(_answers, host, running[one].address) for one in failed}
    return {
        one: replace(
            machines[one],
            check=checks.get(one, StatusCheck()),
            answers=one in answers and answers[one].result(),
            may_have_instance_store=each.kind not in ebs_only,
        )
        for one, each in running.items()
    }


def _answers(host: Host, address: str) -> bool:
    try:
        host.certificate(address)
    except HelperError:
        return False
    return True


def _others(
    found: Snapshot, spec: Spec, params: RepairParams, facts: Facts
) -> Mapping[str, bool] | None:
    """Return the other instances with the cluster's tag in this VPC, and whether each is blank.

    musterd supplies only the tokens that newcomers have offered. The address comes from EC2, and
    the result from pcsd.
    """
    host = found.host
    if spec.discovery.source is not DiscoverySource.EC2_TAGS:
        return None
    try:
        listed = host.tagged(spec.discovery.tag, spec.cluster.name, host.region())
    except HelperError:
        return None  # not every rule needs the list
    own = next(member.instance_id for member in facts.members if member.name == facts.own)
    if own not in listed:
        return None
    nodes = (*facts.members, *stonith_device.remote_nodes(found.cib, spec))
    known = {node.instance_id for node in nodes} | terminated.remembered(host)
    tokens = {offer.instance_id: offer.pcsd_token for offer in params.offers}
    return {
        one: one in tokens
        and each.state == InstanceState.RUNNING
        and host.is_blank(each.address, join_token.worded(params.identity, tokens[one]))
        for one, each in listed.items()
        if one not in known and each.state != terminated.TERMINATED
        if each.vpc_id in {"", listed[own].vpc_id}
    }
