"""The real AWS provider applies the PostgreSQL example to the lab. The tests run in order.

The nodes run under the role that the module creates.
"""

import json
from dataclasses import replace

import pytest

import postgresql
import scaled
from guides import fill, read_recipe
from postgresql import OVERLAY
from typed import type_in

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(3000)]

SNAPSHOT, LIST, WAIT, DESTROY, APPLY = read_recipe("reference/terraform", "Restore from a snapshot")
PATH, BUCKET = "/var/lib/muster-data", "postgres-archive"


def aws(db, command, query, *words):
    return scaled.aws(db.lab, command, query, *words)


def data_volume(db, node):
    attached = f"--filters=Name=attachment.instance-id,Values={node.instance_id}"
    query = "Volumes[].Attachments[?Device=='/dev/sdf'][].VolumeId"
    [volume] = aws(db, "ec2 describe-volumes", query, attached)
    return volume


def apply(db, tofu):
    tofu.apply()
    db.nodes = scaled.settled(db.lab, timeout=2400)


def assert_database_is_on_its_volume(db, node):
    directory = db.psql(node, "show data_directory")
    mount = db.lab.run(node.instance_id, "findmnt", "-no", "TARGET,SOURCE", "-T", directory)
    serial = data_volume(db, node).replace("-", "")
    link = f"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_{serial}"
    disk = db.lab.run(node.instance_id, "readlink", "-f", link).stdout.strip()
    assert mount.stdout.split() == [PATH, disk]


@pytest.fixture(scope="module")
def db():
    with postgresql.database("tfpg", postgresql.spec(zones=True), count=0) as made:
        yield made


@pytest.fixture(scope="module")
def tofu(db, tmp_path_factory):
    filled = {"192.168.100.20": OVERLAY, "amzn-s3-demo-bucket": BUCKET}
    tofu = scaled.prepared(db.lab, tmp_path_factory.mktemp("tofu"), "postgresql", filled)
    tofu.variables |= {"bucket": BUCKET, "volume_gib": 2}
    apply(db, tofu)
    return tofu


def test_one_apply_creates_a_database_on_volumes_in_three_zones(db, tofu):
    assert len({node.zone for node in db.nodes}) == 3
    for node in db.nodes:
        assert_database_is_on_its_volume(db, node)
    assert db.login()["password"] not in tofu.state()


def test_crash_of_the_primary_loses_no_row(db, tofu):
    with db.client() as commits:
        lost = db.primary()
        db.lab.kill(lost.instance_id)
        assert db.primary().zone != lost.zone
        commits.wait_for_commits(20)
        db.healthy(900)
        db.assert_nothing_lost(commits)
        print(f"pauses: {commits.pauses(0)}")
    assert_database_is_on_its_volume(db, lost)
    assert tofu.changes() == {}


@pytest.mark.usefixtures("tofu")
def test_role_allows_the_archive_the_backups_and_all_else_that_nodes_call(db):
    def keys(prefix):
        return aws(db, "s3api list-objects-v2", "Contents", f"--bucket={BUCKET}", prefix)

    db.until(lambda: keys("--prefix=archive/postgres/"), "the archive has objects")
    db.until(lambda: keys("--prefix=muster/postgres/"), "a backup is written")
    assert scaled.denied(db.lab) == set()


def test_destroyed_cluster_returns_from_a_snapshot_of_a_kept_volume(db, tofu):
    count = ("select count(*) from committed", db.login()["dbname"])
    rows, volume = db.psql(db.primary(), *count), data_volume(db, db.primary())
    shell = replace(tofu, environment=tofu.environment | {"TF_INPUT": "1"})
    type_in(shell, DESTROY)  # first, because it is also how the nodes are lost
    made = db.lab.outside("sh", "-ec", fill(SNAPSHOT, VOLUME=volume))
    snapshot = json.loads(made.stdout)["SnapshotId"]
    db.lab.outside("sh", "-ec", fill(f"{LIST}; {WAIT}", SNAPSHOT=snapshot))
    type_in(shell, f"{fill(APPLY, SNAPSHOT=snapshot)} -var volume_gib=3")
    db.nodes = scaled.settled(db.lab, timeout=2400)
    assert db.psql(db.primary(), *count) == rows
    assert_database_is_on_its_volume(db, db.primary())
    with db.client() as commits:
        db.assert_nothing_lost(commits)
