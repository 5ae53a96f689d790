"""Debian 12's fencer loses the result of an action while it reads a new agent's metadata."""

import pytest

from kinds.web import TRIO, spec

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

AGENT = """#!/bin/sh
input=$(cat)
case "$(cat /proc/$PPID/comm) $input" in
    pacemaker-fence*metadata*) touch /run/slow-metadata; sleep 8;;
esac
printf '%s\\n' "$input" | exec /usr/sbin/fence_dummy "$@"
"""
MORE = """
[fencing.options]
pcmk_action_limit = 7
[[stonith]]
id = "spare"
agent = "fence_slow"
[[fencing.level]]
level = 1
devices = ["spare", "fence-demo"]
"""


def test_main_device_restarts_in_a_plan_that_adds_an_agent(cluster):
    cluster.write({"/usr/sbin/fence_slow": AGENT})
    cluster.lab.fault("DescribeInstances", delay=3.0)  # the main device's start overlaps the read
    cluster.defer(cluster.run, cluster.dc(), "pcs stonith level clear")
    cluster.configure(spec(more=MORE))
    cluster.everywhere("rm /run/slow-metadata")  # fails unless each fencer has read it
    assert "Failed" not in cluster.run(cluster.dc(), "crm_mon -1")
    assert 'devices="spare,fence-demo"' in cluster.run(cluster.dc(), "cibadmin --query")
