"""A running cluster is upgraded from an older release, with real timers."""

import json
import subprocess
from dataclasses import replace

import pytest

from clusters import found
from guides import fill, read_recipe
from kinds.web import SERVICE, TRIO, spec
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from muster_spec.spec.editions import NEWEST
from observe import configuration, ids, status
from older_packages import OLDER, older_package
from spec_changes import push
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

UPLOAD, PRESIGN, DOWNLOAD, INSTALL, STATUS = read_recipe("upgrading", "Upgrade the nodes")
STARTED = "systemctl show --property=Id,ActiveEnterTimestampMonotonic,MainPID"


@pytest.mark.parametrize("release", OLDER)
def test_upgrade_newcomer_and_newest_edition_disturb_nothing_and_a_failover_works(release):
    older = older_package(release)
    suite = "trixie" if "+deb13" in older.name else "bookworm"
    kind = replace(TRIO, name="upgrade", scaled=False, suite=suite)
    with found(kind, package=older) as cluster:
        mark, edition = cluster.mark(), edition_of(cluster, cluster.dc())
        upgrade(cluster)
        checks = cluster.run(cluster.dc(), "muster doctor --json || true")
        assert ("edition-outdated" in checks) == (edition < NEWEST)
        [newcomer] = cluster.launch()
        cluster.healthy()
        cluster.run(newcomer, "muster plan")
        assert edition_of(cluster, newcomer) == edition
        assert cluster.disturbances(mark) == []

        move_to_the_newest_edition(cluster, edition)
        mark = cluster.mark()
        apply(cluster, spec(health='"http://localhost/"'))
        assert cluster.disturbances(mark) == []

        holder = cluster.holder()
        cluster.lab.kill(holder.instance_id)
        assert cluster.holder() != holder


def publish(lab, package):
    """Upload a package to a private bucket, and return its URL."""
    script = f"aws s3 mb s3://$BUCKET >&2; {UPLOAD} >&2; {PRESIGN}"
    command = ("sh", "-ec", fill(script, BUCKET="packages", PACKAGE=package.name))
    placed = lab.place_command("bastion", command)
    return subprocess.check_output(placed, cwd=package.parent, text=True).strip()


def upgrade(cluster):
    """Install the package on each node in turn: musterd restarts, and the spec still matches."""
    lab, nodes = cluster.lab, ids(cluster.nodes)

    def state():
        known = [status(lab, node)["cluster"] for node in nodes]
        units = cluster.everywhere(f"{STARTED} corosync pacemaker pcsd {SERVICE}")
        identities = [(each["uuid"], each["spec_digest"]) for each in known]
        return units, identities, configuration(lab, nodes[0])

    before, url = state(), publish(lab, newest_package(CHECKOUT, lab.suite))
    for node in cluster.nodes:
        daemon = cluster.run(node, f"{STARTED} musterd")
        type_on(lab, node, DOWNLOAD, URL=url)
        type_on(lab, node, INSTALL)
        cluster.healthy()
        type_on(lab, node, STATUS)
        cluster.run(node, "muster plan")
        assert cluster.run(node, f"{STARTED} musterd") != daemon
    assert state() == before


def move_to_the_newest_edition(cluster, edition):
    mark = cluster.mark()
    apply(cluster, spec())
    assert edition_of(cluster, cluster.dc()) == NEWEST
    cib = configuration(cluster.lab, cluster.dc().instance_id)
    assert all(agent in cib for agent in ("fence_muster", "awsaddress", 'type="service"'))
    assert not any(word in cib for word in ("fence_aws", "awsvip", "stop-orphan", '"systemd"'))
    assert cluster.lab.calls(action="UnassignPrivateIpAddresses") == []
    disturbances = cluster.disturbances(mark)
    if edition < 3:  # the agents are replaced, which restarts the service once
        assert sum(each.endswith((SERVICE, "went down")) for each in disturbances) <= 1
    else:
        assert disturbances == []


def apply(cluster, text):
    """Apply a spec in the newest edition, following docs/upgrading.md."""
    dc = cluster.dc().instance_id
    push(cluster.lab, dc, text.replace("[cluster]", f"[cluster]\nedition = {NEWEST}"))
    cluster.run(dc, "muster apply")
    cluster.settle()
    cluster.healthy()
    cluster.everywhere("muster plan")


def edition_of(cluster, node):
    config = json.loads(cluster.run(node, "muster config --json"))
    return config["spec"]["cluster"].get("edition", 1)  # 0.1.0 has no editions
