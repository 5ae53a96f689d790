"""The parser of crm_mon's XML, and of the same status inside crm_simulate's.

Format: Pacemaker's schemas crm_mon-*.rng and nodes-*.rng (root `pacemaker-result` since 2.1,
`crm_mon` in 2.0). A flag that speaks against a node counts as set unless it is "false": an
unrecognized state never counts as healthy.

The records are named tuples, which are quick to build: a cluster may have thousands.
"""

from collections.abc import Iterator
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from muster_common.model.placement import Ban, NodeCondition
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_common.pacemaker.values import normalize_agent, normalize_role

if TYPE_CHECKING:  # it takes 10 ms to import
    from xml.etree.ElementTree import Element

_RUNNING = frozenset({"Started", "Promoted", "Unpromoted"})


class Node(NamedTuple):
    """A node; `type` is `member`, `remote` or `ping`."""

    name: str
    type: str
    is_guest: bool  # a remote node that is a resource itself
    is_dc: bool
    condition: NodeCondition
    online: bool
    unclean: bool
    pending: bool  # in the Corosync ring, but not yet able to run resources
    shutdown: bool
    standby: bool
    standby_onfail: bool
    maintenance: bool
    health: str
    resources_running: int


class Parent(NamedTuple):
    """A group, clone, bundle or replica of a bundle; `tag` says which."""

    tag: str
    id: str
    promotable: bool
    disabled: bool
    managed: bool
    blocked: bool


class Resource(NamedTuple):
    """An instance of a primitive.

    While an action is under way the role is its name, such as "Starting"; a monitor leaves the role
    as it is.
    """

    id: str
    agent: str
    role: str  # by its current name
    nodes: tuple[str, ...]
    parents: tuple[Parent, ...]  # the outermost first
    failed: bool
    managed: bool
    blocked: bool
    disabled: bool

    @property
    def primitive(self) -> str:
        """The id without the number of a clone instance."""
        return self.id.partition(":")[0]

    @property
    def is_running(self) -> bool:
        """Whether its role is that of a started resource, even a failed one."""
        return self.role in _RUNNING

    @property
    def is_fence_device(self) -> bool:
        """Whether its agent is a fence agent."""
        return self.agent.startswith("stonith:")


class FailedAction(NamedTuple):
    """A failed action. Those of resources have an `op_key`; later versions add `id` and `task`."""

    op_key: str  # RESOURCE_TASK_INTERVAL
    id: str
    task: str
    node: str
    call: int
    exit_status: str
    exit_reason: str


class FenceEvent(NamedTuple):
    """An entry of the fencing history; `status` is `pending`, `success` or `failed`."""

    target: str
    action: str
    status: str
    completed: str  # see `parse_timestamp`
    client: str  # the program that requested it
    origin: str
    exit_reason: str
    is_confirmation: bool = False  # no device has acted: `pcs stonith confirm`


class Operation(NamedTuple):
    """A recorded action of a resource; `call` is 0 while it is under way."""

    task: str
    call: int
    rc: str
    last_change: str  # see `parse_ctime`
    exec_time: str

    @property
    def is_pending(self) -> bool:
        """Whether it is under way."""
        return not self.call and self.rc != "0"


class ResourceHistory(NamedTuple):
    """The actions of a resource on a node; the two scores are "" where there is none."""

    node: str
    resource: str
    fail_count: str
    migration_threshold: str
    operations: tuple[Operation, ...]


def is_connected(root: "Element") -> bool:
    """Return False if crm_mon has found no cluster."""
    return root.find("summary") is not None and root.find("nodes") is not None


def current_dc(root: "Element") -> str:
    """Return the name of Pacemaker's DC, "" if there is none."""
    dc = root.find("summary/current_dc")
    return dc.get("name", "") if dc is not None and dc.get("present", "true") == "true" else ""


def is_quorate(root: "Element") -> bool:
    """Return True if there is a DC, and Pacemaker has quorum."""
    has_quorum = root.find("summary/current_dc[@with_quorum='true']") is not None
    return has_quorum and current_dc(root) != ""


def cluster_option(root: "Element", name: str) -> str:
    """Return one of the cluster options in the summary, "" if it is not there."""
    options = root.find("summary/cluster_options")
    return options.get(name, "") if options is not None else ""


def last_update(root: "Element") -> float:
    """Return the time of the output in seconds since 1970; 0 if it cannot be read."""
    update = root.find("summary/last_update")
    return parse_ctime(update.get("time", "")) if update is not None else 0.0


def last_change(root: "Element") -> dict[str, str]:
    """Return the time and the author of the latest change of the configuration."""
    change = root.find("summary/last_change")
    return dict(change.attrib) if change is not None else {}


def timeless_sections(root: "Element") -> list["Element"]:
    """Return the elements that two outputs share if the cluster has not changed."""
    sections = (*root.iterfind("summary/*"), *root)
    return [each for each in sections if each.tag not in {"summary", "last_update"}]


def nodes(root: "Element") -> list[Node]:
    """Return all nodes."""
    return [_node(each) for each in root.iterfind("nodes/node")]


def members(root: "Element") -> list[Node]:
    """Return the nodes that run Corosync."""
    return [node for node in nodes(root) if node.type not in {"remote", "ping"}]


def remotes(root: "Element") -> list[Node]:
    """Return the remote nodes, without guest nodes."""
    return [node for node in nodes(root) if node.type == "remote" and not node.is_guest]


def node_attributes(root: "Element") -> dict[str, dict[str, str]]:
    """Return online node -> its attributes, transient and permanent."""
    found: dict[str, dict[str, str]] = {}
    for node in root.iterfind("node_attributes/node"):
        pairs = ((each.get("name", ""), each.get("value", "")) for each in node.iter("attribute"))
        found.setdefault(node.get("name", ""), {}).update(pairs)
    return found


def attribute_values(root: "Element", name: str) -> dict[str, str]:
    """Return online node -> its value of an attribute, for the nodes that have it."""
    return {node: each[name] for node, each in node_attributes(root).items() if name in each}


def resources(root: "Element") -> list[Resource]:
    """Return the instances of all primitives, in Pacemaker's order."""
    return [each for section in root.iterfind("resources") for each in _resources(section, ())]


def bans(root: "Element") -> list[Ban]:
    """Return the location constraints with a negative score, one for each node."""
    return [
        Ban(
            each.get("id", ""),
            each.get("resource", ""),
            each.get("node", ""),
            int(each.get("weight", "0")),
            _is_set(each, "promoted-only") or _is_set(each, "master_only"),
        )
        for each in root.iterfind("bans/ban")
    ]


def tickets(root: "Element") -> dict[str, bool]:
    """Return whether each ticket that has a state or a constraint is granted."""
    return {x.get("id", ""): x.get("status") == "granted" for x in root.iterfind("tickets/ticket")}


def failed_actions(root: "Element") -> list[FailedAction]:
    """Return the failed actions that have not been cleared."""
    return [
        FailedAction(
            op_key=each.get("op_key", ""),
            id=each.get("id", ""),
            task=each.get("task", ""),
            node=each.get("node", ""),
            call=_number(each, "call"),
            exit_status=each.get("exitstatus", ""),
            exit_reason=each.get("exitreason", ""),
        )
        for each in root.iterfind("failures/failure")
    ]


def resource_histories(root: "Element") -> list[ResourceHistory]:
    """Return the history of each resource on each node."""
    return [
        ResourceHistory(
            node=node.get("name", ""),
            resource=each.get("id", ""),
            fail_count=each.get("fail-count", ""),
            migration_threshold=each.get("migration-threshold", ""),
            operations=tuple(map(_operation, each)),
        )
        for node in root.iterfind("node_history/node")
        for each in node.iterfind("resource_history")
        if not each.get("id", "").startswith(PLACEHOLDER)
    ]


def has_failures(root: "Element") -> bool:
    """Return True if there is a failed action or a fail count."""
    paths = ("failures/failure", "node_history/node/resource_history[@fail-count]")
    return any(root.find(path) is not None for path in paths)


def fence_events(root: "Element") -> list[FenceEvent]:
    """Return the fencing history, as far as crm_mon was asked for it."""
    return [
        FenceEvent(
            target=each.get("target", ""),
            action=each.get("action", ""),
            status=each.get("status", ""),
            completed=each.get("completed", ""),
            client=each.get("client", "").partition(".")[0],  # a process id follows
            origin=each.get("origin", ""),
            exit_reason=each.get("exit-reason", ""),
            is_confirmation=each.get("delegate") == "a human",  # the same in Pacemaker 2.1 and 3.0
        )
        for each in root.iterfind("fence_history/fence_event")
    ]


def has_fence_history(root: "Element") -> bool:
    """Return False if the fencer has not answered, so that an empty history means nothing."""
    return root.find("fence_history[@status]") is None


def being_fenced(root: "Element") -> frozenset[str]:
    """Return the names of the nodes that Pacemaker is fencing now."""
    return frozenset(each.target for each in fence_events(root) if each.status == "pending")


def parse_timestamp(text: str) -> float:
    """Return `2026-12-17 09:22:20Z` or `… +01:00` in seconds since 1970; 0 if it is neither."""
    date, _, rest = text.strip().partition(" ")
    try:
        return datetime.fromisoformat(f"{date}T{rest.replace(' ', '')}").timestamp()
    except ValueError:
        return 0.0


def parse_ctime(text: str) -> float:
    """Return a local time as ctime(3) writes it, in seconds since 1970; 0 if it cannot be read."""
    try:
        return datetime.strptime(text, "%a %b %d %H:%M:%S %Y").astimezone().timestamp()
    except ValueError:
        return 0.0


def _node(element: "Element") -> Node:
    return Node(
        name=element.get("name", ""),
        type=element.get("type", "member"),
        is_guest=element.get("id_as_resource") is not None,
        is_dc=element.get("is_dc") == "true",
        condition=_condition(element),
        online=element.get("online") == "true",
        unclean=_is_set(element, "unclean"),
        pending=_is_set(element, "pending"),
        shutdown=_is_set(element, "shutdown"),
        standby=_is_set(element, "standby"),
        standby_onfail=_is_set(element, "standby_onfail"),
        maintenance=_is_set(element, "maintenance"),
        health=element.get("health", "green"),
        resources_running=_number(element, "resources_running"),
    )


def _condition(node: "Element") -> NodeCondition:
    """Classify a node by all of its attributes.

    A pending node has `online` true already. `expected_up` has gone into the others
    (determine_online_status, Pacemaker 2.1).
    """
    online, unclean = node.get("online"), node.get("unclean", "false")
    if unclean == "true":
        return NodeCondition.UNCLEAN
    if (online, unclean) == ("false", "false"):
        return NodeCondition.OFFLINE
    is_changing = any(_is_set(node, flag) for flag in ("unclean", "pending", "shutdown"))
    is_settled = not is_changing and node.get("type", "member") in {"member", "remote"}
    return NodeCondition.ONLINE if online == "true" and is_settled else NodeCondition.UNSETTLED


def _resources(within: "Element", parents: tuple[Parent, ...]) -> Iterator[Resource]:
    for each in within:
        name, blocked = each.get("id", ""), _is_set(each, "blocked")
        disabled = _is_set(each, "disabled") or each.get("target_role", "").lower() == "stopped"
        managed = each.get("managed") != "false"
        if _is_surplus(each) or name.startswith(PLACEHOLDER):
            continue
        if each.tag == "resource":
            yield Resource(
                id=name,
                agent=normalize_agent(each.get("resource_agent", "")),
                role=normalize_role(each.get("role", "")),
                nodes=tuple(node.get("name", "") for node in each.findall("node")),
                parents=parents,
                failed=each.get("failed") == "true",
                managed=managed,
                blocked=blocked,
                disabled=disabled,
            )
        else:
            promotable = each.get("multi_state") == "true"
            parent = Parent(each.tag, name, promotable, disabled, managed, blocked)
            yield from _resources(each, (*parents, parent))


def _is_surplus(element: "Element") -> bool:
    """Return True for the stopped orphan that a probe adds to a clone beyond its clone-max."""
    is_orphan = _is_set(element, "orphaned") or _is_set(element, "removed")
    return is_orphan and element.get("active") == "false" and not _is_set(element, "failed")


def _operation(element: "Element") -> Operation:
    return Operation(
        element.get("task", ""),
        _number(element, "call"),
        element.get("rc", ""),
        element.get("last-rc-change", ""),
        element.get("exec-time", ""),
    )


def _number(element: "Element", name: str) -> int:
    text = element.get(name, "")
    return int(text) if text.isdecimal() else 0


def _is_set(element: "Element", flag: str) -> bool:
    return element.get(flag, "false") != "false"
