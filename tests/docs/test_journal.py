"""docs/reference/journal.md names every kind of event with its fields, and the journal's fields."""

import inspect
import re
from pathlib import Path

from muster_common.model.cluster import Phase
from muster_common.model.steps import Verb
from musterd.engine import engine, event_log, loop
from musterd.engine.event_log import KEPT
from musterd.events import cluster_events

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/reference/journal.md").read_text(encoding="utf-8")
SOURCES = [inspect.getsource(module) for module in (event_log, loop, engine, cluster_events)]


def test_every_kind_is_described() -> None:
    told = set(re.findall(r"^\| `(\w+)` \|", PAGE.partition("## The journal")[0], re.MULTILINE))
    named = {
        kind
        for source in SOURCES
        for kind in re.findall(r'(?:\.add|_say|ClusterEvent)\(\s*"(\w+)"', source)
        + re.findall(r'kind = "(\w+)" if .* else "(?:\w+)"', source)
        + re.findall(r'kind = ".*" if .* else "(\w+)"', source)
    }
    assert named == told


def test_every_step_and_phase_is_named() -> None:
    for word in (*(set(Verb) - {Verb.SURVEY, Verb.VALIDATE}), *Phase):
        assert f"`{word}`" in PAGE


def test_the_number_of_kept_events_is_right() -> None:
    assert f"The last {KEPT} are kept" in PAGE
