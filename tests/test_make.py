"""`make help` lists the documented targets, and dependencies leave the host's services alone."""

import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]


def make(*arguments):
    command = ["make", "--no-print-directory", *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True)


def test_help_lists_every_documented_target():
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("contributing/*.md")]
    text = "".join(page.read_text("utf-8") for page in pages if page.name != "CHANGELOG.md")
    documented = set(re.findall(r"`make ([a-z][a-z0-9-]*)", text))
    listed = set(re.findall(r"^  ([a-z0-9-]+) +\S", make("help").stdout, re.MULTILINE))
    assert "test" in documented
    assert documented - listed == set(), "put a comment above the target's .PHONY line"


@pytest.mark.parametrize("older", ["no/such.deb", "tests"])
def test_upgrade_without_an_older_package_is_refused_before_anything_is_built(older):
    done = make("upgrade-from", f"OLDER={older}", "--dry-run")
    assert (done.returncode, done.stdout) == (2, "")
    assert "make upgrade-from OLDER=FILE" in done.stderr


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
