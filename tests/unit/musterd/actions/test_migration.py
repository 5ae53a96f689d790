"""The conductor asks root to migrate the CIB, and reports what that waits for."""

from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest
from tests.unit.musterd.operations.members import conductor, formed

from disturbed import in_musterd
from muster_common.errors import HelperError, MusterError
from muster_common.messages.message import Severity
from muster_common.messages.migration import MIGRATION_PENDING
from muster_common.model.steps import Verb
from muster_common.safety.activity import Kind
from musterd.actions.migration import MIGRATE, TOPIC
from musterd.engine import scheduler
from musterd.events import work
from musterd.state.node_state import Trouble
from musterd.status.public_status import status_of
from samples import NAMES

WAIT = HelperError(MIGRATION_PENDING(why="b is offline"), refused=False)


def outdated(state, needs_migration=True):
    return replace(state, facts=replace(state.facts, needs_migration=needs_migration))


def deposed(state):
    return replace(state, cluster=replace(state.cluster, dc=NAMES[1]))


def intervals(state):
    return [each.every for each in scheduler.agenda(state) if each.spec is MIGRATE]


async def attempt(state, error=None):
    """Run the action as the engine does; return the new state, and the verbs that root got."""
    tools = Mock(**{"ports.helper.change": AsyncMock(side_effect=error)})
    state = work.begun(state, [TOPIC])
    try:
        event = await MIGRATE.run(tools, state, "", print)
    except MusterError as raised:
        state = work.troubled(work.failed(state, TOPIC), TOPIC, Trouble.of(raised))
    else:
        state = event.reduce(work.succeeded(state, TOPIC), state.now)
    return state, [call.args[0] for call in tools.ports.helper.change.await_args_list]


def reported(state):
    findings = status_of(state, 0.0).findings
    return [each.severity for each in findings if each.code == MIGRATION_PENDING.code]


def test_only_the_conductor_of_a_formed_and_outdated_cluster_asks():
    assert intervals(outdated(formed())) == [30.0]
    unsurveyed = replace(formed(), facts=None)
    for state in (formed(), unsurveyed, outdated(conductor()), deposed(outdated(formed()))):
        assert intervals(state) == []


async def test_node_and_spec_are_read_again_after_the_migration():
    state, verbs = await attempt(replace(outdated(formed()), facts_stale=False, spec_stale=False))
    assert (verbs, state.facts_stale, state.spec_stale) == ([Verb.MIGRATE], True, True)


async def test_wait_is_a_warning_until_the_migration_is_done():
    state, _ = await attempt(outdated(formed()), WAIT)
    assert (reported(state), intervals(state)) == ([Severity.WARNING], [30.0])
    state, verbs = await attempt(state)
    assert (reported(state), verbs) == ([], [Verb.MIGRATE])


@pytest.mark.parametrize("change", [deposed, lambda state: outdated(state, False)])
async def test_warning_ends_when_this_node_has_nothing_to_ask(change):
    state = change((await attempt(outdated(formed()), WAIT))[0])
    assert intervals(state) == [0.0]
    state, verbs = await attempt(state)
    assert (reported(state), verbs, intervals(state)) == ([], [], [])


async def test_root_is_not_asked_while_a_member_hangs():
    """Only musterd sees that."""
    state, verbs = await attempt(in_musterd(outdated(formed()), Kind.HANG))
    assert (reported(state), verbs) == ([Severity.WARNING], [])
