"""The conditions that protect PostgreSQL's data, one by one. The test plays Pacemaker's part."""

from contextlib import suppress
from dataclasses import replace

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import inquiry, promotion
from muster_agent.postgresql.pacemaker import HOLDING, NEVER, OVERRIDE, REPLICA
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import prefix, wal
from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.restore import restoration
from muster_agent.postgresql.rules import Position, Voters
from muster_agent.postgresql.settings import configuration
from muster_common.pacemaker.attributes import WAL_END
from muster_sim.postgresql import faults
from muster_sim.postgresql.database import DATA, SIZE
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.scene import Scene
from muster_sim.postgresql.scripts import (
    begin_batch,
    change_record,
    change_view,
    copy_on_a_full_volume,
    crash,
    leave_behind,
    publish,
    restart_closed,
    take_steps,
)

CASES = []


def case(*variants):
    """Run a function in a halted cluster, once for each variant."""

    def register(script):
        for variant in variants or [None]:
            arguments = (variant,) if variants else ()
            CASES.append(pytest.param(script, arguments, id=f"{script.__name__}-{variant}"))
        return script

    return register


# --- the election ---


@case()
def candidate_fetches_the_last_commit_from_the_other_voter(scene):
    leave_behind(scene, "b")
    crash(scene, "a")
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert scene.record.voters == Voters(("c",))


@case("new", "removed", "both")
def only_a_new_database_whose_creator_is_gone_needs_no_proof(scene, kind):
    pacemaker, creator = scene["b"].pacemaker, "a" if kind == "new" else "removed"
    record = replace(scene.record, primary=creator, is_new=kind != "removed")
    known = {"b": scene["b"].state().position}
    assert bool(promotion.obstacles(pacemaker, pacemaker.read(), record, known)) == (kind != "both")


@case()
def holder_beyond_the_record_does_not_count_without_its_history(scene):
    def refuse(*_):
        raise StepError("refused")

    crash(scene, "a")
    with patched([(wal.Source, "read", refuse)]):
        view = scene["b"].pacemaker.read()
        assert promotion.positions(scene["b"], view, replace(scene.record, timeline=1)) == {}


@case("b", "c", "bc")
def closed_voters_answer_the_candidates_question(scene, closed):
    begin_batch(scene)
    crash(scene, "a")
    restart_closed(scene, closed)
    if "c" in closed:
        scene.act("c", "monitor")
        scene.kernel.sleep(1)
    assert scene.act("b", "promote") == ocf.SUCCESS


@case()
def position_from_before_the_question_is_no_proof(scene):
    begin_batch(scene)
    leave_behind(scene, "b")
    timeline, lsn = scene.b.database.end
    publish(scene, "c", WAL_END, f"{scene.record.system_id} {timeline} {lsn} earlier")
    crash(scene, "a")
    restart_closed(scene, "c")
    assert scene.act("b", "promote") == ocf.ERR_GENERIC


@case("own", "other")
def published_position_counts_only_for_the_recorded_database(scene, kind):
    system_id = scene.record.system_id if kind == "own" else "99"
    publish(scene, "c", WAL_END, f"{system_id} 2 5 question")
    pacemaker = scene["b"].pacemaker
    positions = inquiry.read_positions(pacemaker, pacemaker.read(), scene.record, "question")
    assert positions == ({"c": Position(2, 5)} if kind == "own" else {})


@case()
def override_waits_for_a_closed_holder_that_is_about_to_answer(scene):
    begin_batch(scene)
    crash(scene, "a")
    restart_closed(scene, "bc")
    publish(scene, "b", OVERRIDE, "true")
    generation = scene.record.generation
    scene.start_later(20, "c", "monitor")
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert scene.record.generation == generation
    scene.kernel.sleep(1)
    assert not promotion.is_forced(scene["b"].pacemaker, scene["b"].pacemaker.read())


@case()
def inconsistent_data_is_neither_a_candidate_nor_promoted_by_force(scene):
    crash(scene, "a")
    scene["b"].stop(10)
    scene.b.database.minimum = Position(2, len(scene.b.database.wal) + 1)
    scene["b"].start()
    publish(scene, "b", OVERRIDE, "true")
    take_steps(scene, "b", 8)
    assert scene.cluster.cib.scores["b"] == NEVER
    assert scene.act("b", "promote") == ocf.ERR_GENERIC
    assert scene.record.primary == "a"


@case("proof", "none", "fence")
def standby_is_a_candidate_only_with_proof_and_after_the_fence(scene, kind):
    scene["b"].pacemaker.set_score("b", NEVER)
    crash(scene, "a")
    if kind == "none":
        crash(scene, "c")
        scene.cluster.seats["c"].is_online = True  # so that b keeps its quorum
    if kind == "fence":
        scene.cluster.seats["a"].is_lost = scene.cluster.seats["a"].is_expected = True
    take_steps(scene, "b")
    assert (scene.cluster.cib.scores["b"] != NEVER) == (kind == "proof")


@case(True, False)
def data_of_another_generation_starts_without_a_primary_only_by_force(scene, is_forced):
    change_record(scene, generation="bb", voters=Voters(("c",)))
    scene["b"].stop(10)
    crash(scene, "a")
    publish(scene, "b", OVERRIDE, "true" if is_forced else None)
    take_steps(scene, "b")
    assert scene["b"].is_running == is_forced
    assert storage.generation(scene["b"]) != "bb"


@case()
def holder_takes_the_records_generation(scene):
    change_record(scene, generation="bb")
    take_steps(scene, "b", 1)
    assert storage.generation(scene["b"]) == "bb"


@case()
def interrupted_restore_is_completed_before_the_server_starts(scene):
    seen = []
    scene["b"].stop(10)
    with patched([(restoration, "complete", lambda server, _: seen.append(server.is_running))]):
        take_steps(scene, "b", 1)
    assert seen == [False]


@case(True, False)
def rewind_that_a_new_generation_has_overtaken_leaves_the_data_alone(scene, is_overtaken):
    former = scene.record
    if is_overtaken:
        change_record(scene, generation="bb", voters=Voters())
    rebuild = Rebuild(scene["b"], lambda _: None)
    rebuild.rewind(former)
    assert rebuild.completed == (not is_overtaken)
    assert storage.generation(scene["b"]) == former.generation


@case()
def half_rewound_data_is_not_started_by_force(scene):
    scene["b"].stop(10)
    storage.invalidate(scene["b"])
    crash(scene, "a")
    publish(scene, "b", OVERRIDE, "true")
    take_steps(scene, "b")
    assert not scene["b"].is_running


# --- voters ---


@case(True, False)
def voter_leaves_the_record_only_once_the_other_has_every_commit(scene, is_late):
    scene.b.lag = 60 if is_late else 0
    scene.commit()
    scene["c"].stop(10)
    assert primary.update_voters(scene["a"]) != is_late
    assert scene.record.voters == Voters(("b", "c") if is_late else ("b",))


@case()
def voters_stay_and_are_due_again_while_a_fence_is_pending(scene):
    scene["c"].stop(10)
    scene.cluster.seats["c"].is_lost = True
    assert not primary.update_voters(scene["a"])
    assert scene.record.voters == Voters(("b", "c"))


@case(True, False)
def backups_begin_once_the_database_is_no_longer_new(scene, is_new):
    change_record(scene, is_new=is_new)
    assert primary.back_up(scene["a"]) != is_new


@case()
def primary_keeps_a_record_that_names_it(scene):
    before = scene.record
    primary.update_voters(scene["a"])
    assert scene.record == before


# --- following without a copy ---


@case("prefix", "inconsistent", "unreadable", "rewinding", "diverged")
def data_joins_a_generation_only_if_its_wal_is_a_prefix(scene, kind):
    scene["b"].stop(10)
    data = scene.b.database
    scene.commit()
    if kind == "inconsistent":
        data.minimum = Position(2, len(data.wal) + 1)
    if kind == "unreadable":
        data.oldest = len(data.wal)
    if kind == "diverged":
        data.wal[-1] = data.wal[-1]._replace(serial=0)
    if kind == "rewinding":
        storage.invalidate(scene["b"])
    change_record(scene, generation="bb", voters=Voters(("c",)))
    take_steps(scene, "b")
    assert (scene.b.database is data) == (kind == "prefix")
    assert data in scene.b.list_databases()


@case()
def only_a_primary_vouches_for_a_prefix(scene):
    scene["b"].stop(10)
    with pytest.raises(StepError):
        prefix.is_prefix(scene["b"], "c")


# --- deleting data for a copy ---


@case(
    "proof",
    "at the floor",
    "generation",
    "maintenance",
    "fence",
    "successor",
    "floor",
    "timeline",
    "page",
)
def data_is_deleted_only_with_the_whole_proof(scene, kind):
    end = scene.a.database.end
    changes = {"generation": "bb", "floor": Position(2, end.lsn + 9), "timeline": 3}
    if kind in changes:
        change_record(scene, **{kind: changes[kind]})
    if kind == "at the floor":
        change_record(scene, floor=end)
    scene.a.database.has_bad_page = kind == "page"
    scene.cluster.seats["c"].is_lost = kind == "fence"
    record = replace(scene.record, primary="c") if kind == "successor" else scene.record
    with change_view(scene, is_in_maintenance=kind == "maintenance", record=record):
        assert copy_on_a_full_volume(scene, "b") == (kind in {"proof", "at the floor"})


@case()
def proof_is_read_again_after_the_server_has_stopped(scene):
    def lose_proof(_group):
        if is_due := scene.b.postmaster is None or scene.b.postmaster.status == "stopping":
            scene.cluster.cib.record = replace(scene.record, generation="bb")
            scene.cluster.prefer(None)
        return is_due

    scene.world.traps.append(lose_proof)
    assert not copy_on_a_full_volume(scene, "b")


@case("first", "last", "only", "copying", "silent")
def last_standby_keeps_its_data_while_no_other_streams(scene, kind):
    for name in "bc":
        configuration.write_replication(scene[name])
    scene.kernel.sleep(1)
    if kind == "silent":
        scene["c"].stop(10)
    publish(scene, "c", HOLDING, "none" if kind == "only" else scene.record.system_id)
    publish(scene, "c", REPLICA, "copying;progress;copied 5 %" if kind == "copying" else None)
    assert copy_on_a_full_volume(scene, "c" if kind == "last" else "b") == (kind == "first")


@case()
def data_stays_if_a_copy_fits_beside_it_or_would_not_fit_at_all(scene):
    scene.world.check_copy = lambda *_: None
    data = scene.b.database
    for capacity in (1.05, 2.5):
        scene.b.capacity = int(capacity * SIZE)
        Rebuild(scene["b"], lambda _: None).copy(scene.record)
        assert data in scene.b.list_databases()
        assert (scene.b.database is data) == (capacity < 2)


@case(True, False)
def only_the_others_stream_makes_the_last_standby_dispensable(scene, streams):
    if not streams:
        scene["b"].stop(10)
    assert copy_on_a_full_volume(scene, "c") == streams


@case("roomy", "tight", "outdated")
def replaced_data_is_deleted_only_for_room_and_with_proof(scene, kind):
    scene.world.check_copy = lambda *_: None
    first, scene.b.capacity = scene.b.database, 10 * SIZE
    if kind == "outdated":
        storage.set_generation(scene["b"], "earlier")
    Rebuild(scene["b"], lambda _: None).copy(scene.record)
    second, scene.b.capacity = scene.b.database, int(SIZE * (10 if kind == "roomy" else 2.9))
    Rebuild(scene["b"], lambda _: None).copy(scene.record)
    kept = [data in scene.b.list_databases() for data in (first, second)]
    assert kept == {"roomy": [True, True], "tight": [False, True], "outdated": [True, False]}[kind]


@case()
def another_database_is_not_installed(scene):
    scene.world.check_copy = lambda *_: None
    data, scene.b.capacity = scene.b.database, 10 * SIZE
    Rebuild(scene["b"], lambda _: None).copy(replace(scene.record, system_id="99"))
    assert scene.b.list_databases() == [data]


@case("open", "closed")
def standby_copies_once_the_primary_has_removed_its_next_wal(scene, kind):
    if kind == "closed":
        begin_batch(scene)
        restart_closed(scene, "b")
    leave_behind(scene, "b")
    faults.outrun_standbys(scene.world, scene.a)
    data, scene.b.capacity = scene.b.database, 10 * SIZE
    take_steps(scene, "b", 9)
    assert scene.b.list_databases() == [data, scene.b.database]


@case(True, False)
def damaged_data_is_replaced_only_while_a_primary_runs(scene, has_primary):
    scene["b"].stop(10)
    data, scene.b.capacity = scene.b.database, 10 * SIZE
    data.is_damaged = True
    if not has_primary:
        crash(scene, "a")
    with suppress(Exception):  # the job ends, and Pacemaker restarts the instance
        take_steps(scene, "b")
    assert (scene.b.database is not data) == has_primary
    assert data in scene.b.list_databases()


# --- rewinding ---


@case("open", "closed")
def former_primary_is_rewound_after_its_successors_checkpoint(scene, kind):
    if kind == "closed":
        begin_batch(scene)
    scene.world.commit()
    scene["a"].kill()
    scene.b.postmaster.checkpoint = lambda: None
    assert scene.act("b", "promote") == ocf.SUCCESS
    scene["a"].markers.mark_demoted()
    data = scene.a.database
    take_steps(scene, "a", 9)
    assert scene["a"].is_running
    assert not data.is_prefix_of(scene.b.database)
    del scene.b.postmaster.checkpoint
    scene.b.postmaster.checkpoint()
    take_steps(scene, "a", 12)
    assert scene.a.files.contents[f"{DATA}/base"] is data
    assert "a" in scene["b"].standbys()


@pytest.mark.parametrize(("script", "arguments"), CASES)
def test_condition(script, arguments):
    def run(scene):
        scene.halt()
        script(scene, *arguments)

    Scene().play(run)
