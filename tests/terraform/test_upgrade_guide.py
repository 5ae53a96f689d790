"""The commands of upgrading.md, on a folder that the last release has written and applied."""

import asyncio
import json
import re
import shutil
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from tests.terraform.test_install import resolve_s3_control

import aws_cli
import rehearsed
import releases
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import fill, read_recipe
from muster.init import bundle
from named_packages import DEB, package_in
from opentofu import Tofu, provider_mirror
from typed import type_in

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

UPLOAD, PRESIGN, DOWNLOAD, _, _ = read_recipe("upgrading", "Upgrade the nodes")
*UPDATE, INIT, APPLY = read_recipe("upgrading", "Upgrade the module")
NEXT = "muster_next+deb12_amd64.deb"  # until a release, both packages have the same version


def init_with_last_release(shell, package):
    """Write the folder `db`, and return a shell that has that release's `muster`."""
    source = releases.source_of(releases.LAST)
    path = releases.environment(source)["PYTHONPATH"]
    older = replace(shell, environment=shell.environment | {"PYTHONPATH": path})
    shutil.copy(package, shell.folder / DEB)
    type_in(older, f'muster init postgresql db --package {DEB} --vpc "$VPC"')
    assert has_module(shell, (source / "packaging/terraform").glob("*.tf"))
    type_in(older, INIT)
    return older


def has_module(shell, files):
    copies = (shell.folder / "db/muster/terraform").glob("*.tf")
    return {each.read_text() for each in copies} == {each.read_text() for each in files}


def edit(shell, pattern, new):
    main = shell.folder / "db/main.tf"
    text, count = re.subn(pattern, new, main.read_text())
    assert count == 1
    main.write_text(text)


def upgrade_module(shell, package):
    shutil.copy(package, shell.folder / NEXT)
    type_in(shell, fill("\n".join(['export TMPDIR="$PWD"', *UPDATE]), PACKAGE=NEXT))
    assert has_module(shell, bundle.files()["terraform/main.tf"].parent.glob("*.tf"))
    edit(shell, r"muster_\S+\.deb", NEXT)
    type_in(shell, INIT)
    type_in(shell, APPLY)


def list_resources(shell):
    state = json.loads((shell.folder / "db/terraform.tfstate").read_text())
    return {
        (each["type"], instance["attributes"]["id"])
        for each in state["resources"]
        if each["mode"] == "managed" and each["type"].startswith("aws_")
        for instance in each["instances"]
    }


@pytest.fixture
def shell(region, tmp_path):
    """Return a workstation of a region without machines."""
    (home := tmp_path / "home").mkdir()
    path = f"{Path(sys.executable).parent}:{aws_cli.search_path()}"
    own = {"PATH": path, "HOME": str(home), "VPC": region.estate.vpc_id}
    made = Tofu(home, rehearsed.environment(region) | own)
    made.use_region(region)
    return made


async def test_package_is_downloaded_without_credentials(shell, tmp_path):
    package = package_in(tmp_path)
    shell.environment["CURL_CA_BUNDLE"] = shell.environment["AWS_CA_BUNDLE"]
    script = f"aws s3 mb s3://$BUCKET; {UPLOAD}; URL=$({PRESIGN}); {DOWNLOAD}"
    shell.environment |= {"BUCKET": "packages", "PACKAGE": str(package)}
    await asyncio.to_thread(type_in, shell, script)
    assert (shell.folder / "muster.deb").read_bytes() == package.read_bytes()


async def test_new_module_keeps_every_resource_and_starts_a_roll(region, aws, shell, tmp_path):
    package = package_in(tmp_path)
    shell.environment |= provider_mirror(tmp_path)
    resolve_s3_control(shell)
    older = await asyncio.to_thread(init_with_last_release, shell, package)
    edit(shell, "apply_spec .*", "")  # no node boots
    await asyncio.to_thread(type_in, older, APPLY)
    before, group = list_resources(shell), region.auto_scaling.groups["muster-db"]
    assert group.refreshes == []

    package.write_bytes(content := package.read_bytes() + b"newer")
    await asyncio.to_thread(upgrade_module, shell, package)
    assert before - list_resources(shell) == set()
    assert len(group.refreshes) == 1
    assert len((await aws.ec2("describe_snapshots", OwnerIds=["self"]))["Snapshots"]) == 3
    [bucket] = (name for kind, name in before if kind == "aws_s3_bucket")
    stored = await aws.call("s3", "head_object", Bucket=bucket, Key="muster.deb")
    assert stored["ContentLength"] == len(content)
