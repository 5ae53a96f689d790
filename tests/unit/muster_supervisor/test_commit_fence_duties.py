"""The supervisor passes on a fence's request, follows a fence up, and examines a lone primary."""

from dataclasses import replace
from unittest.mock import Mock
from xml.etree.ElementTree import XML

import pytest

from muster_common.model import late_stop_unit
from muster_common.model.fence_exchange import Request
from muster_common.pacemaker.attributes import COMMITS_FENCED
from muster_common.safety.fence_holds import Hold
from muster_supervisor import readers
from muster_supervisor.duties.commit_fence import FenceRequests, LateStops, Resignation
from muster_supervisor.observation import Observation, Options, Ring

ALONE = Observation(0, 0, options=Options(commit_fence=True), ring=Ring(1, {1: 1}, 1, 2, False))


@pytest.mark.parametrize(("status", "reply"), [(0, b"confirmed ff"), (1, b"declined ff")])
def test_only_the_agents_success_confirms_a_valid_request(status, reply):
    host = Mock(**{"run.return_value.code": status})
    messages = (None, b"confirmed 00", b"refuse --a 7 ab 00", Request("a", 7, "ab", "ff").encode())
    host.channel().receive.return_value = [(2, each) for each in messages]
    FenceRequests(host).work(ALONE)
    host.channel().send.assert_called_once_with(reply)


@pytest.mark.parametrize(
    ("change", "is_examined"),
    [
        ({}, True),
        ({"ring": None}, True),
        ({"ring": replace(ALONE.ring, quorate=True)}, False),
        ({"options": Options()}, False),
        ({"options": Options(commit_fence=True, maintenance=True)}, False),
        ({"managed": False}, False),
    ],
)
def test_primary_is_left_alone_unless_it_can_have_a_successor(tmp_path, change, is_examined):
    (tmp_path / "muster-postgresql/db").mkdir(parents=True)
    (tmp_path / "muster-postgresql/db/promoted").touch()
    duty = Resignation(Mock(**{"paths.below.return_value": tmp_path}))
    duty.seen = replace(ALONE, **change)
    duty.work(ALONE)
    assert duty.host.run.called == is_examined


def after_fence(times="", *, online="false", hold=None):
    """Return what a member sees. Only another member has noted the fences of node c."""
    status = XML(f"""<r><nodes><node name="c" online="{online}"/></nodes><node_attributes>
    <node name="b"><attribute name="{COMMITS_FENCED}c" value="{times}"/></node>
    </node_attributes></r>""")
    ticket = f'<rsc_ticket id="{hold.constraint}" ticket="{hold.ticket}"/>' if hold else ""
    cib = XML(f"<cib><configuration><constraints>{ticket}</constraints></configuration></cib>")
    return Observation(0, 0, status=status, options=readers.options(cib, recent=False))


def play(duty, seen, seconds):
    """Offer an observation every second; return the time and the fence of each start of a unit."""
    host, starts = duty.host, []
    for _ in range(seconds):
        host.run.reset_mock()
        if duty.is_due(seen):
            duty.work(seen)
        for call in host.run.call_args_list:
            *_, target, since = command = call.args[0]
            assert command == late_stop_unit.command(target, float(since))
            starts.append((host.monotonic(), target, int(since)))
        host.monotonic.return_value += 1
    return starts


@pytest.fixture
def late_stops():
    return LateStops(Mock(**{"monotonic.return_value": 0, "run.return_value.code": 0}))


def test_each_member_follows_up_each_early_fence_once_after_a_grace(late_stops):
    assert play(late_stops, after_fence("100"), 100) == [(5, "c", 100)]
    assert play(late_stops, after_fence("100,900"), 100) == [(105, "c", 900)]


def test_start_of_the_unit_is_repeated_until_it_succeeds(late_stops):
    late_stops.host.run.return_value.code = 1
    assert len(play(late_stops, after_fence("100"), 30)) == 1
    late_stops.host.run.return_value.code = 0
    assert len(play(late_stops, after_fence("100"), 100)) == 1


@pytest.mark.parametrize("online", ["false", "true"])
def test_hold_is_taken_up_after_a_restart_of_the_whole_cluster(late_stops, online):
    seen = after_fence(online=online, hold=Hold("c", "ab", 100))
    assert play(late_stops, seen, 70) == [(at, "c", 100) for at in (5, 35, 65)]


@pytest.mark.parametrize(
    "seen",
    [
        after_fence(),
        after_fence("100", online="true"),
        replace(after_fence("100"), managed=False),
        replace(after_fence(hold=Hold("c", "ab", 100)), status=None),
    ],
)
def test_no_unit_is_started_without_need(late_stops, seen):
    assert play(late_stops, seen, 70) == []
