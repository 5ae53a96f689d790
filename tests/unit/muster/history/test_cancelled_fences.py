"""Pacemaker records a fence that is no longer needed as failed; `muster history` does not."""

from datetime import UTC, datetime
from xml.etree.ElementTree import fromstring

import pytest
from tests.unit.muster.conftest import NOW
from tests.unit.muster.nights import C, event

from muster.history import sources
from muster.history.incidents import Fence, incidents
from muster.history.text import sentence


def stamp(second):
    return f"{datetime.fromtimestamp(NOW + second, UTC):%Y-%m-%d %H:%M:%SZ}"


def failure(second):
    return Fence(C, "reboot", succeeded=False, at=NOW + second, by="pacemaker-controld")


LOST = event(0, "lost", node=C, state="unclean")
CANCELLED = event(10, "fence-cancelled", node=C, completed=stamp(9))


@pytest.mark.parametrize("back", [8, 12])
def test_fence_of_a_node_that_has_rejoined_belongs_to_its_loss(back):
    events = sorted((LOST, CANCELLED, event(back, "recovered", node=C)), key=lambda one: one.at)
    [one] = incidents(events, [failure(9)])
    assert sentence(one).endswith(f"did not respond, fence cancelled, back after {back} s")


def test_real_failure_just_before_stays():
    found = incidents([LOST, CANCELLED], [failure(6), failure(9)])
    assert [(one.kind, one.at - NOW) for one in found] == [("lost", 0), ("fence-failed", 6)]


def test_the_target_itself_shows_it_once():
    again = event(13, "fence-cancelled", node=C, completed=stamp(11))
    [one] = incidents([CANCELLED, again], [failure(11)])
    assert sentence(one).endswith("was lost, fence cancelled")


@pytest.mark.parametrize(
    ("failed", "kinds"),
    [
        (0, ["fenced"]),
        (3, ["fenced"]),
        (-3, ["fence-failed", "fenced"]),
        (600, ["fenced", "fence-failed"]),
    ],
)
def test_failure_that_follows_a_confirmation_is_no_incident(monkeypatch, failed, kinds):
    status = f"""<r><fence_history>
      <fence_event target="{C}" action="reboot" status="failed" client="pacemaker-controld.7"
        completed="{stamp(failed)}"/>
      <fence_event target="{C}" action="off" status="success" client="stonith_admin.8"
        completed="{stamp(0)}"/>
    </fence_history></r>"""
    monkeypatch.setattr(sources, "query_status", lambda: fromstring(status))
    assert [one.kind for one in incidents([], sources.of_pacemaker())] == kinds
