"""No plan deletes an EFS file system or a shared disk, and the next cluster gets them back.

The real provider runs against a region without machines.
"""

import asyncio
import json
import re
import subprocess

import pytest
import yaml
from cfnlint import api as cfn_lint

import aws_cli
import iam_contract
from fake_ec2 import company
from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import fenced
from muster.module_steps.steps import SKIP
from opentofu import Tofu
from source_tree import ROOT

pytestmark = [pytest.mark.long, pytest.mark.timeout(2400)]

KEY = f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/1234abcd-12ab-34cd-56ef-1234567890ab"
PACKAGE = "muster_1+deb12_amd64.deb"
JENKINS = {"id": "ci", "agent": "systemd:jenkins", "health": False}
NEW_DISK = {"size": 10, "iops": 100, "format": "xfs"}
TAGS = {"muster:cluster": "ci", "muster:efs": "files"}
# The module then uses the tagging API, and cannot back up a kept file system.
WITHOUT_CREDENTIALS = ["env", "AWS_PROFILE=missing", f"{SKIP}=ci", "muster"]
STACK = 'aws_cloudformation_stack.efs["files"]'


def on(name, table, **keys):
    data = {"directory": "/var/lib/jenkins", "on": name}
    return {table: [{"name": name, **keys}], "resource": [JENKINS | {"data": data}]}


class Cluster:
    """The module as a root module."""

    def __init__(self, region, scratch, **inputs):
        self.tofu, self.estate = Tofu.prepared(scratch), region.estate
        self.tofu.use_region(region)
        self.subnets = [*self.estate.subnets]
        self.inputs = {
            "name": "ci",
            "vpc_id": self.estate.vpc_id,
            "subnet_ids": self.subnets,
            "image_id": IMAGES[0].image_id,
            "monitoring": False,
            **inputs,
        }

    def changed(self, **inputs):
        self.tofu.variables = self.inputs | inputs
        return self.tofu

    def plan(self, *words, **inputs):
        """Return the addresses that a plan destroys, and the text of its warnings."""
        lines = self._lines(self.changed(**inputs).run("plan", "-json", *words))
        changes = (each["change"] for each in lines if each["type"] == "planned_change")
        gone = (each for each in changes if each["action"] in {"delete", "replace"})
        destroyed = {each["resource"]["addr"] for each in gone}
        return {each for each in destroyed if "terraform_data." not in each}, self._said(lines)

    def refusal(self, **inputs):
        return self._said(self._lines(self.changed(**inputs).run("plan", "-json", codes=(1,))))

    def packages(self, *own):
        """Return what `install` would give the nodes. Its bucket needs the lab's resolver."""
        (self.tofu.folder / PACKAGE).touch()
        (self.tofu.folder / "shown.tf").write_text('output "packages" { value = local.packages }')
        plan = self.changed(install={"package": PACKAGE, "packages": own}).plan("-refresh=false")
        (self.tofu.folder / "shown.tf").unlink()
        return plan["planned_values"]["outputs"]["packages"]["value"]

    def user_data(self):
        """Return the cloud-config of the newest instance."""
        content = [*self.estate.instances.values()][-1].user_data
        return yaml.safe_load(content)

    @staticmethod
    def _lines(done):
        return [*map(json.loads, done.stdout.splitlines())]

    @staticmethod
    def _said(lines):
        found = (each["diagnostic"] for each in lines if each["type"] == "diagnostic")
        return " ".join(each["detail"] for each in found if "overrides" not in each["summary"])


def assert_ready_before_nodes(region, kept):
    actions = [call.action for call in region.calls.list()]
    assert "CreateMountTarget" not in actions[actions.index("RunInstances") :]
    estate = region.estate
    nodes = [each for each in estate.instances.values() if each.alive]
    assert kept.mount_targets.keys() == {each.zone for each in nodes}
    for target in kept.mount_targets.values():
        [group] = estate.unattached[target.interface_id].group_ids
        [rule] = estate.groups[group].rules
        assert (rule.peer, *rule.ports) == (
            nodes[0].interface.group_ids[0],
            2049,
            2049,
        )


def restore_as_in_the_manual(tofu, region):
    """Type the recipe. Its user waits for each job, so here they end at once."""
    region.backup.job_seconds = 0
    blocks = fenced((ROOT / "docs/backups.md").read_text(), "sh")
    script = "".join(each for each in blocks if "aws backup" in each)
    script = script.replace("-chdir=web ", "").replace("'web'", "'ci'")
    environment = tofu.environment | {"AWS_DEFAULT_REGION": region.estate.region}
    environment["PATH"] = aws_cli.search_path()
    subprocess.run(["sh", "-ec", script], cwd=tofu.folder, env=environment, check=True, timeout=600)


async def test_file_system_outlives_its_cluster_and_serves_the_next(region, tmp_path):
    def check():
        cluster = Cluster(region, tmp_path, spec=on("files", "efs"))
        cluster.changed(efs_key_arn=KEY).apply()
        [kept] = region.estate.file_systems.values()
        ids = {"files": kept.file_system_id}
        assert (kept.encrypted, kept.key, kept.has_backups) == (True, KEY, True)
        assert_ready_before_nodes(region, kept)
        assert cluster.user_data()["muster"]["efs-ids"] == cluster.tofu.output("efs_ids") == ids
        assert cluster.tofu.changes() == {}
        assert cluster.packages("psmisc", "jenkins") == ["psmisc", "jenkins", "nfs-common"]
        state = json.loads(cluster.tofu.state())["resources"]
        stacks = [each for each in state if each["type"] == "aws_cloudformation_stack"]
        templates = [each["instances"][0]["attributes"]["template_body"] for each in stacks]
        assert [cfn_lint.lint(each, regions=["eu-west-1"]) for each in templates] == [[], []]
        [plan] = filter(None, (json.loads(each)["Resources"].get("Plan") for each in templates))
        rules = plan["Properties"]["BackupPlan"]["BackupPlanRule"]
        assert [each.get("Lifecycle") for each in rules] == [{"DeleteAfterDays": 35}, None]
        [role] = (
            x for x in state if (x["type"], x["name"]) == ("aws_iam_role_policy", "efs_backups")
        )
        statements = json.loads(role["instances"][0]["attributes"]["policy"])["Statement"]
        assert [fault for each in statements for fault in iam_contract.faults(each)] == []
        restore_as_in_the_manual(cluster.tofu, region)
        assert [target for target, _ in region.backup.restores.values()] == [kept.file_system_id]
        assert [each.issue for each in region.backup.points.values()] == [""]

        defaults = 'provider "aws" {\ndefault_tags {\ntags = { Owner = "ops" }\n}\n}\n'
        (cluster.tofu.folder / "provider.tf").write_text(defaults)
        unrelated = {"tags": {"Team": "shop"}, "subnet_ids": cluster.subnets[::-1], "node_count": 4}
        assert cluster.plan(**unrelated) == (set(), "")  # and without the key
        (cluster.tofu.folder / "provider.tf").unlink()

        cluster.changed().apply("-destroy")
        assert ([*region.estate.file_systems.values()], kept.mount_targets) == ([kept], {})
        assert [*region.estate.groups] == [region.estate.group_id]
        assert {each.vault for each in region.backup.points.values()} < region.backup.vaults.keys()

        region.calls.clear()
        cluster.changed(volume_key_arn=KEY).apply()  # as 0.6.0 named the file system's key
        assert [*region.backup.vault_keys.values()] == [KEY, KEY]
        restore_as_in_the_manual(cluster.tofu, region)
        assert [*region.estate.file_systems.values()] == [kept]
        assert_ready_before_nodes(region, kept)
        assert cluster.user_data()["muster"]["efs-ids"] == ids

    await asyncio.to_thread(check)


def file_system(region, name, tags):
    created = region.efs.create({"CreationToken": name})
    created.tags.update(tags)
    return created


async def test_late_tagging_api_does_not_change_the_selection(region, tmp_path):
    old, restored = file_system(region, "old", TAGS), file_system(region, "restored", {})
    region.efs.delay_index()
    region.efs.delete(old.file_system_id)

    def check():
        cluster = Cluster(region, tmp_path, spec=on("files", "efs"))
        changes = cluster.changed().plan()["resource_changes"]
        [stack] = (each["change"]["after"] for each in changes if each["address"] == STACK)
        assert stack["parameters"] == {"Kept": "none"}
        restored.tags = dict(TAGS)
        cluster.tofu.apply()
        assert cluster.user_data()["muster"]["efs-ids"] == {"files": restored.file_system_id}
        assert [*region.estate.file_systems.values()] == [restored]

    await asyncio.to_thread(check)


async def test_no_node_starts_on_a_file_system_whose_tags_were_just_moved(region, tmp_path):
    old, restored = file_system(region, "old", TAGS), file_system(region, "restored", {})
    region.efs.delay_index()
    old.tags, restored.tags = {}, dict(TAGS)

    def check():
        cluster = Cluster(
            region, tmp_path, spec=on("files", "efs"), muster_command=WITHOUT_CREDENTIALS
        )
        refused = cluster.changed().run("apply", "-auto-approve", codes=(1,))
        assert (old.file_system_id in refused.stderr, region.estate.instances) == (True, {})
        cluster.tofu.apply("-destroy")
        region.efs.update_index()
        cluster.tofu.apply()
        assert cluster.user_data()["muster"]["efs-ids"] == {"files": restored.file_system_id}
        region.efs.delete(old.file_system_id)
        assert cluster.tofu.changes() == {}

        restored.tags.clear()
        assert f"--resource-id {restored.file_system_id}" in cluster.refusal()
        file_system(region, "third", TAGS)
        assert f"--resource-id {restored.file_system_id}" in cluster.refusal()
        cluster.changed().apply("-destroy")
        assert restored.mount_targets == {}

    await asyncio.to_thread(check)


async def test_deleted_file_system_that_is_still_listed_starts_no_node(region, tmp_path):
    deleted = file_system(region, "deleted", TAGS)
    region.efs.delay_index()
    region.efs.delete(deleted.file_system_id)

    def check():
        cluster = Cluster(
            region, tmp_path, spec=on("files", "efs"), muster_command=WITHOUT_CREDENTIALS
        )
        refused = cluster.changed().run("apply", "-auto-approve", codes=(1,))
        assert ("apply later" in refused.stderr, region.estate.instances) == (True, {})
        cluster.tofu.apply("-destroy")
        region.efs.update_index()
        region.efs.delay_index()  # nor is the new one listed
        cluster.tofu.apply()
        [new] = region.estate.file_systems.values()
        assert cluster.user_data()["muster"]["efs-ids"] == {"files": new.file_system_id}
        assert cluster.tofu.changes() == {}

        for target in new.mount_targets.values():  # as the console deletes it
            del region.estate.unattached[target.interface_id]
        region.estate.file_systems.clear()
        cluster.tofu.apply("-destroy")

    await asyncio.to_thread(check)


async def test_no_node_starts_beside_a_file_system_that_is_not_listed_yet(region, tmp_path):
    region.efs.delay_index()
    restored = file_system(region, "restored", TAGS)

    def check():
        cluster = Cluster(
            region, tmp_path, spec=on("files", "efs"), muster_command=WITHOUT_CREDENTIALS
        )
        refused = cluster.changed().run("apply", "-auto-approve", codes=(1,))
        assert ("destroy and apply" in refused.stderr, region.estate.instances) == (True, {})
        [*region.estate.file_systems.values()][-1].tags.clear()
        cluster.tofu.apply("-destroy")
        region.efs.update_index()
        cluster.tofu.apply()
        assert cluster.user_data()["muster"]["efs-ids"] == {"files": restored.file_system_id}

    await asyncio.to_thread(check)


async def test_changed_spec_keeps_the_file_system_and_names_it(region, tmp_path):
    def check():
        cluster = Cluster(region, tmp_path, spec=on("files", "efs"))
        cluster.changed().apply()
        [kept] = region.estate.file_systems.values()
        first, second, third = cluster.subnets

        assert "Remove file_system" in cluster.refusal(
            spec=on("files", "efs", file_system=kept.file_system_id)
        )
        stale = on("files", "efs") | {"efs-ids": {"files": "fs-00000000"}}
        assert "[efs-ids]" in cluster.refusal(spec=stale)
        zone = region.estate.subnets[third].zone
        assert f"no mount target in {zone}" in cluster.refusal(subnet_ids=[second, third])
        assert "one subnet of each zone" in cluster.refusal(subnet_ids=[*cluster.subnets, first])
        destroyed, warnings = cluster.plan(subnet_ids=[first, second])
        [stranded] = [name for name, one in region.estate.instances.items() if one.zone == zone]
        assert (destroyed, stranded in warnings) == ({'aws_efs_mount_target.this["files/2"]'}, True)

        destroyed, warnings = cluster.plan("-out=plan", spec=on("renamed", "efs"))
        assert destroyed == {STACK, *(f'aws_efs_mount_target.this["files/{n}"]' for n in range(3))}
        assert f"{kept.file_system_id} (files)" in warnings
        cluster.tofu.apply("plan")
        cluster.changed(spec={}).apply()
        both = [*region.estate.file_systems.values()]
        assert [(each.tags["muster:efs"], each.mount_targets) for each in both] == [
            ("files", {}),
            ("renamed", {}),
        ]

        both[1].tags["muster:efs"] = "files"
        assert "Several file systems" in cluster.refusal()
        del both[1].tags["muster:efs"]
        cluster.changed().apply()
        assert cluster.tofu.output("efs_ids") == {"files": kept.file_system_id}
        assert len(region.estate.instances) == 3  # none was replaced

    await asyncio.to_thread(check)


async def test_existing_file_system_is_used_and_never_changed(region, aws, tmp_path):
    given = (await aws.call("efs", "create_file_system"))["FileSystemId"]
    *served, last = region.estate.subnets.values()
    for subnet in served:
        await aws.call("efs", "create_mount_target", FileSystemId=given, SubnetId=subnet.subnet_id)
    region.calls.clear()

    def check():
        cluster = Cluster(region, tmp_path, spec=on("files", "efs", file_system=given))
        warnings = cluster.plan("-out=plan")[1]
        assert [each for each in (*served, last) if each.zone in warnings] == [last]
        cluster.tofu.apply("plan")
        assert "efs-ids" not in cluster.user_data()["muster"]
        cluster.tofu.apply("-destroy")

    await asyncio.to_thread(check)
    assert region.calls.list(service="elasticfilesystem") == []
    assert len(region.estate.file_systems[given].mount_targets) == 2


async def test_shared_disk_gets_snapshots_and_is_never_left_behind_silently(region, aws, tmp_path):
    subnet, other, _ = region.estate.subnets.values()
    tags = [{"Key": "muster:cluster", "Value": "ci"}, {"Key": "muster:disk", "Value": "data"}]
    made = await aws.ec2(  # as the founding does
        "create_volume",
        AvailabilityZone=subnet.zone,
        Size=4,
        TagSpecifications=[{"ResourceType": "volume", "Tags": tags}],
    )
    volume = made["VolumeId"]

    def check():
        spec = on("data", "shared_disk", create=NEW_DISK)
        cluster = Cluster(region, tmp_path, spec=spec, subnet_ids=[subnet.subnet_id])
        assert "one availability zone only" in cluster.refusal(subnet_ids=cluster.subnets)
        assert volume in cluster.refusal(subnet_ids=[other.subnet_id])
        cluster.changed(data_volume={"size_gib": 1, "snapshots": {"keep": 0}}).apply()
        assert cluster.packages() == ["psmisc", "xfsprogs"]
        [policy] = aws.client("dlm").get_lifecycle_policies()["Policies"]
        found = aws.client("dlm").get_lifecycle_policy(PolicyId=policy["PolicyId"])["Policy"]
        assert found["PolicyDetails"]["Schedules"][0]["RetainRule"]["Count"] == 14
        attachments = (each.attachments.values() for each in region.estate.volumes.values())
        assert "/dev/sdf" not in {one.device for each in attachments for one in each}

        larger = on("data", "shared_disk", create=NEW_DISK | {"size": 20, "format": "ext4"})
        assert cluster.plan(spec=larger) == (set(), "")
        destroyed, warnings = cluster.plan(spec=on("renamed", "shared_disk", create=NEW_DISK))
        assert (destroyed, volume in warnings) == (set(), True)
        assert volume in cluster.plan(spec=on("data", "efs"))[1]
        schedule = ("aws_dlm_lifecycle_policy", "aws_iam_role", "aws_iam_role_policy")
        assert cluster.plan(spec={})[0] == {f"{each}.snapshots[0]" for each in schedule}
        cluster.changed().apply("-destroy")

    await asyncio.to_thread(check)
    assert volume in region.estate.volumes


async def test_service_that_leaves_its_files_behind_is_refused_unless_it_runs(region, tmp_path):
    def check():
        services = [JENKINS, JENKINS | {"id": "app", "agent": "systemd:shop"}]
        cluster = Cluster(region, tmp_path, data_volume={"size_gib": 1})
        refusal = cluster.refusal(spec={"resource": services}).partition("refuses the spec")[2]
        assert {"ci", "app"} <= {*re.findall(r"\w+", refusal)}
        declared = [each | {"data": False} for each in services]
        assert cluster.plan(spec={"resource": declared})[1] == ""

        cluster.tofu.apply("-target=terraform_data.founding")
        state = cluster.tofu.state()
        assert "is_checked" in state
        (cluster.tofu.folder / "terraform.tfstate").write_text(state.replace("is_checked", "other"))
        assert cluster.plan(spec={"resource": services})[0] == set()

    await asyncio.to_thread(check)


async def test_volumes_key_reaches_neither_efs_nor_the_vault(region, tmp_path):
    key = company.make_strict(region.estate, shares_vpc=False, is_key_for_ebs=True)
    cluster = Cluster(region, tmp_path, spec=on("files", "efs"), tags=company.TAGS)
    await asyncio.to_thread(cluster.changed(volume_key_arn=key).apply)
    [made] = region.estate.file_systems.values()
    assert (made.encrypted, made.key, [*region.backup.vault_keys.values()]) == (True, None, [None])
    assert {(each.encrypted, each.key) for each in region.estate.volumes.values()} == {(True, key)}
