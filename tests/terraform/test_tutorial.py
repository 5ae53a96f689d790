"""The tutorial's commands, without nodes. lab/deployment/test_upgrade_disk.py types its restore."""

import argparse
import asyncio
import os
import re
import shlex
import sys
import tomllib
from importlib import import_module
from pathlib import Path

import pytest

import rehearsed
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import blocks, commands
from named_packages import package_in
from opentofu import Tofu
from typed import block_with, type_in

pytestmark = pytest.mark.long

PAGE = "docs/tutorial.md"
TYPED = {command for block in blocks("tutorial", "sh") for command in commands(block)}


async def test_folder_is_valid_has_no_password_and_its_disk_grows(region, tmp_path):
    (home := tmp_path / "home").mkdir()
    (home / "dist").mkdir()
    package_in(home / "dist")
    path = f"{Path(sys.executable).parent}:{os.defpath}"
    own = {"PATH": path, "HOME": str(home), "VPC": region.estate.vpc_id}
    own["EMAIL"] = "on-call@example.com"
    shell = Tofu(home, rehearsed.environment(region) | own)
    init, grow = (block_with(PAGE, words)[0] for words in ("muster init", "size = 30"))
    for command in (
        blocks("tutorial", "sh")[0],
        init,
        grow,
        "muster check --strict db/muster.toml",
    ):
        await asyncio.to_thread(type_in, shell, command)

    [disk] = tomllib.loads((home / "db/muster.toml").read_text())["shared_disk"]
    assert disk["create"]["size"] == 30
    password = (home / "app-password").read_bytes().strip()
    files = (each for each in (home / "db").rglob("*") if each.is_file())
    assert [each for each in files if password in each.read_bytes()] == []


@pytest.mark.parametrize("command", sorted(each for each in TYPED if " --cluster " in each))
def test_command_is_understood(command):
    _, name, *words = shlex.split(re.sub(r"\$\(.*\)", "10.0.0.100", command))
    import_module(f"muster.commands.{name}").configure(parser := argparse.ArgumentParser())
    assert parser.parse_args(words).cluster == "db"
