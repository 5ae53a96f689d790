"""What each action of the PostgreSQL agent does for a single writer with every commit."""

from dataclasses import replace

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.pacemaker import HOLDING, NEVER, OVERRIDE, REPLICA, UNUSABLE
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.settings import configuration
from muster_common.pacemaker.attributes import WAL_END
from muster_sim.postgresql.node import SimServer, patched
from muster_sim.postgresql.scripts import (
    begin_batch,
    change_record,
    crash,
    halted,
    leave_behind,
    once,
    publish,
    restart_closed,
    set_record,
    take_steps,
)


def start_job(scene, name, task):
    scene[name].markers.job(task).start(lambda: scene.kernel.sleep(1e6))
    return scene.world.nodes[name].jobs[task.lock]


def read_attribute(scene, name, prefix):
    scene.kernel.sleep(1)
    return scene.cluster.cib.transient[name].get(f"{prefix}db")


@pytest.mark.parametrize("action", ["stop", "demote", "promote"])
@halted
def test_no_job_outlives_a_change_of_role(scene, action):
    name = "b" if action == "promote" else "a"
    if action == "promote":
        crash(scene, "a")
    jobs = [start_job(scene, name, task) for task in Task]
    assert scene.act(name, action) == ocf.SUCCESS
    assert not any(job.is_alive for job in jobs)


@pytest.mark.parametrize("action", ["start", "stop", "monitor"])
@halted
def test_score_does_not_outlive_its_server(scene, action):
    scene["b"].kill()
    scene.act("b", action, **({"is_probe": True} if action == "monitor" else {}))
    assert scene.cluster.cib.scores["b"] == NEVER


@halted
def test_stop_withdraws_its_position_but_writes_no_score_while_a_fence_is_pending(scene):
    publish(scene, "b", WAL_END, "1 2 3")
    scene.cluster.seats["a"].is_lost = True
    scene.act("b", "stop")
    assert scene.cluster.cib.scores["b"] != NEVER
    assert read_attribute(scene, "b", WAL_END) is None


@halted
def test_stop_lets_the_primary_send_its_last_wal(scene):
    scene.b.lag = scene.c.lag = 3
    scene.world.commit()
    scene.act("a", "stop")
    assert scene.a.database.state == "shut down"
    assert scene.a.database.is_prefix_of(scene.b.database)


@halted
def test_stop_kills_a_frozen_primary(scene):
    scene.a.postmaster.is_frozen = True
    assert (scene.act("a", "stop"), scene.a.postmaster) == (ocf.SUCCESS, None)


@halted
def test_monitor_that_gets_an_answer_again_spares_the_primary_a_kill(scene):
    scene["a"].markers.mark_failed()
    scene.act("a", "monitor")
    scene.act("a", "demote")
    assert scene.a.database.state == "shut down"


@halted
def test_repeated_start_leaves_a_primary_alone(scene):
    scene.act("a", "start")
    assert not scene["a"].markers.job(Task.JOIN).is_running


@halted
def test_standby_that_starts_does_not_count_as_a_copy(scene):
    scene.act("b", "stop")
    scene.act("b", "start")
    scene["b"].markers.job(Task.JOIN).stop()
    assert read_attribute(scene, "b", REPLICA) == "copying"


# --- the monitor ---


@pytest.mark.parametrize("state", ["open", "closed", "other port"])
@halted
def test_probe_starts_no_job(scene, state):
    scene["b"].markers.mark_joining()
    if state == "closed":
        begin_batch(scene)
        restart_closed(scene, "b")
    with patched([(SimServer, "running_port", 1 if state == "other port" else None)]):
        scene.act("b", "monitor", is_probe=True)
    assert not any(job.is_alive for job in scene.b.jobs.values())


@pytest.mark.parametrize("by", ["probe", "job"])
@halted
def test_node_tells_the_others_what_it_holds(scene, by):
    scene.act("b", "stop")
    storage.invalidate(scene["b"])
    publish(scene, "b", HOLDING, None)
    crash(scene, "a")
    scene.act("b", "monitor", is_probe=True) if by == "probe" else take_steps(scene, "b", 1)
    assert read_attribute(scene, "b", HOLDING) == scene.record.system_id
    assert read_attribute(scene, "b", UNUSABLE)


@halted
def test_probe_reports_a_primary_that_somebody_else_has_started(scene):
    scene["a"].markers.mark_stopped()
    assert scene.act("a", "monitor", is_probe=True) == ocf.RUNNING_PROMOTED


@pytest.mark.parametrize("state", ["frozen", "closed"])
@halted
def test_silent_primary_is_reported_for_demotion(scene, state):
    if state == "closed":
        begin_batch(scene)
        restart_closed(scene, "a")
    else:
        scene.a.postmaster.is_frozen = True
        scene.kernel.later(90, scene.a.postmaster.thaw)
    assert scene.act("a", "monitor") == ocf.FAILED_PROMOTED


@halted
def test_dead_standby_is_reported(scene):
    scene["b"].kill()
    assert scene.act("b", "monitor") == ocf.ERR_GENERIC


@pytest.mark.parametrize("name", ["a", "b"])
@halted
def test_new_port_restarts_only_a_standby_and_ends_its_jobs_first(scene, name):
    job = start_job(scene, name, Task.APPLY_SETTINGS)
    with patched([(SimServer, "running_port", 1)]):
        scene.act(name, "monitor")
    assert job.is_alive == scene[name].is_running == (name == "a")


# --- the demotion ---


@halted
def test_demoted_primary_hands_over_its_wal_and_may_archive_the_rest(scene):
    assert scene.act("a", "demote", candidate="b") == ocf.SUCCESS
    assert scene.world.find_primary() is None
    assert not scene["a"].markers.read_mode().is_promoted
    assert (scene["a"].run / "elected").exists()


@pytest.mark.parametrize("lags", [(6, 12), (0, 0.7)], ids=["late", "grace"])
@halted
def test_demotion_waits_for_one_standby_and_briefly_for_the_other(scene, lags):
    scene.b.lag, scene.c.lag = lags
    scene.act("a", "demote", candidate="b")
    for node in (scene.b, scene.c):
        assert scene.a.database.is_prefix_of(node.database) == (node.lag < 10)


@pytest.mark.parametrize("seconds", [5, 500])
@halted
def test_demotion_ends_only_once_the_server_can_write_no_more(scene, seconds):
    for name in "bc":
        scene[name].stop(10)
    server = scene.a.postmaster
    once(scene, lambda: server.status == "stopping", lambda: setattr(server, "is_frozen", True))
    scene.kernel.later(seconds, server.thaw)
    assert scene.act("a", "demote") == ocf.SUCCESS
    assert (scene.a.database.state == "shut down") == (seconds == 5)
    assert seconds == 5 or scene.a.postmaster is None


@halted
def test_demoted_server_that_hangs_after_its_last_checkpoint_returns_as_a_standby(scene):
    server = scene.a.postmaster
    server.end = lambda why, end=server.end: end(why) if why == "killed" else None
    scene.act("a", "demote")
    scene.wait(lambda: scene.a.postmaster not in {None, server})


@pytest.mark.parametrize("is_lost_first", [True, False], ids=["before", "after"])
@halted
def test_election_waits_for_a_demoted_server_that_waits_for_its_archive(scene, is_lost_first):
    server = scene.a.postmaster
    server.end = lambda why, end=server.end: end(why) if why == "killed" else None
    if is_lost_first:
        crash(scene, "c")
    scene.act("a", "demote", candidate="b")
    if not is_lost_first:
        crash(scene, "c")
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert scene.a.database.is_prefix_of(scene.b.database)


@halted
def test_election_gives_up_on_a_demoted_server_that_does_not_return(scene):
    scene.act("a", "demote", candidate="b")
    scene.act("a", "stop")
    crash(scene, "c")
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.b.postmaster.is_in_recovery


@pytest.mark.parametrize("ahead", ["a", "c"])
@halted
def test_candidate_gives_way_to_a_closed_holder_without_waiting_for_the_primary(scene, ahead):
    begin_batch(scene)
    leave_behind(scene, "b")
    if ahead == "a":
        crash(scene, "c")
    else:
        restart_closed(scene, "c")
    scene["a"].kill()
    scene.act("a", "stop")
    scene.act(ahead, "start" if ahead == "a" else "monitor")
    scene.kernel.sleep(8)
    began = scene.kernel.now
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.kernel.now - began < promotion._RETURN
    assert scene.act(ahead, "promote") == ocf.SUCCESS


@halted
def test_primary_without_two_standbys_gets_the_time_for_its_last_checkpoint(scene):
    scene["c"].stop(10)
    server = scene.a.postmaster
    once(scene, lambda: server.status == "stopping", lambda: setattr(server, "is_frozen", True))
    scene.kernel.later(25, server.thaw)
    scene.act("a", "demote")
    assert scene.a.database.state == "shut down"


@halted
def test_primary_that_ignores_its_demotion_is_killed_and_loses_its_score(scene):
    scene.a.postmaster.is_frozen = True
    assert scene.act("a", "demote") == ocf.SUCCESS
    assert (scene.a.postmaster, scene.cluster.cib.scores["a"]) == (None, NEVER)


# --- the promotion ---


@pytest.mark.parametrize("obstacle", ["primary", "no record", "other database", "unreached commit"])
@halted
def test_refused_candidate_stays_a_standby_without_a_score(scene, obstacle):
    if obstacle in {"other database", "unreached commit"}:
        leave_behind(scene, "b")
    if obstacle != "primary":
        scene["a"].kill()
    if obstacle == "no record":
        set_record(scene, None)
    if obstacle == "other database":
        scene.c.database.system_id += 1
        del scene.c.database.wal[-1]
        scene.c.postmaster.replayed -= 1
    if obstacle == "unreached commit":
        scene.b.postmaster.reload = lambda: None
    record = scene.record
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert (scene.record, scene.cluster.cib.scores["b"]) == (record, NEVER)
    assert scene.b.postmaster.is_in_recovery


@halted
def test_candidate_without_quorum_does_not_leave_recovery(scene):
    crash(scene, "a")
    once(scene, lambda: scene.record.primary == "b", lambda: crash(scene, "c"))
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.b.postmaster.is_in_recovery


@halted
def test_commit_on_a_closed_voter_prevents_the_promotion(scene):
    begin_batch(scene)
    leave_behind(scene, "b")
    crash(scene, "a")
    restart_closed(scene, "c")
    scene.act("c", "monitor")
    scene.kernel.sleep(10)
    assert scene.act("b", "promote") == ocf.ERR_GENERIC


@halted
def test_promotion_fails_while_the_server_is_in_recovery(scene):
    crash(scene, "a")
    scene["b"].markers.mark_promoted()
    scene.b.postmaster.request_promotion = lambda: None
    assert scene.act("b", "promote") == ocf.ERR_GENERIC


@halted
def test_new_primary_archives_waits_for_its_voter_and_bars_the_former_one(scene):
    crash(scene, "a")
    publish(scene, "b", WAL_END, "1 2 3")
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert read_attribute(scene, "b", WAL_END) is None
    assert (scene["b"].run / "elected").exists()
    assert (scene.b.postmaster.voters, scene.cluster.cib.scores["a"]) == ('ANY 1 ("c")', NEVER)
    assert scene.record.floor.lsn >= scene.world.commits[-1][0]


@halted
def test_forced_promotion_takes_a_new_generation_and_skips_a_silent_standbys_timeline(scene):
    former = scene.record
    for name in "ac":
        scene[name].kill()
    publish(scene, "b", OVERRIDE, "true")
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert storage.generation(scene["b"]) == scene.record.generation != former.generation
    assert scene.b.database.end.timeline == former.timeline + 2
    assert scene.record.holders == {"b"}  # a holder would be rewound, and lose its last commits


@halted
def test_former_primary_that_somebody_has_promoted_again_gets_no_vote(scene):
    scene.world.check_primary = lambda _: None
    leave_behind(scene, "c")
    scene["c"].request_promotion()
    scene.kernel.sleep(1)
    for name in "ca":
        scene[name].stop(10)
        scene[name].start()
    change_record(scene, primary="c", voters=Voters.of("ab"))
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert scene.record.holders == {"a", "b"}


@pytest.mark.parametrize(
    "kind", ["recorded", "voter", "no voter", "other generation", "unpromoted database"]
)
@halted
def test_notification_connects_only_usable_data_to_a_recorded_primary(scene, kind):
    changes = {
        "recorded": {"primary": "b"},
        "no voter": {"voters": Voters.of("b")},
        "other generation": {"primary": "b", "voters": Voters(), "generation": "bb"},
        "unpromoted database": {"timeline": 0},
    }
    change_record(scene, **changes.get(kind, {}))
    scene.act("c", "notify", candidate="b")
    assert scene.c.postmaster.source == ("b" if kind == "recorded" else "a")


# --- the primary's voters ---


@pytest.mark.parametrize("kind", ["deleted", "superseded"])
@halted
def test_rebuilt_record_claims_no_commit_for_a_standby(scene, kind):
    generation = scene.record.generation
    storage.mark_superseded(scene["a"], "0f")
    set_record(scene, None if kind == "deleted" else replace(scene.record, generation="0f"))
    scene.b.lag = scene.c.lag = 60
    scene.commit()
    primary.update_voters(scene["a"])
    assert (scene.record.generation, scene.record.holders) == (generation, {"a"})


@halted
def test_new_voter_does_not_count_if_the_record_has_lost_it_again(scene):
    change_record(scene, voters=Voters.of("b"))
    narrow = scene.record
    configuration.write_replication(scene["a"], voters=narrow.voters)
    once(scene, lambda: scene.record != narrow, lambda: set_record(scene, narrow))
    primary.update_voters(scene["a"])
    scene.kernel.sleep(1)
    assert scene.a.postmaster.voters == narrow.voters.setting


@pytest.mark.parametrize("delay", [0.5, 60])
@halted
def test_voter_leaves_the_record_only_after_the_server_has_reloaded(scene, delay):
    scene["c"].stop(10)
    server = scene.a.postmaster
    server.reload = lambda reload=server.reload: scene.kernel.later(delay, reload)
    primary.update_voters(scene["a"])
    assert ("c" in scene.record.holders) == (delay == 60)


@halted
def test_setting_that_a_killed_job_has_written_is_loaded_by_the_next(scene):
    scene["c"].stop(10)
    job = scene["a"].markers.job(Task.UPDATE_VOTERS)
    with patched([(SimServer, "reload", lambda _: scene.kernel.sleep(1e6))]):
        job.start(lambda: primary.update_voters(scene["a"]))
        scene.kernel.sleep(3)
        job.stop()
    primary.update_voters(scene["a"])
    assert scene.a.postmaster.voters == 'ANY 1 ("b")'


@halted
def test_record_promises_no_second_copy_before_a_returning_standby_has_one(scene):
    change_record(scene, voters=Voters((), 0))
    scene.b.lag = scene.c.lag = 60
    scene.commit()
    primary.update_voters(scene["a"])
    assert scene.record.holders == {"a"}
