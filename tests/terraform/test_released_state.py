"""The states that users may hold keep their resources."""

import asyncio
import json
import shutil
from pathlib import Path

import pytest

from by_commit import choose
from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

RELEASED = Path(__file__).resolve().parents[1] / "released"
STATE = RELEASED / "0.2.0" / "three-zones.tfstate.json"
ALARMS = {
    f'module.cluster.aws_cloudwatch_metric_alarm.warning["{each}"]': "create"
    for each in ("backups", "space")
}
RULE = {'module.cluster.aws_rbin_rule.volumes["EBS_VOLUME"]': "create"}
NODE_POLICY = {"module.cluster.aws_iam_role_policy.node": "update"}
# Release -> the planned changes besides the alarms and the rule.
EARLIER = {
    "0.2.0": NODE_POLICY | {"module.cluster.aws_iam_role_policy.systems_manager[0]": "update"},
    "0.3.0": NODE_POLICY,
    "0.4.0": {
        **NODE_POLICY,
        "module.cluster.aws_cloudformation_stack.efs_backups[0]": "create",
        "module.cluster.aws_iam_role.efs_backups[0]": "create",
        "module.cluster.aws_iam_role_policy.efs_backups[0]": "create",
        "module.cluster.aws_dlm_lifecycle_policy.snapshots[0]": "update",  # a tag with its interval
    },
    "0.5.0": {
        **NODE_POLICY,
        "module.cluster.aws_iam_role_policy.efs_backups[0]": "update",  # it may copy the tags
        "module.cluster.aws_security_group.node": "update",  # tags with the snapshots' interval
    },
}
FILE_SYSTEMS = {
    "0.4.0": "fs-f8dceb460b1490690",
    "0.5.0": "fs-2c97fa71bccc5879c",
    "0.6.0": "fs-37c99bfaff66db9ff",
}


def root(release, region, scratch):
    tofu = Tofu.prepared(scratch, "root", (RELEASED / release / "main.tf").read_text())
    for spec in (RELEASED / release).glob("module.toml"):
        shutil.copy(spec, tofu.folder)
    tofu.use_region(region)
    tofu.variables = {"subnet_ids": [*region.estate.subnets], "image_id": IMAGES[0].image_id}
    return tofu


async def changes(tofu, *words):
    """Return the planned changes, without new records that exist only in the state."""
    found = await asyncio.to_thread(tofu.changes, *words)
    return {
        address: action
        for address, action in found.items()
        if action != "read" and not (action == "create" and "terraform_data." in address)
    }


@pytest.mark.parametrize("muster", ["missing", "without derive"])
async def test_plan_without_muster_gives_one_error_that_says_what_to_install(
    region, tmp_path, muster
):
    tofu = root("0.2.0", region, tmp_path)
    program = tofu.hide_muster() / "muster"
    if muster == "without derive":
        program.write_text("#!/bin/sh\nexit 2\n")
        program.chmod(0o755)
    shutil.copyfile(STATE, tofu.folder / "terraform.tfstate")
    refused = await asyncio.to_thread(tofu.run, "plan", "-refresh=false", codes=(1,))
    assert refused.stderr.count("\nError: External Program") == 1
    assert "pipx install" in refused.stderr


async def test_first_plan_after_0_2_0_refuses_another_route_table(region, tmp_path):
    tofu, table = root("0.2.0", region, tmp_path), region.estate.route_table.route_table_id
    (tofu.folder / "terraform.tfstate").write_text(STATE.read_text().replace(table, "rtb-ffff"))
    refused = await asyncio.to_thread(tofu.run, "plan", "-refresh=false", codes=(1,))
    assert "postcondition" in refused.stderr
    assert "rtb-ffff" in refused.stderr


async def test_a_change_in_launch_after_replaces_nothing(region, tmp_path):
    tofu = root("0.2.0", region, tmp_path)
    main = tofu.folder / "main.tf"
    main.write_text(main.read_text().replace("depends_on", "launch_after"))
    tofu.variables |= {"gateways": 1, "load_balancer": {}}
    await asyncio.to_thread(tofu.apply)
    assert await changes(tofu) == {}
    tofu.variables["gateways"] = 2
    assert set((await changes(tofu)).values()) <= {"update"}

    # A later client's block may be unknown when planning.
    known = "data.aws_vpc.this.cidr_block"
    unknown = '"10.${length(terraform_data.gateway[1].id)}.0.0/16"'
    main.write_text(main.read_text().replace(known, f"{unknown}, {known}"))
    await asyncio.to_thread(tofu.apply)
    assert await changes(tofu) == {}
    await asyncio.to_thread(tofu.run, "destroy", "-auto-approve")


async def test_depends_on_gives_one_error_with_the_advice(region, tmp_path):
    tofu = root("0.3.0", region, tmp_path)
    main = tofu.folder / "main.tf"
    main.write_text(main.read_text().replace("launch_after", "depends_on"))
    refused = await asyncio.to_thread(tofu.run, "plan", codes=(1,))
    assert refused.stderr.count("Error:") == 1
    assert "launch_after" in refused.stderr


def with_state(release, region, scratch):
    tofu = root(release, region, scratch)
    [state] = (RELEASED / release).glob("*.tfstate.json")
    shutil.copyfile(state, tofu.folder / "terraform.tfstate")
    if release in FILE_SYSTEMS:
        used = region.efs.create({"CreationToken": "stack"})
        used.file_system_id = FILE_SYSTEMS[release]
        used.tags = {"muster:cluster": "ci", "muster:efs": "files"}
        region.estate.file_systems = {used.file_system_id: used}
    return tofu


async def test_file_system_and_vault_with_the_volumes_key_stay(region, tmp_path):
    tofu, key = with_state("0.6.0", region, tmp_path), f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/1"
    [used] = region.estate.file_systems.values()
    used.encrypted, used.key = True, key
    state, main = tofu.folder / "terraform.tfstate", tofu.folder / "main.tf"
    stored = json.loads(state.read_text())
    for stack in (x for x in stored["resources"] if x["type"] == "aws_cloudformation_stack"):
        attributes = stack["instances"][0]["attributes"]
        template = json.loads(attributes["template_body"])
        for name, field in (("FileSystem", "KmsKeyId"), ("BackupVault", "EncryptionKeyArn")):
            if name in template["Resources"]:
                template["Resources"][name]["Properties"][field] = key
        attributes["template_body"] = json.dumps(template)
    state.write_text(json.dumps(stored))
    main.write_text(main.read_text().replace("  tags ", f'  volume_key_arn = "{key}"\n  tags '))

    planned = (await asyncio.to_thread(tofu.plan, "-refresh=false"))["resource_changes"]
    found = {x["address"]: x["change"] for x in planned if x["type"].startswith("aws_")}
    assert [name for name, change in found.items() if "delete" in change["actions"]] == []
    assert [x["actions"] for name, x in found.items() if "_stack." in name] == [["no-op"]] * 2
    assert key in found["module.cluster.aws_iam_role_policy.efs_backups[0]"]["after"]["policy"]


@pytest.mark.parametrize("release", ["0.6.0", *choose([*EARLIER], 1)])
async def test_state_keeps_its_resources(region, tmp_path, release):
    tofu = with_state(release, region, tmp_path)
    expected = ALARMS | RULE | EARLIER[release] if release in EARLIER else {}
    assert await changes(tofu, "-refresh=false") == expected
    if release == "0.3.0":
        assert set((await changes(tofu, "-refresh=false", "-destroy")).values()) == {"delete"}
