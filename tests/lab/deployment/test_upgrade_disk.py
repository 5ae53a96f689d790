"""MariaDB on the shared disk of the last release is upgraded under a committing client."""

from dataclasses import replace

import pytest
from tests.lab.services.test_restore import Operator

import mariadb
import releases
import source_tree
from clusters import found
from guides import blocks, commands
from kinds.data import DATA
from muster_cli import allow_workstation
from muster_demo.cluster import PRIVATE
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import bring

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3000)]

KIND = replace(DATA, name="updisk", scaled=False)
FILES = "md5sum /var/lib/dpkg/info/muster.md5sums"
FIRST = 1_000_000_000  # beyond the client's numbers


def test_newcomer_takes_the_store_over_and_the_older_snapshot_restores(tmp_path):
    with found(KIND, package=releases.last_package()) as cluster:
        allow_workstation(cluster, "inspect", "operate", name="data")
        operator, founders = Operator(cluster, tmp_path), cluster.nodes
        operator.insert(FIRST)
        take_snapshot(operator)

        with mariadb.committing(cluster.lab, PRIVATE) as seen:
            seen.wait_for_commits(timeout=60)
            [newcomer] = cluster.launch()  # as a roll to the new release begins
            cluster.lab.wait_boot()
            cluster.healthy()
            cluster.run(newcomer, f"muster move db {newcomer.hostname}")
            assert operator.holder() == newcomer
            seen.wait_for_commits(timeout=60)
            assert fail_over(operator, seen) in founders
            for node in founders:
                upgrade(cluster, node)
            seen.wait_for_commits(timeout=60)
            acknowledged = {row.number for row in seen.acknowledged()}
        cluster.everywhere("muster plan")

        operator.run(*read_tutorial("restore"), "--yes")
        assert operator.rows() == {FIRST}
        operator.run(*read_tutorial("undo"), "--yes")
        assert operator.rows() >= {FIRST, *acknowledged}
        cluster.healthy()


def read_tutorial(verb):
    """Return the words of the tutorial's first `muster data VERB`, without its cluster."""
    start = f"muster data {verb} --cluster db"
    typed = (command for block in blocks("tutorial", "sh") for command in commands(block))
    return verb, *next(x for x in typed if x.startswith(start)).removeprefix(start).split()


def take_snapshot(operator):
    """Take one with the last release's client."""
    environment = releases.environment(releases.source_of(releases.LAST))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(source_tree, "PYTHONPATH", environment["PYTHONPATH"])
        operator.run(*read_tutorial("snapshot"))


def upgrade(cluster, node):
    lab, mark, files = cluster.lab, cluster.mark(), cluster.run(node, FILES)
    bring(lab, node.instance_id, newest_package(CHECKOUT, lab.suite), "/root/newer.deb")
    cluster.run(node, "dpkg --install /root/newer.deb && sync -f /usr/lib/muster")
    assert cluster.run(node, FILES) != files, "the older package is this checkout's"
    cluster.healthy()
    assert cluster.disturbances(mark) == []


def fail_over(operator, seen):
    """Cut the holder's power, and return its successor once the cluster is whole again."""
    cluster, lost = operator.cluster, operator.holder()
    cluster.lab.kill(lost.instance_id)

    def has_moved():
        node = cluster.state().find(".//resource[@id='db'][@role='Started']/node")
        return node is not None and node.get("name") != lost.hostname

    cluster.until(has_moved, "another node runs the database", 300)
    seen.wait_for_commits(timeout=120)
    cluster.healthy(600)
    assert mariadb.lost_rows(cluster.lab, operator.holder().instance_id, seen) == []
    return operator.holder()
