"""Pacemaker has restarted on all nodes, and probes the standbys before the primary has joined."""

import pytest

from muster_agent import ocf
from muster_agent.postgresql.pacemaker import NEVER, View
from muster_common.corosync.quorumtool import RING_STEP
from muster_sim.postgresql.scene import Scene


@pytest.mark.parametrize("is_lost", [False, True])
def test_standbys_give_up_their_scores_until_the_primary_joins_or_is_lost(monkeypatch, is_lost):
    def script(scene):
        with monkeypatch.context() as patch:
            patch.setattr(View, "may_still_run", lambda _, name: name == "a")
            for name in "bc":
                scene.act(name, "monitor", is_probe=True)
                assert scene.cluster.cib.scores[name] == NEVER
        if is_lost:
            scene.a.power_off()
            scene.cluster.lose(scene.a)
            scene.wait(lambda: scene.record.primary != "a")
        else:
            scene.wait(lambda: NEVER not in scene.cluster.cib.scores.values())
            assert scene.record.primary == "a"

    Scene().play(script)


def test_no_standby_is_promoted_beside_a_primary_that_was_lost_during_its_demotion():
    """Pacemaker expects that node to leave, and takes a pending demotion for an inactive server."""

    def script(scene):
        scene.halt()
        seat = scene.cluster.seats["a"]
        seat.is_lost, seat.is_expected, seat.pending = True, False, "demote"
        seat.minority, scene.a.is_hung = scene.cluster.cib.copy(), True
        scene.cluster.ring += RING_STEP
        scene.cluster._touch()
        scene.kernel.sleep(1)
        assert scene.act("b", "promote") == ocf.ERR_GENERIC
        assert (scene.record.primary, seat.is_expected) == ("a", True)

    Scene().play(script)
