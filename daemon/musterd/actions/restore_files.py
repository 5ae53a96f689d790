"""Relays cluster files from root on one member to root on another, whose own are damaged."""

from collections.abc import Iterator

from muster_common.errors import MusterError
from muster_common.messages.cluster import restoring as messages
from muster_common.model.steps import Verb
from muster_spec.protocol.helper_protocol import (
    RestoreFilesParams,
    SharedSpec,
    ShareFilesParams,
    WireMember,
)
from musterd.actions.action_spec import ActionSpec, Needs, Progress
from musterd.actions.inherit_spec import await_signed
from musterd.actions.tools import Tools
from musterd.events import work
from musterd.events.event import Event
from musterd.events.repairs import Repaired
from musterd.lifecycle import damaged_files
from musterd.state.node_state import NodeState

AGAIN = 10.0  # seconds between two attempts
_ASKED = 3  # members in one attempt


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if damaged_files.is_due(state):
        yield "", AGAIN if state.settings is not None else 6 * AGAIN


async def _restore(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    """Ask the members in turn; if none helps, have root do what it can alone."""

    async def restore(params: RestoreFilesParams) -> Event | None:
        done = await tools.ports.helper.change(Verb.RESTORE_FILES, params, progress)
        repair = messages.FILES_RESTORED(node=state.own_name, changes="; ".join(done.changed))
        return Repaired(repair, state.own_name, work.SpecTaken()) if done.changed else None

    challenge = state.facts.challenge if state.facts is not None else ""
    failures: list[MusterError] = []
    for member in damaged_files.sources(state)[:_ASKED]:
        try:
            files = await tools.ports.peers.files(member.instance_id, member.address, challenge)
            params = RestoreFilesParams(WireMember.of(member), files)
            return await restore(params) or work.SpecTaken()
        except MusterError as error:
            if error.code == messages.FILE_EDITED.code:
                raise
            failures.append(error)
    if event := await restore(RestoreFilesParams()):
        return event
    if failures or damaged_files.needs_peer(state):
        why = "; ".join(error.sentence for error in failures) or "none responds"
        raise MusterError(messages.FILES_NOT_OFFERED(why=why))
    return work.SpecTaken()


RESTORE_FILES = ActionSpec(
    damaged_files.TOPIC.kind,
    _due,
    _restore,
    Needs.NODE,
    exclusive=True,
    from_end=True,
    on_failure=lambda state: work.SpecTaken().reduce(state, state.now),
)


async def share(tools: Tools, state: NodeState, peer: str, challenge: str) -> SharedSpec:
    """Have root encrypt this node's cluster files for another member.

    Raises:
        MusterError: the peer is no member, or root refuses or has not responded yet.
    """
    member = next((each for each in state.members if each.instance_id == peer), None)
    why = "it is not a member"
    if member is not None:
        asked, helper = ShareFilesParams(WireMember.of(member), challenge), tools.ports.helper
        key, why = f"{peer} {challenge}", "its helper is still busy"
        if any(each != key and each.startswith(f"{peer} ") for each in tools.signing):
            why = "it has just asked for another challenge"
        elif shared := await await_signed(tools, key, lambda: helper.share_files(asked)):
            return shared
    raise MusterError(messages.FILES_NOT_SHARED(node=state.own_name, member=peer, why=why))
