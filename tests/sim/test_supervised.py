"""The real supervisors amid faults and planned work; and what goes wrong without each hold."""

from dataclasses import replace

import pytest

from muster_common.safety import holds
from muster_common.safety.activity import Kind
from muster_common.safety.holds import Action
from muster_sim.supervised.cib import Member
from muster_sim.supervised.life import live, new_life
from muster_sim.supervised.world import TOKEN
from muster_supervisor import own_fence, rules


def play(script, size=3):
    """Node a runs both services, and b is the DC."""

    def run(life):
        life.world.cib.dc, life.patience = "b", 400
        script(life, *life.nodes)

    with new_life(size=size) as life:
        return life.play(run), "\n".join(life.world.transcript)


def confine_database(life, node):
    """Leave a node with a service and without a successor, so that its hang lasts."""
    for other in life.nodes:
        if other is not node:
            life.world.set_location(f"db-{other.name}", "data", other.name, "-INFINITY")
    life.clock.sleep(10)


def hang_in_maintenance(life, a, _b, _c):
    life.maintain(a, 100)
    life.hang(a, kind="suspended")


def retry_becomes_due_beside_a_hung_holder(life, a, b, c):
    confine_database(life, c)
    life.hang_scheduler(b, 100)
    life.refuse_starts(a, 60)
    life.clock.sleep(40)
    life.hang(c, kind="stuck")
    life.clock.sleep(100)


def drill_beside_a_hung_node(life, _a, b, c):
    confine_database(life, c)
    life.hang(c, kind="stuck")
    life.clock.sleep(50)
    life.planner.start("drill", b)
    life.clock.sleep(30)
    c.hang = ""


def overlap(first, second, pause=4):
    def script(life, a, _b, c):
        life.planner.start(first, c)
        life.clock.sleep(pause)
        life.planner.start(second, a)
        life.clock.sleep(1)

    script.__name__ = f"{second}_during_{first}"
    return script


def roll_in_maintenance(life, a, _b, _c):
    life.maintain(a, 60)
    life.planner.start("roll", a)


def roll_beside_a_hung_node(life, a, _b, c):
    confine_database(life, c)
    life.hang(c, kind="stuck")
    life.clock.sleep(50)
    life.planner.start("roll", a)
    life.clock.sleep(45)
    c.hang = ""


def disk_stalls_in_maintenance(life, a, _b, c):
    life.maintain(a, 60)
    life.stall_disk(c, mount="/")


def fence_test_while_a_node_is_down(life, a, b, c):
    life.planner.start("drill", a)
    life.clock.sleep(20)
    life.world.chance.choice = lambda among: b if b in among else among[0]
    life.crash_node(c)


@pytest.mark.parametrize(
    ("script", "action", "kind", "violation"),
    [
        (hang_in_maintenance, Action.RESTART_STACK, Kind.MAINTENANCE, "in maintenance"),
        (retry_becomes_due_beside_a_hung_holder, Action.RETRY, Kind.HANG, "gets an action"),
        (drill_beside_a_hung_node, Action.DRILL_KILL, Kind.HANG, "beside a hung node"),
        (overlap("roll", "drill"), Action.DRILL, Kind.ROLL, "overlaps"),
        (overlap("drill", "apply"), Action.APPLY, Kind.DRILL, "overlaps"),
        (overlap("drill", "reboot"), Action.DRAIN, Kind.DRILL, "overlaps"),
        (overlap("reboot", "apply", 1), Action.REBOOT, Kind.APPLY, "overlaps"),
        (roll_in_maintenance, Action.TAKE_OVER, Kind.MAINTENANCE, "overlaps"),
        (roll_beside_a_hung_node, Action.TAKE_OVER, Kind.HANG, "hangs"),
        (disk_stalls_in_maintenance, Action.GIVE_UP_DISK, Kind.MAINTENANCE, "in maintenance"),
        (fence_test_while_a_node_is_down, Action.FENCE_TEST, Kind.OFFLINE, "is down"),
    ],
)
def test_scenario_fails_only_without_its_hold(monkeypatch, script, action, kind, violation):
    problem, transcript = play(script)
    assert not problem, transcript
    monkeypatch.setitem(holds.TABLE, action, tuple(k for k in holds.TABLE[action] if k is not kind))
    problem, transcript = play(script)
    assert violation in problem, transcript


def test_repair_that_waits_for_a_mark_is_a_violation(monkeypatch):
    monkeypatch.setitem(holds.TABLE, Action.RETRY, (Kind.APPLY,))
    assert play(lambda life, a, *_: life.refuse_starts(a, 35))[0] == "no recovery"


def test_address_leaves_the_new_holder_after_a_takeover():
    def script(life, a, b, _c):
        life.drop_address(b)
        life.planner.start("roll", a)
        life.clock.sleep(1)

    problem, transcript = play(script)
    assert not problem, transcript
    assert "b: --create muster-unreachable-web" in transcript


def test_ban_of_an_unreachable_address_outlasts_maintenance():
    def script(life, a, _b, _c):
        life.world.set_location("preference", "web", "a", "500")
        life.drop_address(a)
        life.clock.wait(lambda: life.world.server("web"))
        life.maintain(a, 30)

    problem, transcript = play(script)
    assert not problem, transcript
    assert "--delete" not in transcript


def test_failure_that_expires_during_a_slow_start_is_recovered():
    def script(life, a, _b, _c):
        life.world.cib.failure_timeout, life.world.slow_start = 30, 60
        a.running.discard("site")
        life.clock.sleep(15)
        a.running.discard("db")

    problem, transcript = play(script)
    assert not problem, transcript
    assert "--refresh db on a" in transcript


@pytest.mark.parametrize("fault", ["hang", "stall"])
def test_dc_is_recovered_although_its_successor_cannot_join_it(fault):
    def script(life, a, b, c):
        life.world.cib.dc = "a"
        for group in ("web", "data"):
            life.world.set_location(f"{group}-c", group, c.name, "-INFINITY")
        life.crash_node(b)
        life.clock.sleep(35)
        life.hang(a, kind="stuck") if fault == "hang" else life.stall_disk(a, mount="/")

    problem, transcript = play(script)
    assert not problem, transcript


@pytest.mark.parametrize(("size", "delay"), [(3, 0), (2, 30)], ids=["before", "after its verdict"])
def test_hung_holder_is_not_given_up_for_a_node_whose_disk_stalls(size, delay):
    def script(life, a, b, *others):
        for other in others:
            life.world.cib.dc = other.name
            life.stand_by(other, 150)
        life.hang(a, kind="stuck")
        life.clock.sleep(delay)
        life.stall_disk(b, mount="/")
        life.clock.sleep(120)

    problem, transcript = play(script, size)
    assert not problem, transcript


def interruptions(script, size=3):
    """Return what has stopped a service or a machine, from the first fault to the recovery."""
    problem, transcript = play(script, size)
    assert not problem, transcript
    words = ("Pacemaker: stop", "Pacemaker fences", "is off")
    return [line[8:] for line in transcript.splitlines() if any(word in line for word in words)]


def memory_returns_after(*seconds):
    def script(life, *nodes):
        for node, time in zip(nodes, seconds, strict=True):
            life.fill_memory(node, time)

    return script


@pytest.mark.parametrize(
    "fault",
    [
        lambda life, a, *_: life.hang_all(a, 200, "suspended"),
        lambda life, a, *_: life.stall_all_disks(a, 100),
        lambda life, a, *_: life.hide_all_addresses(a, 200),
        lambda life, *nodes: [life.fill_memory(node, 120) for node in nodes],
    ],
    ids=["suspended", "stalled disks", "hidden address", "full /dev/shm"],
)
def test_fault_of_all_nodes_interrupts_no_service(fault):
    assert interruptions(fault) == []


def test_pair_without_shared_memory_interrupts_no_service():
    assert interruptions(memory_returns_after(100, 105), size=2) == []


def test_hang_of_all_nodes_costs_at_most_one_failover():
    seen = interruptions(lambda life, a, *_: life.hang_all(a, 200, "stuck"))
    assert seen in ([], ["Pacemaker fences a", "a is off"])


def test_holder_that_has_memory_first_waits_for_quorum(monkeypatch):
    script = memory_returns_after(30, 200, 200)
    assert interruptions(script) == []
    monkeypatch.setattr(rules, "_awaits_quorum", lambda *_: False)
    assert "Pacemaker: stop db on a" in interruptions(script)


def test_vote_of_a_peer_that_is_about_to_end_does_not_start_the_holder(monkeypatch):
    def script(life, a, b, c):
        life.fill_memory(a, 10)
        life.fill_memory(c, 200)
        b.hang = "stuck"
        life.clock.sleep(40)
        life.fill_memory(b, 160)

    assert interruptions(script) == []
    monkeypatch.setattr(rules, "QUORUM_HOLDS", 0.0)
    assert interruptions(script) != []


def test_holder_that_leaves_before_it_has_joined_again_is_no_second_writer(monkeypatch):
    awaits = rules._awaits_quorum  # without the peers' signals, it stays pending for a minute
    monkeypatch.setattr(
        rules, "_awaits_quorum", lambda memory, seen: awaits(memory, replace(seen, signals={}))
    )

    def script(life, a, b, c):
        world = life.world
        memory_returns_after(30, 60, 60)(life, a, b, c)
        life.clock.sleep(65)
        life.clock.wait(lambda: world.is_ready(b) and world.is_ready(c), 50)
        assert (a.ended, world.cib.members["a"].state) == ("error", "pending")
        life.referee.reboots = lambda _: None
        world.leave_ring(a)
        life.clock.sleep(TOKEN - 1)
        world.cib.members["a"] = Member()  # Pacemaker does not fence a pending node that leaves

    assert interruptions(script) == ["a is off"]


def test_second_shortage_after_the_recovery_interrupts_no_service():
    def script(life, *nodes):
        for _ in range(2):
            memory_returns_after(30, 60, 60)(life, *nodes)
            life.clock.sleep(200)

    assert interruptions(script) == []


def test_holder_that_has_memory_last_costs_one_failover():
    assert interruptions(memory_returns_after(300, 30, 30)) == ["Pacemaker fences a", "a is off"]


def test_exit_status_alone_would_reboot_all_nodes(monkeypatch):
    monkeypatch.setattr(own_fence, "is_ruled_out", lambda *_: False)
    assert "rebooted without a fence" in play(memory_returns_after(60, 60, 60))[0]


def test_fenced_node_goes_at_once_while_all_lack_memory():
    def script(life, a, *others):
        for node in others:
            life.fill_memory(node, 60)
        a.lacks_memory = True
        life.world.end_stack(a, "fenced")
        life.referee.require(life.clock.wait(lambda: not a.is_up, 2), "a still runs")

    assert interruptions(script)[0] == "a is off"


# `make sim SCENARIO=supervised` runs more.
@pytest.mark.parametrize("seed", range(4))
def test_life_has_no_violation(seed):
    assert live(seed).problem == ""
