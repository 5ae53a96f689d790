"""Scripted outages: each repair rule acts in time when allowed, and each condition blocks it.

A day raises `ViolationError` if an invariant is violated. `NEEDS` maps every condition to the day
that fails once the condition is removed.
"""

import asyncio
from dataclasses import dataclass, field, replace

from muster_common.messages.cluster import repairs as messages
from muster_common.messages.cluster.last_copy import REPLACEMENT_NEEDS_COPY
from muster_common.model.cloud import InstanceState
from muster_sim.bad_region import NOTICED, WAIT, BadRegion
from muster_sim.stage import play
from muster_spec.spec.schema import Replace, ReplaceMode

AUTO = Replace(start_timeout_s=WAIT)
LATER = 25.0  # seconds between two faults
LONG = 200.0  # seconds within which a rule would have acted


@dataclass(frozen=True)
class Day:
    """A story, and the cluster on which it runs."""

    story: object
    size: int = 3
    policy: Replace = AUTO
    promotable: bool = False
    settings: dict = field(default_factory=dict)  # of the cluster, once it is formed

    def run(self, seed=0):
        """Found the cluster and run the story; return the codes of the repairs."""

        async def whole():
            region = BadRegion(seed, self.size, policy=self.policy, promotable=self.promotable)
            try:
                await region.found()
                vars(region.cluster).update(self.settings)
                await self.story(region)
                return region.repairs
            finally:
                await region.end()

        return play(whole())


def _holder_and_others(region):
    holder = region.holder()
    return holder, [node for node in region.running() if node is not holder]


async def _waits(region, message):
    await region.within(LONG)
    await region.must(30, lambda: region.says(message), f"status says {message.code}")


def then_serves(fault, seconds=180):
    async def story(region):
        await fault(region)
        await region.must(seconds, region.holder, "the service is back")

    return story


def then_whole(fault, seconds=300):
    async def story(region):
        await fault(region)
        await region.must(seconds, region.is_whole, "the cluster is whole")

    return story


def then_waits(fault, message):
    async def story(region):
        await fault(region)
        await _waits(region, message)

    return story


def then_nothing(fault):
    async def story(region):
        await fault(region)
        await region.within(WAIT + LONG)

    return story


# --- a pair --------------------------------------------------------------------------------------


async def _one_runs_alone(region):
    first, [last] = _holder_and_others(region)
    region.stop(first)
    await region.within(LATER)
    return first, last


async def last_crashes(region):
    _, last = await _one_runs_alone(region)
    region.crash(last)


async def last_crashes_twice(region):
    _, last = await _one_runs_alone(region)
    region.crash(last)
    await region.must(180, region.holder, "the service is back")
    await region.within(LATER)
    region.crash(last)


async def _interrupted_admission(region):
    """Crash the conductor when both nodes have the new list, before the newcomer hears of it."""
    conductor, [other] = _holder_and_others(region)
    admit = region.cluster.admit

    def admit_then_crash(host, params):
        admit(host, params)
        region.cluster.admit = admit
        asyncio.get_running_loop().call_soon(region.crash, conductor, None)

    region.cluster.admit = admit_then_crash
    region.terminate(other)
    region.add()
    await region.must(300, lambda: not conductor.host.is_on, "the newcomer is added")
    return conductor


async def conductor_returns_after_an_admission(region):
    conductor = await _interrupted_admission(region)
    await region.within(LONG)
    region.revive(conductor)


async def conductor_ends_after_an_admission(region):
    region.terminate(await _interrupted_admission(region))
    region.add()


async def last_crashes_with_a_full_disk(region):
    _, last = await _one_runs_alone(region)
    region.full.add(last.instance_id)
    region.crash(last)


async def last_crashes_in_maintenance(region):
    await last_crashes(region)
    region.cluster.maintained = True


async def first_never_stops(region):
    region.stuck.add(region.holder().instance_id)
    await last_crashes(region)


async def first_boots_first(region):
    first, last = await _one_runs_alone(region)
    region.stop(last)
    await region.within(LATER)
    region.start(first.instance_id)


async def ec2_hides_the_return(region):
    """The peer returns unnoticed by musterd and takes over; EC2 still reports it as stopped."""
    first, last = await _one_runs_alone(region)
    last.kill()
    region.ec2.stale[last.instance_id] = region.now() - 1
    region.start(first.instance_id)
    await region.within(LATER)
    region.cut(last)
    region.crash(last, down=None)


async def peer_ran_by_hand(region):
    first, last = await _one_runs_alone(region)
    region.crash(last, down=None)
    region.start(first.instance_id)
    await region.within(LATER)
    region.force_quorum(first)
    await region.within(LATER)
    region.stop(first)
    await region.within(LATER)
    region.revive(last)


async def peer_ends_during_a_reboot(region):
    lost, [survivor] = _holder_and_others(region)
    region.crash(survivor)
    region.terminate(lost)
    region.add()


# --- a lost majority -----------------------------------------------------------------------------


def _replace(region, lost):
    for node in lost:
        region.terminate(node)
        region.add()


async def majority_ends(region):
    """The survivors do not have the service."""
    holder, others = _holder_and_others(region)
    _replace(region, [holder, *others][: region.size // 2 + 1])


async def replicas_end(region):
    _replace(region, _holder_and_others(region)[1])


async def majority_ends_in_maintenance(region):
    region.cluster.maintained = True
    await majority_ends(region)


async def majority_stops(region):
    for node in _holder_and_others(region)[1]:
        region.stop(node)


async def survivors_are_cut_off(region):
    region.cut(*region.nodes)
    region.terminate(region.nodes[0])


async def primary_moves_unnoticed(region):
    survivor, others = _holder_and_others(region)
    survivor.kill()
    region.cluster.promote(region.cluster.stack(others[0].host))
    _replace(region, others)
    await region.within(LATER)
    survivor.boot()


async def everybody_ends(region):
    """The replacements learn of the cluster before its last member is terminated."""
    region.cluster.maintained = True
    await majority_ends(region)
    await region.within(2 * LATER)
    _replace(region, [node for node in region.nodes[: region.size] if not node.terminated])
    region.cluster.maintained = False


async def removed_member_returns(region, *, unlisted_for=0.0):
    """Its old peers are terminated, and it cannot reach their successor."""
    old, peers = _holder_and_others(region)
    await cannot_start(region)
    await region.must(WAIT + LONG, region.is_whole, "the spare is a member")
    successor = region.nodes[-1]
    await region.within(LATER)
    for node in peers:
        region.terminate(node)
    await region.within(LATER)
    await region.must(60, lambda: region.holder() is successor, "the successor goes on")
    region.cut(old)
    if unlisted_for:
        region.ec2.hidden[old.instance_id] = frozenset({successor.instance_id})
    region.start(old.instance_id)
    await region.within(unlisted_for)
    region.ec2.hidden.clear()


async def successor_is_listed_late(region):
    await removed_member_returns(region, unlisted_for=100.0)


# --- a hung majority -----------------------------------------------------------------------------


def _majority(region):
    """Return the holder with as many others as make a majority, and one of the rest."""
    holder, others = _holder_and_others(region)
    return [holder, *others][: region.size // 2 + 1], others[-1]


async def majority_hangs(region):
    for node in _majority(region)[0]:
        region.hang(node)


async def all_but_one_hang(region):
    for node in region.nodes[1:]:
        region.hang(node)


async def majority_is_lost_in_three_ways(region):
    hung, stopped, terminated = _majority(region)[0]
    region.hang(hung)
    region.stop(stopped)
    region.terminate(terminated)


async def peer_hangs_during_a_reboot(region):
    hung, [survivor] = _holder_and_others(region)
    region.crash(survivor)
    region.hang(hung)


async def survivor_crashes_before_the_start(region):
    (hung, lost), survivor = _majority(region)
    region.hang(hung)
    region.terminate(lost)
    region.estate.denied.add("StartInstances")
    await region.must(300, lambda: region.restarts, "root fences the hung member")
    await region.within(2)
    region.crash(survivor)
    region.estate.denied.clear()


async def majority_hangs_in_maintenance(region):
    region.cluster.maintained = True
    await majority_hangs(region)


async def majority_hangs_with_instance_store(region):
    region.instance_store.update(node.instance_id for node in region.nodes)
    await majority_hangs(region)


async def majority_hangs_at_every_boot(region):
    region.hangs_at_boot.update(node.instance_id for node in _majority(region)[0])
    await majority_hangs(region)
    await region.within(1400)


def _is_spared(region, survivor):
    """Keep the majority from fencing the node that is cut off."""
    fence = region.fence
    region.fence = lambda one: one != survivor.instance_id and fence(one)


def isolated(fault):
    """One node is cut off from a working majority, which cannot fence it."""

    async def story(region):
        majority, survivor = _majority(region)
        _is_spared(region, survivor)
        await fault(region, majority, survivor)

    return then_waits(story, messages.MAJORITY_AWAITED)


async def checks_pass(region, _majority, survivor):
    region.cut(survivor)


async def one_check_fails(region, majority, survivor):
    region.cut(survivor)
    region.fail_check(majority[0])


async def checks_fail_briefly(region, majority, survivor):
    region.cut(survivor)
    for node in majority:
        region.fail_check(node)
    await region.within(100)
    for node in majority:
        region.pass_check(node)


async def checks_have_always_failed(region, majority, survivor):
    for node in majority:
        region.fail_check(node)
    await region.within(1100)  # root looks at a whole cluster every 15 minutes
    region.cut(survivor)


async def checks_fail_while_pcsd_answers(region, majority, survivor):
    region.ring_cut.add(survivor.instance_id)
    for node in majority:
        region.fail_check(node)


async def checks_are_of_the_previous_boot(region, majority, survivor):
    """The owner has restarted the hung nodes, and EC2 keeps reporting the old failures."""
    region.cut(survivor)
    for node in majority:
        region.hang(node)
    await region.within(NOTICED + 5)
    region.pass_check = lambda _node: None
    for node in majority:
        region.fence(node.instance_id)
        region.start(node.instance_id)


async def ec2_hides_the_restart(region):
    """EC2 keeps describing the hung boot, and the start is slow."""
    (hung, lost), survivor = _majority(region)
    region.hang(hung)
    region.terminate(lost)
    region.no_capacity.add(hung.instance_id)
    await region.within(NOTICED + 5)
    region.ec2.stale[survivor.instance_id] = region.now()


# --- a member that cannot start ------------------------------------------------------------------


def _lose_capacity(region, node):
    region.no_capacity.add(node.instance_id)
    region.crash(node, down=None)


async def cannot_start(region):
    _lose_capacity(region, region.holder())
    region.add()


async def primary_returns_late(region):
    primary = region.holder()
    await cannot_start(region)
    await region.within(WAIT)
    await _waits(region, REPLACEMENT_NEEDS_COPY)
    region.no_capacity.clear()
    await region.must(LONG, lambda: region.holder() is primary, "the service is back")


async def cannot_start_without_a_spare(region):
    _lose_capacity(region, region.holder())
    await region.within(WAIT)


async def cannot_start_in_maintenance(region):
    await cannot_start(region)
    await region.within(LATER)
    region.cluster.maintained = True


async def two_cannot_start(region):
    _lose_capacity(region, region.nodes[0])
    await cannot_start(region)
    await region.within(WAIT)


async def another_cannot_start(region):
    await cannot_start(region)
    await region.must(WAIT + LONG, region.is_whole, "the spare is a member")
    await cannot_start(region)
    await region.within(WAIT)


async def capacity_returns_at_last(region):
    """Only root's own start succeeds, and EC2 still reports the instance as stopped."""
    lost = region.holder()
    await cannot_start(region)
    await region.within(WAIT - 70)
    region.estate.denied.add("StartInstances")
    region.ec2.stale = {node.instance_id: region.now() for node in region.nodes}
    region.no_capacity.clear()
    region.boot_later = lambda node: region.crash(node, down=LATER)  # a slow boot
    await region.must(LONG, lambda: lost.state is InstanceState.RUNNING, "root starts it")
    await region.within(LONG)
    await region.must(0, lambda: not region.cluster.retiring, "the mark is gone")


async def replaced_half_returns(region):
    old = region.holder()
    await cannot_start(region)
    await region.must(WAIT + LONG, region.is_whole, "the spare is a member")
    region.cut(old)
    region.start(old.instance_id)


async def owner_stops_one(region):
    region.stop(region.holder())
    region.add()


async def others_crash_while_one_rests(region):
    """Pacemaker fences the member that it has not seen since its start."""
    resting, others = _holder_and_others(region)
    region.stop(resting)
    await region.within(2 * LATER)
    for node in others:
        region.crash(node)
    await region.within(LONG)
    await region.must(0, region.holder, "the service is back")
    await region.must(0, lambda: resting.state is InstanceState.STOPPED, "it stays stopped")


async def ec2_stops_one(region):
    region.stop(region.holder(), by_ec2=True)
    await region.within(LATER)
    await region.must(90, lambda: len(region.running()) == region.size, "muster starts it")


async def ec2_stops_one_for_good(region):
    region.no_capacity.add(region.holder().instance_id)
    region.stop(region.holder(), by_ec2=True)
    region.add()


MANUAL = replace(AUTO, mode=ReplaceMode.MANUAL)
CARELESS = replace(AUTO, accept_data_loss=True)
EXOTIC = {"is_plain": False}
_REPLACED = WAIT + 120
_RESTARTED, _HELD = messages.HUNG_RESTARTED, messages.HUNG_NOT_RESTARTED

# A day, and the message of the repair that root performs in it.
REPAIRED = {
    "the last of a pair crashes": (Day(then_serves(last_crashes), 2), messages.RESUMED_ALONE),
    "it crashes twice": (Day(then_serves(last_crashes_twice), 2), messages.RESUMED_ALONE),
    "it has the primary": (
        Day(then_serves(last_crashes), 2, promotable=True),
        messages.RESUMED_ALONE,
    ),
    "its disk is full": (
        Day(then_serves(last_crashes_with_a_full_disk), 2),
        messages.RESUMED_ALONE,
    ),
    "its peer ends while it reboots": (
        Day(then_whole(peer_ends_during_a_reboot), 2),
        messages.QUORUM_RESTORED,
    ),
    "the conductor is away after it added its peer": (
        Day(then_whole(conductor_returns_after_an_admission), 2),
        None,
    ),
    "the conductor is terminated after it added its peer": (
        Day(then_whole(conductor_ends_after_an_admission, 600), 2),
        None,
    ),
    "two of three end": (Day(then_whole(majority_ends)), messages.QUORUM_RESTORED),
    "three of five end": (Day(then_whole(majority_ends), 5), messages.QUORUM_RESTORED),
    "the primary survives": (
        Day(then_whole(replicas_end), promotable=True),
        messages.QUORUM_RESTORED,
    ),
    "a loss of data is accepted": (
        Day(then_whole(majority_ends), policy=CARELESS, promotable=True),
        messages.QUORUM_RESTORED_WITH_LOSS,
    ),
    "one of three cannot start": (
        Day(then_whole(cannot_start, _REPLACED)),
        messages.UNSTARTABLE_REMOVED,
    ),
    "one of two cannot start, and boots after its removal": (
        Day(then_waits(replaced_half_returns, messages.PEER_NOT_STOPPED), 2),
        messages.UNSTARTABLE_REMOVED,
    ),
    "the primary cannot start, and its replica takes over": (
        Day(then_whole(cannot_start, _REPLACED), promotable=True),
        messages.UNSTARTABLE_REMOVED,
    ),
    "EC2 stops one": (Day(then_whole(ec2_stops_one)), messages.RETIRED_STARTED),
    "and cannot start it": (
        Day(then_whole(ec2_stops_one_for_good, _REPLACED)),
        messages.UNSTARTABLE_REMOVED,
    ),
    "a majority is only stopped": (
        Day(then_waits(majority_stops, messages.MAJORITY_AWAITED)),
        None,
    ),
    "two of three hang": (Day(then_whole(majority_hangs, 360)), _RESTARTED),
    "the primary is among them": (
        Day(then_whole(majority_hangs, 360), promotable=True),
        _RESTARTED,
    ),
    "their instance store may be erased": (
        Day(then_whole(majority_hangs_with_instance_store, 360), policy=CARELESS),
        _RESTARTED,
    ),
    "three of five hang": (Day(then_whole(majority_hangs, 360), 5), _RESTARTED),
    "four of five hang": (Day(then_whole(all_but_one_hang, 360), 5), _RESTARTED),
    "of five, one hangs, one is stopped and one ends": (
        Day(then_serves(majority_is_lost_in_three_ways, 360), 5),
        _RESTARTED,
    ),
    "one of two hangs while the other reboots": (
        Day(then_whole(peer_hangs_during_a_reboot, 360), 2),
        _RESTARTED,
    ),
    "the survivor crashes between stop and start": (
        Day(then_serves(survivor_crashes_before_the_start)),
        _RESTARTED,
    ),
    "a partition stops nobody": (Day(isolated(checks_pass)), None),
    "the others crash while one rests": (Day(others_crash_while_one_rests), None),
    "all members end": (Day(then_whole(everybody_ends, 600)), None),
}

_BEHIND, _PEER = messages.REPLICA_MAY_BE_BEHIND, messages.PEER_AWAITED
# A rule of `rules` and one of its conditions, or a proof of `memory` -> the day that needs it.
NEEDS = {
    ("LAST_OF_PAIR", "peer_is_stopped"): Day(
        then_waits(first_never_stops, messages.PEER_NOT_STOPPED), 2
    ),
    ("LAST_OF_PAIR", "ran_last"): Day(then_waits(first_boots_first, _PEER), 2),
    ("LAST_OF_PAIR", "peer_has_not_joined"): Day(then_waits(ec2_hides_the_return, _PEER), 2),
    ("LAST_OF_PAIR", "peer_was_not_started"): Day(then_waits(peer_ran_by_hand, _PEER), 2),
    ("LAST_OF_PAIR", "has_plain_quorum"): Day(
        then_waits(last_crashes, messages.REPAIR_UNSUPPORTED), 2, settings=EXOTIC
    ),
    ("LAST_OF_PAIR", "has_current_data"): Day(
        then_waits(last_crashes, _BEHIND), 2, promotable=True, settings={"promotes": False}
    ),
    ("LAST_OF_PAIR", "is_managed"): Day(
        then_waits(last_crashes_in_maintenance, messages.REPAIR_IN_MAINTENANCE), 2
    ),
    ("LAST_OF_PAIR", "is_automatic"): Day(
        then_waits(last_crashes, messages.REPAIR_MANUAL), 2, MANUAL
    ),
    ("LOST_MAJORITY", "all_are_terminated"): Day(
        then_waits(survivors_are_cut_off, messages.MAJORITY_AWAITED)
    ),
    ("LOST_MAJORITY", "has_no_successor"): Day(
        then_waits(removed_member_returns, messages.SUCCESSOR_POSSIBLE)
    ),
    ("LOST_MAJORITY", "list_has_settled"): Day(
        then_waits(successor_is_listed_late, messages.SUCCESSOR_POSSIBLE)
    ),
    ("LOST_MAJORITY", "has_plain_quorum"): Day(
        then_waits(majority_ends, messages.REPAIR_UNSUPPORTED), settings=EXOTIC
    ),
    ("LOST_MAJORITY", "has_current_data"): Day(then_waits(majority_ends, _BEHIND), promotable=True),
    ("LOST_MAJORITY", "is_managed"): Day(
        then_waits(majority_ends_in_maintenance, messages.REPAIR_IN_MAINTENANCE)
    ),
    ("LOST_MAJORITY", "is_automatic"): Day(
        then_waits(majority_ends, messages.REPAIR_MANUAL), policy=MANUAL
    ),
    ("HUNG_MAJORITY", "all_are_down"): Day(isolated(one_check_fails)),
    ("HUNG_MAJORITY", "keeps_its_data"): Day(
        then_waits(majority_hangs_with_instance_store, messages.HUNG_WITH_INSTANCE_STORE)
    ),
    ("HUNG_MAJORITY", "fencing_is_enabled"): Day(
        then_waits(majority_hangs, _HELD), settings={"unfenced": True}
    ),
    ("HUNG_MAJORITY", "is_managed"): Day(then_waits(majority_hangs_in_maintenance, _HELD)),
    ("HUNG_MAJORITY", "is_automatic"): Day(then_waits(majority_hangs, _HELD), policy=MANUAL),
    ("HUNG_MAJORITY", "has_restarts_left"): Day(
        then_waits(majority_hangs_at_every_boot, messages.HUNG_AT_EVERY_BOOT)
    ),
    ("HUNG_MAJORITY", "verdicts_have_lasted"): Day(isolated(checks_fail_briefly)),
    ("memory", "failed_in_this_boot"): Day(isolated(checks_are_of_the_previous_boot)),
    ("memory", "failed_since_last_seen"): Day(isolated(checks_have_always_failed)),
    ("memory", "is_silent"): Day(isolated(checks_fail_while_pcsd_answers)),
    ("memory", "is_another_boot"): Day(then_nothing(ec2_hides_the_restart)),
    ("UNSTARTABLE", "needs_quorum"): Day(
        then_waits(cannot_start, messages.REPLACEMENT_NEEDS_QUORUM),
        settings={"ignores_quorum": True},
    ),
    ("UNSTARTABLE", "is_only_absentee"): Day(
        then_waits(two_cannot_start, messages.REPLACEMENT_NEEDS_MEMBERS), 5
    ),
    ("UNSTARTABLE", "has_plain_quorum"): Day(
        then_waits(cannot_start, messages.REPAIR_UNSUPPORTED), settings=EXOTIC
    ),
    ("UNSTARTABLE", "leaves_current_copy"): Day(
        primary_returns_late, 2, promotable=True, settings={"promotes": False}
    ),
    ("UNSTARTABLE", "has_spare"): Day(
        then_waits(cannot_start_without_a_spare, messages.SPARE_AWAITED)
    ),
    ("UNSTARTABLE", "has_no_former_member"): Day(
        then_waits(another_cannot_start, messages.FORMER_MEMBER_EXISTS)
    ),
    ("UNSTARTABLE", "has_waited"): Day(then_whole(cannot_start, _REPLACED)),
    ("RETIRED", "mark_has_aged"): Day(capacity_returns_at_last),
    ("BRAKES", "is_managed"): Day(then_nothing(cannot_start_in_maintenance)),
    ("BRAKES", "is_automatic"): Day(then_nothing(cannot_start), policy=MANUAL),
    ("memory", "never_left"): Day(then_waits(removed_member_returns, messages.SUCCESSOR_POSSIBLE)),
    ("memory", "should_run"): Day(then_nothing(owner_stops_one)),
    ("memory", "was_promoted_here"): Day(then_waits(majority_ends, _BEHIND), promotable=True),
    ("memory", "was_idle"): Day(then_waits(primary_moves_unnoticed, _BEHIND), promotable=True),
    ("rules", "was_retired_by_ec2"): Day(then_nothing(owner_stops_one)),
}
