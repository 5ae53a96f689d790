"""Launches that must not complete, and launches that keep failing."""

from dataclasses import replace

import pytest
from tests.unit.musterd.lifecycle.test_scaling import (
    BEHIND,
    CURRENT,
    DOWN,
    GOING,
    LAUNCHING,
    LONG,
    NEW,
    PRIMARY,
    ROLL,
    SERVING,
    D,
    acts,
    four,
    read,
    seeing,
    three,
    with_database,
)

from muster_common.messages.cloud import auto_scaling as messages
from muster_common.model.scaling_group import Refresh
from musterd.lifecycle.scaling_rules import LONGEST_PAUSE, Act
from musterd.status.subjects import scaling as status


def held(state, **how):
    """Return the state with every resource disabled or unmanaged."""
    resources = tuple(replace(one, **how) for one in state.cluster.resources)
    placement = replace(state.cluster.placement, resources=resources)
    return seeing(state, resources=resources, placement=placement)


def disabled_database():
    return held(with_database(four(), DOWN, DOWN, DOWN, DOWN), disabled="db-clone")


@pytest.mark.parametrize("refresh", [ROLL, Refresh("Cancelled")], ids=["roll", "cancelled roll"])
@pytest.mark.parametrize(
    "state",
    [
        disabled_database(),
        with_database(four(), CURRENT, CURRENT, CURRENT, CURRENT),
        held(with_database(four(), PRIMARY, CURRENT, CURRENT, DOWN), unmanaged="db-clone"),
        held(with_database(four(), PRIMARY, CURRENT, CURRENT, BEHIND), unmanaged="db-clone"),
    ],
    ids=["disabled", "demoted", "unmanaged and empty", "unmanaged and behind"],
)
def test_node_without_proven_data_neither_displaces_an_old_one_nor_is_given_up(state, refresh):
    assert acts(read(state, *NEW, refresh=refresh, seconds=LONG), D) == {Act.EXTEND}


def test_replacement_of_a_lost_node_completes_beside_a_disabled_database():
    assert acts(read(disabled_database(), *NEW, desired=4), D) == {Act.CONTINUE}


def after_failures(count):
    """The group lacks an instance, and so many launches have failed."""
    state = three()
    for _ in range(count):
        state = read(read(state, *NEW, desired=4), *NEW[:3], GOING, desired=4)
        state = read(state, *NEW[:3], desired=4)
    return state


def seconds_until_abandoned(state, **group):
    began = state.now
    while Act.ABANDON not in acts(state, D):
        assert state.now - began < 2 * LONGEST_PAUSE
        state = read(state, *NEW, seconds=300, **{"desired": 4} | group)
    return state.now - began


def test_pause_doubles_with_each_failed_launch_up_to_a_limit():
    times = [seconds_until_abandoned(after_failures(count)) for count in (0, 1, 2, 3, 20)]
    assert times == [900, 1200, 1500, 2100, 900 + LONGEST_PAUSE]


def test_status_counts_the_failed_launches_until_one_succeeds():
    state = after_failures(3)
    [finding] = (one for one in status.findings(state) if one.code == messages.LAUNCHES_FAIL.code)
    assert finding.params["count"] == "3"
    state = read(read(state, *NEW, desired=4), *[SERVING] * 4, desired=4)
    assert messages.LAUNCHES_FAIL.code not in {one.code for one in status.findings(state)}
    assert seconds_until_abandoned(read(state, *NEW[:3], desired=4)) == 900


def test_surplus_instance_is_given_up_without_a_pause():
    assert seconds_until_abandoned(after_failures(5), desired=3) == 900


def test_launch_that_was_called_off_is_not_counted():
    state = read(read(three(), *NEW, desired=4), *NEW[:3], GOING, desired=3)
    assert messages.LAUNCHES_FAIL.code not in {one.code for one in status.findings(state)}


def test_new_roll_ends_the_pause_and_is_not_cancelled_for_the_old_image():
    state = read(after_failures(5), SERVING, SERVING, SERVING, LAUNCHING, desired=4, seconds=LONG)
    assert acts(state, D) == {Act.EXTEND}
    assert acts(read(state, *NEW, desired=4, refresh=ROLL), D) == {Act.ABANDON}
