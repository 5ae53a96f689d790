"""The only survivor has a PostgreSQL replica that is behind: muster does not promote it."""

import re
import time

import pytest
from tests.lab.workloads.test_postgresql import database

from bad_day import record
from muster_common.messages.cluster import repairs as messages
from observe import said, status
from repairs import keeps_waiting, repairs

__all__ = ["database"]

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]


def until(wanted, what, timeout=300.0):
    deadline = time.monotonic() + timeout
    while not wanted():
        assert time.monotonic() < deadline, what
        time.sleep(1.0)


def test_a_lagging_replica_is_promoted_only_by_a_person(database):
    lab = database.lab
    primary = database.primary(database.nodes[0].instance_id)
    survivor = next(node for node in database.nodes if node.instance_id != primary)
    own, rows = survivor.instance_id, "select count(*) from committed"
    deaf = ("iptables", "-A", "INPUT", "-p", "tcp", "--sport", "5432", "-j", "DROP")
    said(lab, own, *deaf)
    database.psql(primary, "insert into committed select generate_series(1, 100)")
    assert (database.psql(primary, rows), database.psql(own, rows)) == ("100", "0")

    for node in database.nodes:
        if node != survivor:
            lab.terminate(node.instance_id, wait=False)
    keeps_waiting(until, lab, survivor, messages.REPLICA_MAY_BE_BEHIND)
    told = status(lab, own)
    # Pacemaker goes on showing the primary on its unclean node.
    promoted = {one["node"] for one in told["resources"] if one.get("role") == "Promoted"}
    assert survivor.hostname not in promoted
    assert repairs(lab, survivor) == []

    [commands] = re.findall(r"`([^`]+)`", told["next"])
    lab.run(
        own, "sh", "-ec", re.sub(r"(confirm [^;]+)", r"\1 --force", commands.replace("sudo ", ""))
    )
    until(lambda: status(lab, own)["cluster"]["quorate"], "the advised commands give quorum")
    record(
        "Two of three nodes are terminated; the survivor's replica is 100 rows behind",
        "nothing is promoted; status says why, and its commands restore quorum",
        "PostgreSQL example",
    )
