"""Scripted days for the watchdog fallback. `NEEDS` maps each of its conditions to a day.

With the real rules every day keeps the invariants; without the condition it does not.
"""

from muster_sim.stage import play
from muster_sim.watchdogs import DETECTION
from muster_sim.watchers import ViolationError
from muster_sim.zoned_region import HIDDEN, REFUSED, ZonedRegion

BACK = 45.0  # seconds until the service is back; the balancer needs the rest of a minute
LONG = 120.0  # seconds within which a fence would have ended


def run(story, size=3):
    """Found a cluster whose stops EC2 refuses, and run a story on its holder and the others."""

    async def whole():
        region = ZonedRegion(0, size)
        try:
            await region.found()
            region.stops = {node.instance_id: REFUSED for node in region.nodes}
            region.cluster.detections = (DETECTION,)
            holder = region.holder()
            await story(region, holder, [node for node in region.nodes if node is not holder])
        finally:
            await region.end()

    play(whole())


async def _fails_over(region, holder, seconds=BACK):
    await region.must(seconds, lambda: region.holder() not in {None, holder}, "the service moves")
    await region.within(30)


async def _is_not_assumed(region):
    await region.within(LONG)
    await region.must(0, lambda: not region.cluster.assumed, "no reset is assumed")


async def _disarm(region, node):
    region.cluster.unarmed.add(node.instance_id)
    await region.within(6)


async def holder_is_cut_off(region, holder, _others):
    region.cut(holder)
    await _fails_over(region, holder)


async def corosync_stalls(region, holder, _others):
    region.cluster.stalled.add(holder.instance_id)
    await _fails_over(region, holder)


async def survivors_notice_at_once(region, holder, _others):
    region.cluster.detections = (1.0,)
    region.cluster.feeders[holder.instance_id].is_slow = True
    await corosync_stalls(region, holder, _others)


async def holder_fails_to_stop(region, holder, others):
    """It is still a member, and is asked to reset."""
    await region.within(30)
    region.cluster.fence(others[0].host, holder.instance_id)
    await _fails_over(region, holder, LONG)


async def feeder_restarts_after_the_cut(region, holder, _others):
    region.cut(holder)
    await region.within(DETECTION + 2)
    region.cluster.restart_feeder(holder.host)
    await _fails_over(region, holder)


async def holder_is_cut_off_while_it_disarms(region, holder, others):
    region.cluster.unarmed.add(holder.instance_id)
    await holder_is_cut_off(region, holder, others)


async def unarmed_holder_is_cut_off(region, holder, _others):
    await _disarm(region, holder)
    region.cut(holder)
    await _is_not_assumed(region)


async def quorum_is_ignored(region, holder, _others):
    region.cluster.ignores_quorum = True
    region.cut(holder)
    await _is_not_assumed(region)


async def expected_votes_are_raised(region, holder, others):
    """The survivors are a majority of the members, but have no quorum; somebody fences by hand."""
    region.cluster.expected_votes = {node.instance_id: 5 for node in others}
    region.cut(holder)
    await region.within(10)
    region.cluster.fence(others[0].host, holder.instance_id)
    await _is_not_assumed(region)


async def quorum_is_forced_on_one(region, _holder, others):
    """An unarmed node that is cut off gets quorum by hand, and fences the majority."""
    await _disarm(region, others[0])
    region.cut(others[0])
    region.cluster.expected_votes = {others[0].instance_id: 1}
    await _is_not_assumed(region)


async def holder_leaves_during_its_fence(region, holder, others):
    """The agent has watched a ring for long, but the target was still in that one."""
    await region.within(30)
    region.cluster.fence(others[0].host, holder.instance_id)
    await region.within(2)
    await holder_is_cut_off(region, holder, others)


async def agent_is_paused(region, holder, _others):
    """Between the agent's probe and its decision the target returns."""
    region.cluster.agent_pause = 60.0
    region.stops[holder.instance_id] = HIDDEN
    region.cut(holder)
    await region.within(40)
    region.faults.cut.clear()
    await region.within(LONG)


async def paused_node_returns(region, _holder, others):
    cluster, paused = region.cluster, others[0].instance_id
    cluster.stalled.add(paused)
    cluster.paused.add(paused)
    await region.must(BACK, lambda: cluster.assumed, "its reset is assumed")
    cluster.stalled.clear()
    cluster.paused.clear()
    if not await region.within(30, lambda: cluster.resets):
        raise ViolationError("a node whose reset was assumed runs on")


async def reset_node_returns(region, holder, others):
    await holder_is_cut_off(region, holder, others)
    region.faults.cut.clear()
    await region.within(60)


async def another_node_is_lost(region, _holder, others):
    for feeder in region.cluster.feeders.values():
        feeder.is_slow = False
    region.crash(others[0], down=None)
    await region.within(LONG)


# A table of `lease` and one of its conditions -> the day that needs it.
NEEDS = {
    ("FEED", "probe-fresh"): corosync_stalls,
    ("FEED", "in-majority"): holder_is_cut_off,
    ("FEED", "not-doomed"): holder_fails_to_stop,
    ("DISARM", "idle-or-withdrawn"): holder_is_cut_off_while_it_disarms,
    ("ASSUME", "target-armed"): unarmed_holder_is_cut_off,
    ("ASSUME", "no-hazard"): quorum_is_ignored,
    ("ASSUME", "quorate"): expected_votes_are_raised,
    ("ASSUME", "majority-without-target"): quorum_is_forced_on_one,
    ("ASSUME", "target-absent"): holder_fails_to_stop,
    ("ASSUME", "same-ring"): holder_leaves_during_its_fence,
    ("ASSUME", "waited"): holder_is_cut_off,
    ("ASSUME", "ring-confirmed"): agent_is_paused,
}

# A function of `lease` -> a wrong version of it, and the day that finds it.
WRONG = {
    "no margin in the wait": ("wait_for", float, survivors_notice_at_once),
    "a timeout shorter than a stall": ("timeout_for", int, another_node_is_lost),
    "a restarted feeder trusts its memory": (
        "is_exposed",
        lambda *, was_exposed, saw_quorum, **_: was_exposed or saw_quorum,
        feeder_restarts_after_the_cut,
    ),
    "a fence is forgotten": ("is_doomed", lambda *_: False, paused_node_returns),
    "a fence covers the next boot": ("is_doomed", lambda _, before: before > 0, reset_node_returns),
    "exposure ends with quorum": (
        "is_exposed",
        lambda *, saw_quorum, **_: saw_quorum,
        holder_is_cut_off,
    ),
}
