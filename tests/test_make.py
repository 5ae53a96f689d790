"""`make help` lists the documented targets, and dependencies leave the host's services alone."""

import re
import subprocess
from pathlib import Path

import pytest

from muster_pages import stubs

ROOT = Path(__file__).parents[1]


def make(*arguments):
    command = ["make", "--no-print-directory", *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True)


def test_help_lists_every_documented_target():
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("contributing/*.md")]
    text = "".join(stubs.read(page) for page in pages if page.name != "CHANGELOG.md")
    documented = set(re.findall(r"`make ([a-z][a-z0-9-]*)", text))
    listed = set(re.findall(r"^  ([a-z0-9-]+) +\S", make("help").stdout, re.MULTILINE))
    assert "test" in documented
    assert documented - listed == set(), "put a comment above the target's .PHONY line"


@pytest.mark.parametrize(("option", "steps"), [("--keep-going", 3), ("--stop", 1)])
def test_failed_step_fails_make_test(option, steps):
    ready = (f"--old-file={name}" for name in ("venv", "test-deps", "postgresql-deps", "deb"))
    done = make(option, *ready, "IN_PARALLEL=sh -c 'echo step; test $$0 != lint'", "test")
    assert (done.returncode, done.stdout.split()) == (2, ["step"] * steps)


@pytest.mark.parametrize("status", ["installed", "not-installed"])
def test_only_a_newly_installed_cockpit_is_disabled(tmp_path, monkeypatch, status):
    printed = {"dpkg-query": status, "apt-get": "", "systemctl": "$*"}
    for program, text in printed.items():
        (tmp_path / program).write_text(f"#!/bin/sh\necho {text}\n")
        (tmp_path / program).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    is_disabled = "disable cockpit.socket" in make("cockpit-deps").stdout
    assert is_disabled == (status != "installed")


@pytest.mark.parametrize(
    ("initdb", "wanted"), [("/bin/sh", ["pgbackrest"]), ("none", ["postgresql", "pgbackrest"])]
)
def test_existing_postgresql_gets_no_second_version(initdb, wanted):
    recipe = make("postgresql-deps", f"INITDB={initdb}", "--dry-run").stdout
    assert re.search(r'WANTED="(.*)"', recipe)[1].split() == wanted
