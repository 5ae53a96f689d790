"""crm_mon's XML, read in one place for daemon and root helper.

Format: Pacemaker's schemas crm_mon-*.rng and nodes-*.rng (root `pacemaker-result` since 2.1,
`crm_mon` in 2.0). A node counts as online only if every attribute that indicates otherwise is
"false": an unrecognized state never counts as healthy.
"""

import html
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from xml.etree.ElementTree import Element

from muster_common.fence_options import ERROR_ATTRIBUTE
from muster_common.messages.aws import NODE_DRAINED, NODE_TO_DRAIN
from muster_common.messages.cluster.running import (
    ALL_STOPPED,
    MOVE_BANS,
    NODE_IN_MAINTENANCE,
    NODE_ON_STANDBY,
    NODE_REBOOTS,
    NODE_STANDBY_AFTER_FAILURE,
    NODE_TO_REBOOT,
    NODE_UNHEALTHY,
    REBOOT_PROGRAM_FAILED,
)
from muster_common.messages.message import Problem
from muster_common.model import retries
from muster_common.model.address_watch import BAN_PREFIX
from muster_common.model.cluster import (
    ACKNOWLEDGED,
    FORMER_ROLES,
    LEAVES,
    REMOTE_AGENT,
    ClusterNode,
    ClusterResource,
    ClusterState,
    FailCount,
    NodeCondition,
    PastFence,
    ResourceState,
    Start,
)
from muster_common.model.reboot_mark import REBOOTS, RebootMark, Stage
from muster_common.model.spec_offer import HELD, MISSED, OFFER

CONTROLLER = "pacemaker-controld"  # requests the fences that the cluster itself initiates
_INFINITY = 1_000_000  # Pacemaker's


def read(root: Element) -> ClusterState | None:
    """Return the state of the cluster, None if crm_mon is not connected to one."""
    summary = root.find("summary")
    if summary is None or root.find("nodes") is None:
        return None
    states = node_states(root)
    leaving = tuple(name for name, value in attributes(root, LEAVES) if value == "true")
    reboots = {name: RebootMark.parse(value) for name, value in attributes(root, REBOOTS)}
    fences = tuple(_past_fences(root))
    return ClusterState(
        dc=current_dc(root),
        quorate=quorate(root),
        online=tuple(name for name, state in states.items() if state is NodeCondition.ONLINE),
        offline=tuple(name for name, state in states.items() if state is not NodeCondition.ONLINE),
        resources=tuple(_resources(root.find("resources"), _Around())),
        failures=tuple(_failure(each) for each in root.iterfind("failures/failure")),
        unfenced=any(
            summary.find(f"cluster_options[@{name}-enabled='false']") is not None
            for name in ("fencing", "stonith")  # the former since Pacemaker 3.0.2
        ),
        maintained=summary.find("cluster_options[@maintenance-mode='true']") is not None,
        leaving=leaving,
        hindered=(
            *(
                ALL_STOPPED()
                for _ in summary.iterfind("cluster_options[@stop-all-resources='true']")
            ),
            *(
                problem
                for node in (*_members(root), *_remotes(root))
                if _node_state(node) is NodeCondition.ONLINE and node.get("name") not in leaving
                for problem in _hindrances(node, reboots.get(node.get("name", "")))
            ),
        ),
        nodes=(
            *(_node(root, member) for member in _members(root)),
            *(replace(_node(root, remote), is_remote=True) for remote in _remotes(root)),
        ),
        banned=tuple(_bans(root)),
        unreachable=frozenset(_bans(root, BAN_PREFIX)),
        moves=tuple(
            MOVE_BANS(resource=ban.get("resource"), node=ban.get("node"), constraint=ban.get("id"))
            for ban in root.iterfind("bans/ban")
            if ban.get("id", "").startswith("cli-ban-")
        ),
        spec_offer=next((v.split(" ")[1:2] for _, v in attributes(root, OFFER)), [""])[0],
        specs=dict(attributes(root, HELD)),
        missed_spec=frozenset(name for name, _ in attributes(root, MISSED)),
        reboots={name: mark for name, mark in reboots.items() if mark is not None},
        fences=fences,
        unseen=_unseen(root, fences),
        failed=frozenset(map(_failed_at, root.iterfind("failures/failure[@op_key]"))),
        retries=dict(_retries(root)),
        being_fenced=being_fenced(root),
        fenced=_rebooted(root),
        abandoned=_abandoned(root),
        fence_failures=_fence_failures(root),
        blocked=frozenset(
            each.get("id", "") for each in root.iterfind("resources//resource[@blocked='true']")
        ),
        starts=dict(_starts(root)),
        fail_counts=tuple(_fail_counts(root)),
    )


def _bans(root: Element, prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield resource and node of each ban whose id has a prefix."""
    for ban in root.iterfind("bans/ban"):
        is_total = int(ban.get("weight", "0")) <= -_INFINITY and not _is(ban, "master_only")
        if is_total and ban.get("id", "").startswith(prefix):
            yield ban.get("resource", ""), ban.get("node", "")


def _failed_at(failure: Element) -> retries.Key:
    # RESOURCE_TASK_INTERVAL; intervals and all tasks but those of a migration have no underscore.
    operation = failure.get("op_key", "").rpartition("_")[0]
    operation = operation.removesuffix("_to").removesuffix("_from")
    return operation.rpartition("_")[0], failure.get("node", "")


def _retries(root: Element) -> Iterator[tuple[str, retries.Retry]]:
    marks = retries.read(root)
    for each in root.iterfind("failures/failure[@op_key]"):
        if (key := _failed_at(each)) in marks:
            yield _failure(each), retries.Retry(*key, marks[key].outlook)


def _fail_counts(root: Element) -> Iterator[FailCount]:
    for node in root.iterfind("node_history/node"):
        for one in node.iterfind("resource_history[@fail-count]"):
            scores = (one.get(name, "") for name in ("fail-count", "migration-threshold"))
            count, threshold = (int(text) if text.isdecimal() else _INFINITY for text in scores)
            yield FailCount(one.get("id", ""), node.get("name", ""), count, threshold)


def _fence_failures(root: Element) -> dict[str, str]:
    ended = root.iterfind("fence_history/fence_event[@completed]")
    in_order = sorted(ended, key=lambda event: _moment(event.get("completed", "")))
    latest = {event.get("target", ""): event for event in in_order}
    return {
        name: event.get("exit-reason") or _fence_errors(root, name)
        for name, event in latest.items()
        if event.get("status") == "failed"
    }


def _fence_errors(root: Element, target: str) -> str:
    """Return the errors that fence_muster has reported for a target, with their nodes."""
    nodes: dict[str, list[str]] = {}
    for node, error in attributes(root, f"{ERROR_ATTRIBUTE}{target}"):
        nodes.setdefault(error, []).append(node)
    return "; ".join(f"on {', '.join(names)}: {error}" for error, names in nodes.items())


def _starts(root: Element) -> Iterator[tuple[str, Start]]:
    running = {
        (resource.get("id", ""), node.get("name"))
        for resource in root.iterfind("resources//resource")
        for node in resource.iterfind("node")
    }
    for node in root.iterfind("node_history/node"):
        for history in node.iterfind("resource_history"):
            name = history.get("id", "")
            start = history.find("operation_history[@task='start'][@rc='0']")
            if start is None or (name, node.get("name")) not in running:
                continue
            at, took = _ctime(start.get("last-rc-change", "")), start.get("exec-time", "")
            if at and took.removesuffix("ms").isdecimal():
                yield name, Start(at, int(took.removesuffix("ms")) / 1000)


def _ctime(text: str) -> float:
    """Return a local time as ctime(3) writes it, in seconds since 1970; 0 if it cannot be read."""
    try:
        return datetime.strptime(text, "%a %b %d %H:%M:%S %Y").astimezone().timestamp()
    except ValueError:
        return 0.0


def _past_fences(root: Element) -> Iterator[PastFence]:
    for event in root.iterfind("fence_history/fence_event[@status='success']"):
        if event.get("action") in {"reboot", "off"}:
            asker = event.get("client", "").partition(".")[0]  # a process id follows
            yield PastFence(event.get("target", ""), event.get("completed", ""), asker)


def _unseen(root: Element, fences: tuple[PastFence, ...]) -> tuple[PastFence, ...]:
    """Return the cluster-initiated fences that have not been acknowledged."""
    seen = (value for _, value in attributes(root, ACKNOWLEDGED) if value.isdecimal())
    acknowledged = max(map(float, seen), default=0.0)
    return tuple(
        fence for fence in fences if fence.by == CONTROLLER and _moment(fence.at) > acknowledged
    )


def completed(fence: PastFence) -> float:
    """Return the end of a fence in seconds since 1970; 0 if it cannot be read."""
    return _moment(fence.at)


def _is(element: Element, attribute: str) -> bool:
    """Return True unless Pacemaker reports the attribute as false."""
    return element.get(attribute, "false") != "false"


def attributes(root: Element, attribute: str) -> Iterator[tuple[str, str]]:
    """Yield the online nodes that have an attribute, with its value."""
    for node in root.iterfind("node_attributes/node"):
        for found in node.iterfind(f"attribute[@name='{attribute}']"):
            yield node.get("name", ""), found.get("value", "")


def current_dc(root: Element) -> str:
    """Return the name of Pacemaker's DC, "" if there is none."""
    dc = root.find("summary/current_dc")
    return dc.get("name", "") if dc is not None and dc.get("present", "true") == "true" else ""


def quorate(root: Element) -> bool:
    """Return True if there is a DC, and Pacemaker has quorum."""
    has_quorum = root.find("summary/current_dc[@with_quorum='true']") is not None
    return has_quorum and current_dc(root) != ""


def being_fenced(root: Element) -> frozenset[str]:
    """Return the names of the nodes that Pacemaker is fencing now."""
    events = root.iterfind("fence_history/fence_event[@status='pending']")
    return frozenset(event.get("target", "") for event in events)


def on_standby(root: Element) -> frozenset[str]:
    """Return the names of the members in standby."""
    return frozenset(node.get("name", "") for node in _members(root) if _is(node, "standby"))


def _rebooted(root: Element) -> dict[str, float]:
    """Return node name -> end of its latest fence (seconds since 1970), if that was a reboot.

    A node that was fenced with `off` is meant to stay off.
    """
    latest: dict[str, tuple[float, str]] = {}
    for event in root.iterfind("fence_history/fence_event[@status='success']"):
        found = (_moment(event.get("completed", "")), event.get("action", ""))
        name = event.get("target", "")
        latest[name] = max(latest.get(name, found), found)
    return {name: at for name, (at, action) in latest.items() if at and action == "reboot"}


def _abandoned(root: Element) -> dict[str, float]:
    """Return node name -> current time (seconds since 1970) for fences that may never complete.

    A node that fences another may be lost before it reports the result. Without quorum Pacemaker
    does not fence again: it keeps showing the fence as pending, or eventually as failed.
    """
    update = root.find("summary/last_update")
    now = _ctime(update.get("time", "")) if update is not None else 0.0
    if quorate(root) or not now:
        return {}
    lost = {name for name, state in node_states(root).items() if state is NodeCondition.UNCLEAN}
    events = root.iterfind("fence_history/fence_event[@action='reboot']")
    begun = {each.get("target", "") for each in events if each.get("status") != "success"}
    return dict.fromkeys(lost & begun, now)


def _moment(text: str) -> float:
    """Return a time as crm_mon writes it, in seconds since 1970; 0 if it cannot be read."""
    date, _, rest = text.strip().partition(" ")
    try:
        return datetime.fromisoformat(f"{date}T{rest.replace(' ', '')}").timestamp()
    except ValueError:
        return 0.0


def node_states(root: Element) -> dict[str, NodeCondition]:
    """Return node name -> state. Nodes of Pacemaker Remote have no vote, and are left out."""
    return {node.get("name", ""): _node_state(node) for node in _members(root)}


def remote_states(root: Element) -> dict[str, NodeCondition]:
    """Return the names and states of the nodes of Pacemaker Remote."""
    return {node.get("name", ""): _state_of(root, node) for node in _remotes(root)}


def _state_of(root: Element, node: Element) -> NodeCondition:
    """Classify a node; a remote one also by its connection resource.

    Pacemaker 2.1.5 reports a remote node that is off as online while it tries to connect.
    """
    state, name = _node_state(node), node.get("name", "")
    connects = root.find(f"resources/resource[@id='{name}'][@role='Starting']") is not None
    return NodeCondition.OFFLINE if connects and state is NodeCondition.ONLINE else state


def _node(root: Element, element: Element) -> ClusterNode:
    return ClusterNode(
        element.get("name", ""),
        _state_of(root, element),
        _is(element, "standby"),
        _is(element, "maintenance"),
    )


def _members(root: Element) -> Iterator[Element]:
    nodes = root.iterfind("nodes/node")
    return (node for node in nodes if node.get("type", "member") not in {"remote", "ping"})


def _remotes(root: Element) -> Iterator[Element]:
    """Yield the remote nodes, without guest nodes, which are resources themselves."""
    nodes = root.iterfind("nodes/node[@type='remote']")
    return (node for node in nodes if node.get("id_as_resource") is None)


def _node_state(node: Element) -> NodeCondition:
    """Classify a node by all of its attributes.

    `pending` is a member of the Corosync ring that cannot run resources yet, with `online` true
    already. `expected_up` has gone into the others (determine_online_status, Pacemaker 2.1).
    """
    online, unclean = node.get("online"), node.get("unclean", "false")
    if unclean == "true":
        return NodeCondition.UNCLEAN
    if (online, unclean) == ("false", "false"):
        return NodeCondition.OFFLINE
    against = {unclean, node.get("pending", "false"), node.get("shutdown", "false")}
    settled = against == {"false"} and node.get("type", "member") in {"member", "remote"}
    return NodeCondition.ONLINE if online == "true" and settled else NodeCondition.UNSETTLED


def _hindrances(node: Element, mark: RebootMark | None) -> Iterator[Problem]:
    """Yield the conditions that keep resources off an online node, or unmanaged there."""
    name = node.get("name", "")
    if mark is not None:
        yield _reboot(name, mark)
    elif node.get("standby_onfail", "false") != "false":
        yield NODE_STANDBY_AFTER_FAILURE(node=name)
    elif node.get("standby", "false") != "false":
        yield NODE_ON_STANDBY(node=name)
    if node.get("maintenance", "false") != "false":
        yield NODE_IN_MAINTENANCE(node=name)
    if node.get("health", "green") != "green":
        yield NODE_UNHEALTHY(node=name, health=node.get("health"))


def _reboot(node: str, mark: RebootMark) -> Problem:
    """Return the progress of a planned reboot, or of the response to an EC2 event."""
    if mark.event:
        return (NODE_TO_DRAIN if mark.stage is Stage.ASKED else NODE_DRAINED)(node=node)
    if mark.stage is Stage.FAILED:
        return REBOOT_PROGRAM_FAILED(node=node, program=mark.program or "the reboot")
    return (NODE_TO_REBOOT if mark.stage is Stage.ASKED else NODE_REBOOTS)(node=node, by=mark.by)


@dataclass(frozen=True)
class _Around:
    """The state that a resource inherits from its enclosing groups and clones."""

    group: str = ""
    clone: str = ""
    disabled: str = ""
    unmanaged: str = ""
    promotable: bool = False

    def inside(self, element: Element) -> "_Around":
        """Return the context inside one more enclosing element; the outermost takes precedence."""
        name = element.get("id", "")
        # A resource blocked by a failed stop is unmanaged too, but not by request.
        unmanaged = element.get("managed") == "false" and not _is(element, "blocked")
        disabled = _is(element, "disabled") or element.get("target_role", "").lower() == "stopped"
        return _Around(
            group=name if element.tag == "group" else self.group,
            clone=name if element.tag in {"clone", "bundle"} else self.clone,
            disabled=self.disabled or (name if disabled else ""),
            unmanaged=self.unmanaged or (name if unmanaged else ""),
            promotable=self.promotable or element.get("multi_state") == "true",
        )


def _resources(within: Element | None, around: _Around) -> Iterator[ClusterResource]:
    for element in () if within is None else within:
        match element.tag:
            case "resource" if element.get("resource_agent") == REMOTE_AGENT:
                pass  # the connection to a remote node: `nodes` has the node itself
            case "resource":
                yield from _resource(element, around.inside(element))
            case "replica":
                yield from _replica(element, around)
            case "group" | "clone" | "bundle":
                yield from _resources(element, around.inside(element))


def _replica(replica: Element, around: _Around) -> Iterator[ClusterResource]:
    """Yield the resources of one replica of a bundle.

    The inner resource runs on a guest node, which is the container. It is shown on the container's
    host: the connection resource has the guest's name. Disabling the bundle disables all its parts.
    """
    hosts = {
        each.get("id", ""): node.get("name", "")
        for each in replica.iterfind("resource")
        for node in each.iterfind("node")
    }
    found = tuple(_resources(replica, around))
    whole = around.clone if all(one.disabled for one in found) else ""
    for one in found:
        yield replace(one, node=hosts.get(one.node, one.node), disabled=whole or one.disabled)


def _resource(element: Element, around: _Around) -> Iterator[ClusterResource]:
    """Yield one entry, or one for each node where it runs (more than one is worth seeing)."""
    places = [node.get("name", "") for node in element.iterfind("node")] or [""]
    role = element.get("role", "")
    for place in places:
        yield ClusterResource(
            id=element.get("id", ""),
            agent=element.get("resource_agent", ""),
            group=around.group,
            state=_state(element),
            node=place,
            role=FORMER_ROLES.get(role, role),
            disabled=around.disabled,
            unmanaged=around.unmanaged,
            clone=around.clone,
            promotable=around.promotable,
        )


# Pacemaker's roles (rsc_role_e) of started resources.
_RUNNING = {"Started", "Promoted", "Unpromoted", *FORMER_ROLES}


def _state(element: Element) -> ResourceState:
    """Return the state, by the role.

    While an action is under way the role is its name ("Starting", and `active` is true already),
    except for a monitor: that is an attribute `pending="Monitoring"` of a started resource.
    """
    role = element.get("role", "")
    if element.get("failed") == "true":
        return ResourceState.FAILED
    if role in _RUNNING:
        return ResourceState.STARTED
    return ResourceState.STOPPED if role in {"Stopped", "Unknown"} else ResourceState.PENDING


def _failure(element: Element) -> str:
    # `op_key` for actions of resources, `id` and `task` in later versions.
    action = element.get("op_key") or f"{element.get('id', '?')} {element.get('task', '?')}"
    sentence = f"{action} on {element.get('node', '?')}: {element.get('exitstatus', 'failed')}"
    # Pacemaker escapes the agent's exit reason itself, before XML encoding (2.1.5).
    reason = html.unescape(element.get("exitreason") or "")
    return f"{sentence} ({reason})" if reason else sentence
