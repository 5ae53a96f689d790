"""Committed generated files match `make pages`; the others are complete when they are built."""

import argparse
import re
import subprocess

import pytest

from muster_pages import commands, messages, stubs
from muster_pages.catalogue import PAGES, ROOT
from musterd.api.control import ROUTES


@pytest.mark.parametrize("name", PAGES)
def test_the_page_is_current(name: str) -> None:
    assert (ROOT / name).read_text(encoding="utf-8") == PAGES[name](), "type `make pages`"


@pytest.mark.parametrize("name", stubs.PARTS)
def test_the_generated_part_replaces_the_advice_for_clones(name):
    introduction, _ = (ROOT / name).read_text(encoding="utf-8").split(stubs.MARK)
    assert stubs.read(ROOT / name) == introduction + stubs.PARTS[name]()


def test_every_route_is_listed():
    rows = stubs.read(ROOT / "docs/reference/api.md").splitlines()[-len(ROUTES) :]
    assert set(rows) == {f"| `{r.method} {r.path}` | {r.access} | {r.summary} |" for r in ROUTES}


def test_the_command_for_clones_shows_a_message():
    page = (ROOT / "docs/reference/messages.md").read_text(encoding="utf-8")
    [command] = re.findall(r"(?m)^git (grep .*)", page)
    shown = subprocess.check_output(f"git -c 'safe.directory=*' {command}", shell=True, cwd=ROOT)
    assert any(f'"{each.code}"'.encode() in shown for each in messages.catalogue().values())
    assert b"fix=" in shown


def test_usage_has_the_words_of_the_help():
    parsers = list(commands.verbs().values())
    for parser in (*parsers, *(step for each in parsers for step in commands.steps(each))):
        words = re.compile(r"[^\s\[\]()|]+")
        ours, theirs = commands.usage(parser), parser.format_usage().partition(": ")[2]
        assert sorted(words.findall(ours)) == sorted(words.findall(theirs))


def test_usage_and_options_are_the_same_with_every_python():
    parser = argparse.ArgumentParser("verb", add_help=False)
    where = parser.add_mutually_exclusive_group()
    where.add_argument("place", nargs="?")
    where.add_argument("-o", "--output", metavar="FILE", help="100%% of it")
    how = parser.add_mutually_exclusive_group()
    how.add_argument("--list", action="store_true")
    how.add_argument("--kind", choices=("a", "b"))
    assert commands.usage(parser) == "verb [-o FILE] [--list | --kind {a,b}] [place]"
    assert dict(commands.options(parser))["-o FILE, --output FILE"] == "100% of it"
