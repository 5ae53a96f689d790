"""What random lives have found in the PostgreSQL agent, each as a story of its own."""

import pytest

from muster_agent import ocf
from muster_agent.postgresql.directory import damage, storage
from muster_agent.postgresql.election import promotion, replay
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.pacemaker import NEVER, OVERRIDE
from muster_agent.postgresql.rules import Position, Record, format_lsn
from muster_agent.postgresql.settings import configuration, startup
from muster_sim.postgresql import faults
from muster_sim.postgresql.database import RUN, name_history
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.scene import Scene

STORIES = []


def story(script):
    STORIES.append(script)
    return script


def strike(scene, name, condition, fault):
    """Call `fault` with the first action or job of this name whose step makes a condition true."""

    def observe(group):
        if is_hit := group.name == name and condition(group.node):
            scene.kernel.later(0, lambda: fault(group))
        return is_hit

    scene.world.traps.append(observe)


def fail_over(scene):
    faults.cut_power(scene.world, scene.a)
    scene.wait(lambda: scene.record.primary != "a")
    scene.life.await_health()


@story
def standby_follows_although_its_job_was_killed_before_the_reload(scene):
    def names_candidate(node):
        return b"host=b" in node.files.contents[f"{RUN}/replication.conf"]

    strike(scene, "repoint.lock", names_candidate, scene.kernel.end)
    fail_over(scene)
    assert not scene.world.traps
    assert scene.c.postmaster.source == "b"


@story
def paused_standby_that_lost_its_stream_is_restarted_with_the_primarys_limits(scene):
    scene.world.settings = (("max_connections", "200"),)
    faults.kill_server(scene.world, scene.a)
    scene.cluster.prefer("a")
    scene.wait(lambda: any(server.is_paused for server in scene.world.list_servers()))
    for server in [each for each in scene.world.list_servers() if each.is_paused]:
        server.receiver.sender.end_sender(server.receiver.pid)
    scene.life.await_health()


@story
def standby_gives_way_to_a_holder_that_has_removed_its_next_wal(scene):
    scene.halt()
    faults.outrun_standbys(scene.world, scene.a)
    scene["a"].kill()
    scene.kernel.sleep(1)
    scene["a"].start()
    scene.wait(lambda: scene["a"].is_ready)  # a recovery may be slow
    scene.kernel.sleep(1)
    began = scene.kernel.now
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.kernel.now < began + 10  # not only at the action's timeout
    scene.act("c", "monitor")
    scene.wait(lambda: scene.cluster.cib.scores["c"] == NEVER)
    assert scene.act("a", "promote") == ocf.SUCCESS


@story
def candidate_that_is_cut_off_before_it_writes_the_record_stays_a_standby(scene):
    scene.halt()
    scene.a.power_off()
    scene.cluster.lose(scene.b)
    server = scene.b.postmaster  # Pacemaker stops it at any moment
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert server.is_in_recovery


@story
def standby_that_somebody_has_promoted_is_not_elected_without_the_last_commits(scene):
    scene.halt()
    scene.world.check_primary = lambda _: None
    scene["b"].request_promotion()
    scene.kernel.sleep(1)
    scene["b"].stop(10)
    scene.commit()
    scene["b"].start()
    scene.a.postmaster.end("it has crashed")
    for name in "bc":
        assert scene.act(name, "promote") == ocf.ERR_GENERIC
    scene["a"].start()
    scene.kernel.sleep(1)
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.act("c", "promote") == ocf.SUCCESS
    assert scene.world.has_all_commits(scene.c.database)


@story
def standby_that_somebody_has_promoted_is_not_elected_after_the_next_primary_either(scene):
    scene.halt()
    scene.world.check_primary = lambda _: None
    scene["b"].request_promotion()
    scene.kernel.sleep(1)
    scene["b"].stop(10)
    scene.commit()
    scene["b"].start()
    scene["a"].stop(10)
    scene["a"].start()
    scene.kernel.sleep(1)
    assert scene.act("c", "promote") == ocf.SUCCESS
    scene["b"]  # the script would end with the node that it acts as
    scene.c.power_off()
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.act("a", "promote") == ocf.SUCCESS
    assert scene.world.has_all_commits(scene.a.database)


def promote_by_hand(scene, *, in_batch=False):
    """Leave b down, on a timeline of its own that is longer, and lacks the last commit."""
    scene.halt()
    scene.world.check_primary = lambda _: None
    scene["b"].request_promotion()
    scene.kernel.sleep(1)
    scene.b.postmaster.has_batch = in_batch
    for _ in range(6):
        scene.b.postmaster.checkpoint()
    scene["b"].kill()
    scene.commit()


@story
def standby_that_somebody_has_promoted_gets_no_vote_by_its_silence(scene):
    promote_by_hand(scene)
    scene["a"].stop(10)
    scene["a"].start()
    scene.kernel.sleep(1)
    assert scene.act("c", "promote") == ocf.SUCCESS
    scene["b"].start()
    scene.c.power_off()
    scene.kernel.sleep(15)
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.act("a", "promote") == ocf.SUCCESS
    assert scene.world.has_all_commits(scene.a.database)


@story
def standby_that_somebody_has_promoted_is_not_elected_while_it_is_closed(scene):
    promote_by_hand(scene, in_batch=True)
    scene["b"].start()
    scene.a.power_off()
    scene.kernel.sleep(15)
    assert scene["b"].is_closed
    assert scene.act("b", "promote") == ocf.ERR_GENERIC


@story
def standby_that_somebody_has_promoted_is_not_elected_beside_a_closed_one(scene):
    promote_by_hand(scene)
    faults.run_batch(scene.world, scene.a)
    scene.kernel.sleep(1)
    scene["b"].start()
    scene.a.power_off()
    assert scene.act("c", "stop") == scene.act("c", "start") == ocf.SUCCESS
    scene.kernel.sleep(30)
    assert scene["c"].is_closed
    assert scene.act("b", "promote") == ocf.ERR_GENERIC


@story
def candidate_that_was_catching_up_does_not_overwrite_the_record_of_a_restore(scene):
    def commit_restore(server):
        server.pacemaker.claim(restored, scene.record)

    scene.halt()
    configuration.write_replication(scene["b"])
    scene.kernel.sleep(1)
    scene.commit()
    scene.a.power_off()
    restored = Record(scene.record.system_id, "ff", "c", floor=Position(9, 1), timeline=9)
    with patched([(replay, "unblock", commit_restore)]):  # a step of the catch-up
        assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.record == restored


@story
def candidate_does_not_overwrite_a_restore_that_commits_at_the_last_moment(scene):
    def commit_restore(server):
        server.pacemaker.claim(restored, scene.record)
        return "ee"

    scene.halt()
    scene.kernel.sleep(1)
    scene["b"]  # the script would end with the node that it acts as
    scene.a.power_off()
    restored = Record(scene.record.system_id, "ff", "c", floor=Position(9, 1), timeline=9)
    with patched([(promotion, "new_generation", commit_restore)]):
        assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.record == restored


@story
def timeline_with_the_number_of_the_primarys_but_another_parent_is_copied_again(scene):
    scene.halt()
    scene.world.check_primary = lambda _: None
    scene["b"].request_promotion()
    scene.kernel.sleep(1)
    scene["b"].stop(10)
    scene.commit()
    assert scene.act("a", "demote") == scene.act("c", "promote") == ocf.SUCCESS
    for _ in range(5):
        scene.commit()
    scene.c.postmaster.checkpoint()
    assert scene.act("b", "stop") == scene.act("b", "start") == ocf.SUCCESS
    scene.wait(lambda: scene.b.database and scene.b.database.is_prefix_of(scene.c.database))


@story
def nobody_copies_after_a_candidate_has_crashed_in_its_promotion(scene):
    def crash(group):
        faults.cut_power(scene.world, group.node)

    strike(scene, "promote", lambda node: scene.record.primary == node.name, crash)
    scene.cluster.prefer("b")
    scene.wait(lambda: not scene.b.is_on)
    scene.cluster.prefer(None)
    scene.life.await_health()
    assert not scene.world.counts["copies"]


@story
def candidate_that_has_crashed_on_its_new_timeline_is_rewound(scene):
    def crash(server):
        server.checkpoint()  # without it, PostgreSQL 15 needs a copy
        scene.world.commit()
        faults.cut_power(scene.world, server.node)
        del scene.world.note_promotion

    scene.world.note_promotion = crash
    scene.cluster.prefer("b")
    scene.wait(lambda: not scene.b.is_on)
    scene.cluster.prefer(None)
    scene.life.await_health()
    assert not scene.world.counts["copies"]


@story
def nobody_copies_after_a_promotion_has_failed_with_its_history_written(scene):
    def fill(group):
        group.node.is_full = group.node.has_spare_segment = True

    strike(scene, "promote", lambda _: scene.record.primary == "b", fill)
    scene.cluster.prefer("b")
    scene.wait(lambda: scene.cluster.seats["b"].failures)
    scene.b.is_full = False
    scene.cluster.prefer(None)
    scene.life.await_health()
    assert not scene.world.counts["copies"]


@story
def unmarked_job_that_waits_for_an_abandoned_timeline_is_replaced(scene):
    scene.halt()
    assert scene.act("b", "stop") == scene.act("b", "start") == ocf.SUCCESS
    server, (timeline, lsn) = scene["b"], scene.b.database.end
    server.markers.job(Task.JOIN).stop()
    history = f"{timeline}\t{format_lsn(lsn)}\tno recovery target specified\n".encode()
    contents = scene.b.files.contents
    scene.b.files.put(name_history(timeline + 1), contents[name_history(timeline)] + history)
    configuration.write_replication(server, "a")
    startup.start(server, reads_archive=False)
    server.markers.job(Task.JOIN).start(lambda: scene.kernel.sleep(1e6))
    (server.directory / "staging").mkdir()
    assert scene.act("b", "monitor") == ocf.SUCCESS
    scene.kernel.sleep(30)
    assert not scene.b.postmaster.is_streaming  # a copy is not interrupted
    storage.clear_staging(server, {})
    assert scene.act("b", "monitor") == ocf.SUCCESS
    scene.wait(lambda: scene.b.postmaster and scene.b.postmaster.is_streaming)


@story
def after_a_forced_promotion_only_a_node_with_other_wal_copies(scene):
    scene.halt()
    scene.world.check_primary = lambda _: None
    scene["c"].stop(10)
    scene.commit()
    configuration.write_replication(scene["b"])
    scene.kernel.sleep(1)
    scene.commit()
    scene["a"].stop(10)
    scene["b"].pacemaker.publish(OVERRIDE, "true")
    scene.kernel.sleep(1)
    former = scene.record.generation
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert scene.record.generation != former
    kept = {node: node.database for node in (scene.a, scene.c)}
    for name in "ac":
        assert scene.act(name, "stop") == scene.act(name, "start") == ocf.SUCCESS
    scene.wait(lambda: len(scene.b.postmaster.senders) == 2)
    assert [node.database is data for node, data in kept.items()] == [False, True]


@story
def error_at_the_end_of_a_long_log_is_found(scene):
    segment, server = "000000020000000000000007", scene["b"]
    error = f"FATAL:  requested WAL segment pg_wal/{segment} has already been removed"
    lines = [*["LOG:  restored log file"] * 2000, error]
    scene.b.journal += [(server.runtime.wall(), line) for line in lines]
    assert damage.find_missing_segment(server) == segment


@pytest.mark.parametrize("script", STORIES)
def test_story(script):
    Scene().play(script)
