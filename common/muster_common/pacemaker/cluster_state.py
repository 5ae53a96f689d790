"""Derives from crm_mon's output the state that musterd and the helper act on."""

import html
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.messages.cloud import pending_stop
from muster_common.messages.cloud.aws import NODE_DRAINED, NODE_TO_DRAIN
from muster_common.messages.cluster.running import (
    ALL_STOPPED,
    MOVE_BANS,
    NODE_IN_MAINTENANCE,
    NODE_ON_STANDBY,
    NODE_REBOOTS,
    NODE_STANDBY_AFTER_FAILURE,
    NODE_TO_REBOOT,
    NODE_UNHEALTHY,
)
from muster_common.messages.message import Problem
from muster_common.messages.stores import disk_space
from muster_common.model import reboot_mark
from muster_common.model.cluster import (
    ClusterState,
    FailCount,
    FatalFailure,
    LastAction,
    PastFence,
    Start,
)
from muster_common.model.placement import INFINITY, Ban, NodeCondition
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.reports import local_data, retries, unit_reports
from muster_common.model.scaling_group import Takeover
from muster_common.model.work_mark import WORKS, WorkMark
from muster_common.pacemaker import crm_mon, failed_actions, fallback, fence_history
from muster_common.pacemaker.attributes import (
    ACCEPTS_LOSS,
    ACKNOWLEDGED,
    ARMED,
    BAN_PREFIX,
    DISK_STANDBY,
    FENCE_ERROR,
    HELD,
    KILLS,
    LACKS,
    LEAVES,
    MISSED,
    OFFER,
    OLDER_COPY,
    PACKAGES,
    REBOOTS,
    REFUSALS,
    RETRIES,
    ROLE_ACCESS,
    STOP_PENDING,
    STRANDED,
    TAKEOVER,
    UNARMED,
    UNCONFIRMED,
    UNDER_WAY,
    UNIT_NOTICES,
)
from muster_common.pacemaker.crm_mon import (
    FailedAction,
    FenceEvent,
    Node,
    ResourceHistory,
    attribute_values,
    parse_timestamp,
)
from muster_common.pacemaker.fence_history import CONTROLLER
from muster_common.pacemaker.placement import node_states, read_node_list, read_placement

# Relays a node's request for its own fence, the DC's or a user's (`create_remote_stonith_op`).
FENCER = "pacemaker-fenced"
CLUSTER_CLIENTS = frozenset({CONTROLLER, FENCER})
_ROLE_CHANGES = frozenset({"start", "stop", "promote", "demote"})
_FENCING_OPTIONS = ("fencing-enabled", "stonith-enabled")  # the former since Pacemaker 3.0.2


def read_nodes(root: Element) -> ClusterState | None:
    """Return the part of `read` that says what is under way. It skips the resources."""
    if not crm_mon.is_connected(root):
        return None
    states = node_states(root)
    reboots = ((n, RebootMark.parse(text)) for n, text in attribute_values(root, REBOOTS).items())
    marks = (
        WorkMark.parse(work, node, attributes[UNDER_WAY + work])
        for node, attributes in crm_mon.node_attributes(root).items()
        for work in WORKS
        if UNDER_WAY + work in attributes
    )
    return ClusterState(
        dc=crm_mon.current_dc(root),
        quorate=crm_mon.is_quorate(root),
        online=tuple(name for name, state in states.items() if state is NodeCondition.ONLINE),
        offline=tuple(name for name, state in states.items() if state is not NodeCondition.ONLINE),
        resources=(),
        failures=(),
        unfenced=any(crm_mon.cluster_option(root, name) == "false" for name in _FENCING_OPTIONS),
        maintained=crm_mon.cluster_option(root, "maintenance-mode") == "true",
        leaving=tuple(name for name, on in attribute_values(root, LEAVES).items() if on == "true"),
        reboots={name: mark for name, mark in reboots if mark is not None},
        nodes=read_node_list(root),
        being_fenced=crm_mon.being_fenced(root),
        takeovers={
            name: Takeover(value)
            for name, value in attribute_values(root, TAKEOVER).items()
            if value in set(Takeover)
        },
        marks=tuple(filter(None, marks)),
        stopping=_read_pending_stops(root),
    )


def read(root: Element) -> ClusterState | None:
    """Return the state of the cluster, None if crm_mon is not connected to one."""
    if (outline := read_nodes(root)) is None:
        return None
    placement = read_placement(root)
    offers = (value.split(" ") for value in attribute_values(root, OFFER).values())
    events, failures = crm_mon.fence_events(root), failed_actions.read(root)
    resources, histories = crm_mon.resources(root), crm_mon.resource_histories(root)
    fences, overtaken = tuple(_past_fences(root, events)), fence_history.find_overtaken(root)
    decisive = [each for each in events if each not in overtaken]
    latest = {each.node: each for each in sorted(fences, key=completed)}
    last_actions = dict(_last_actions(histories))
    total = [ban for ban in placement.bans if ban.is_total]
    return replace(
        outline,
        changed_at=crm_mon.last_change(root).get("time", ""),
        resources=placement.resources,
        failures=tuple(map(_describe_failure, failures)),
        accepts_loss=attribute_values(root, ACCEPTS_LOSS),
        hindered=tuple(_all_hindrances(root, outline.leaving, outline.reboots)),
        placement=placement,
        banned=tuple((ban.resource, ban.node) for ban in total),
        unreachable=frozenset((b.resource, b.node) for b in total if b.id.startswith(BAN_PREFIX)),
        moves=tuple(_moves(placement.bans)),
        spec_offer=next((words[1] for words in offers if len(words) > 1), ""),
        specs=attribute_values(root, HELD),
        missed_spec=frozenset(attribute_values(root, MISSED)),
        fences=fences,
        unseen=_unacknowledged(root, fences),
        failed=frozenset(failed_actions.key_of(each) for each in failures if each.op_key),
        fatal_failures=dict(_fatal_failures(root, resources, failures)),
        fenced_by_command=frozenset(
            each.target
            for each in events
            if (each.status, each.client) == ("pending", FENCER) and each.target in outline.online
        ),
        retries=dict(_retries(root, failures)),
        fenced=_rebooted(decisive),
        failed_reboots=_failed_reboots(decisive),
        fenced_off=_fenced_off(events),
        abandoned=_abandoned(root, decisive),
        fence_failures=_fence_failures(root, decisive),
        failed_fences=fence_history.find_last_failures(decisive),
        fence_waits=fence_history.read_waits(root),
        blocked=frozenset(each.id for each in resources if each.blocked),
        starts=dict(_starts(resources, last_actions)),
        last_actions=last_actions,
        left_running=_left_running(root),
        fail_counts=tuple(_fail_count(each) for each in histories if each.fail_count),
        armed=frozenset(attribute_values(root, ARMED)),
        unarmed=attribute_values(root, UNARMED),
        assumed=frozenset(name for name, fence in latest.items() if fence.assumed),
        commits_fenced=frozenset(name for name, fence in latest.items() if fence.commits_only),
        unit_notices=unit_reports.parse_values(attribute_values(root, UNIT_NOTICES)),
        lacks=unit_reports.parse_values(attribute_values(root, LACKS)),
        packages=unit_reports.parse_values(attribute_values(root, PACKAGES)),
        role_access=unit_reports.parse_values(attribute_values(root, ROLE_ACCESS)),
        refusals=unit_reports.parse_values(attribute_values(root, REFUSALS)),
        unconfirmed=unit_reports.parse_values(attribute_values(root, UNCONFIRMED)),
        older_copies=unit_reports.parse_values(attribute_values(root, OLDER_COPY)),
        stranded=attribute_values(root, STRANDED),
        local_data=local_data.parse_attributes(crm_mon.node_attributes(root)),
        kills=unit_reports.parse_values(attribute_values(root, KILLS)),
        acknowledged=_acknowledged(root),
    )


def completed(fence: PastFence) -> float:
    """Return the end of a fence in seconds since 1970; 0 if it cannot be read."""
    return parse_timestamp(fence.at)


def _moves(bans: Iterable[Ban]) -> Iterator[Problem]:
    for ban in bans:
        if ban.id.startswith("cli-ban-"):
            yield MOVE_BANS(resource=ban.resource, node=ban.node, constraint=ban.id)


def _left_running(root: Element) -> dict[str, int]:
    return {
        node.name: node.resources_running
        for node in crm_mon.members(root)
        if node.condition is NodeCondition.OFFLINE and node.resources_running
    }


def _retries(root: Element, failures: list[FailedAction]) -> Iterator[tuple[str, retries.Retry]]:
    marks = retries.parse_marks(attribute_values(root, RETRIES))
    for each in failures:
        if each.op_key and (key := failed_actions.key_of(each)) in marks:
            yield _describe_failure(each), retries.Retry(*key, marks[key].outlook)


def _fatal_failures(
    root: Element, resources: list[crm_mon.Resource], failures: list[FailedAction]
) -> Iterator[tuple[str, FatalFailure]]:
    """Yield the failures that have made a node unclean; a failed stop after any other."""
    unclean = {node.name: node for node in crm_mon.nodes(root) if node.unclean}
    failed = {
        (each.primitive, node)
        for each in resources
        if each.failed and not each.blocked
        for node in each.nodes
        if node in unclean
    }
    for each in sorted(failures, key=lambda failure: (failure.task == "stop", failure.call)):
        resource, node = failed_actions.key_of(each)
        if (resource.partition(":")[0], node) not in failed:
            continue
        if each.task == "stop" or unclean[node].online:  # else it has crashed during a recovery
            reason = html.unescape(each.exit_reason) or each.exit_status
            yield node, FatalFailure(resource, each.task, reason)


def _fail_count(history: ResourceHistory) -> FailCount:
    scores = (history.fail_count, history.migration_threshold)
    count, threshold = (int(text) if text.isdecimal() else INFINITY for text in scores)
    return FailCount(history.resource, history.node, count, threshold)


def _fence_failures(root: Element, events: list[FenceEvent]) -> dict[str, str]:
    ended = (event for event in events if event.completed)
    in_order = sorted(ended, key=lambda event: parse_timestamp(event.completed))
    latest = {event.target: event for event in in_order}
    return {
        name: event.exit_reason or _fence_errors(root, name)
        for name, event in latest.items()
        if event.status == "failed"
    }


def _fence_errors(root: Element, target: str) -> str:
    """Return the errors that fence_muster has reported for a target, with their nodes."""
    nodes: dict[str, list[str]] = {}
    for node, error in attribute_values(root, f"{FENCE_ERROR}{target}").items():
        nodes.setdefault(error, []).append(node)
    return "; ".join(f"on {', '.join(names)}: {error}" for error, names in nodes.items())


def _last_actions(
    histories: list[ResourceHistory],
) -> Iterator[tuple[tuple[str, str], LastAction]]:
    for history in histories:
        changes = (op for op in history.operations if op.task in _ROLE_CHANGES)
        last = max(changes, key=lambda op: (op.is_pending, op.call), default=None)
        if last is None:
            continue
        at, took = crm_mon.parse_ctime(last.last_change), last.exec_time.removesuffix("ms")
        if at and (took.isdecimal() or last.is_pending):
            seconds = None if last.is_pending else int(took) / 1000
            yield (history.resource, history.node), LastAction(last.task, at, seconds)


def _starts(
    resources: list[crm_mon.Resource], actions: Mapping[tuple[str, str], LastAction]
) -> Iterator[tuple[str, Start]]:
    for each in resources:
        if each.role == "Unpromoted":
            continue
        task = "promote" if each.role == "Promoted" else "start"
        for node in each.nodes:
            action = actions.get((each.id, node))
            if action is not None and action.task == task and action.took is not None:
                yield each.id, Start(action.at, action.took)


def _past_fences(root: Element, events: list[FenceEvent]) -> Iterator[PastFence]:
    for event in events:
        if event.status == "success" and event.action in {"reboot", "off"}:
            assumed = fallback.is_assumed(root, event)
            commits_only = fallback.is_commits_only(root, event)
            yield PastFence(event.target, event.completed, event.client, assumed, commits_only)


def _acknowledged(root: Element) -> float:
    times = filter(str.isdecimal, attribute_values(root, ACKNOWLEDGED).values())
    return max(map(float, times), default=0.0)


def _unacknowledged(root: Element, fences: tuple[PastFence, ...]) -> tuple[PastFence, ...]:
    """Return the unacknowledged fences that the cluster may have initiated."""
    acknowledged = _acknowledged(root)
    return tuple(
        each for each in fences if each.by in CLUSTER_CLIENTS and completed(each) > acknowledged
    )


def _rebooted(events: list[FenceEvent]) -> dict[str, float]:
    """Return node name -> end of its latest fence (seconds since 1970), if that was a reboot.

    A node that was fenced with `off` is meant to stay off.
    """
    latest: dict[str, tuple[float, str]] = {}
    for event in events:
        if event.status == "success":
            found = (parse_timestamp(event.completed), event.action)
            latest[event.target] = max(latest.get(event.target, found), found)
    return {name: at for name, (at, action) in latest.items() if at and action == "reboot"}


def _failed_reboots(events: list[FenceEvent]) -> dict[str, float]:
    """Return node name -> end of its latest fence, if the cluster's reboot has failed in it."""
    failures = fence_history.find_last_failures(events)
    reboots = {(e.target, e.completed) for e in events if e.action == "reboot"}
    return {
        name: completed(fence)
        for name, fence in failures.items()
        if fence.by in CLUSTER_CLIENTS and (name, fence.at) in reboots
    }


def _fenced_off(events: list[FenceEvent]) -> dict[str, float]:
    """Return node name -> end of its latest requested `off` or confirmation (seconds since 1970).

    With `stonith-action=off`, the cluster can add an `off` of its own to a requested reboot.
    """
    offs = (each for each in events if (each.status, each.action) == ("success", "off"))
    requested = (each for each in offs if each.client != CONTROLLER)
    return dict(sorted((each.target, parse_timestamp(each.completed)) for each in requested))


def _abandoned(root: Element, events: list[FenceEvent]) -> dict[str, float]:
    """Return node name -> current time (seconds since 1970) for fences that may never complete.

    A node that fences another may be lost before it reports the result. Without quorum Pacemaker
    does not fence again: it keeps showing the fence as pending, or eventually as failed.

    Nor does it if the next DC takes the node for cleanly stopped. That happens to a node without
    resources, which that DC still expects to be down from an earlier fence (seen with 2.1.5).
    """
    now, states = crm_mon.last_update(root), node_states(root)
    done = (each for each in events if each.status == "success" and each.action != "on")
    ended = dict(sorted((each.target, parse_timestamp(each.completed)) for each in done))

    def is_abandoned(event: FenceEvent) -> bool:
        if 0 < parse_timestamp(event.completed) <= ended.get(event.target, 0):
            return False  # a later fence or confirmation has ended that loss
        if states.get(event.target) is NodeCondition.OFFLINE:
            is_orphaned = states.get(event.origin) is not NodeCondition.ONLINE
            return event.status == "pending" and is_orphaned
        return states.get(event.target) is NodeCondition.UNCLEAN and not crm_mon.is_quorate(root)

    begun = (each for each in events if each.action == "reboot" and each.status != "success")
    return {each.target: now for each in begun if is_abandoned(each)} if now else {}


def _all_hindrances(
    root: Element, leaving: tuple[str, ...], reboots: Mapping[str, RebootMark]
) -> Iterator[Problem]:
    if crm_mon.cluster_option(root, "stop-all-resources") == "true":
        yield ALL_STOPPED()
    bad_disks = attribute_values(root, DISK_STANDBY)
    for node in (*crm_mon.members(root), *crm_mon.remotes(root)):
        if node.condition is NodeCondition.ONLINE and node.name not in leaving:
            yield from _hindrances(
                node, reboots.get(node.name), has_bad_disk=node.name in bad_disks
            )
    for name, state in _read_pending_stops(root).items():
        yield pending_stop.STOP_PENDING(node=name, state=state)


def _read_pending_stops(root: Element) -> dict[str, str]:
    online = {name for name, state in node_states(root).items() if state is NodeCondition.ONLINE}
    marks = attribute_values(root, STOP_PENDING).items()
    return {name: value.partition(" ")[0] for name, value in marks if name in online}


def _hindrances(node: Node, mark: RebootMark | None, *, has_bad_disk: bool) -> Iterator[Problem]:
    """Yield the conditions that keep resources off an online node, or unmanaged there."""
    if mark is not None:
        yield _reboot(node.name, mark)
    elif node.standby_onfail:
        yield NODE_STANDBY_AFTER_FAILURE(node=node.name)
    elif node.standby:
        yield (disk_space.DISK_STANDBY if has_bad_disk else NODE_ON_STANDBY)(node=node.name)
    if node.maintenance:
        yield NODE_IN_MAINTENANCE(node=node.name)
    if node.health != "green":
        yield NODE_UNHEALTHY(node=node.name, health=node.health)


def _reboot(node: str, mark: RebootMark) -> Problem:
    """Return the progress of a planned reboot, or of the response to an EC2 event."""
    if mark.event:
        return (NODE_TO_DRAIN if mark.stage is Stage.ASKED else NODE_DRAINED)(node=node)
    if mark.stage is Stage.FAILED:
        return reboot_mark.describe_failure(node, mark.program)
    return (NODE_TO_REBOOT if mark.stage is Stage.ASKED else NODE_REBOOTS)(node=node, by=mark.by)


def _describe_failure(failure: FailedAction) -> str:
    action = failure.op_key or f"{failure.id or '?'} {failure.task or '?'}"
    sentence = f"{action} on {failure.node or '?'}: {failure.exit_status or 'failed'}"
    # Pacemaker escapes the agent's exit reason itself, before XML encoding (2.1.5).
    reason = html.unescape(failure.exit_reason)
    return f"{sentence} ({reason})" if reason else sentence
