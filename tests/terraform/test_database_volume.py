"""A plan never puts a database on a root volume, which has no snapshots. No node boots."""

import asyncio

import pytest
from tests.terraform.test_kept_data import Cluster

from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

DATABASE = {
    "id": "db",
    "agent": "ocf:muster:postgresql",
    "clone": {"promotable": True, "notify": True},
    "options": {"archive": "s3://backups/db"},
}


async def test_plan_of_a_database_without_a_data_volume_fails(region, tmp_path):
    cluster = Cluster(region, tmp_path, spec={"resource": [DATABASE]})
    planned = await asyncio.to_thread(cluster.changed().run, "plan", codes=(0, 1))
    assert planned.returncode == 1
    assert "data_volume = {" in " ".join(planned.stderr.split())
