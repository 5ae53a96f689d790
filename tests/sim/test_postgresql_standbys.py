"""When a PostgreSQL standby may delete its data, stand for election, or restart for settings."""

from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import record_quorum
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.pacemaker import HOLDING, NEVER, REPLICA
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import voting
from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.rules import MAX_LAG, Voters
from muster_agent.postgresql.settings import configuration, startup, trial, tuning
from muster_agent.postgresql.settings.rollout import Stage
from muster_agent.postgresql.standby import Standby
from muster_common.pacemaker.attributes import SETTINGS_STAGE
from muster_sim.postgresql import faults
from muster_sim.postgresql.database import RUN, SIZE, name_history
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.scene import Scene
from muster_sim.postgresql.scripts import (
    change_record,
    change_view,
    copy_on_a_full_volume,
    halted,
    once,
    publish,
    set_record,
    take_steps,
)

OVERRIDDEN = (voting, "is_overridden", lambda *_: True)  # the model has no ALTER SYSTEM


def has_stopped(scene, name):
    server = scene.world.nodes[name].postmaster
    return lambda: server.status == "stopping"


@halted
def test_last_standby_is_not_even_stopped_for_a_copy(scene):
    scene["b"].stop(10)
    assert not copy_on_a_full_volume(scene, "c")
    assert scene.c.postmaster.is_streaming


@pytest.mark.parametrize("loss", ["other standby", "record"])
@halted
def test_data_stays_after_a_loss_during_its_shutdown(scene, loss):
    def lose():
        set_record(scene, None) if loss == "record" else scene.b.postmaster.end("it has crashed")

    once(scene, has_stopped(scene, "c"), lose)
    assert not copy_on_a_full_volume(scene, "c")


@halted
def test_standby_keeps_its_data_while_the_other_is_being_rewound(scene):
    def rewind():
        server = scene["c"]
        Rebuild(server, partial(server.pacemaker.publish, REPLICA)).rewind(scene.record)

    scene["c"].markers.job(Task.JOIN).start(rewind)
    scene.kernel.sleep(5)
    assert not copy_on_a_full_volume(scene, "b")


@halted
def test_node_that_deletes_its_data_says_so(scene):
    assert copy_on_a_full_volume(scene, "b")
    cib = scene.cluster.cib
    assert (cib.scores["b"], cib.transient["b"][f"{HOLDING}db"]) == (NEVER, "none")


@pytest.mark.parametrize("capacity", [1.6, 2.15])
@halted
def test_data_that_may_be_newer_is_not_counted_as_room(scene, capacity):
    scene.world.check_copy = lambda *_: None
    storage.set_generation(scene["b"], "earlier")
    data, scene.b.capacity = scene.b.database, int(capacity * SIZE)
    Rebuild(scene["b"], lambda _: None).copy(scene.record)
    assert data in scene.b.list_databases()
    assert (scene.b.database is data) == scene["b"].is_running == (capacity < 2)


@halted
def test_damage_of_former_data_does_not_condemn_its_replacement(scene):
    scene.b.journal.append((scene.kernel.wall - 300, "FATAL:  invalid page in block 0"))
    job = Standby(scene["b"])
    scene["b"].kill()
    with pytest.raises(Exception, match="has ended"):
        job.step()


@halted
def test_standby_is_no_candidate_beside_a_primary_that_the_record_lacks(scene):
    change_record(scene, primary="c", voters=Voters.of("ab"))
    scene["b"].pacemaker.set_score("b", NEVER)
    take_steps(scene, "b")
    assert scene.cluster.cib.scores["b"] == NEVER


@halted
def test_standby_with_wal_that_the_most_advanced_holder_lacks_is_no_candidate(scene):
    scene.world.commit()
    scene["a"].kill()
    assert scene.act("b", "promote") == ocf.SUCCESS
    change_record(scene, voters=Voters.of("ac"))
    for name in "ba":
        scene[name].stop(10)
        scene[name].start()
    take_steps(scene, "a", 15)
    assert scene.cluster.cib.scores["a"] == NEVER


@halted
def test_primary_waits_for_a_standby_again_once_two_copies_are_required(scene):
    for name in "bc":
        scene[name].stop(10)
    change_record(scene, voters=Voters((), 0))
    primary.update_voters(scene["a"])
    commits = len(scene.world.commits)
    scene.commit()
    assert len(scene.world.commits) == commits


UNREADABLE = pytest.mark.xfail(
    strict=True, raises=AssertionError, reason="its divergence cannot be read"
)


@pytest.mark.parametrize("wal", ["kept", pytest.param("deleted", marks=UNREADABLE)])
@halted
def test_former_primary_with_an_unacknowledged_commit_follows_its_successor(scene, wal):
    for name in "bc":
        configuration.write_replication(scene[name])
    scene.kernel.sleep(1)
    scene.commit()
    scene["a"].kill()
    configuration.write_replication(scene["a"])
    scene["a"].start()
    scene.kernel.sleep(15)
    faults.delete_wal(scene.world, scene.a) if wal == "deleted" else scene["a"].stop(10)
    scene.act("b", "promote")
    take_steps(scene, "c")
    take_steps(scene, "a", 200)
    assert scene.a.postmaster.is_streaming


# --- restarts for settings ---


def change_settings(scene, settings=(("shared_buffers", "64MB"),)):
    scene.world.settings = settings
    for name in "abc":
        publish(scene, name, SETTINGS_STAGE, f"{startup.fingerprint(scene[name].options)} current")


def restarts(scene, name):
    node = scene.world.nodes[name]
    former = node.postmaster
    tuning.Tuning(scene[name], {}).run()
    return node.postmaster is not former


@pytest.mark.parametrize(
    "change",
    [
        "none",
        "fence",
        "maintenance",
        "planned work",
        "promotion",
        "record",
        "last standby",
        "claim",
    ],
)
@halted
def test_standby_does_not_restart_after_a_change_during_its_claim(scene, change):
    read, under_way = scene.cluster.read, []

    def happen():
        {
            "fence": lambda: setattr(scene.cluster.seats["a"], "is_lost", True),
            "maintenance": lambda: setattr(
                scene.cluster, "read", lambda node: replace(read(node), is_in_maintenance=True)
            ),
            "planned work": lambda: under_way.append(SimpleNamespace(kind=None, description="")),
            "promotion": scene["b"].markers.mark_promoted,
            "record": lambda: set_record(scene, replace(scene.record, voters=Voters.of("b"))),
            "last standby": lambda: scene.c.postmaster.end("it has crashed"),
            "claim": lambda: scene.cluster.publish(f"{SETTINGS_STAGE}db", None),
        }.get(change, lambda: None)()
        scene.kernel.sleep(1)

    change_settings(scene)
    reason = (tuning.holds, "reason", lambda *_: next(iter(under_way), None))
    with patched([reason, (tuning.Tuning, "_checkpoint", lambda _: happen())]):
        assert restarts(scene, "b") == (change == "none")


def stage_of(scene, name):
    scene.kernel.sleep(5)
    pacemaker = scene[name].pacemaker
    return pacemaker.attribute(pacemaker.read(), name, SETTINGS_STAGE).split()[1]


def drop_voter(scene, *, is_recorded):
    """Let the primary act on an earlier absence of c, which streams again."""
    configuration.write_replication(scene["a"], voters=Voters.of("b"))
    if is_recorded:
        set_record(scene, replace(scene.record, voters=Voters.of("b")))
    scene.kernel.sleep(1)


@pytest.mark.parametrize("name", "ab")
@pytest.mark.parametrize("is_recorded", [False, True])
@halted
def test_rollout_queues_until_a_dropped_standby_votes_again(scene, name, is_recorded):
    change_settings(scene, (("max_connections", "50" if name == "a" else "500"),))
    drop_voter(scene, is_recorded=is_recorded)
    assert not restarts(scene, name)
    assert stage_of(scene, name) == Stage.PENDING
    assert primary.update_voters(scene["a"])
    scene.kernel.sleep(1)
    assert restarts(scene, name)


@halted
def test_standby_that_returns_during_the_change_of_the_voters_remains_one(scene):
    await_copies = record_quorum.await_copies

    def await_return(_server, record):
        scene["c"].start()
        scene.kernel.sleep(3)
        return await_copies(scene["a"], record)  # the script acts as a again

    scene["c"].stop(10)
    scene.kernel.sleep(1)
    with patched([(record_quorum, "await_copies", await_return)]):
        primary.update_voters(scene["a"])
    assert scene.record.voters == Voters.of("bc")
    assert scene.a.postmaster.voters == Voters.of("bc").setting


@halted
def test_standby_does_not_restart_for_an_override_that_the_record_lacks(scene):
    change_settings(scene)
    with patched([OVERRIDDEN]):
        assert not restarts(scene, "b")


@halted
def test_standby_of_a_database_without_commits_does_not_wait_for_voters(scene):
    change_settings(scene)
    set_record(scene, replace(scene.record, voters=Voters(), is_new=True))
    assert restarts(scene, "b")


@pytest.mark.parametrize("cause", ["lag", "override"])
@halted
def test_last_voter_asks_for_consent_if_no_other_will_vote(scene, cause):
    change_settings(scene)
    scene.c.postmaster.replay_delay = MAX_LAG + 1 if cause == "lag" else 0
    with patched([OVERRIDDEN] if cause == "override" else []):
        primary.update_voters(scene["a"])
        scene.kernel.sleep(1)
        assert not restarts(scene, "b")
    assert stage_of(scene, "b") == Stage.HELD


@pytest.mark.parametrize("obstacle", ["maintenance", "no record", "refusal"])
@halted
def test_settings_are_not_written_if_they_are_refused_or_the_server_is_unmanaged(scene, obstacle):
    change_settings(scene)
    refusal = trial.RefusedError(["shared_buffers"], "") if obstacle == "refusal" else None
    record = None if obstacle == "no record" else scene.record
    view = change_view(scene, is_in_maintenance=obstacle == "maintenance", record=record)
    with view, patched([(startup, "refusal", lambda *_, **__: refusal)]):
        assert not restarts(scene, "b")
    assert not scene.b.postmaster.list_pending_settings()


@pytest.mark.parametrize("state", ["voter", "barred", "no voter", "no stream", "failover"])
@halted
def test_restarted_standby_regains_its_score_only_as_a_streaming_voter(scene, state):
    def happen():
        changes = {"no voter": {"voters": Voters.of("c")}, "failover": {"primary": "c"}}
        set_record(scene, replace(scene.record, **changes.get(state, {})))
        if source := {"no stream": "b", "failover": "c"}.get(state):
            scene.b.files.put(
                name, scene.b.files.get(name).replace(b"host=a", f"host={source}".encode())
            )

    name = f"{RUN}/replication.conf"
    change_settings(scene)
    if state == "barred":
        scene["b"].pacemaker.set_score("b", NEVER)
    (job := scene["b"].markers.job(Task.JOIN)).start(lambda: scene.kernel.sleep(1e6))
    once(scene, has_stopped(scene, "b"), happen)
    assert restarts(scene, "b")
    assert not job.is_running
    assert (scene.cluster.cib.scores["b"] != NEVER) == (state == "voter")


@halted
def test_primary_that_restarts_in_place_shuts_down_cleanly_and_keeps_its_voters(scene):
    change_settings(scene, settings=(("max_connections", "50"),))
    assert restarts(scene, "a")
    assert scene.world.find_primary().voters == scene.record.voters.setting


def test_raised_limit_costs_one_switchover_and_a_lowered_one_none():
    def roll_out(scene, limit):
        def is_in_force():
            limits = [each.settings["max_connections"] for each in scene.world.list_servers()]
            return limits == [limit] * 3

        scene.world.settings = (("max_connections", limit),)
        scene.wait(is_in_force)
        scene.life.await_health()
        scene.kernel.sleep(60)
        return scene.record.primary, scene.world.counts["promotions"]

    def script(scene):
        successor, promotions = roll_out(scene, "200")
        assert (successor != "a", promotions) == (True, 1)
        assert roll_out(scene, "50") == (successor, 1)

    Scene().play(script)


@halted
def test_primary_keeps_its_score_if_no_standby_would_take_over(scene):
    change_settings(scene)
    scene.cluster.cib.scores |= {"b": NEVER, "c": NEVER}
    once(scene, lambda: scene.cluster.cib.scores["a"] == NEVER, lambda: None)
    assert not restarts(scene, "a")
    assert scene.world.traps


@halted
def test_primary_that_has_ended_by_itself_is_left_to_pacemaker(scene):
    change_settings(scene, settings=(("max_connections", "50"),))
    original = tuning.Tuning._restart_primary

    def restart(job):
        scene["a"].stop(10)
        original(job)

    with patched([(tuning.Tuning, "_restart_primary", restart)]), pytest.raises(StepError):
        restarts(scene, "a")
    assert scene.a.postmaster is None


@pytest.mark.parametrize("error", ["No space left on device", "out of memory"])
@halted
def test_shortage_at_a_start_is_no_reason_to_rewind(scene, error):
    server, job = scene["b"], Standby(scene["b"])
    scene.b.postmaster.fail(error)
    timeline = int(server.control()["Latest checkpoint's TimeLineID"])
    scene.b.files.contents[name_history(timeline + 1)] = b""
    with pytest.raises(Exception, match="has ended"):
        job._after_failed_start("it has ended", scene.record, server.state("a"))
    assert storage.is_usable(server, scene.record)


@halted
def test_earlier_shortage_does_not_prevent_a_rewind(scene):
    scene.b.postmaster.fail("out of memory")
    scene.kernel.sleep(60)
    server, job = scene["b"], Standby(scene["b"])
    timeline = int(server.control()["Latest checkpoint's TimeLineID"])
    scene.b.files.contents[name_history(timeline + 1)] = b""
    assert "pg_rewind" in job._after_failed_start("it has ended", scene.record, server.state("a"))
