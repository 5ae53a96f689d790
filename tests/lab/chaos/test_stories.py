"""Scripted schedules, with real timers, under the checker of `make chaos`."""

import pytest

from lab_plugin import LOGS
from muster_chaos.runner import running
from muster_chaos.schedules import Setup, Step
from muster_chaos.workloads import Unit

UNIT = Unit(Setup("unit"))
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(UNIT.kind)]


@pytest.fixture
def run(cluster, request):
    with running(cluster.lab, UNIT, LOGS / "chaos" / request.node.name) as started:
        yield started


def play(run, *steps):
    violations = run.play(steps, recovery=180)
    assert len(run.history.of("done")) == len(steps), run.history.of("refused")
    assert violations == [], run.folder


def test_no_write_is_lost_in_a_move_and_a_power_cut(run):
    successor = run.node("other").instance_id
    play(run, Step("move", "other"), Step("systemctl-reexec", "dc"))
    assert run.node("holder").instance_id == successor
    assert run.history.of("exit")

    play(run, Step("power-cut", lasting=True))
    assert {event.node for event in run.history.of("fence")} == {successor}
    # The witnesses of planned work do see a reboot and a kill.
    assert successor in {event.node for event in run.history.of("reboot")}
    assert successor in {event.node for event in run.history.of("kill")}


def test_a_service_is_restarted_while_the_root_disk_of_the_dc_is_stalled(run):
    if run.node("holder") == run.node("dc"):
        play(run, Step("move", "other"))
    stall = Step("stall-root", "dc", lasting=True)
    play(run, stall, Step("kill-service", at=5))
