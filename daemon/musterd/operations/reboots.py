"""Rolling reboots and other planned interruptions: selects this node's next step.

Root marks the nodes (`muster reboot`). The conductor moves the resources off one, that node reboots
and takes resources again, then the next one follows: remote nodes first, those with floating
addresses late, the conductor last. Every step reads its state from the running cluster, so the next
conductor continues what the last one began.

A node that EC2 is about to interrupt has itself marked (`[scheduled-events] mode = "standby"`). Its
turn comes first; EC2 does the rest, and afterwards the node takes resources again.
"""

from muster_common.messages.cloud.aws import EVENT_IMMINENT, EVENT_OVER
from muster_common.messages.cluster import running as messages
from muster_common.model.cluster import ClusterState
from muster_common.model.reboot_mark import Stage
from muster_common.model.steps import NextStep, Step, Verb
from muster_common.safety import holds, pinned
from muster_common.safety.activity import Activities
from muster_common.safety.holds import Action
from muster_spec.spec.schema import ScheduledEventsMode
from muster_spec.tables import resource_ids
from musterd.lifecycle import bootstrap, next_step
from musterd.operations import maintenance
from musterd.state import activities, cluster_peers, needed_copies, queries
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Topic, once

TOPIC = Topic("reboot")


@once
def next_step_of(state: NodeState) -> NextStep:
    """Return this node's next step of a planned reboot; an empty one when there is none."""
    cluster = state.cluster
    if not state.formed or state.removed or cluster is None or not cluster.quorate:
        return NextStep()
    own = _own(state, cluster)
    if own is not None:
        return NextStep(own)
    if not next_step.conductor(state) or not cluster.reboots:
        return NextStep()
    if next_step.of(state).step is not None:  # members are added or removed first
        return NextStep()
    return _next(state, cluster)


def check(state: NodeState) -> NodeState:
    """Return the state without the remains of a completed, cancelled or failed reboot."""
    mark = state.cluster.reboots.get(state.own_name) if state.cluster is not None else None
    if state.reboot_begun and mark is not None and mark.stage in {Stage.ASKED, Stage.FAILED}:
        state = evolve(state, reboot_begun=False)  # reset for the next reboot
    marked = state.cluster is not None and state.cluster.reboots
    if marked or TOPIC not in state.troubles or next_step_of(state).step is not None:
        return state
    left = {topic: trouble for topic, trouble in state.troubles.items() if topic != TOPIC}
    return evolve(state, troubles=left)


def _own(state: NodeState, cluster: ClusterState) -> Step | None:
    """Return this node's step for its own reboot, or for an interruption by EC2."""
    mark, name = cluster.reboots.get(state.own_name), state.own_name
    if mark is None:
        return _avoided(state, cluster)
    if mark.event:
        over = state.interruption == ""
        return Step(Verb.RESUME, EVENT_OVER(node=name), name) if over else None
    if state.facts is None:
        return None
    if mark.stage is Stage.REBOOTING and mark.boot_id != state.facts.boot_id:
        return Step(Verb.RESUME, messages.REBOOT_OVER(node=name), name)
    begun = state.reboot_begun or mark.stage not in {Stage.DRAINED, Stage.REBOOTING}
    if begun or holds.reason(Action.REBOOT, activities.of(state), ignore=[name]):
        return None
    return Step(Verb.REBOOT, messages.REBOOT_DRAINED(node=name), name)


def _avoided(state: NodeState, cluster: ClusterState) -> Step | None:
    """Return the step that moves resources off this node before EC2 interrupts it.

    Only once per event: an administrator may have cancelled it.
    """
    name, event = state.own_name, state.interruption
    allowed = queries.spec_of(state).scheduled_events.mode is ScheduledEventsMode.STANDBY
    if not allowed or not event or event == state.avoided or name in cluster.standby:
        return None
    return Step(Verb.AVOID, EVENT_IMMINENT(node=name), name)


def _next(state: NodeState, cluster: ClusterState) -> NextStep:
    """Return which node the conductor prepares for its reboot, or what it waits for."""
    names = [node.name for node in cluster_peers.everybody(state)]
    if failed := maintenance.failures(cluster, names):
        return NextStep(blocked=failed)
    reasons = {
        name: _drain_holds(state, cluster, name) for name in names if name in cluster.reboots
    }
    if not reasons:
        return NextStep()
    asked = [
        name
        for name, found in reasons.items()
        if not found and cluster.reboots[name].stage is Stage.ASKED
    ]
    if not asked:
        begun = (name for name in reasons if cluster.reboots[name].stage is not Stage.ASKED)
        first = min(reasons.values(), key=len)
        if nodes := ", ".join(sorted({*begun, *holds.absent_nodes(first)})):
            return NextStep(waiting_for=(messages.REBOOTS_AWAITED(nodes=nodes),))
        return NextStep(waiting_for=(holds.waiting(Action.DRAIN, first[0]),))
    wanted = resource_ids.wanted_ids(queries.spec_of(state))
    if unsettled := bootstrap.settled(cluster, wanted):
        return NextStep(waiting_for=unsettled)
    holders = {
        queries.floating_node(state, address)
        for address in resource_ids.address_ids(queries.spec_of(state))
    }
    held = {name: needed_copies.drain_objection(state, name) for name in asked}
    if all(held.values()):
        return NextStep(waiting_for=tuple(filter(None, held.values())))
    node = min(
        (name for name in asked if held[name] is None),
        key=lambda name: (
            not cluster.reboots[name].event,  # EC2 does not wait
            name == state.own_name,
            name in holders,
            name in cluster.online,  # a remote node has no vote to lose
        ),
    )
    # Before an EC2 event, move whatever can move.
    problem = pinned.on_nodes(cluster, [node], f"reboot {node}")
    if problem is not None and not cluster.reboots[node].event:
        return NextStep(waiting_for=(problem,))
    return NextStep(Step(Verb.DRAIN, messages.REBOOT_NEXT(node=node), node))


def _drain_holds(state: NodeState, cluster: ClusterState, node: str) -> Activities:
    """Return what a node's drain waits for. One that is on standby already can go next."""
    action = Action.DRAIN_FOR_EVENT if cluster.reboots[node].event else Action.DRAIN
    return holds.reasons(action, activities.of(state), ignore={node} & cluster.usable)
