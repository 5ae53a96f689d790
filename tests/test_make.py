"""`make help` lists the documented targets, and one slice or target runs each long test."""

import re
import subprocess
from pathlib import Path

import pytest
from tests import slices

ROOT = slices.ROOT
LONG_FILES = slices.long_files()


def make(*arguments):
    command = ["make", "--no-print-directory", *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True)


def write_test(root, name, body):
    path = root / "tests/lab" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"import pytest\n@pytest.mark.long\ndef test_it():\n    {body}\n")
    return path.relative_to(root)


def test_help_lists_every_documented_target():
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/*.md")]
    text = "".join(page.read_text("utf-8") for page in pages if page.name != "CHANGELOG.md")
    documented = set(re.findall(r"`make ([a-z][a-z0-9-]*)", text))
    listed = set(re.findall(r"^  ([a-z0-9-]+) +\S", make("help").stdout, re.MULTILINE))
    assert "test" in documented
    assert documented - listed == set(), "put a comment above the target's .PHONY line"


def test_every_long_test_has_exactly_one_slice_or_target():
    assert LONG_FILES
    assert [path for path in LONG_FILES if len(slices.owners(path)) != 1] == []


def test_every_pattern_selects_a_long_test():
    unused = [
        (name, pattern)
        for name, (folder, patterns) in (slices.SPLITS | slices.TARGETS).items()
        for pattern in patterns.split()
        if not any(slices.matches(path, folder, pattern) for path in LONG_FILES)
    ]
    assert unused == []


@pytest.mark.parametrize("target", slices.TARGETS)
def test_target_runs_its_long_tests(target):
    makefile = (ROOT / "Makefile").read_text("utf-8")
    [recipe] = re.findall(rf"^{target}:.*\n((?:\t.*\n)+)", makefile, re.MULTILINE)
    [arguments] = re.findall(r"pytest -m (.*)", recipe)
    given = {Path(word) for word in arguments.split()}
    files = [path for path in LONG_FILES if slices.owners(path) == [target]]
    assert [path for path in files if not given & {path, path.parent}] == []


def test_new_file_or_folder_needs_no_entry(tmp_path):
    member = write_test(tmp_path, "membership/test_new.py", "pass")
    other = write_test(tmp_path, "new_subject/test_new.py", "pass")
    assert slices.slices(tmp_path) == {"membership": [member], "new-subject": [other]}


@pytest.mark.parametrize(("body", "code", "verdict"), [("pass", 0, "passed"), ("1/0", 1, "FAILED")])
def test_run_reports_result_and_duration(body, code, verdict, tmp_path, capsys, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # they take seconds to load
    path = write_test(tmp_path, "subject/test_it.py", body)
    assert slices.run("subject", [path], tmp_path, tmp_path / "results") == code
    result = (tmp_path / "results/subject").read_text()
    assert re.match(rf"{verdict} in \d+ min \d+ s", result)
    assert capsys.readouterr().out == f"slice subject: {result}\n"


def test_lab_long_without_a_slice_lists_them():
    listed = make("lab-long", "SLICE=").stdout.split()
    assert {*slices.slices(), *slices.TARGETS} <= set(listed)


def test_unknown_slice_is_refused_before_anything_is_built():
    done = make("lab-long", "SLICE=membreship")
    assert (done.returncode, done.stdout) == (2, "")
    assert "membership" in done.stderr.split()


@pytest.mark.parametrize("older", ["", "no/such.deb", "tests"])
def test_upgrade_without_an_older_package_is_refused_before_anything_is_built(older):
    done = make("upgrade-from", f"OLDER={older}", "--dry-run")
    assert (done.returncode, done.stdout) == (2, "")
    assert "make upgrade-from OLDER=FILE" in done.stderr
