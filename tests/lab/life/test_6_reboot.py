"""All members are patched and rebooted in turn."""

import pytest

from clusters import Cluster
from grown import assert_one_cluster, identity, until_rebooted
from observe import ids, said, stops, until, wait_for
from vault import ADDRESS, ALLOWED, ELSEWHERE, role_calls, serves

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1500)]

PROGRAM = "/usr/local/sbin/patch"
PATCH = "#!/bin/sh\ncrm_node --partition | wc -w >> /var/log/patched\n"  # the members that are up


def test_a_rolling_reboot_takes_one_member_at_a_time_and_fences_none(web: Cluster) -> None:
    lab, nodes = web.lab, ids(web.nodes)
    for node in nodes:
        lab.run(node, "install", "-m", "755", "/dev/stdin", PROGRAM, stdin=PATCH)
    before = [identity(web, node) for node in web.nodes]
    boots = {node: lab.node(node).leader for node in nodes}

    lab.run(nodes[0], "muster", "reboot", "--all", "--run", PROGRAM)
    until_rebooted(lab, boots, 900.0)
    wait_for(lab, "healthy", nodes)
    until(lab, nodes[0], lambda now: not now["findings"])
    lab.run(nodes[0], "crm_resource", "--wait")  # the last node has only just left standby

    assert [said(lab, node, "cat", "/var/log/patched") for node in nodes] == ["3"] * 3
    assert [stops(lab, node) for node in nodes] == [[]] * 3
    assert [identity(web, node) for node in web.nodes] == before
    assert serves(lab, ADDRESS)
    assert_one_cluster(web)


def test_the_life_needed_every_action_of_the_policy(web: Cluster) -> None:
    # A move reassigns the addresses; only a stop releases them.
    disable = ("pcs", "resource", "disable", "networking-group", "--wait=240")
    web.lab.run(web.nodes[0].instance_id, *disable)
    calls = role_calls(web.lab)
    done = {call.action for call in calls if call.outcome in {"ok", "DryRunOperation"}}
    assert done | ELSEWHERE.keys() == ALLOWED
