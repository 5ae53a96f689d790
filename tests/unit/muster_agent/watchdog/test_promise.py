"""A record in the CIB is never false: when a node arms, disarms, and may start Pacemaker."""

import errno

import pytest

from muster_agent.watchdog import boot
from muster_common.errors import AgentError
from muster_common.messages.cloud import fallback as messages
from muster_common.pacemaker import fallback
from watchdog_node import conf, put


def record(node, of=1):
    terms = fallback.record(node.cib, of)
    return terms and fallback.format_terms(terms)


def is_armed(node):
    return node.device.deadline is not None


def refusal(call):
    with pytest.raises(AgentError) as failed:
        call()
    return failed.value.code


def stop(node, *, succeeded=True):
    node.promise.before_stop()
    node.promise.after_stop(succeeded=succeeded)


def test_record_changes_only_while_the_node_is_armed(node):
    seen = []
    node.on_call = lambda argv: argv[0] == "crm_attribute" and seen.append(is_armed(node))
    assert node.promise.reconcile()
    assert record(node) == "16:1,2,3"
    put(node.cib, "configuration/rsc_defaults/meta_attributes", "muster-fallback", None)
    assert not node.promise.reconcile()
    assert set(seen) == {True}
    assert (record(node), is_armed(node), node.files.read_promise()) == (None, False, None)
    assert node.saved[-1].get("admin_epoch") == "1"


def test_settled_node_changes_nothing(armed):
    armed.calls.clear()
    armed.promise.reconcile()
    assert [each[:2] for each in armed.calls] == [("systemctl", "--quiet"), ("cibadmin", "--query")]


def test_busy_device_makes_no_promise_and_says_why(node):
    node.device.error = OSError(errno.EBUSY, "busy")
    assert refusal(node.promise.reconcile) == messages.DEVICE_UNUSABLE.code
    assert (record(node), node.files.read_promise(), node.files.read_terms()) == (None, None, None)
    assert fallback.transient(node.cib, 1) == {"muster-unarmed": "busy"}


def test_stopping_pacemaker_makes_no_promise(node):
    node.is_active = False
    node.promise.reconcile()
    assert not is_armed(node)


@pytest.mark.parametrize(
    "pause",
    [
        lambda node: node.configure(conf(2, quorum="two_node: 1")),
        lambda node: node.set_property("maintenance-mode", "true"),
        lambda node: node.set_property("no-quorum-policy", "ignore"),
    ],
    ids=["two members", "maintenance", "ignore"],
)
def test_obstacle_disarms_without_a_reset(armed, pause):
    pause(armed)
    assert armed.promise.reconcile()
    armed.corosync.form(1)
    armed.sleep(20)
    assert (record(armed), armed.reset_at) == (None, None)


@pytest.mark.parametrize(
    ("text", "terms"), [(conf(token=10_000), "46:1,2,3"), (conf(4), "16:1,2,3,4")]
)
def test_terms_follow_corosync_conf(armed, text, terms):
    armed.configure(text)
    armed.promise.reconcile()
    assert record(armed) == armed.files.read_report().armed == terms


@pytest.mark.parametrize("quorate", [False, True], ids=["cut", "forced quorum"])
def test_minority_cannot_withdraw(armed, quorate):
    armed.set_property("maintenance-mode", "true")
    armed.corosync.form(1, quorate=quorate)
    assert refusal(armed.promise.reconcile) == messages.RECORD_AWAITS_MAJORITY.code
    assert is_armed(armed)


def test_members_without_pacemaker_are_no_majority(armed):
    armed.set_property("maintenance-mode", "true")
    for each in armed.cib.findall("status/node_state")[1:]:
        each.set("crmd", "offline")
    assert refusal(armed.promise.reconcile) == messages.RECORD_AWAITS_MAJORITY.code


def test_members_that_the_cib_still_lists_are_no_majority(armed):
    armed.set_property("maintenance-mode", "true")
    armed.corosync.with_pacemaker = {1}
    assert refusal(armed.promise.reconcile) == messages.RECORD_AWAITS_MAJORITY.code


def test_new_ring_during_the_withdrawal_keeps_the_node_armed(armed):
    armed.set_property("maintenance-mode", "true")
    armed.on_call = lambda argv: argv[0] == "crm_attribute" and armed.corosync.form(1, 2)
    assert refusal(armed.promise.reconcile) == messages.RECORD_AWAITS_MAJORITY.code
    assert is_armed(armed)
    assert armed.files.read_promise() is not None


def test_withdrawal_outranks_a_simultaneous_one(armed):
    armed.set_property("maintenance-mode", "true")
    armed.on_call = lambda argv: "--delete" in argv and armed.cib.set("admin_epoch", "1")
    armed.promise.reconcile()
    assert armed.cib.get("admin_epoch") == "2"


def test_record_of_a_peer_without_a_feeder_is_removed(armed):
    for peer in (2, 3):
        armed.set_record(peer, "16:1,2,3")
    armed.corosync.with_feeder = {1, 2}
    armed.promise.reconcile()
    assert (record(armed, 2), record(armed, 3)) == ("16:1,2,3", None)


def test_record_of_an_absent_peer_stays(armed):
    armed.set_record(3, "16:1,2,3")
    armed.corosync.with_feeder = {1, 2}
    armed.corosync.form(1, 2)
    armed.promise.reconcile()
    assert record(armed, 3) == "16:1,2,3"


# --- Pacemaker's stop and start


def test_clean_stop_disarms_and_the_next_start_arms(armed):
    stop(armed)
    assert (is_armed(armed), record(armed), armed.files.in_use.exists()) == (
        *(False, "16:1,2,3", False),
    )
    armed.promise.before_start()
    assert is_armed(armed)


def test_stop_with_an_unmanaged_resource_withdraws_the_record(armed):
    armed.managed = "false"
    stop(armed)
    assert (is_armed(armed), record(armed)) == (False, None)


@pytest.mark.parametrize(
    ("managed", "old", "new"),
    [
        ("false", '<node name="n1"/>', '<node name="n2"/>'),
        ("false", '<node name="n1"/>', ""),
        ("false", "ocf:heartbeat:Dummy", "stonith:fence_muster"),
        ("true", 'type="member"', 'type="member" maintenance="true"'),
    ],
    ids=["elsewhere", "stopped", "fence device", "node in maintenance"],
)
def test_stop_that_may_abandon_a_resource_withdraws_the_record(armed, managed, old, new):
    armed.managed, armed.status = managed, armed.status.replace(old, new)
    abandon(armed)
    assert (is_armed(armed), record(armed)) == (False, None)


def crash(node):
    node.promise.after_stop(succeeded=True)  # pacemakerd exits with 0 when Corosync has gone


def fail(node):
    stop(node, succeeded=False)


def abandon(node):
    node.journal = "error: 1 resource was active at shutdown\n"
    stop(node)


def lose_controller(node):
    node.journal = "warning: pacemaker-controld[7] terminated with signal 9 (Killed)\n"
    stop(node)


def stop_unmanaged_in_a_minority(node):
    node.managed = "false"
    node.corosync.form(1)
    node.device.deadline = None  # keeps the clock running past the reset
    stop(node)


def stop_before_the_probes_after_a_crash(node):
    node.promise.before_start()
    node.online = "false"
    node.cib.find("status/node_state").set("join", "down")
    stop(node)


@pytest.mark.parametrize(
    "end",
    [
        *(crash, fail, abandon, lose_controller),
        *(stop_unmanaged_in_a_minority, stop_before_the_probes_after_a_crash),
    ],
)
def test_node_that_may_run_resources_stays_armed(armed, end):
    assert refusal(lambda: end(armed)) == messages.STOP_STILL_ARMED.code
    assert armed.files.read_terms() is not None


def test_node_that_never_had_quorum_disarms_after_any_end(armed):
    stop(armed)
    armed.corosync.form(1)
    armed.promise.before_start()
    armed.promise.after_stop(succeeded=False)
    assert not is_armed(armed)


def test_promised_node_starts_only_armed_or_released(armed):
    stop(armed)
    armed.device.error = OSError(errno.ENOENT, "missing")
    assert refusal(armed.promise.before_start) == messages.START_UNARMED.code
    armed.promise.release()
    armed.promise.before_start()
    with pytest.raises(AgentError):
        armed.promise.reconcile()
    assert record(armed) is None


def test_start_waits_until_the_feeder_watches_corosync(armed):
    stop(armed)
    armed.corosync.ring = None
    assert refusal(armed.promise.before_start) == messages.START_UNARMED.code


def test_survivor_of_a_removed_majority_starts_unarmed(armed):
    stop(armed)
    armed.configure(conf(1))
    armed.corosync.form(1, quorate=True)
    armed.promise.before_start()
    armed.promise.reconcile()
    assert (is_armed(armed), record(armed)) == (False, None)


def test_damaged_promise_is_not_taken_for_none(armed):
    armed.files.promise.write_text("")
    with pytest.raises(ValueError, match="node ids"):
        armed.promise.before_start()


def test_promise_to_another_cluster_does_not_bind(armed):
    armed.configure(conf(uuid="u2"))
    assert armed.files.read_promise() is None


# --- the return after a reset


def boot_with(node, *states):
    """Return the seconds that the boot waits, and the answers of EC2 that it has not read."""
    node.files.terms.unlink(missing_ok=True)
    left, began = list(states), node.now
    boot.await_fence(node.files, lambda: left.pop(0))
    return node.now - began, left


@pytest.mark.parametrize("state", ["running", ""])
def test_reset_node_outwaits_its_fence(armed, state):
    assert boot_with(armed, state) == (pytest.approx(41.6), [])
    assert boot_with(armed) == (0, [])


def test_reset_node_stays_out_while_ec2_is_stopping_it(armed):
    assert boot_with(armed, "stopping", "stopping", "", "running", "unread")[1] == ["unread"]


def test_cleanly_stopped_node_does_not_wait(armed):
    stop(armed)
    assert boot_with(armed) == (0, [])


def test_restart_of_the_feeder_does_not_wait(armed):
    began = armed.now
    boot.await_fence(armed.files, lambda: "stopping")
    assert armed.now == began
