"""A node crashes after every start: the pause before its next start grows."""

import time

import pytest

from bad_day import bad_day, record
from muster_common.messages.cluster.repairs import RESTART_PAUSED
from muster_common.patience import START_PAUSE
from musterd.state.restart_pause import FREE
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]


def test_a_node_that_is_fenced_again_and_again_waits_longer():
    with bad_day("loop") as day:
        holder, began = day.holder(), time.time()
        victim = day.others(holder, day.dc())[0].instance_id

        def crash():
            day.lab.kill(victim)
            day.until(lambda: day.lab.node(victim).state == "stopped", "it is fenced")

        def back():
            """Return the seconds until it is started; wait until it has joined."""
            seconds = day.until(lambda: day.lab.node(victim).machine == "up", "it is started")
            day.lab.wait_boot(victim)
            day.healthy()
            return seconds

        def is_paused():
            return RESTART_PAUSED.code in codes(day.lab, holder)

        for _ in range(FREE):
            crash()
            assert not is_paused()
            back()
        crash()
        stopped = time.time()
        day.until(is_paused, "status shows the pause")
        pause = time.time() - stopped + back()
        assert pause > START_PAUSE.usual

        crash()
        day.until(is_paused, "status shows the next pause")
        day.lab.run(holder.instance_id, "pcs", "stonith", "history", "cleanup")
        day.until(lambda: not is_paused(), "the fix ends the pause", START_PAUSE.usual)
        back()
        assert day.interruptions(began) == []
        record(
            "A node crashes after every start",
            f"{FREE} starts at once, the next after {pause:.0f} s; the service is not affected",
        )
