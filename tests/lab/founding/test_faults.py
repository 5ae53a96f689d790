"""One founding meets a fault at each stage. Each fault begins before the previous one ends."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from observe import (
    decides,
    following,
    ids,
    leads,
    own_lab,
    spec_as_user_data,
    status,
    steps,
    tags,
    until,
    until_calls,
)
from spec_changes import write
from troubled import STEP, assert_founded_once, phases, waits_with

pytestmark = [pytest.mark.lab, pytest.mark.long]

TAGS = tags("web", 3)
SPEC = '[cluster]\nname = "web"\nsize = 3\n'
OTHER_SPEC = f"{SPEC}[corosync]\ntoken_ms = 12000\n"
SILENT = "to respond on TCP 7224"


def test_founding_waits_through_every_fault_and_ends_with_one_cluster():
    with own_lab("faults") as lab:
        lab.fault("DescribeInstances", code="Unavailable", status=503)
        first, second, lost = ids(lab.launch(3, tags=TAGS))
        outage_is_no_empty_list(lab, [first, second, lost])
        partial_list_decides_nothing(lab, first, [second, lost])
        dead_founder_is_awaited(lab, [first, second], lost)
        [third] = ids(lab.launch(1, tags=TAGS, user_data=spec_as_user_data(OTHER_SPEC)))
        split_vote_decides_nothing(lab, third, first, second)
        decided = cut_power_after_the_decision(lab, [first, second, third])
        assert assert_founded_once(lab, [first, second, third]) in decided


def outage_is_no_empty_list(lab, nodes):
    for node in nodes:
        waits_with(lab, node, "EC2 is unavailable for ec2:DescribeInstances")
        reads = {"action": "DescribeInstances", "caller": node}
        until_calls(lab, lambda calls: len(calls) > 3, STEP, **reads)
        assert phases(lab, node) == {"starting", "waiting"}
        assert [each["instance_id"] for each in status(lab, node)["nodes"]] == [node]


def partial_list_decides_nothing(lab, alone, others):
    lab.partition(alone, cut="api")  # so that no read falls between the two faults
    lab.clear_faults()
    lab.fault("DescribeInstances", caller=alone, omit=others)
    lab.heal()
    waits_with(lab, alone, "1 of 3 instances", "EC2 does not list some peers", *others)
    for node in others:
        waits_with(lab, node, f"waiting for {alone}", f"{node} is not a known peer")


def dead_founder_is_awaited(lab, present, lost):
    lab.kill(lost)
    lab.clear_faults()
    for node in present:
        waits_with(lab, node, lost, SILENT)
    lab.terminate(lost)
    for node in present:
        waits_with(lab, node, "2 of 3 instances", f"EC2 has terminated {lost}", "launch 1 more")


def split_vote_decides_nothing(lab, odd, same, apart):
    """The vote begins when the odd spec is corrected, just after the cut.

    The third founder has just agreed, so the other two elect a leader and accept its proposal.
    """
    nodes = [odd, same, apart]
    for node in nodes:
        waits_with(lab, node, "differs from this node's in corosync.token_ms")
    lab.wait_boot(odd)
    wait_until_all_are_prepared_and_heard(lab, nodes)
    with following(lab, [odd, same]) as feed:
        lab.partition(apart)
        write(lab, odd, SPEC)
        lab.run(odd, "muster", "join", "--no-check")
        feed.until(leads, STEP)
    for node in (odd, same):
        waits_with(lab, node, apart, SILENT)
    waits_with(lab, apart, SILENT)


def wait_until_all_are_prepared_and_heard(lab, nodes):
    prepared = {}
    with following(lab, nodes) as feed:
        while left := set(nodes) - set(prepared):
            node, event = feed.until(lambda one: "prepare is done" in one["message"], STEP, of=left)
            prepared[node] = event["at"]

    def has_heard_all(now):
        heard = {each["instance_id"]: each["last_heard"] for each in now["nodes"]}
        return all(heard[node] > at for node, at in prepared.items())

    for node in nodes:
        until(lab, node, has_heard_all, STEP)


def cut_power_after_the_decision(lab, nodes):
    """Return the message that names the decided cluster."""
    with following(lab, nodes) as feed, ThreadPoolExecutor() as at_once:
        lab.heal()
        _, decided = feed.until(decides, STEP)
        feed.until(steps("founders are ready"), STEP)
        list(at_once.map(lab.kill, nodes))
        list(at_once.map(lab.boot, nodes))
    return decided["message"]
