"""How schedules are drawn, stored and shortened, and what becomes of a step that fails."""

import itertools
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from fake_ec2.ports import MachineError
from muster_chaos import holds, runner
from muster_chaos.actions import ACTIONS, Action
from muster_chaos.campaign import REBOOTS, is_spent
from muster_chaos.checker import ChaosError, Event, Violation
from muster_chaos.runner import Run
from muster_chaos.schedules import Setup, Step, draw, dumps, loads, select, shorten
from muster_chaos.target import RefusedError, Target, judge_exit

DATABASE = Setup("postgresql")
SETUPS = [Setup(name, fallback) for name in ("unit", "postgresql") for fallback in (False, True)]
TWO_TIERS = Setup("two-tiers")
SETUPS += [Setup("mariadb"), Setup("postgresql", archive=True), TWO_TIERS]


def rounds(seed, count=100, setup=DATABASE, **selection):
    drawn = draw(seed, select(setup, **selection), with_losses=setup.holds_stops)
    return list(itertools.islice(drawn, count))


def names(*schedule):
    return {step.action for steps in schedule for step in steps}


def kinds(*schedule):
    return {ACTIONS[name].kind for name in names(*schedule)}


def test_a_seed_determines_its_schedule():
    assert rounds(1) == rounds(1, 200)[:100] != rounds(2)


def test_a_stored_schedule_is_the_same():
    assert loads(dumps(SETUPS[1], rounds(1))) == (SETUPS[1], rounds(1))


def test_every_action_is_drawn_except_sabotage():
    drawn = names(*(steps for setup in SETUPS for steps in rounds(1, setup=setup)))
    assert ACTIONS.keys() - drawn == {"force-feeding"}


def test_work_runs_alone_and_during_faults():
    assert all({"work"} in map(kinds, rounds(seed, 4)) for seed in range(20))
    pairs = (pair for steps in rounds(1) for pair in itertools.pairwise(steps))
    assert any(b.at < a.at + a.seconds and kinds([a, b]) > {"work"} for a, b in pairs)


def test_no_round_asks_for_the_impossible():
    destroying = {"terminate", "power-cut-newcomer", "roll"}
    for steps in rounds(1, 1000):
        assert sum(step.action in destroying for step in steps) <= 1
        assert len(names(steps) & {"maintenance", "pcs-stop", "systemctl-reboot", "reboot"}) <= 1
        if any(step.lasting for step in steps):
            assert names(steps[1:]) <= {"kill-service"}
    assert not destroying & set(select(Setup("unit", fallback=True)))


def test_each_round_with_held_stops_has_a_loss_and_destroys_no_copy():
    schedule = rounds(3, 400, TWO_TIERS)
    assert sum(any(map(holds.is_loss, names(steps))) for steps in schedule) > 0.9 * len(schedule)
    assert not kinds(*schedule) & {"termination", "held", "drill"}
    assert not names(*schedule) & {"roll", "lose-wal", "power-cut-newcomer"}
    for pair in ({"reboot", "power-cut"}, {"move", "power-cut"}, {"hang", "partition"}):
        assert any(pair <= names(steps) for steps in rounds(3, 4000, TWO_TIERS))


@pytest.mark.parametrize(
    ("name", "reach"),
    [
        *(("reboot", "none"), ("move", "none"), ("freeze-musterd", "none")),
        *(("power-cut", "node"), ("standby", "node"), ("cut-api", "node")),
        *(("aws-down", "all"), ("maintenance", "all"), ("stall-root-standbys", "all")),
    ],
)
def test_an_action_excuses_only_the_nodes_that_it_affects(name, reach):
    assert holds.find_reach(name) == reach


def test_stops_are_held_during_the_steps_and_land_in_turn_with_live_nodes_last(monkeypatch):
    states = {"i-live": "stopping", "i-dead": "stopping", "i-fine": "running"}
    log, seen = [], Mock(members={"i-live", "i-fine"})

    def find(name):
        return SimpleNamespace(instance_id=name, state=states[name])

    def land(name):
        log.append(f"land {name}")
        states[name] = "running"
        seen.members.add(name)

    seen.lab = Mock(node=find, nodes=lambda: [*map(find, states)], land_stops=land)
    seen.lab.hold_stops = lambda name: log.append(f"hold {name}")
    monkeypatch.setitem(ACTIONS, "move", Action("work", lambda _: log.append("step")))
    monkeypatch.setattr(Run, "node", Mock())
    monkeypatch.setattr(runner, "DETECTION", 0)
    commits = Mock(acknowledged=lambda: [SimpleNamespace(at=float("inf"))])
    Run(Mock(), seen, commits, None)._perform_held([Step("move")], 0)
    landings = ["land i-fine", "land i-dead", "land i-live"]
    assert log == [*(f"hold {name}" for name in states), "step", *landings]


def test_pcs_writes_no_old_configuration_during_the_restore_of_a_disk():
    writers = {"pcs-commands", "pcs-across-failover"}
    schedule = rounds(1, setup=Setup("mariadb"), only=[*writers, "restore-disk", "move", "hang"])
    restores = [steps for steps in schedule if "restore-disk" in names(steps)]
    assert names(*restores) == {"restore-disk", "move", "hang"}


@pytest.mark.parametrize(
    ("name", "stage"),
    [
        ("power-cut", "joined"),
        ("power-cut-held", "joined"),
        ("isolate", "initialized"),
        ("fill-root", "initialized"),
    ],
)
def test_a_new_instance_is_spared_only_until_it_can_survive_the_fault(name, stage):
    lab, seen = Mock(), SimpleNamespace(joined=set(), initialized=set())
    target = Target(lab, Mock(), seen, SimpleNamespace(instance_id="i-new"), 10)
    with pytest.raises(RefusedError):
        ACTIONS[name].begin(target)
    assert {call[0] for call in lab.mock_calls} <= {"hold_stops", "land_stops"}
    getattr(seen, stage).add("i-new")
    ACTIONS[name].begin(target)
    assert {call[0] for call in lab.mock_calls} - {"hold_stops", "land_stops"}


def test_kinds_and_actions_can_be_selected():
    schedule = rounds(1, only=["disk", "move"], without=["fill-root"])
    assert kinds(*schedule) == {"disk", "work"}
    assert not names(*schedule) & {"fill-root", "standby"}


@pytest.mark.parametrize("only", ["disks", "fallback"])
def test_a_useless_selection_is_refused(only):
    with pytest.raises(ValueError, match="--list"):
        select(DATABASE, [only])


def test_shortening_leaves_the_steps_that_are_needed():
    schedule = rounds(1, 10)
    needed = [schedule[2][-1], schedule[7][0]]
    *_, shortest = shorten(schedule, lambda less: {*needed} <= {*itertools.chain(*less)})
    assert shortest == [[step] for step in needed]


def test_shortening_yields_nothing_that_passes():
    assert list(shorten(rounds(1, 3), lambda _: False)) == []


def test_a_run_changes_its_cluster_only_when_it_must():
    reboots = [Event(0, "reboot", node) for node in "ab" * REBOOTS]
    assert not is_spent([Violation("false-health", 0, "")], reboots[2:])
    assert is_spent([], reboots[1:])
    assert is_spent([Violation("lost-write", 0, "")], [])


def perform(monkeypatch, effect):
    monkeypatch.setitem(ACTIONS, "move", Action("work", Mock(side_effect=effect)))
    monkeypatch.setattr(Run, "node", Mock())
    seen = Mock()
    Run(Mock(), seen, Mock(), None).perform([Step("move")], 0)
    return [call.args[0] for call in seen.note.call_args_list]


@pytest.mark.parametrize(
    "effect", [lambda _: judge_exit(1, "no quorum"), MachineError("it is not running")]
)
def test_a_refusal_is_recorded(monkeypatch, effect):
    assert perform(monkeypatch, effect) == ["begin", "refused"]


@pytest.mark.parametrize(
    "effect",
    [
        KeyError(),
        MachineError("cannot reach lab"),
        lambda _: judge_exit(127, "sh: 1: x: not found"),
    ],
)
def test_a_broken_action_ends_the_run(monkeypatch, effect):
    with pytest.raises((KeyError, MachineError, ChaosError)):
        perform(monkeypatch, effect)


@pytest.mark.parametrize("name", [name for name, each in ACTIONS.items() if each.kind == "common"])
def test_common_fault_reaches_its_nodes_and_spares_one_that_is_down(name):
    nodes = {
        key: SimpleNamespace(instance_id=key, hostname=key, state="running", machine=machine)
        for key, machine in (("i-holder", "up"), ("i-other", "up"), ("i-off", "down"))
    }
    lab = Mock(nodes=nodes.values, node=nodes.get)
    lab.run.return_value = SimpleNamespace(returncode=0, stdout="", stderr="")
    target = Target(lab, Mock(), Mock(initialized=nodes), nodes["i-holder"], 10)
    for effect in filter(None, (ACTIONS[name].begin, ACTIONS[name].end)):
        lab.reset_mock()
        effect(target)
        reached = {key for key in nodes if key in str(lab.mock_calls)}
        assert reached - {"i-off"} == {"i-other", *(["i-holder"] if name.endswith("-all") else [])}
