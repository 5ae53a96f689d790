"""Automatic backups in S3, under the policy for their spec, and restores from there."""

import json

import pytest

from kinds.features import BUCKET, FEATURES
from muster_cli import attempt, refusal
from muster_demo.cluster import CLUSTER

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FEATURES)]

RECORD = "crm_attribute --set-name=muster-replication-db --name=muster-replication-db"
CREATE = f"{RECORD} --update=old; pcs resource create by-hand ocf:pacemaker:Dummy"
FAILED = "backup-failed"


def backups(cluster):
    listing = cluster.lab.aws("s3api", "list-objects-v2", "--bucket", BUCKET).stdout
    objects = json.loads(listing or "{}").get("Contents", [])
    return sorted(f"s3://{BUCKET}/{one['Key']}" for one in objects)


def await_backup(cluster, count):
    """Wait until there are exactly `count` backups; return the URL of the newest."""
    cluster.until(lambda: len(backups(cluster)) >= count, f"backup {count}")
    [newest] = backups(cluster)[count - 1 :]
    return newest


def test_denied_backup_is_retried_and_its_restore_keeps_an_agents_record(cluster):
    lab, node = cluster.lab, cluster.others(cluster.dc())[0]
    cluster.until(lambda: backups(cluster), "the founding is backed up", 60)
    cluster.defer(cluster.run, node, f"{RECORD} --delete")
    lab.fault("PUT *", service="s3", code="AccessDenied", status=403)
    cluster.run(node, CREATE)
    cluster.until(lambda: FAILED in cluster.codes(node, "warning"), "the failure is reported", 60)
    assert "AccessDenied" in cluster.run(node, "muster status")
    count = len(backups(cluster))
    lab.clear_faults()
    cluster.until(lambda: FAILED not in cluster.codes(node), "the retry succeeds", 90)
    url = await_backup(cluster, count + 1)
    assert url.startswith(f"s3://{BUCKET}/prod/{CLUSTER}/")
    assert url in attempt(cluster, node, "muster doctor --json").stdout
    assert url in cluster.run(node, "muster backup --list")

    assert json.loads(cluster.run(node, "muster backup --s3 --if-changed --json"))["new"] is False
    for target in (url, f"s3://{BUCKET}/other/", f"--s3 --bucket-owner {'9' * 12}"):
        refusal(cluster, node, f"muster backup {target}")
    assert len(backups(cluster)) == count + 1

    cluster.run(node, f"{RECORD} --update=new; pcs resource delete by-hand; muster restore {url}")
    assert "by-hand" in cluster.run(node, "crm_resource --list-raw")
    assert cluster.run(node, f"{RECORD} --query --quiet") == "new"
