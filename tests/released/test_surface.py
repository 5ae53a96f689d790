"""The checkout keeps the promises of surface.txt, and the check can fail."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from .muster_surface import programs, templates
from .muster_surface.promises import find_breaks, read_announced, select_documented

LIST = Path(__file__).with_name("surface.txt")


def check(*arguments):
    """Run it in a process of its own, because it calls the agents' `main`."""
    command = [sys.executable, "-m", "muster_surface", *arguments]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    return subprocess.run(command, cwd=LIST.parent, env=environment, capture_output=True, text=True)


def test_every_released_interface_is_kept():
    done = check(LIST)
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_lost_interface_fails_the_check_and_stays_in_the_list(tmp_path):
    (file := tmp_path / "list").write_text("verb vanished\n")
    done = check(file, "--write")
    assert done.returncode == 1
    assert "verb vanished" in done.stdout
    assert file.read_text() == "verb vanished\n"


def test_a_release_adds_what_is_new(tmp_path):
    (file := tmp_path / "list").write_text("verb status\n")
    assert check(file, "--write").returncode == 0
    assert {"verb status", "verb wait", "terraform module"} < set(file.read_text().splitlines())


@pytest.mark.parametrize(
    ("added", "breaks"),
    [
        ({"flag wait: --new"}, 0),
        ({"flag wait: --new", "required wait: --new"}, 1),
        ({"verb new", "flag new: #1", "required new: #1"}, 0),
        ({"required wait: --old"}, 0),
        ({"required agent service: new"}, 1),
    ],
)
def test_an_addition_breaks_only_if_existing_callers_must_supply_it(added, breaks):
    promises = {"verb wait", "flag wait: --old", "agent service"}
    assert len(find_breaks({*promises, "required wait: --old"}, promises | added)) == breaks


def test_a_release_promises_only_what_its_manual_shows():
    shown = {"verb init", "flag init: --package VALUE", "flag init: #1 VALUE", "digest a.toml 00"}
    manual = "Run `muster init nginx web --package FILE`."
    assert select_documented({*shown, "flag init: --pack VALUE"}, manual) == shown


@pytest.mark.parametrize(
    ("line", "entry", "breaks"),
    [
        ("flag wait: --old VALUE", "`muster wait --old` is gone.", 0),
        ("flag wait: --old VALUE", "--old and `--older` are gone.", 1),
        ("flag wait: --old VALUE", "\n## 0.6.0\n`--old` is new.", 1),
        ("spec-default .cluster.token_ms 3000", "`token_ms` is now 5000.", 0),
        ("code peer-lost", "", 0),
        ("digest nginx.toml 00", "`nginx.toml` has another digest.", 1),
    ],
)
def test_a_name_may_go_if_a_later_entry_of_the_changelog_quotes_it(line, entry, breaks):
    released = {"release 0.6.0", line}
    announced = read_announced(released, f"## Unreleased\n{entry}\n## 0.6.0\n")
    assert len(find_breaks(released, set(), announced)) == breaks


def test_a_removed_verb_is_found(monkeypatch):
    released = set(programs.read_command_line())
    monkeypatch.delitem(programs.VERBS, "wait")
    assert "gone or changed: verb wait" in find_breaks(released, set(programs.read_command_line()))


def test_a_changed_digest_is_found(tmp_path, monkeypatch):
    monkeypatch.setattr(programs, "SPECS", tmp_path)
    spec = Path(shutil.copy(LIST.with_name("specs") / "nginx.toml", tmp_path))
    released = set(programs.read_spec())
    spec.write_text(spec.read_text().replace("nginx", "httpd"))
    [line] = find_breaks(released, set(programs.read_spec()))
    assert "digest nginx.toml" in line


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ("optional(number, 20)", "gone or changed: terraform-default disk.size 10"),
        ("optional(string, 10)", "gone or changed: terraform-type disk.size number"),
        ("number", "newly required terraform-variable disk: disk.size"),
    ],
)
def test_a_changed_key_of_a_module_input_is_found(tmp_path, monkeypatch, changed, expected):
    def read(kind):
        text = f'variable "disk" {{\n  type = object({{\n    size = {kind}\n  }})\n}}\n'
        (tmp_path / "terraform/variables.tf").write_text(text)
        return set(templates.read_terraform())

    (tmp_path / "terraform").mkdir()
    monkeypatch.setattr(templates, "PACKAGING", tmp_path)
    assert expected in find_breaks(read("optional(number, 10)"), read(changed))
