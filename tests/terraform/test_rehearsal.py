"""The rehearsal applies the module to a region without machines, and is then interrupted."""

import asyncio
import json
import os
import signal
import sys

import pytest

import source_tree
from fake_ec2.model import IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from inventory import inventory
from opentofu import provider_mirror
from rehearsed import environment, use_region

pytestmark = [pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(1500)]


async def test_everything_that_the_module_created_is_removed(region, tmp_path, monkeypatch):
    use_region(region, monkeypatch)
    before = await asyncio.to_thread(inventory)
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, source_tree.ROOT / "packaging/aws/rehearsal/rehearse.py"),
        *(f"--image={IMAGES[0].image_id}", "--vpc=default", f"--output={tmp_path}"),
        env={
            "PATH": os.environ["PATH"],
            "PYTHONPATH": source_tree.PYTHONPATH,
            "HOME": str(tmp_path),
            **environment(region),
            **provider_mirror(tmp_path),
        },
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
    )
    async for line in process.stdout:
        print(line.decode(), end="")
        if line.startswith(b"healthy ..."):
            process.send_signal(signal.SIGINT)
    assert await process.wait() == 1
    steps = json.loads((tmp_path / "report.json").read_text())["steps"]
    assert [each["name"] for each in steps if each["result"] == "ok"] == ["launch", "removed"]
    assert len({each.zone for each in region.describe()}) == 3
    assert await asyncio.to_thread(inventory) == before
