"""A `lab` command only talks to the server, so it does not wait for the region's libraries."""

import os
import subprocess
import sys

import fake_ec2
from muster_lab.client import CHECKOUT

RUN = """
import sys
before = set(sys.modules)
from muster_lab import cli
assert cli.main(["--name", "never-up", "run", "1", "true"]) == 1
print(*set(sys.modules) - before)
"""


def test_a_command_imports_no_library_and_no_region():
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT / "tools")}
    imported = subprocess.check_output([sys.executable, "-c", RUN], env=environment, text=True)
    ours = {"muster_lab", "_missing_stdlib_info", *sys.stdlib_module_names}
    others = {name for name in imported.split() if name.partition(".")[0] not in ours}
    assert others == {"fake_ec2", "fake_ec2.outage", "fake_ec2.ports"}


def test_the_region_still_has_every_name_that_it_exports():
    assert [name for name in fake_ec2.__all__ if not hasattr(fake_ec2, name)] == []
    assert not hasattr(fake_ec2, "Regoin")
