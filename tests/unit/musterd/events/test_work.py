"""Which failures of an action are reported, and when."""

import pytest

from muster_common.messages.message import Severity
from muster_common.messages.peers import PEER_NOT_PROVEN, PEER_REFUSED, PEER_UNREACHABLE
from musterd.events import work
from musterd.state.node_state import Topic, Trouble
from samples import IDS, founder

GREET = Topic("greet", IDS[1])
REFUSED = PEER_REFUSED(peer=IDS[1], why="403")
UNREACHABLE = PEER_UNREACHABLE(peer=IDS[1], address="10.0.0.12", why="Connection refused")


def after(failures, problem):
    state = work.begun(founder(), [GREET])
    for _ in range(failures):
        state = work.failed(state, GREET)
    return work.reported(state, GREET, Trouble(problem)).problem


@pytest.mark.parametrize("problem", [REFUSED, UNREACHABLE])
def test_a_starting_peer_is_no_problem_until_it_stays_silent(problem):
    assert after(1, problem).severity is Severity.OK
    assert after(work.STARTUP_FAILURES, problem).severity is Severity.OK
    assert after(work.STARTUP_FAILURES + 1, problem) == problem


def test_a_peer_with_another_token_is_reported_at_once():
    problem = PEER_NOT_PROVEN(peer=IDS[1], address="10.0.0.12", why="bad signature")
    assert after(1, problem) == problem
