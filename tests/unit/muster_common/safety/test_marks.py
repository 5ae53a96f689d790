"""A mark is written rarely, and never while Pacemaker recovers."""

import time
from unittest.mock import Mock
from xml.etree.ElementTree import XML

import pytest

import disturbed
from muster_common.safety.activity import Kind
from muster_common.safety.marks import Mark


def writes(status, action, node=disturbed.DISTURBED):
    tools = Mock(**{"status.return_value": status})
    action(Mark(tools, Kind.DRILL, node))
    return [call.args[0][2:] for call in tools.run.call_args_list]


def renew(mark):
    mark.renew(time.time())


@pytest.mark.parametrize(("left", "count"), [(80, 0), (50, 1), (-5, 1), (3600, 1)])
def test_mark_is_renewed_only_when_due(left, count):
    assert len(writes(disturbed.status(Kind.DRILL, expires_in=left), renew)) == count


@pytest.mark.parametrize("action", [renew, Mark.remove])
@pytest.mark.parametrize("kind", [Kind.FENCE, Kind.NO_QUORUM])
def test_nothing_is_written_during_a_fence(kind, action):
    assert writes(disturbed.status(None), action)
    assert not writes(disturbed.status(kind), action)


@pytest.mark.parametrize("state", ['role="Starting"', 'role="Started" failed="true"'])
def test_mark_lapses_rather_than_interrupt_a_recovery(state):
    status = disturbed.status(None)
    status.append(XML(f'<resources><resource id="web" {state}/></resources>'))
    assert not writes(status, renew)


def test_removal_includes_the_mark_of_a_killed_run_on_another_node():
    status = disturbed.status(Kind.DRILL, expires_in=-5)
    removed = writes(status, Mark.remove, disturbed.OWN)
    assert removed == [("--delete",), (f"--node={disturbed.DISTURBED}", "--delete")]


def test_mark_of_other_work_does_not_stand_for_this_one():
    assert writes(disturbed.status(Kind.RESTORE, expires_in=80), renew)
