"""A drill in virtual time: what it does after each kind of trouble, and what it reports."""

import pytest

from muster.drill import outages
from muster.drill.outages import Sample
from muster.drill.sequence import FenceTestError
from muster.errors import ClientError
from muster_common.messages import drill as messages
from muster_common.pacemaker import kill_request
from played_drill import DB, VIP, WEB, WITH_DB, Played, group, unit

MOVE, BACK, CRASH = ("move", "web", "b"), ("move", "web", "a"), ("crash", "b")
KILL = [("kill", "site", "b"), ("clear", "site", "b")]
LAGS = (messages.DRILL_NOT_HEALTHY(reason="a replica is behind"),)


def results(report):
    return [(step["name"], step["code"] or step["result"]) for step in report["steps"]]


def change(cluster, action, **values):
    cluster.after[action] = lambda: vars(cluster).update(values)


def test_passed_drill_measures_each_outage_and_restores_the_cluster():
    cluster = Played()
    report = cluster.drill(target=10.0)
    assert cluster.actions == [MOVE, *KILL, CRASH, BACK]
    assert [step["outage_seconds"] for step in report["steps"]] == [1, 3, 10, 1]
    assert (report["verdict"], report["restored"]) == ("passed", True)
    assert (report["longest_outage_seconds"], report["cleared"]) == (10, ["site on b"])


def test_pair_moves_the_service_off_the_own_node_before_it_is_harmed():
    cluster = Played(nodes="ab", own="b")
    assert cluster.drill()["verdict"] == "passed"
    harms = [("kill", "site", "a"), ("clear", "site", "a"), ("crash", "a")]
    assert cluster.actions == [MOVE, BACK, *harms, BACK]


def test_only_the_confirmed_node_is_crashed_after_the_kill_has_moved_the_service():
    cluster = Played()
    change(cluster, "kill", places={"web": "c"})
    cluster.drill()
    assert cluster.actions == [MOVE, *KILL, MOVE, CRASH, BACK]


def test_every_service_of_the_crashed_node_returns_and_a_follower_is_not_moved():
    cluster = Played(group("net", VIP) + DB + group("jobs", unit("cron")), WITH_DB)
    cluster.places["jobs"] = "b"
    assert cluster.drill()["restored"]
    assert cluster.actions[-2:] == [("move", "db-clone", "a"), ("move", "jobs", "b")]


@pytest.mark.parametrize(
    ("during", "actions", "verdict"),
    [
        ("move", [MOVE, BACK], "interrupted"),
        ("kill", [MOVE, *KILL, BACK], "interrupted"),
        ("crash", [MOVE, *KILL, CRASH, BACK], "passed"),
    ],
)
def test_interrupt_ends_the_step_and_restores_the_cluster(during, actions, verdict):
    cluster = Played()
    change(cluster, during, interrupted=True)
    report = cluster.drill()
    assert (cluster.actions, report["verdict"], report["restored"]) == (actions, verdict, True)


def test_interrupt_before_the_first_step_changes_nothing():
    cluster = Played()
    cluster.interrupted = True
    assert (cluster.drill()["verdict"], cluster.actions) == ("interrupted", [])


def test_outage_over_the_target_stops_the_drill():
    cluster = Played()
    report = cluster.drill(target=2.0)
    assert results(report)[1:3] == [("kill", "drill-over-target"), ("crash", "not-run")]
    assert (report["verdict"], cluster.actions) == ("failed", [MOVE, *KILL, BACK])


def test_replica_that_does_not_catch_up_prevents_every_further_action():
    cluster = Played()
    change(cluster, "move", objected=LAGS)
    report = cluster.drill()
    assert (cluster.actions, report["verdict"], report["restored"]) == ([MOVE], "failed", False)
    assert [each["code"] for each in report["leftovers"]] == [messages.DRILL_MISPLACED.code]


@pytest.mark.parametrize(
    "fault", [{"objected": LAGS}, {"unreachable": True}, {"failed": {("vip", "c")}}]
)
def test_fault_between_two_steps_keeps_the_next_from_beginning(fault):
    cluster = Played()
    cluster.ends = lambda *_: (vars(cluster).update(fault), cluster.sleep(1))
    assert ("kill", "drill-timed-out") in results(cluster.drill())
    assert not {"kill", "crash"} & {action for action, *_ in cluster.actions}


def test_maintenance_mode_ends_all_changes_at_once():
    cluster = Played()
    change(cluster, "kill", changes={"maintained": True})
    assert ("kill", "drill-taken-over") in results(cluster.drill())
    assert (cluster.actions, cluster.held) == ([MOVE, KILL[0]], set())


def test_failures_stay_while_the_service_is_down():
    cluster = Played()
    cluster.takes["kill"] = 10_000
    report = cluster.drill()
    assert (cluster.actions, report["restored"]) == ([MOVE, KILL[0]], False)
    assert report["steps"][1]["outage_seconds"] >= 300


def test_failure_that_returns_is_not_cleared_again_and_again():
    cluster = Played()
    cluster.clear_failures = lambda *key: cluster.actions.append(("clear", *key))
    assert cluster.drill()["verdict"] == "failed"
    assert cluster.actions == [MOVE, *KILL, KILL[1]]


def test_failed_start_ends_the_move_and_removes_its_constraint():
    cluster = Played()
    change(cluster, "move", failed={("site", "b")}, places={"web": "c"})
    report = cluster.drill()
    assert (results(report)[0], report["restored"]) == (("move", "drill-move-failed"), True)
    assert cluster.actions == [MOVE, KILL[1], BACK]


@pytest.mark.parametrize("reply", ["", kill_request.MISSED])
def test_kill_that_did_not_happen_does_not_pass(reply):
    cluster = Played()
    cluster.reply = reply
    assert ("kill", "drill-not-killed") in results(cluster.drill())
    assert (cluster.actions, cluster.held) == ([MOVE, BACK], set())


@pytest.mark.parametrize(
    ("method", "error"), [("begin_crash", ClientError), ("crash_progress", FenceTestError)]
)
def test_failed_fence_fails_the_drill_and_hides_the_account(method, error):
    def fail(*_):
        raise error("denied", why="arn:aws:sts::123456789012:assumed-role/node")

    cluster = Played()
    setattr(cluster, method, fail)
    report = cluster.drill()
    assert (results(report)[2], report["restored"]) == (("crash", "drill-action-failed"), True)
    assert "123456789012" not in str(report)


def test_service_that_runs_but_does_not_answer_fails_and_is_moved_back():
    cluster = Played()
    change(cluster, "move", unreachable=True)
    assert results(cluster.drill())[0] == ("move", "drill-no-answer")
    assert cluster.actions == [MOVE, BACK]


def test_defect_in_the_drill_still_restores_the_cluster():
    cluster = Played()
    cluster.begin_crash = None
    with pytest.raises(TypeError):
        cluster.drill()
    assert cluster.actions[-1] == BACK


def test_new_constraint_is_left_over():
    cluster = Played(WEB, '<rsc_location id="cli-ban-expired"/>')
    cluster.after["crash"] = lambda: cluster.cib.find(".//rsc_location").set("id", "drbd-fence")
    report = cluster.drill()
    assert [each["code"] for each in report["leftovers"]] == ["drill-constraints-differ"]
    assert (report["verdict"], "cli-ban" in str(report["leftovers"])) == ("failed", False)


def test_outage_that_no_client_saw_is_not_reported_as_zero():
    assert Played("").drill()["longest_outage_seconds"] is None
    report = Played(group("web", VIP, unit())).drill()
    assert [step["outage_seconds"] for step in report["steps"]] == [1, None, 10, 1]


@pytest.mark.parametrize(
    ("seen", "found"),
    [
        ("......", []),
        ("..xx..", [(1, 4)]),
        (".x.x..", [(0, 4)]),
        (".x....x.", [(0, 2), (5, 7)]),
        ("...xxx", [(2, 6)]),
        (".    .", []),
    ],
)
def test_outage_lasts_from_the_last_answer_to_steady_answers(seen, found):
    samples = [Sample(at, mark.strip(".")) for at, mark in enumerate(seen) if mark != " "]
    assert outages.find(reversed(samples), 0, len(seen)) == found
