"""EC2 carries out no stop. The database fails over, and a lost node's application waits.

Each test ends with every acknowledged write of both services, and fails if the application ever
runs on two nodes. With `-s` it prints the time from the last fault until commits resumed.
"""

import time

import pytest

from application import list_holders
from incidents import MUSTERD, stays
from kinds.databases import TWO_TIERS
from muster_common.messages.cloud.pending_stop import STOP_PENDING
from muster_common.pacemaker.attributes import FENCE_HOLD
from postgresql import CLUSTER, RESOURCE
from repairs import is_quorate, reported
from two_tiers import watched
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TWO_TIERS)]

CONFIRM = "sudo pcs stonith confirm NODE"
SWITCH = f"crm_resource --resource fence-{CLUSTER}"
AGENT = "/usr/lib/ocf/resource.d/muster/postgresql"
PAUSE = "/run/pause-agent"  # the agent writes to this file, and waits until it is gone
AWAIT_RESUMPTION = (
    f"if [ -e {PAUSE} ]; then echo waits > {PAUSE}; while [ -e {PAUSE} ]; do sleep 0.05; done; fi"
)
FAIL_STOPS = "case $1 in demote | stop) exit 1 ;; esac"  # the server keeps running
QUORUM_RETURNS = "This node is within the primary component"


@pytest.fixture
def tiers(cluster, db, commits):
    with watched(cluster, db, commits) as started:
        yield started


def kill(tiers, node):
    """Fail a node's host, and return the time."""
    now = time.time()
    tiers.lab.kill(node.instance_id)
    return now


def cut(tiers, node, direction="both"):
    """Cut a node off from its peers, and return the time."""
    now = time.time()
    tiers.lab.partition(node.instance_id, direction=direction)
    return now


def prepend_to_agent(cluster, node, line):
    """Put a line of shell before the database's agent, until the test ends or the node boots."""
    copy = "/usr/local/sbin/changed-agent"
    cluster.defer(cluster.run, node, f"rm -f {PAUSE}; umount --lazy {AGENT} || true")
    script = f"rm -f {copy}; cat - {AGENT} > {copy}; chmod 755 {copy}; mount --bind {copy} {AGENT}"
    cluster.run(node, script, f"#!/bin/sh\n{line}\n")


# --- the database ---


def test_primary_is_lost_beside_an_application_which_runs_on(tiers):
    lost = tiers.arrange()
    processes = tiers.processes()
    tiers.await_commits(lost, kill(tiers, lost))
    tiers.await_application()
    tiers.await_nothing_shown_on(lost)
    assert tiers.processes() & processes
    tiers.finish(lost)


def test_standby_is_lost_while_the_other_reboots(cluster, tiers):
    primary = tiers.arrange(together=True)
    rebooting, lost = cluster.others(primary)

    def has_left():
        return rebooting.hostname not in cluster.run(primary, "crm_node --partition").split()

    cluster.run(primary, f"muster reboot {rebooting.hostname}")
    cluster.until(has_left, "the node has left for its reboot")
    cut(tiers, rebooting)  # the lab can boot it before Corosync has noticed the other's loss
    killed = kill(tiers, lost)
    cluster.until(lambda: not tiers.is_serving(primary), "the loss of quorum ends the primary")
    tiers.lab.heal()
    cluster.until(lambda: is_quorate(tiers.lab, primary), "the rebooted node restores quorum")
    log = cluster.run(primary, f"journalctl -qu corosync -o short-unix -S @{killed:.6f}")
    returns = [float(line.split()[0]) for line in log.splitlines() if QUORUM_RETURNS in line]
    tiers.await_commits(lost, max(returns, default=killed))
    tiers.finish(lost)


@pytest.mark.parametrize("action", ["demote", "promote"])
def test_candidate_is_lost_during_a_switchover(cluster, tiers, action):
    former = tiers.arrange(together=True)
    lost = cluster.others(former, cluster.dc())[0]
    # Pacemaker begins no action between a crash and its detection, so this one must have begun.
    acting = former if action == "demote" else lost
    cluster.run(acting, f"touch {PAUSE}")
    prepend_to_agent(cluster, acting, f'[ "$1" != {action} ] || {AWAIT_RESUMPTION}')
    move = f"muster move --timeout 30 {RESOURCE} {lost.hostname}"
    cluster.run(former, f"systemd-run --collect --unit=switchover {move}")
    cluster.until(lambda: cluster.run(acting, f"cat {PAUSE}"), f"the agent is asked to {action}")
    killed = kill(tiers, lost)
    cluster.run(former, f"rm -f {PAUSE}")
    cluster.until(lambda: not tiers.is_serving(former), "the primary is demoted", 60)
    tiers.await_commits(lost, killed)
    is_moving = "systemctl is-active switchover || true"
    cluster.until(lambda: cluster.run(former, is_moving) != "active", "the command has ended")
    tiers.finish(lost)


def test_link_of_the_primary_flaps(cluster, tiers):
    flapping = tiers.arrange()
    cut(tiers, flapping, "in")
    tiers.await_stopping(flapping)  # it returns just after its fence has begun
    tiers.lab.heal()
    time.sleep(7)
    cut(tiers, flapping, "out")
    time.sleep(13)
    tiers.lab.heal()
    time.sleep(7)
    last_cut = cut(tiers, flapping, "in")
    time.sleep(10)  # Corosync has noticed it
    tiers.await_commits(flapping, last_cut)
    tiers.lab.heal()
    healed = time.time()
    tiers.await_online(flapping)
    tiers.await_commits(flapping, healed)
    tiers.assert_no_fence_timed_out(*cluster.others(flapping))
    tiers.finish(flapping)


def test_rejoined_node_whose_stop_is_pending_is_not_promoted(cluster, tiers):
    first = tiers.arrange()
    second = tiers.await_commits(first, cut(tiers, first))
    [third] = cluster.others(first, second)
    tiers.lab.heal()
    tiers.await_online(first)
    tiers.await_standbys(second)
    cluster.settle()
    reported(cluster, STOP_PENDING.code, [second, third])
    # The second node's stop is sent even if the first one, which cannot send it, is the fencer.
    assert tiers.await_commits(second, cut(tiers, second)) == third
    started = "select pg_postmaster_start_time()"
    before = tiers.db.psql(third, started)
    tiers.finish(second, first)
    assert tiers.is_serving(third)
    assert tiers.db.psql(third, started) == before


def test_services_leave_a_member_that_ec2_is_stopping(cluster, tiers):
    leaving = tiers.arrange(together=True)
    requested = time.time()
    tiers.lab.stop(leaving.instance_id, force=True, wait=False)
    reported(cluster, STOP_PENDING.code, cluster.others(leaving), 120)
    cluster.until(lambda: not tiers.is_serving(leaving), "the primary switches over")
    tiers.await_commits(leaving, requested)
    nodes = {node.hostname for node in cluster.others(leaving)}
    cluster.until(lambda: nodes & {x.node for x in tiers.processes()}, "the application moves")
    tiers.await_application()
    tiers.land(leaving)
    is_fenced = f"nodes/node[@name='{leaving.hostname}'][@online='false'][@unclean='false']"
    cluster.until(lambda: cluster.state().find(is_fenced) is not None, "it is fenced")
    tiers.start(leaving)
    tiers.await_return(leaving)
    tiers.finish()


@pytest.mark.parametrize("together", [False, True], ids=["alone", "with-the-application"])
def test_stop_of_the_primary_fails_while_it_stays_in_the_ring(cluster, tiers, together):
    stuck = tiers.arrange(together=together)
    peer, ban = cluster.dc(), f"--resource {RESOURCE}-clone --node {stuck.hostname}"
    prepend_to_agent(cluster, stuck, FAIL_STOPS)
    banned = time.time()
    cluster.run(peer, f"crm_resource --ban {ban}")
    tiers.await_stopping(stuck)
    tiers.await_commits(stuck, banned)
    cluster.run(peer, f"crm_resource --clear {ban}")
    tiers.finish(stuck)


# --- the application of the lost node ---


@pytest.mark.parametrize(
    ("fault", "on_dc"), [("freeze", False), ("kill", True)], ids=["hung", "dc"]
)
def test_application_waits_for_the_stop_and_then_starts(tiers, fault, on_dc):
    lost = tiers.arrange(on_dc=on_dc, together=True)
    failed = time.time()
    getattr(tiers.lab, fault)(lost.instance_id)
    tiers.await_commits(lost, failed)
    tiers.await_nothing_shown_on(lost)
    tiers.assert_application_waits(lost)
    land_without_a_return(tiers, lost)
    tiers.await_application()
    finish_with_a_return(tiers, lost)


def test_application_waits_without_musterd_and_the_supervisors(cluster, tiers):
    lost = tiers.arrange(together=True)
    survivors = cluster.others(lost)
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    failed = time.time()
    tiers.lab.freeze(lost.instance_id)
    tiers.await_commits(lost, failed)
    for node in survivors:  # only now: the commit fence needs their answers
        cluster.run(node, "systemctl stop muster-supervisor")
    tiers.assert_application_waits(lost)
    tiers.land(lost)
    for node in survivors:
        cluster.run(node, "systemctl start muster-supervisor")
    tiers.await_application()
    for node in survivors:
        cluster.run(node, f"systemctl start {MUSTERD}")
    tiers.await_return(lost)
    tiers.finish()


def test_application_waits_across_a_change_of_the_dc(cluster, tiers):
    lost = tiers.arrange(together=True)
    former = cluster.dc()
    failed = time.time()
    tiers.lab.freeze(lost.instance_id)
    tiers.await_commits(lost, failed)
    restarted = time.time()
    cluster.run(former, "systemctl restart pacemaker")
    cluster.until(lambda: cluster.dc() != former, "the other survivor is the DC")
    tiers.await_online(former)
    tiers.await_commits(lost, restarted)
    tiers.assert_application_waits(lost)
    land_without_a_return(tiers, lost)
    tiers.await_application()
    finish_with_a_return(tiers, lost)


def test_application_waits_although_earlier_constraints_are_pushed(cluster, tiers):
    lost = tiers.arrange(together=True)
    dc, file = cluster.dc(), "/run/earlier-constraints.xml"
    cluster.run(dc, f"cibadmin --query --scope constraints > {file}")
    tiers.await_commits(lost, kill(tiers, lost))
    cluster.run(dc, f"cibadmin --replace --scope constraints --xml-file {file}")
    constraints = "cibadmin --query --scope constraints"
    cluster.until(lambda: FENCE_HOLD in cluster.run(dc, constraints), "the hold is back", 30)
    stays(lambda: not tiers.processes() and not list_holders(tiers.lab), 10)
    tiers.finish(lost)


def test_application_starts_once_its_node_has_rejoined(tiers):
    lost = tiers.arrange(together=True)
    tiers.await_commits(lost, cut(tiers, lost))
    tiers.assert_application_waits(lost)  # without quorum, its own Pacemaker stops it meanwhile
    tiers.lab.heal()
    tiers.await_online(lost)
    tiers.await_application()
    assert tiers.lab.node(lost.instance_id).state == "stopping"
    tiers.finish(lost)


def land_without_a_return(tiers, node):
    """Keep the node off after its stop: a rejoin would release the application too."""
    tiers.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    tiers.land(node)


def finish_with_a_return(tiers, node):
    assert tiers.lab.node(node.instance_id).state == "stopped"
    tiers.lab.clear_faults()
    tiers.await_return(node)
    tiers.finish()


# --- `pcs stonith confirm` ---


def test_confirmation_releases_the_application(cluster, tiers):
    lost = tiers.arrange(together=True)
    tiers.await_commits(lost, kill(tiers, lost))
    type_on(tiers.lab, cluster.dc(), CONFIRM, NODE=lost.hostname)
    confirmed = time.time()
    tiers.await_application()
    print(f"the application was back {time.time() - confirmed:.1f} s after the confirmation")
    assert tiers.lab.node(lost.instance_id).state == "stopping"
    finish_after_confirmation(tiers, lost)


def test_confirmation_ends_a_fence_that_waits_for_ec2(cluster, tiers):
    lost = tiers.arrange(together=True)
    dc = cluster.dc()
    cluster.run(dc, f"{SWITCH} --set-parameter wait_for_stop --parameter-value true")
    cluster.settle()
    tiers.lab.sync()
    killed = kill(tiers, lost)
    tiers.await_stopping(lost)
    time.sleep(10)  # a commit fence would have ended by now
    assert tiers.commits.acknowledged()[-1].at < killed + 5
    confirmed = time.time()
    type_on(tiers.lab, dc, CONFIRM, NODE=lost.hostname)
    tiers.await_commits(lost, confirmed)
    tiers.await_application()
    tiers.assert_no_fence_timed_out(*cluster.others(lost))
    cluster.run(dc, f"{SWITCH} --delete-parameter wait_for_stop")
    finish_after_confirmation(tiers, lost)


def finish_after_confirmation(tiers, node):
    tiers.land(node)
    tiers.start(node)
    tiers.await_return(node)
    tiers.finish()
