"""Manual pages and completions, tested with man and the shells."""

import re
import subprocess
from pathlib import Path

import pytest

from muster.cli import main as cli
from muster_packages import pages

MANUAL = ("fence_muster.8", "fence_muster_watchdog.8", "muster.1", "muster.toml.5", "musterd.8")
ASK = """
source "$1"; shift
COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
_shtab_muster
printf '%s\\n' "${COMPREPLY[@]}"
"""


@pytest.fixture(scope="module")
def built(sources):
    return pages.build(sources)


def completed(built: Path, folder: Path, *words: str) -> list[str]:
    """Return what bash offers for the last word in a folder."""
    done = subprocess.run(
        ["bash", "-c", ASK, "bash", str(built / "completions/muster.bash"), *words],
        cwd=folder,
        capture_output=True,
        text=True,
        check=True,
        timeout=30,
    )
    return done.stdout.split()


@pytest.mark.parametrize(
    ("words", "offered"),
    [
        (["muster", "sta"], ["status", "standby"]),
        (["muster", ""], [*cli.VERBS]),
        (["muster", "--v"], ["--version"]),
        (
            ["muster", "status", "--"],
            ["--help", "--all", "--json", "--watch", "--cluster", "--node", "--region"],
        ),
        (["muster", "wait", "--for", ""], ["formed", "healthy"]),
        (["muster", "wait", "--for", "h"], ["healthy"]),
        (["muster", "wait", "--timeout", ""], []),
        (["muster", "timeline", "--svg", ""], ["node-1.json"]),
        (["muster", "timeline", "no"], ["node-1.json"]),
        (["muster", "image", "im"], ["import"]),
        (["muster", "image", "import", "--k"], ["--keep-upload"]),
        (["muster", "timeline", "--s"], ["--svg"]),
    ],
)
def test_bash_completes_the_next_word(built, tmp_path, words, offered):
    (tmp_path / "node-1.json").touch()
    assert completed(built, tmp_path, *words) == offered


@pytest.mark.system
def test_zsh_understands_its_completion(built):
    file = built / "completions" / "_muster"
    done = subprocess.run(["zsh", "-n", file], capture_output=True, check=False, timeout=30)
    assert (done.returncode, done.stderr) == (0, b"")
    text = file.read_text(encoding="utf-8")
    assert all(f"    {verb}:" in text and f"        {verb})" in text for verb in cli.VERBS)


def test_every_manual_page_is_built(built):
    assert sorted(page.name for page in (built / "man").iterdir()) == [*MANUAL]


@pytest.mark.parametrize("name", MANUAL)
@pytest.mark.system
def test_a_manual_page_is_without_fault(built, name):
    page = built / "man" / name
    done = subprocess.run(
        ["mandoc", "-T", "lint", "-W", "warning", page], capture_output=True, text=True, timeout=30
    )
    assert done.stdout == ""
    assert done.returncode == 0


@pytest.mark.system
def test_the_manual_shows_examples_as_they_are_typed(built):
    done = subprocess.run(
        ["mandoc", "-T", "ascii", built / "man" / "muster.1"],
        capture_output=True,
        text=True,
        check=True,
        timeout=30,
    )
    plain = re.sub(".\x08", "", done.stdout)  # bold is struck twice
    for verb in cli.VERBS:
        assert f"muster {verb}" in plain
    assert "muster status --json | jq -r '.nodes[] | select(.online | not) | .name'" in plain
