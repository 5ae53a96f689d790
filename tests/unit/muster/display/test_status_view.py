"""The status screen against golden files (see `pictures`), and invariants of every screen."""

import re
from dataclasses import replace

import pytest
from tests.unit.muster import pictures
from tests.unit.muster.conftest import NOW, formed
from tests.unit.muster.pictures import PICTURES

from muster.display import status_view
from muster.display.layout import Screen
from muster_api.json_fields import Document
from muster_api.models import ActivityStatus

IN_A_TERMINAL = [name for name, (_, width, _) in PICTURES.items() if width]


def golden(name: str) -> str:
    return (pictures.GOLDEN / f"{name}.txt").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", PICTURES)
def test_screen_matches_the_golden_file(name: str) -> None:
    assert pictures.drawn(name) == golden(name)


@pytest.mark.parametrize("name", IN_A_TERMINAL)
def test_a_terminal_is_never_overrun(name: str) -> None:
    _, width, height = PICTURES[name]
    lines = golden(name).splitlines()
    # A single word that is wider than the terminal cannot be broken, and must be copied whole.
    assert all(len(line) <= width or len(line.split()) <= 2 for line in lines)
    assert len(lines) <= height


@pytest.mark.parametrize("name", PICTURES)
def test_colour_adds_nothing_but_colour(name: str) -> None:
    painted = pictures.drawn(name, colour=True)
    assert "\x1b[" in painted
    plain = re.sub(r"\x1b\[[0-9]+m", "", painted)
    assert [line.rstrip() for line in plain.splitlines()] == golden(name).splitlines()


def test_a_status_from_the_file_is_marked_as_outdated() -> None:
    assert pictures.down() == golden("down-80")


def test_problems_come_first() -> None:
    lines = golden("fenced-80x24").splitlines()
    wrong = next(n for n, line in enumerate(lines) if line.startswith("  error "))
    assert wrong < lines.index("Nodes")


def test_a_node_on_standby_and_a_disabled_resource_are_shown_as_such() -> None:
    status = formed()
    nodes = (replace(status.nodes[0], standby=True), *status.nodes[1:])
    first, second, *rest = status.resources
    first = replace(first, role="Promoted", managed=False)
    second = replace(second, state="Stopped", role="Stopped", disabled=True)
    document = pictures.wire(replace(status, nodes=nodes, resources=(first, second, *rest)))
    drawn = "\n".join(status_view.status(document, Screen(NOW, width=120)))
    for words in ("online, standby", "Promoted, unmanaged", "Stopped, disabled"):
        assert words in drawn


def test_resource_on_a_lost_node_has_no_role():
    status = formed()
    lost = replace(status.resources[0], state="Pending", role="Unknown", node="", lost_on="db2")
    document = pictures.wire(replace(status, resources=(lost,)))
    drawn = status_view.status(document, Screen(NOW, width=120))
    assert drawn[drawn.index("Resources") + 2].split()[-4:] == ["Unknown,", "node", "lost", "db2"]


def test_planned_work_is_shown():
    drill = ActivityStatus("drill", "db2", "a drill is running on db2")
    document = pictures.wire(replace(formed(), activities=(drill,)))
    [line] = [each for each in status_view.status(document, Screen(NOW)) if drill.what in each]
    assert line.startswith("Under way")


def test_member_lost_just_before_formed_is_offline() -> None:
    """What it did last matters less than that it is gone."""
    status = formed()
    lost = replace(status.nodes[2], phase="founding", online=False)
    document = pictures.wire(replace(status, nodes=(*status.nodes[:2], lost)))
    [told] = [
        line
        for line in status_view.status(document, Screen(NOW))
        if line.startswith("  ip-10-0-0-13 ")
    ]
    assert told.split()[1] == "OFFLINE"


def test_a_document_of_another_age_is_still_drawn() -> None:
    """Missing keys, unknown keys and values of other types neither fail nor show."""
    document: Document = {"phase": "formed", "novel": [1], "nodes": [{}, "x"], "findings": None}
    lines = status_view.status(document, Screen(NOW))
    assert any("formed" in line for line in lines)


def test_peer_text_cannot_move_the_cursor() -> None:
    odd = {**pictures.wire(formed()), "reason": "all\x1b[2J is\r\nwell\x07"}
    told = "\n".join(status_view.status(odd, Screen(NOW)))
    assert "Reason     all[2J iswell\n" in told
    assert "\x1b" not in told


def test_status_of_the_first_release_is_still_rendered() -> None:
    assert pictures.old() == golden("old-80")


@pytest.mark.parametrize("width", range(40, 140, 7))
def test_cells_stay_apart_at_any_width(width: int) -> None:
    """However narrow, no two nodes look the same."""
    document = pictures.wire(formed())
    lines = status_view.status(document, Screen(NOW, width=width))
    start = lines.index(next(line for line in lines if line.startswith("  NAME")))
    assert len({line.split()[0] for line in lines[start + 1 : start + 4]}) == 3


def test_a_node_whose_pacemaker_hangs_does_not_call_the_others_offline():
    document = pictures.wire(formed())
    document["findings"] = [{"severity": "error", "what": "it hangs", "code": "stack-hung"}]
    document["nodes"] = [{**node, "online": False} for node in document["nodes"]]
    shown = "\n".join(status_view.status(document, Screen(NOW)))
    assert "state unknown on this node" in shown
    assert "OFFLINE" not in shown
