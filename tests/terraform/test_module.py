"""The Terraform module and the manual's workflow, without a region."""

import subprocess

import pytest

from guides import blocks
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(2400)]


def test_the_files_are_formatted(tmp_path):
    Tofu.prepared(tmp_path).run("fmt", "-check", "-diff", "-recursive")


def test_the_module_passes_its_tests_with_a_mock_provider(tmp_path):
    assert " 0 failed." in Tofu.prepared(tmp_path).run("test").stdout


def test_workflow_passes_actionlint():
    [workflow] = blocks("reference/remote-operations", "yaml")
    done = subprocess.run(["actionlint", "-"], input=workflow, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "")
