"""Transfers the members' spec from root on the conductor to root on a joining node."""

import asyncio
from collections.abc import Callable, Coroutine, Iterator

from muster_common.errors import MusterError
from muster_common.messages.cluster.spreading import SPEC_INHERITED, SPEC_NOT_SHARED, SPEC_SIGNING
from muster_common.model.spec_offer import challenge
from muster_common.model.steps import Verb
from muster_spec.protocol.helper_protocol import (
    InheritSpecParams,
    SharedSpec,
    ShareSpecParams,
    WireMember,
)
from muster_spec.protocol.members import Member
from musterd.actions.action_spec import ActionSpec, Needs, Progress
from musterd.actions.tools import Tools
from musterd.events import work
from musterd.events.event import Event
from musterd.events.repairs import Repaired
from musterd.lifecycle import inheritance
from musterd.state import cluster_peers, required
from musterd.state.node_state import NodeState

AGAIN = 5.0  # seconds between two attempts
ANSWER_WITHIN = 2.5  # seconds; a call between nodes ends after four
KEPT = 30.0  # seconds for which a signed spec is cached for the new node's next call


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if inheritance.source(state) is not None and not state.spec_stale:
        yield "", AGAIN


async def _inherit(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    giver = inheritance.source(state)
    if giver is None or state.facts is None:
        return work.SpecTaken()
    boot = challenge(state.facts.boot_id)
    shared = await tools.ports.peers.spec(giver.instance_id, giver.address, boot)
    member = WireMember.of(Member(giver.instance_id, giver.name, giver.address))
    done = await tools.ports.helper.change(
        Verb.INHERIT_SPEC, InheritSpecParams(member, shared), progress
    )
    keys = inheritance.differing_keys(state)
    if not (done.changed and keys):
        return work.SpecTaken()
    repair = SPEC_INHERITED(node=state.own_name, member=giver.name, keys=", ".join(keys))
    return Repaired(repair, state.own_name, work.SpecTaken())


INHERIT_SPEC = ActionSpec(
    inheritance.TOPIC.kind,
    _due,
    _inherit,
    Needs.TOKEN,
    exclusive=True,
    from_end=True,
    on_failure=lambda state: work.SpecTaken(survey=False).reduce(state, state.now),
)


async def share(tools: Tools, state: NodeState, peer: str, boot: str) -> SharedSpec:
    """Have root sign this node's spec for a newcomer.

    Raises:
        MusterError: this node is not the conductor, or root refuses or has not responded yet.
    """
    if not (state.formed and cluster_peers.conducts(state)):
        raise MusterError(SPEC_NOT_SHARED(node=state.own_name))
    asked = ShareSpecParams(required.identity(state), boot)
    if shared := await await_signed(tools, peer, lambda: tools.ports.helper.share(asked)):
        return shared
    raise MusterError(SPEC_SIGNING(node=state.own_name))


async def await_signed(
    tools: Tools, key: str, sign: Callable[[], Coroutine[None, None, SharedSpec]]
) -> SharedSpec | None:
    """Return root's response for a peer, None if it is not ready. Raises MusterError.

    The helper may be busy for longer than the timeout of a peer request, so the result is cached
    under the key for the peer's next request.
    """
    if key not in tools.signing:
        task = tools.signing[key] = asyncio.create_task(sign())

        def forget_later(done: "asyncio.Task[SharedSpec]") -> None:
            failed = done.cancelled() or done.exception() is not None
            done.get_loop().call_later(0.0 if failed else KEPT, tools.signing.pop, key)

        task.add_done_callback(forget_later)
    done, _ = await asyncio.wait({tools.signing[key]}, timeout=ANSWER_WITHIN)
    return done.pop().result() if done else None
