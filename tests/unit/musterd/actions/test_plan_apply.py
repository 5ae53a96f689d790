"""Plan requests to the helper include the spec's changes since it was last applied."""

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest
from tests.unit.musterd.engine.test_durable_record import member
from tests.unit.musterd.lifecycle.registers import A, B, C, cluster
from tests.unit.musterd.operations import members

from muster_common.errors import MusterError
from muster_common.messages.cluster.running import CLUSTER_NAME_CHANGED, NO_CLUSTER_TO_COMPARE
from muster_common.model.config_diff import Comparison, PlannedCommand
from muster_common.model.steps import Verb
from muster_spec.protocol.helper_protocol import ApplyParams, CompareParams, Done, Params
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Tags
from musterd.actions import plan_apply
from musterd.actions.tools import Tools
from musterd.adapters.node.clock import SystemRandom
from musterd.interfaces.ports import Ports
from musterd.operations.requests import Requests
from musterd.state.node_state import ApplyRequest, NodeState

NOWHERE = Path("/nonexistent")
PLAN = "ab" * 32


def written(folder: Path, more: str = "") -> Settings:
    file = folder / "muster.toml"
    file.write_text(f'[cluster]\nname = "web"\nsize = 3\n{more}\n')
    return load(Tags(), NOWHERE, file)


class Asked:
    """A helper that notes what it is asked."""

    def __init__(self) -> None:
        self.params: list[Params] = []
        self.answer = Comparison(PLAN)

    async def compare(self, params: Params) -> Comparison:
        self.params.append(params)
        return self.answer

    async def change(self, verb: Verb, params: Params, progress: object) -> Done:
        del progress
        assert verb is Verb.APPLY
        self.params.append(params)
        return Done()


def formed(settings: Settings) -> NodeState:
    """The DC of a formed cluster that follows this spec."""
    return replace(member(), settings=settings, applied=settings.keys, cluster=cluster(A, B, C))


def tools(helper: Asked, now: Settings) -> Tools:
    """As much as plans need, with this spec on disk."""
    needless = dict.fromkeys(("clock", "random", "peers", "network", "secrets"))
    return Tools(
        cast(
            "Ports",
            SimpleNamespace(
                **needless,
                helper=helper,
                load=lambda _tags: now,
                cluster=SimpleNamespace(holds=lambda _address: False),
            ),
        )
    )


async def test_the_helper_learns_which_keys_have_changed_since_they_were_applied(
    tmp_path: Path,
) -> None:
    state, helper = formed(written(tmp_path)), Asked()
    now = written(
        tmp_path, '[[address]]\ngroup = "g"\nprivate_ip = "10.0.0.99"\n'
        "[corosync]\ntoken_ms = 20000"
    )  # fmt: skip
    plan, compared = await plan_apply.plan(tools(helper, now), state)
    assert (plan.plan, compared.settings) == (PLAN, now)
    [asked] = helper.params
    assert isinstance(asked, CompareParams)
    assert asked.changed == ("address", "corosync.token_ms")
    assert asked.configure.spec_digest == now.digest


async def test_concurrent_requests_share_one_comparison(tmp_path: Path) -> None:
    """Forty plans are one turn of the helper, and one who leaves does not end it."""
    settings, release = written(tmp_path), asyncio.Event()

    class Slow(Asked):
        async def compare(self, params: Params) -> Comparison:
            await release.wait()
            return await super().compare(params)

    state, helper = formed(settings), Slow()
    shared = tools(helper, settings)
    plans = [asyncio.create_task(plan_apply.plan(shared, state)) for _ in range(40)]
    await asyncio.sleep(0)
    plans.pop(0).cancel()
    release.set()
    assert [plan.plan for plan, _ in await asyncio.gather(*plans)] == [PLAN] * 39
    assert len(helper.params) == 1
    await plan_apply.plan(shared, state)
    assert len(helper.params) == 2, "the cluster may have changed since"


async def test_exactly_the_named_plan_is_applied(tmp_path: Path) -> None:
    before, helper = formed(written(tmp_path)), Asked()
    now = written(tmp_path, "[corosync]\ntoken_ms = 20000")
    state = replace(before, apply_request=ApplyRequest("1", PLAN, restart=True))
    done = await plan_apply.APPLY.run(tools(helper, now), state, "", lambda _: None)
    asked, looked = helper.params
    assert isinstance(asked, ApplyParams)
    assert (asked.plan, asked.restart) == (PLAN, True)
    assert looked == asked.compare, "what the cluster lacks is looked at afterwards"
    after = done.reduce(state, 0.0)
    assert after.apply_request is not None
    assert (after.apply_request.state, after.applied) == ("done", now.keys)


@pytest.mark.parametrize("restart", [False, True])
async def test_helper_may_restart_the_cluster_only_if_the_caller_consents(tmp_path, restart):
    settings, helper = written(tmp_path), Asked()
    _, request = Requests(SystemRandom(), str).apply(
        members.formed(), "anna", PLAN, restart=restart
    )
    state = replace(formed(settings), apply_request=request)
    await plan_apply.APPLY.run(tools(helper, settings), state, "", lambda _: None)
    assert helper.params[0].restart is restart


async def test_change_that_the_cluster_does_not_follow_is_not_reported_as_applied(tmp_path):
    before, helper = formed(written(tmp_path)), Asked()
    helper.answer = Comparison(PLAN, unfollowed=("corosync.token_ms",))
    now = tools(helper, written(tmp_path, "[corosync]\ntoken_ms = 20000"))
    state = replace(before, apply_request=ApplyRequest("1", PLAN, restart=True))
    after = (await plan_apply.APPLY.run(now, state, "", lambda _: None)).reduce(state, 0.0)
    request = after.apply_request
    assert (request.state, request.result.code) == (
        "failed",
        plan_apply.messages.SPEC_NOT_APPLIED.code,
    )
    assert after.applied == before.applied


async def test_comparison_needs_quorum_and_the_same_cluster_name(
    tmp_path: Path,
) -> None:
    state, other = formed(written(tmp_path)), written(tmp_path)
    db = replace(other.spec, cluster=replace(other.spec.cluster, name="db"))
    with pytest.raises(MusterError, check=lambda error: error.code == CLUSTER_NAME_CHANGED.code):
        await plan_apply.plan(tools(Asked(), replace(other, spec=db)), state)
    alone = replace(state, cluster=replace(cluster(A), quorate=False))
    with pytest.raises(MusterError, check=lambda error: error.code == NO_CLUSTER_TO_COMPARE.code):
        await plan_apply.plan(tools(Asked(), other), alone)


async def test_a_plan_is_shown_without_secrets(tmp_path: Path) -> None:
    settings, helper = written(tmp_path), Asked()
    argv = ("resource", "update", "db", "password=two words", "port=1")
    helper.answer = Comparison(PLAN, (PlannedCommand(argv, "the spec says so"),))
    shown, _ = await plan_apply.plan(tools(helper, settings), formed(settings))
    assert [each.command for each in shown.commands] == [
        "pcs resource update db password=(hidden) port=1"
    ]
