"""The last good snapshot of a folder from `muster init` outlasts any run of failures."""

import asyncio
import re

import pytest
from tests.terraform.test_company_account import IMAGE, init

from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

DAY = 24  # hours


def plan(region, scratch, words):
    """Return the planned attributes of the folder's resources, by `TYPE.NAME`."""
    tofu, _ = init(region, scratch, *words.split(), IMAGE, "--vpc=default")
    main = tofu.folder / "main.tf"
    main.write_text(re.sub("apply_spec .*", "", main.read_text()))
    changes = tofu.plan()["resource_changes"]
    return {f"{each['type']}.{each['name']}": each["change"]["after"] for each in changes}


def list_retained(rule, ages):
    """Return the ages, in hours, of the snapshots that a rule of Data Lifecycle Manager keeps."""
    if rule["count"]:
        return sorted(ages)[: rule["count"]]
    assert rule["interval_unit"] == "DAYS"
    return [each for each in ages if each <= rule["interval"] * DAY]


@pytest.mark.parametrize("words", ["nginx --data=/srv/www", "postgresql"])
async def test_last_good_snapshot_exists_after_30_days_of_failures(region, tmp_path, words):
    planned = await asyncio.to_thread(plan, region, tmp_path, words)
    [schedule] = planned["aws_dlm_lifecycle_policy.snapshots"]["policy_details"][0]["schedule"]
    ages = range(30 * DAY, 60 * DAY, schedule["create_rule"][0]["interval"])
    assert min(ages) in list_retained(schedule["retain_rule"][0], ages)
