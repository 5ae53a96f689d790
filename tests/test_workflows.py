"""The workflows for GitHub pass actionlint, which `make release-check` has among its tools."""

import subprocess
from pathlib import Path

import pytest

WORKFLOWS = Path(__file__).parents[1] / ".github/workflows"


@pytest.mark.long
def test_workflows_pass_actionlint():
    files = sorted(WORKFLOWS.iterdir())
    done = subprocess.run(["actionlint", *files], capture_output=True, text=True)
    assert (done.returncode, done.stdout + done.stderr) == (0, "")
