"""A repair wraps the result of its action."""

from muster_common.messages.message import Problem
from musterd.events.repairs import Repaired
from musterd.events.work import Progressed
from samples import NOW, founder

REPAIR = Problem("mended", "Pacemaker was restarted", "it hung")


def test_the_result_of_the_action_takes_effect():
    assert Repaired(REPAIR, "a", Progressed("done")).reduce(founder(), NOW).progress == "done"


def test_a_repair_without_a_result_changes_nothing():
    state = founder()
    assert Repaired(REPAIR).reduce(state, NOW) == state
