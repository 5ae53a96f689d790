"""The engine sleeps until something is due, and must never miss a deadline."""

import pytest

import by_commit
from muster_sim.run import run
from musterd.election import machine
from musterd.election.messages import Tick
from musterd.engine import scheduler
from musterd.engine.loop import Loop
from musterd.lifecycle import readiness
from musterd.lifecycle.completion import may_say_formed
from musterd.state.node_state import RECENT, NodeState
from musterd.status.phase import outlook
from samples import IDS, NOW, founder

CORRECT = Loop._wakes_at
PARTS = 7  # moments of a sleep that are looked at
MORE = by_commit.choose(range(6, 24), 3)
SEEDS = [*range(6), *(pytest.param(seed, marks=pytest.mark.long) for seed in MORE)]


def would_do(loop: Loop, state: NodeState) -> str:
    """Return what the engine would do if it woke with this state, "" for nothing."""
    due, _ = scheduler.due(scheduler.agenda(state), state, loop._under_way, state.now)
    if due:
        return f"{', '.join(str(action.topic) for action in due)} would be due"
    if outlook(state) != state.outlook:
        return f"it would say {outlook(state)}"
    if state.token is None or state.formed:
        return ""
    if may_say_formed(state):
        return "it would say formed"
    if readiness.view(state) != state.election.view:
        return f"it would see {readiness.view(state)}"
    after, effects = machine.step(state.election, Tick(state.now, 0.5))
    return f"the election would do {effects}" if effects or after != state.election else ""


@pytest.mark.parametrize("seed", SEEDS)
def test_nothing_happens_by_itself_while_the_engine_sleeps(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    missed: list[str] = []
    sleeps = 0

    def checked(loop: Loop, now: float) -> float:
        nonlocal sleeps
        wakes_at = CORRECT(loop, now)
        sleep, state = wakes_at - now, loop._state
        if sleep > 0.05:
            sleeps += 1
            moments = (state.at(now + sleep * part / PARTS) for part in range(1, PARTS))
            found = next((what for each in moments if (what := would_do(loop, each))), "")
            missed.extend([f"{state.own_id} at {now:.3f} for {sleep:.3f} s: {found}"] * bool(found))
        return wakes_at

    monkeypatch.setattr(Loop, "_wakes_at", checked)
    assert not run(seed).problem
    assert sleeps > 20
    assert not missed, "\n".join(missed[:10])


def test_an_answer_that_time_changes_is_due_to_change_when_its_first_wait_ends() -> None:
    state = founder()
    assert state.recent(IDS[1]) is not None
    assert state.moment.changes_at == NOW + RECENT
    assert state.at(NOW + RECENT).recent(IDS[1]) is None
