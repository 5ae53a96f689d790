"""Scripted schedules, with real timers, under the checker of `make chaos`."""

import pytest

from lab_plugin import LOGS
from muster_chaos.runner import running
from muster_chaos.schedules import Setup, Step
from muster_chaos.workloads import PostgreSQL, Unit
from postgresql import psql

pytestmark = [pytest.mark.lab, pytest.mark.long]

UNIT, DATABASE = Unit(Setup("unit")), PostgreSQL(Setup("postgresql"))
on_unit, on_database = pytest.mark.kind(UNIT.kind), pytest.mark.kind(DATABASE.kind)


@pytest.fixture
def run(cluster, request):
    workload = UNIT if cluster.kind is UNIT.kind else DATABASE
    with running(cluster.lab, workload, LOGS / "chaos" / request.node.name) as started:
        yield started


def play(run, *steps):
    violations = run.play(steps, recovery=180)
    assert len(run.history.of("done")) == len(steps), run.history.of("refused")
    assert violations == [], run.folder


@pytest.mark.parametrize(
    "run",
    [pytest.param("unit", marks=on_unit), pytest.param("postgresql", marks=on_database)],
    indirect=True,
)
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


@pytest.mark.soak
@on_database
def test_a_full_data_volume_is_not_healthy(run):
    # With a fresh WAL segment the server keeps running.
    psql(run.lab, run.node("holder").instance_id, "select pg_switch_wal()")
    run.commits.wait_for_commits(5, timeout=30)
    play(run, Step("fill-data", seconds=50))


@on_unit
def test_a_service_is_restarted_while_the_root_disk_of_the_dc_is_stalled(run):
    if run.node("holder") == run.node("dc"):
        play(run, Step("move", "other"))
    stall = Step("stall-root", "dc", lasting=True)
    play(run, stall, Step("kill-service", at=5))


@on_unit
@pytest.mark.soak
def test_the_disk_check_lets_a_slow_volume_move_and_fences_a_stalled_one(run):
    holder, show = run.node("holder").instance_id, "systemctl show -p MainPID muster-supervisor"
    before = run.lab.run(holder, *show.split()).stdout
    play(run, Step("slow-data", seconds=20), Step("move", "other", at=8))
    assert run.lab.run(holder, *show.split()).stdout == before
    assert not run.history.of("fence")

    holder = run.node("holder").instance_id
    play(run, Step("stall-data", lasting=True))
    assert {event.node for event in run.history.of("fence")} == {holder}
