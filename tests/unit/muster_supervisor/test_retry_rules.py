"""The pauses of retries."""

from dataclasses import replace

from muster_common.model.reports.retries import Outlook, RetryMark
from muster_supervisor.retry import rules
from muster_supervisor.retry.failures import Attribute, Facts, Failure

COUNT = Attribute("web", "fail-count-web#monitor_2000", "3", "monitor", 2000)
DOWN = Failure("web", "n1", attributes=(COUNT,))
LEFT = replace(DOWN, outlook=Outlook.CLEAR)  # it runs on n2 now
RESTARTED = replace(LEFT, runs_here=True)
RUNNING = {"web": frozenset({"n2"})}


def seen(*failures, marks=None, **facts):
    return rules.observe(rules.Memory(), Facts(failures, **facts), marks or {}, 0.0)


def pauses(failure, count):
    """Return the seconds until each clearing, if the failure returns at once every time."""
    marks, found = {}, []
    for _ in range(count):
        memory = seen(failure, marks=marks)  # as if the DC had changed too
        found.append(next(at for at in range(0, 100_000, 5) if rules.due(memory, marks, at)))
        marks = rules.counted(rules.updated(memory, marks, found[-1]), [failure])
    return found


def test_the_pause_of_a_resource_that_is_down_grows_up_to_a_limit():
    found = pauses(DOWN, 45)
    assert found[:4] == [20, 35, 50, 65]
    assert found[-2:] == [600, 600]


def test_a_flapping_service_is_offered_a_node_again_ever_later():
    assert pauses(LEFT, 7) == [120, 240, 480, 960, 1920, 3840, 7680]


def test_a_service_that_restarts_in_place_loses_its_count_at_the_same_pace():
    assert pauses(RESTARTED, 3) == [120] * 3


def test_a_count_outlasts_a_slow_monitor():
    assert pauses(replace(RESTARTED, monitor_cycle=600.0), 1) == [630]


def test_a_failure_on_any_node_delays_the_release_of_the_others():
    other = replace(RESTARTED, node="n2")
    memory = rules.observe(seen(LEFT), Facts((LEFT, other)), {}, 100.0)
    assert rules.due(memory, {}, 219.0) == ()
    assert rules.due(memory, {}, 220.0) == (LEFT,)


def test_clearing_one_node_does_not_delay_the_next():
    other = replace(LEFT, node="n3")
    memory = rules.observe(seen(LEFT, other), Facts((other,)), {}, 125.0)
    assert rules.due(memory, {}, 130.0) == (other,)


def test_a_resource_is_stable_only_from_its_start():
    memory = rules.observe(seen(LEFT), Facts((LEFT,), RUNNING), {}, 100.0)
    assert rules.due(memory, {}, 150.0) == ()


def test_nothing_is_due_during_a_hold():
    assert rules.due(seen(DOWN, is_held=True), {}, 1e6) == ()


def test_a_failure_that_pacemaker_has_yet_to_recover_is_not_due():
    assert rules.due(seen(RESTARTED, unsettled=frozenset({"web"})), {}, 1e6) == ()


def test_a_held_failure_is_never_due():
    held = set(Outlook) - {Outlook.RETRY, Outlook.CLEAR}
    assert not any(rules.due(seen(replace(DOWN, outlook=each)), {}, 1e6) for each in held)


def test_a_batch_has_one_failure_of_related_resources():
    related, unrelated = replace(DOWN, resource="db"), replace(DOWN, resource="x", component="x")
    assert rules.due(seen(DOWN, related, unrelated), {}, 20.0) == (DOWN, unrelated)


def test_refused_retry_yields_to_others_and_is_evaluated_again():
    other = replace(DOWN, node="n2")
    memory = rules.refused(seen(DOWN, other), {DOWN: Outlook.DISTURBS}, 80.0)
    assert rules.due(memory, {}, 90.0) == (other,)
    assert rules.updated(memory, {}, 30.0)[DOWN.key].outlook is Outlook.DISTURBS
    memory = rules.observe(memory, Facts((DOWN,)), {}, 30.0)
    assert (rules.due(memory, {}, 79.0), rules.due(memory, {}, 80.0)) == ((), (DOWN,))


def test_the_counters_lapse_when_the_resource_stays_healthy():
    marks = {DOWN.key: RetryMark(Outlook.RETRY, 9, 1)}
    memory = seen(marks=marks, running=RUNNING)
    assert rules.updated(memory, marks, 119.0) == {DOWN.key: RetryMark(Outlook.NONE, 9, 1)}
    assert rules.updated(memory, marks, 120.0) == {DOWN.key: RetryMark(Outlook.NONE, 0, 1)}
    assert rules.updated(memory, marks, 3600.0) == {}


def test_a_slow_start_does_not_reset_the_pause():
    marks, starting = {DOWN.key: RetryMark(retries=9)}, Facts(unsettled=frozenset({"web"}))
    memory = rules.observe(seen(marks=marks), starting, marks, 500.0)
    assert rules.updated(memory, marks, 500.0) == marks
