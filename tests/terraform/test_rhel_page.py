"""The commands of docs/reference/rhel.md, up to the launch of instances that never boot."""

import argparse
import asyncio
import os
import shutil
import subprocess
import sys
import tomllib
from importlib import import_module
from pathlib import Path

import pytest
from tests.terraform.test_install import resolve_s3_control

from fake_ec2.model import IMAGES, Image
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import blocks, commands
from muster_lab.client import CHECKOUT
from opentofu import Tofu, provider_mirror
from rpm_repositories import System, build
from signer import Signer

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

PAGE = "reference/rhel"
BUILD, STOCK, *IMAGE_BUILDER, CREATE, CHECK = blocks(PAGE, "sh")
BINUTILS = ("strip", "objcopy", "objdump", "readelf", "ar", "nm", "ld")


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    """A copy of the sources, with the package that a workstation without binutils builds."""
    folder, programs = tmp_path_factory.mktemp("checkout"), tmp_path_factory.mktemp("bin")
    copy = 'git ls-files -z | xargs -0 cp --parents --no-dereference --target-directory="$0"'
    subprocess.run(["sh", "-c", copy, folder], cwd=CHECKOUT, check=True)
    (folder / ".venv").symlink_to(sys.prefix)
    for each in Path("/usr/bin").iterdir():
        if each.name.rpartition("-")[2] not in BINUTILS:
            (programs / each.name).symlink_to(each)
    _, make = commands(BUILD)  # test_first_cluster.py installs the command
    subprocess.run(make.split(), cwd=folder, env=os.environ | {"PATH": str(programs)}, check=True)
    return folder


@pytest.fixture
def shell(checkout, region, tmp_path):
    for name in ("dist", "packaging"):
        (tmp_path / name).symlink_to(checkout / name)
    path = (*map(os.path.dirname, (sys.executable, shutil.which("tofu"))), os.defpath)
    variables = {"PATH": ":".join(path), "HOME": str(tmp_path), "VPC": region.estate.vpc_id}
    variables["EMAIL"] = "on-call@example.com"
    made = Tofu(tmp_path, variables | {"AWS_EC2_METADATA_DISABLED": "true"})
    made.use_region(region)
    return made


async def run(shell, script):
    done = await asyncio.to_thread(
        subprocess.run,
        [*shell.wrapper, "bash", "-ec", script],
        cwd=shell.folder,
        env=shell.environment,
        input="yes\n",
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    return done.stdout


async def test_red_hats_image_of_the_chosen_release_is_launched(shell, region, aws, tmp_path):
    for image, release in {"ami-8": "8.10", "ami-9": "9.6"}.items():
        name = f"RHEL_HA-{release}.0_HVM-20260101-x86_64-0-Hourly2-GP3"
        owner = {"OwnerId": "309956199498", "CreationDate": "2026-01-01T00:00:00.000Z"}
        region.estate.images[image] = Image(image, name, stock=True, attributes=owner)
    assert blocks(PAGE, "text")[0] in await run(shell, STOCK)
    (tmp_path / "ha/no_wait_override.tf").write_text('module "cluster" { apply_spec = null }')
    shell.environment |= provider_mirror(tmp_path)
    resolve_s3_control(shell)
    await run(shell, CREATE)

    reservations = (await aws.ec2("describe_instances"))["Reservations"]
    assert [one["ImageId"] for each in reservations for one in each["Instances"]] == ["ami-8"] * 3
    archive, install = sorted(
        one["Name"] for one in (await aws.call("s3", "list_buckets"))["Buckets"]
    )
    assert f"s3://{archive}/" in (tmp_path / "ha/muster.toml").read_text()
    listed = await aws.call("s3", "list_objects_v2", Bucket=install)
    assert {"muster.rpm", "script"} < {each["Key"] for each in listed["Contents"]}


async def test_image_builder_gets_a_repository_a_bucket_and_its_files(shell, aws, tmp_path):
    [agent] = build(tmp_path / "linux_amd64", {"amazon-ssm-agent 3": ""})
    signer, key = Signer(tmp_path / "gpg"), tmp_path / "RPM-GPG-KEY-redhat-release"
    signer.sign(agent.rename(tmp_path / "linux_amd64/amazon-ssm-agent.rpm"))
    key.write_text(signer.public_key())
    shell.environment |= {"SSM_AGENT_URL": tmp_path.as_uri(), "SSM_AGENT_KEY": str(key)}
    shell.environment |= {"REGION": "eu-west-1", "BUCKET": "disks", "AMI": IMAGES[0].image_id}
    script = 'sudo() { "$@"; }; composer-cli() { echo "${!#}" >>given; }\n' + "".join(IMAGE_BUILDER)
    for folder in ("/srv", "/etc/pki/rpm-gpg"):
        script = script.replace(folder, str(tmp_path))
    assert "system   rhel-8" in await run(shell, script)

    files = (tmp_path / name for name in (tmp_path / "given").read_text().split())
    own, add_on, blueprint, upload = (tomllib.loads(each.read_text()) for each in files)
    system = System(tmp_path / "root", 8, own["url"].removeprefix("file://"))
    offered = {*system.run("dnf --quiet repoquery --queryformat '%{name}'").split()}
    assert (
        {"muster", "amazon-ssm-agent"} == offered < {one["name"] for one in blueprint["packages"]}
    )
    assert add_on["gpgkeys"] == [key.read_text().strip()]
    await aws.call("s3", "head_bucket", Bucket=upload["settings"]["bucket"])
    assert IMAGES[0].image_id in (tmp_path / "ha/main.tf").read_text()


@pytest.mark.parametrize("command", commands(CHECK))
def test_last_commands_name_the_new_cluster(command):
    _, name, *words = command.split()
    import_module(f"muster.commands.{name}").configure(parser := argparse.ArgumentParser())
    assert parser.parse_args(words).cluster == STOCK.split()[3]
