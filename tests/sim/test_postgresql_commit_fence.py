"""When the members confirm that a node can commit nothing, and what it may do later (ADR 94)."""

from dataclasses import replace

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.election.mandate import ANNOUNCED
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common.corosync.quorumtool import RING_STEP
from muster_common.model.fence_exchange import Request, digest
from muster_sim.postgresql import fencer, scripts
from muster_sim.postgresql.database import RUN
from muster_sim.postgresql.documents import format_ring
from muster_sim.postgresql.scene import Scene


def play(script, size=3):
    Scene(size).play(lambda scene: (scene.halt(), script(scene)))


def lose(scene, names):
    """Take nodes out of the ring. Their servers stay within reach, and nothing acts on them."""
    for name in names:
        seat = scene.cluster.seats[name]
        seat.is_lost, seat.minority = True, scene.cluster.cib.copy()
        scene.world.nodes[name].is_hung = True
    scene.cluster.ring += RING_STEP
    scene.cluster._touch()


def ask(scene, name):
    """Return True if the fence agent finds its proof within some seconds."""
    world, until = scene.world, scene.kernel.now + 4
    agent = fencer.Agent(world, world.nodes[min(scene.cluster.list_present())], world.nodes[name])
    return agent.run(lambda: scene.kernel.now > until)


def fence(scene, name):
    if is_fenced := ask(scene, name):
        scene.cluster.cast_out(scene.world.nodes[name])
    return is_fenced


def is_committing(scene):
    before = len(scene.world.commits)
    scene.commit()
    return len(scene.world.commits) > before


@pytest.mark.parametrize(
    ("size", "lost", "voters", "is_fenced"),
    [
        (3, "a", Voters.of("bc"), True),
        (3, "a", Voters((), 0), False),
        (3, "ab", Voters.of("c"), False),
        (5, "ae", Voters.of("bcde"), True),
        (5, "ae", Voters(tuple("bcde"), 1), False),  # while the voters change
    ],
)
def test_primary_is_fenced_only_if_the_absent_voters_cannot_suffice(size, lost, voters, is_fenced):
    def script(scene):
        scene.cluster.cib.record = replace(scene.record, voters=voters)
        lose(scene, lost)
        assert (fence(scene, "a"), is_committing(scene)) == (is_fenced, not is_fenced)

    play(script, size)


def test_primary_that_has_not_marked_the_record_waits_for_ec2():
    def script(scene):
        scene.cluster.cib.record = replace(scene.record, is_fenceable=False)
        lose(scene, "a")
        assert (fence(scene, "a"), is_committing(scene)) == (False, True)

    play(script)


@pytest.mark.parametrize("marks", [(5,), (5, 6), (5, 6, 5), (5, 6, 5, 6)], ids=str)
def test_running_primary_has_the_fence_whenever_the_configuration_is_migrated(marks):
    def script(scene):
        server, backup = scene.a.postmaster, scene.cluster.cib.copy()
        for mark in marks[1:]:
            scene.world.is_migrated = mark == 6
            if mark == 5:
                scene.cluster.revert(backup)
            scene.kernel.sleep(60)
        scene.halt()
        assert scene.a.postmaster is server
        lose(scene, "a")
        assert (fence(scene, "a"), is_committing(scene)) == (marks[-1] == 6, marks[-1] == 5)

    Scene(is_migrated=False).play(script)


@pytest.mark.parametrize("change", [{"target": "c"}, {"ring": 0}, {"record": digest("other")}])
def test_request_for_another_state_is_declined(change):
    def script(scene):
        lose(scene, "a")
        request = Request("a", scene.cluster.ring, digest(scene.cluster.cib.text), "")
        with pytest.raises(StepError, match="has changed"):
            refusal.confirm(scene["b"], request._replace(**change))

    play(script)


@pytest.mark.parametrize("is_demoting", [False, True])
@pytest.mark.parametrize("is_upgraded", [False, True])
def test_standby_without_the_guard_is_fenced_only_beside_a_working_primary(
    is_demoting, is_upgraded
):
    def script(scene):
        scene.cluster.seats["a"].pending = "demote" * is_demoting
        scene.c.is_ring_bound = is_upgraded
        lose(scene, "c")
        assert (fence(scene, "c"), is_committing(scene)) == (is_upgraded or not is_demoting, True)

    play(script)


@pytest.mark.parametrize("is_upgraded", [False, True])
def test_standby_is_fenced_during_the_election_that_follows_the_primarys_fence(is_upgraded):
    def script(scene):
        lose(scene, "a")
        assert fence(scene, "a")
        scene.world.nodes["e"].is_ring_bound = is_upgraded
        lose(scene, "e")
        assert fence(scene, "e") == is_upgraded

    play(script, 5)


@pytest.mark.parametrize(("size", "is_fenced"), [(3, False), (5, True)])
def test_member_that_cannot_store_its_refusal_is_needed_only_if_it_could_suffice(size, is_fenced):
    def script(scene):
        scene.c.is_full = True
        lose(scene, "a")
        assert fence(scene, "a") == is_fenced
        assert any("No space left" in line and "waits" in line for line in scene.world.transcript)

    play(script, size)


def test_absent_standby_that_suffices_completes_commits_which_the_majority_would_lack():
    """The counterexample for the fence that must wait although a majority has every commit."""

    def script(scene):
        scene.cluster.cib.record = replace(scene.record, voters=Voters(tuple("bcde"), 1))
        configuration.write_replication(scene["a"], voters=scene.record.voters)
        lose(scene, "ae")
        for name in "bcd":
            refusal._refuse(scene[name], scene.record)
        assert is_committing(scene)
        assert not any(scene.world.has_all_commits(scene.world.nodes[x].database) for x in "bcd")

    play(script, 5)


def test_promotion_that_was_announced_before_a_fence_fails_after_the_return():
    def script(scene):
        assert scene.act("a", "demote") == ocf.SUCCESS
        scene.cluster._announce(scene.c)
        lose(scene, "c")
        assert fence(scene, "c")
        scene.cluster.readmit(scene.c)
        record = scene.record
        assert (scene.act("c", "promote"), scene.record) == (ocf.ERR_GENERIC, record)

    play(script)


@pytest.mark.parametrize(("leaving", "status"), [("a", ocf.SUCCESS), ("ae", ocf.ERR_GENERIC)])
def test_promotion_outlasts_one_departure_as_when_the_former_primary_shuts_down(leaving, status):
    def script(scene):
        assert scene.act("a", "demote") == ocf.SUCCESS
        scene.cluster._announce(scene.c)
        scene["c"]
        for node in map(scene.world.nodes.get, leaving):
            node.power_off()
            scene.cluster._remove(node)
        assert scene.act("c", "promote") == status

    play(script, 5)


def test_promotion_that_was_announced_in_a_minority_fails_in_the_next_ring():
    def script(scene):
        assert scene.act("a", "demote") == ocf.SUCCESS
        lose(scene, "c")
        scene.c.files.put(f"{RUN}/{ANNOUNCED}", format_ring(scene.cluster.ring, "c").encode())
        scene.cluster.readmit(scene.c)
        assert scene.act("c", "promote") == ocf.ERR_GENERIC

    play(script)


def test_closed_standby_is_stopped_for_its_refusal(monkeypatch):
    def script(scene):
        monkeypatch.setattr(Server, "is_closed", property(lambda server: server.node == "c"))
        lose(scene, "a")
        assert (fence(scene, "a"), is_committing(scene), scene.c.postmaster) == (True, False, None)

    play(script)


def test_closed_standby_returns_for_the_election_that_needs_it():
    def script(scene):
        scripts.begin_batch(scene)
        scripts.restart_closed(scene, "c")
        assert scene.act("c", "monitor") == ocf.SUCCESS
        scene.kernel.sleep(2)
        scene["b"]
        lose(scene, "a")
        assert fence(scene, "a")
        assert scene.act("b", "promote") == ocf.SUCCESS

    play(script)


def test_standby_that_is_lost_between_two_requests_is_fenced_too():
    def script(scene):
        lose(scene, "a")
        assert ask(scene, "a")
        lose(scene, "e")
        assert [fence(scene, name) for name in "ae"] == [True, True]

    play(script, 5)


def test_probe_ends_a_returning_primary_after_the_mark_has_fallen():
    def script(scene):
        lose(scene, "a")
        assert fence(scene, "a")
        scene.world.is_migrated = False
        scene.cluster.readmit(scene.a)
        assert scene.act("a", "monitor", is_probe=True) == ocf.FAILED_PROMOTED

    play(script)


def test_voter_that_has_missed_the_fence_counts_only_after_its_own_refusal():
    def script(scene):
        lose(scene, "ae")
        assert [fence(scene, name) for name in "ae"] == [True, True]
        scene.cluster.readmit(scene.world.nodes["e"])
        scene.c.postmaster.end("killed")
        assert scene.act("b", "promote") == ocf.ERR_GENERIC
        assert refusal.adopt(scene["e"], scene["e"].pacemaker.read(), scene.record)
        assert scene.act("b", "promote") == ocf.SUCCESS

    play(script, 5)


def test_standby_whose_configuration_lacks_the_refusal_refuses_too():
    def script(scene):
        configuration.write_replication(scene["b"], "a")
        lose(scene, "a")
        assert (fence(scene, "a"), is_committing(scene)) == (True, False)

    play(script)


@pytest.mark.parametrize("has_successor", [False, True])
def test_primary_that_returns_ends_itself(has_successor):
    def script(scene):
        lose(scene, "a")
        assert fence(scene, "a")
        assert not has_successor or scene.act("b", "promote") == ocf.SUCCESS
        record = scene.record
        scene.cluster.readmit(scene.a)
        with pytest.raises(StepError, match="fenced this primary"):
            primary.update_voters(scene["a"])
        assert (scene.a.postmaster, scene.record) == (None, record)

    play(script)


@pytest.mark.parametrize("is_restore", [False, True])
def test_late_write_of_a_fenced_primary_does_not_outrank_the_promotion(is_restore):
    def script(scene):
        view = scene["a"].pacemaker.read()
        lose(scene, "a")
        assert fence(scene, "a")
        assert scene.act("b", "promote") == ocf.SUCCESS
        scene.kernel.sleep(30)
        late, pacemaker = replace(view.record, archived=9), scene["a"].pacemaker
        pacemaker.swap(late, view) if is_restore else pacemaker.amend(late, view.record)
        assert pacemaker.read().record == late
        scene.cluster.readmit(scene.a)
        assert pacemaker.read().record.primary == "b"
        with pytest.raises(StepError, match="changed the record"):
            pacemaker.amend(view.record, late)

    play(script)


def test_late_restore_of_a_fenced_standby_does_not_outrank_the_promotion():
    def script(scene):
        assert scene.act("a", "demote") == ocf.SUCCESS
        view = scene["c"].pacemaker.read()
        lose(scene, "c")
        assert fence(scene, "c")
        assert scene.act("b", "promote") == ocf.SUCCESS
        scene.kernel.sleep(30)
        scene["c"].pacemaker.swap(replace(view.record, generation="restored", primary="c"), view)
        scene.cluster.readmit(scene.c, has_winning_cib=True)
        assert scene["b"].pacemaker.read().record.primary == "b"

    play(script)
