"""Planned stops reset nobody, and disarm nobody whom the others could assume to have reset."""

import pytest

from muster_common.errors import AgentError
from muster_common.messages.cloud import fallback as messages
from muster_common.pacemaker import fallback
from muster_common.pacemaker.attributes import STOPPING, UNARMED
from watchdog_node import conf


def state(node):
    """Return whether the node is armed, and whether it has a record."""
    return node.device.deadline is not None, fallback.record(node.cib, 1) is not None


def announce(node, *members):
    for each in members:
        node.set_transient(each, STOPPING, "1")


def fails(call, message):
    with pytest.raises(AgentError) as failed:
        call()
    assert failed.value.code == message.code
    return failed.value.problem


def reconcile_for_now(node):
    fails(node.promise.reconcile, messages.RECORD_AWAITS_MAJORITY)


def seconds_before_stop(node):
    began = node.now
    node.promise.before_stop()
    return node.now - began


# --- a member whose peers stop


def test_member_stays_armed_while_a_majority_stays(armed):
    announce(armed, 2)
    armed.promise.reconcile()
    assert state(armed) == (True, True)


@pytest.mark.parametrize("is_stopping", [False, True], ids=["serving", "in a slow stop"])
def test_member_outlives_the_stop_of_its_majority(armed, is_stopping):
    if is_stopping:
        armed.promise.before_stop()
        armed.is_active = False
    announce(armed, 2, 3)
    reconcile_for_now(armed)
    assert UNARMED in fallback.transient(armed.cib, 1)
    armed.corosync.form(1)
    armed.sleep(990)
    assert (state(armed), armed.reset_at) == ((False, False), None)


def test_member_that_is_cut_off_during_its_withdrawal_resets(armed):
    announce(armed, 2, 3)
    armed.on_call = lambda argv: argv[0] == "crm_attribute" and armed.corosync.form(1)
    reconcile_for_now(armed)
    assert UNARMED not in fallback.transient(armed.cib, 1)
    armed.sleep(20)
    assert armed.reset_at is not None


def test_member_arms_again_when_a_majority_is_back(armed):
    announce(armed, 2, 3)
    reconcile_for_now(armed)
    armed.set_transient(2, STOPPING, None)
    armed.promise.reconcile()
    assert (state(armed), fallback.transient(armed.cib, 1)) == ((True, True), {})


def test_member_makes_no_promise_if_stops_begin_while_it_arms(node):
    node.events[node.now] = lambda: announce(node, 2, 3)
    reconcile_for_now(node)
    assert (state(node), node.files.read_promise()) == ((False, False), None)


# --- the member that stops


def test_single_stop_stays_armed_and_waits_for_nobody(armed):
    assert seconds_before_stop(armed) < 3
    assert state(armed) == (True, True)


def test_stop_that_ends_the_majority_waits_for_the_confirmation(armed):
    armed.corosync.with_pacemaker = {1, 2}
    armed.events[armed.now + 20] = lambda: armed.set_transient(2, UNARMED, "stopping")
    assert 20 <= seconds_before_stop(armed) < 22
    assert state(armed) == (False, False)


def test_stop_of_a_disarmed_member_wakes_the_other_feeders(armed):
    armed.managed, armed.corosync.with_pacemaker = "false", {1, 2}
    armed.events[armed.now + 20] = lambda: armed.set_transient(2, UNARMED, "stopping")
    armed.promise.before_stop()
    assert sum(STOPPING in fallback.transient(cib, 1) for cib in armed.saved) == 1


def test_stop_notices_a_simultaneous_one_and_gives_up_on_a_silent_member(armed):
    armed.events[armed.now + 1] = lambda: announce(armed, 2)
    armed.set_transient(2, UNARMED, "stopping")
    assert fails(armed.promise.before_stop, messages.MEMBERS_STILL_ARMED).params["nodes"] == "n3"


def test_stop_waits_for_an_armed_member_that_is_shutting_down(armed):
    armed.corosync.with_pacemaker = {1, 2}
    armed.set_transient(2, "shutdown", "1798000000")
    armed.events[armed.now + 50] = lambda: armed.corosync.with_pacemaker.remove(2)
    assert 50 <= seconds_before_stop(armed) < 52


def test_stop_in_a_minority_neither_waits_nor_disarms(armed):
    armed.corosync.with_pacemaker = {1}
    assert seconds_before_stop(armed) == 0
    assert state(armed) == (True, True)


def test_stop_in_a_pair_waits_for_nobody(armed):
    armed.configure(conf(2, quorum="two_node: 1"))
    armed.corosync.form(1, 2)
    armed.promise.reconcile()
    armed.set_transient(2, UNARMED, "a pair")
    assert seconds_before_stop(armed) < 1


def test_stop_runs_no_tool_once_the_fallback_is_off(node):
    node.corosync.with_feeder = {1}  # the hook's own connection
    node.promise.before_stop()
    assert node.calls == []


def test_earlier_stop_does_not_make_a_crash_look_planned(armed):
    armed.promise.before_stop()
    armed.is_active = False
    announce(armed, 2)
    reconcile_for_now(armed)
    armed.promise.after_stop(succeeded=True)
    armed.set_transient(2, STOPPING, None)
    armed.promise.before_start()
    armed.is_active = True
    armed.promise.reconcile()
    assert STOPPING not in fallback.transient(armed.cib, 1)
    fails(lambda: armed.promise.after_stop(succeeded=True), messages.STOP_STILL_ARMED)
