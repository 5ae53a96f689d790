"""The record goes back at the worst moments (ADR 90)."""

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.pacemaker import HOLDING, OVERRIDE
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.settings import configuration
from muster_common.pacemaker.attributes import REVISIONS
from muster_common.records.revision import Entry, Revision
from muster_common.records.snapshot import Snapshot
from muster_sim.postgresql.database import name_history
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.records import NAME, SimKeeper
from muster_sim.postgresql.restores import restore_data
from muster_sim.postgresql.scene import Scene
from muster_sim.postgresql.scripts import change_record, crash, halted, publish


def end_supervisors(scene, *nodes):
    for node in nodes:
        for group in scene.kernel.list_groups(node):
            scene.kernel.end(group)


def demote(scene):
    """Leave `a` as a standby that follows nobody."""
    scene["a"].stop(10)
    scene["a"].markers.mark_demoted()
    scene["a"].start()
    scene.kernel.sleep(2)


@pytest.mark.parametrize("is_reachable", [False, True])
@halted
def test_election_asks_the_standby_that_has_not_yet_announced_a_promotion(scene, is_reachable):
    before = scene.cluster.cib.copy()
    end_supervisors(scene, scene.a, scene.c)
    scene.world.cut = {frozenset("ab"), frozenset("ac")}
    scene.commit()  # nobody acknowledges it, so `c` will look as if it was promoted by hand
    demote(scene)
    scene.start_later(0, "b", "promote")
    assert scene.act("c", "notify", candidate="b") == ocf.SUCCESS
    scene.commit()
    crash(scene, "b")
    scene.cluster.revert(before)
    scene.cluster.cib.transient["c"] = before.transient["c"]
    if is_reachable:
        scene.world.cut.clear()
    told = scene.world.transcript = []
    assert scene.act("a", "promote") == ocf.ERR_GENERIC
    assert any("c may have a newer record" in line for line in told)  # before it writes one
    scene["c"].pacemaker.read()
    assert scene.record.primary == "b"


@halted
def test_ordinary_promotion_waits_for_no_copy_and_publishes_none(scene):
    end_supervisors(scene, scene.b, scene.c)
    told = [scene.cluster.cib.transient[name][REVISIONS] for name in "bc"]
    crash(scene, "a")
    assert scene.act("b", "promote") == ocf.SUCCESS
    assert scene.act("c", "notify", candidate="b") == ocf.SUCCESS
    assert scene.b.copies.stored == scene.c.copies.stored == {NAME: scene.cluster.cib.revision}
    assert [scene.cluster.cib.transient[name][REVISIONS] for name in "bc"] == told


@halted
def test_primary_that_succeeds_itself_needs_a_second_copy(scene):
    end_supervisors(scene, scene.b, scene.c)
    demote(scene)
    assert scene.act("a", "promote") == ocf.ERR_GENERIC


@halted
def test_new_voter_counts_only_once_a_majority_keeps_the_record(scene):
    change_record(scene, voters=Voters.of("b"))
    configuration.write_replication(scene["a"], voters=Voters.of("b"))
    end_supervisors(scene, scene.b, scene.c)
    primary.update_voters(scene["a"])
    scene.kernel.sleep(1)
    assert scene.a.postmaster.voters == Voters.of("b").setting
    scene["c"].pacemaker.read()
    primary.update_voters(scene["a"])
    scene.kernel.sleep(1)
    assert scene.a.postmaster.voters == Voters.of("bc").setting


@pytest.mark.parametrize("peer", ["unheard", "overridden"])
@halted
def test_election_needs_the_announcements_of_a_majority(scene, peer):
    change_record(scene, voters=Voters.of("b"))
    scene["b"]
    crash(scene, "a")
    end_supervisors(scene, scene.c)
    scene.cluster.cib.transient["c"] = {}
    publish(scene, "b", OVERRIDE, "true" if peer == "overridden" else None)
    status = scene.act("b", "promote")
    assert (status, scene.record.primary) == ((1, "a") if peer == "unheard" else (0, "b"))


@halted
def test_writes_that_only_a_lost_member_keeps_do_not_outrank_a_later_promotion(scene):
    end_supervisors(scene, scene.b, scene.c)
    before = scene.cluster.cib.copy()
    for timeline in range(5, 9):
        change_record(scene, archived=timeline)
    scene["b"]
    crash(scene, "a")
    scene.cluster.revert(before)
    assert scene.act("b", "promote") == ocf.SUCCESS
    scene.world.boot(scene.a)
    assert scene["a"].pacemaker.read().record.primary == "b"


@halted
def test_restore_that_loses_quorum_at_its_commit_keeps_its_record(scene):
    query, former = SimKeeper._query, scene.record.generation

    def query_without_quorum(keeper):
        snapshot = query(keeper)
        snapshot.is_quorate = scene.record.generation == former
        return snapshot

    restore_data(scene.world, scene.a)
    scene.kernel.sleep(1)
    with patched([(SimKeeper, "_query", query_without_quorum)]):
        scene.act("a", "monitor")
        scene.wait(lambda: scene.record.generation != former and scene.a.postmaster is not None)
        scene.kernel.sleep(5)
        assert scene.a.copies.stored == {NAME: scene.cluster.cib.revision}


def test_member_that_lags_leaves_a_deleted_record_to_one_that_has_it():
    whole = Revision(NAME, (Entry("id", NAME, "value"),)).numbered(6, 0)
    online = {"a": {REVISIONS: "db=6"}, "b": {REVISIONS: "db=7"}}
    for found, ahead in ((whole, set()), (whole._replace(entries=()), {"b"})):
        assert Snapshot([found], online, 3, is_quorate=True).list_ahead(NAME) == ahead


@halted
def test_former_data_can_be_forced_after_the_loss_of_the_only_restored_copy(scene):
    restore_data(scene.world, scene.a)
    scene.kernel.sleep(1)
    scene.act("a", "monitor")
    scene.wait(lambda: name_history(3) in scene.b.files.contents)  # which its data cannot follow
    publish(scene, "b", OVERRIDE, "true")
    crash(scene, "a")
    assert scene.act("b", "stop") == scene.act("b", "start") == ocf.SUCCESS
    scene.kernel.sleep(10)
    assert scene.act("b", "promote") == ocf.SUCCESS


@pytest.mark.parametrize(
    ("is_migrated", "holding", "is_forced", "is_promoted"),
    [
        *((True, holding, False, False) for holding in ("none", "other", None)),
        (True, "none", True, True),
        (True, "1", False, True),
        (False, "none", False, False),
    ],
)
def test_holder_without_data_does_not_confirm_the_record(
    is_migrated, holding, is_forced, is_promoted
):
    """It may have acknowledged the commits of the absent member, under a newer record."""

    def script(scene):
        scene.halt()
        demote(scene)
        crash(scene, "c")
        scene["b"].stop(10)
        publish(scene, "b", HOLDING, holding)
        publish(scene, "a", OVERRIDE, "true" if is_forced else None)
        generation = scene.record.generation
        assert (scene.act("a", "promote") == ocf.SUCCESS) == is_promoted
        assert (scene.record.generation != generation) == is_forced

    Scene(is_migrated=is_migrated).play(script)
