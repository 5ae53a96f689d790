"""Renews the proofs of fencing daily, which includes the right to start every node again.

`aws_checks` notices within minutes when a stop would fail. An EC2 outage is inconclusive: the check
is retried, and an existing finding is kept.
"""

from collections.abc import Iterator
from contextlib import suppress

from muster_common.errors import CloudError, CloudErrorKind, HelperError, UnfitError
from muster_common.messages.cluster.running import FENCING_RIGHT_LOST
from muster_spec.protocol.helper_protocol import ProbeParams
from muster_spec.spec.schema import Tags
from muster_spec.tables.fencing.fence_agents import OWN_AGENT
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.aws_checks import describe_alive
from musterd.actions.tools import Tools
from musterd.events.event import Event
from musterd.events.fencing_recheck import FencingInDoubt, FencingRechecked
from musterd.preflight import instance_checks
from musterd.state import aws_checks, cluster_peers, queries, required
from musterd.state.node_state import NodeState, Topic

DAY = 86_400.0
FIRST = 3600.0  # seconds after the daemon's start, so that daily reboots do not prevent the check
STAGGER = 60.0  # seconds between two members: an account may make five dry runs a second
AGAIN = 300.0  # seconds until a check that has not succeeded is repeated
TOPIC = Topic("recheck-fencing")


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if not state.formed or state.removed or cluster_peers.is_remote(state):
        return
    wanted = instance_checks.fences(queries.spec_of(state))
    if TOPIC in state.troubles or (wanted and _is_time(state) and not _is_unfenceable(state)):
        yield "", AGAIN


def _is_unfenceable(state: NodeState) -> bool:
    return any(fault.unfenceable for fault in aws_checks.all_faults(state))


def _is_time(state: NodeState) -> bool:
    if state.rechecked_at is not None:
        return state.moment.passed(state.rechecked_at, DAY)
    place = sum(member.instance_id < state.own_id for member in state.members)
    return state.moment.passed(state.started, FIRST + place * STAGGER)


async def _recheck(tools: Tools, state: NodeState, _target: str, _: Progress) -> Event:
    """Repeat the dry runs.

    Raises:
        UnfitError: EC2 would not stop or start an instance.
    """
    if not instance_checks.fences(queries.spec_of(state)):  # the spec has changed since a finding
        return FencingRechecked(frozenset(), tools.ports.clock.wall())
    cloud = tools.cloud(required.node(state))
    try:
        alive = await describe_alive(cloud, state)
        await cloud.may_fence(tuple(one.instance_id for one in alive))
    except CloudError as error:
        refused = error.kind is CloudErrorKind.REFUSED
        # A single denial may be due to credential rotation or policy propagation.
        if refused and state.recheck_refused:
            cause = error.problem
            raise UnfitError(FENCING_RIGHT_LOST(why=cause.sentence, fix=cause.fix)) from error
        if TOPIC in state.troubles:
            raise UnfitError(state.troubles[TOPIC].problem) from error
        return FencingInDoubt(refused)
    if queries.spec_of(state).fencing.agent == OWN_AGENT:
        with suppress(HelperError):  # the agent refreshes its cache of EC2's addresses
            await tools.ports.helper.probe(
                ProbeParams(required.identity(state), state.tags or Tags())
            )
    return FencingRechecked(frozenset(one.instance_id for one in alive), tools.ports.clock.wall())


RECHECK_FENCING = ActionSpec(TOPIC.kind, _due, _recheck, from_end=True)
