"""MariaDB on the shared disk of the last release is upgraded under a committing client."""

from dataclasses import replace

import pytest
from tests.lab.services.test_restore import Operator

import mariadb
import releases
import source_tree
from clusters import found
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


def test_mixed_releases_fail_over_and_the_older_snapshot_restores(tmp_path):
    with found(KIND, package=releases.last_package()) as cluster:
        allow_workstation(cluster, "inspect", "operate", name="data")
        operator = Operator(cluster, tmp_path)
        operator.insert(FIRST)
        point = take_snapshot(operator)

        with mariadb.committing(cluster.lab, PRIVATE) as seen:
            seen.wait_for_commits(timeout=60)
            first = operator.holder()
            upgrade(cluster, first)
            second = fail_over(operator, seen)  # to the older release
            upgrade(cluster, cluster.others(first, second)[0])
            assert operator.holder() == second
            fail_over(operator, seen)  # from it
            upgrade(cluster, second)
            seen.wait_for_commits(timeout=60)
            acknowledged = {row.number for row in seen.acknowledged()}
        cluster.everywhere("muster plan")

        operator.run("restore", "--point", point, "--yes")
        assert operator.rows() == {FIRST}
        operator.run("undo", "--yes")
        assert operator.rows() >= {FIRST, *acknowledged}
        cluster.healthy()


def take_snapshot(operator):
    """Take one with the last release's client, and return its name."""
    environment = releases.environment(releases.source_of(releases.LAST))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(source_tree, "PYTHONPATH", environment["PYTHONPATH"])
        operator.run("snapshot", "--label", "first")
    return "first"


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
