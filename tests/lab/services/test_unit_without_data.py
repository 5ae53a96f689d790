"""A unit keeps a database that each node can build again, and the spec says nothing about it."""

import pytest

from data_findings import NOT_ON_STORE, await_finding, await_no_finding
from kinds.services import SPEC, WORKERS, holder_of
from muster_cli import refusal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(WORKERS)]

DIRECTORY = "/var/lib/mirror"
UNIT = f"""[Service]
StateDirectory=mirror
ExecStart=/bin/sh -c 'exec 3<>{DIRECTORY}/zone.db; while echo row >&3; do sleep 5; done'
"""
RESOURCE = '[[resource]]\nid = "mirror"\nagent = "systemd:mirror"\n'


def test_its_database_holds_a_move(cluster):
    cluster.write({"/etc/systemd/system/mirror.service": UNIT})
    cluster.defer(cluster.everywhere, f"rm -rf {DIRECTORY}")
    cluster.configure(SPEC + RESOURCE)
    first = cluster.named(holder_of(cluster, "mirror"))
    second = cluster.others(first)[0]
    assert await_finding(cluster, second, NOT_ON_STORE, DIRECTORY)["severity"] == "error"
    assert DIRECTORY in refusal(cluster, first, "muster move mirror")

    cluster.configure(SPEC)
    await_no_finding(cluster)
