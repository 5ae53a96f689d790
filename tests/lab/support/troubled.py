"""Checks for a founding with faults: what its nodes wait for, and that one cluster results."""

import re
import subprocess

from muster_kills.proof import equal_files, one_cluster
from observe import until, wait_for

STEP, FOUNDING = 120.0, 240.0  # timeouts in seconds


def waits_with(lab, node, *words):
    """Wait until a node that knows no cluster has these words in its reason or its advice."""

    def wanted(now):
        assert now["cluster"]["uuid"] == ""
        return all(word in f"{now['reason']} {now['next']}" for word in words)

    return until(lab, node, wanted, STEP)


def assert_founded_once(lab, members):
    """Wait for one healthy cluster, the only one that its members ever decided; return its uuid."""
    wait_for(lab, "healthy", members, FOUNDING)
    uuid = one_cluster(lab, members)
    equal_files(lab, members)
    # Read on the host, which also has the entries that a power cut has lost.
    commands = ([*lab.journalctl(node), "--unit=musterd"] for node in members)
    logs = "".join(subprocess.check_output(each, text=True) for each in commands)
    assert set(re.findall(r"decided: cluster (\w+)", logs)) == {uuid}
    return uuid
