"""A member asks root for a pushed spec, and reports it if that was a repair."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from muster_common.messages.cluster.spreading import SPEC_CAUGHT_UP, SPEC_RESTORED
from muster_spec.protocol.helper_protocol import Done
from musterd.actions.steps import TAKE_SPEC
from musterd.events.repairs import Repaired
from samples import NAMES, cluster, decision, facts, founder


def member(*, is_rewritten=False, **view):
    return replace(
        founder(),
        membership=decision().membership,
        formed=True,
        facts=replace(facts(laid=True, running=True), spec_rewritten=is_rewritten),
        cluster=replace(cluster(*NAMES[:3]), **view),
    )


@pytest.mark.parametrize("changed", [(), ("installed muster.toml",)])
@pytest.mark.parametrize(
    ("state", "repair"),
    [
        pytest.param(member(spec_offer="new"), None, id="a push"),
        pytest.param(member(missed_spec=(NAMES[0],)), SPEC_CAUGHT_UP.code, id="a missed push"),
        pytest.param(member(is_rewritten=True, quorate=False), SPEC_RESTORED.code, id="cloud-init"),
    ],
)
async def test_spec_is_taken_and_only_a_late_change_is_a_repair(state, repair, changed):
    assert list(TAKE_SPEC.when_due(state))
    helper = SimpleNamespace(change=AsyncMock(return_value=Done(changed)))
    tools = SimpleNamespace(ports=SimpleNamespace(helper=helper))
    event = await TAKE_SPEC.run(tools, state, "", print)
    reported = event.repair.code if isinstance(event, Repaired) else None
    assert reported == (repair if changed else None)


@pytest.mark.parametrize(
    "state",
    [
        pytest.param(member(spec_offer="new", specs={NAMES[0]: "new"}), id="it has the file"),
        pytest.param(member(missed_spec=(NAMES[1],)), id="another member has missed it"),
        pytest.param(member(missed_spec=(NAMES[0],), quorate=False), id="no quorum"),
    ],
)
def test_root_is_not_asked(state):
    assert not list(TAKE_SPEC.when_due(state))
