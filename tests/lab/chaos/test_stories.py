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


class KnownViolationError(AssertionError):
    """The only way in which a story is expected to fail."""


def known(reason):
    return pytest.mark.xfail(strict=True, raises=KnownViolationError, reason=reason)


@pytest.fixture
def run(cluster, request):
    workload = UNIT if cluster.kind is UNIT.kind else DATABASE
    with running(cluster.lab, workload, LOGS / "chaos" / request.node.name) as started:
        yield started


def play(run, *steps, known_code=None, along_with=None):
    violations = run.play(steps, recovery=180)
    assert len(run.history.of("done")) == len(steps), run.history.of("refused")
    if {each.code for each in violations} - {along_with} == {known_code}:
        raise KnownViolationError(violations)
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


@on_database
@known("status stays healthy while the primary's data volume is stalled")
def test_a_stalled_data_volume_is_not_healthy(run):
    play(run, Step("stall-data", seconds=45), known_code="false-health")


@on_database
@known("status stays healthy while the data volume is full and every insert fails")
def test_a_full_data_volume_is_not_healthy(run):
    # With a fresh WAL segment the server keeps running.
    psql(run.lab, run.node("holder").instance_id, "select pg_switch_wal()")
    run.commits.wait_for_commits(5, timeout=30)
    play(run, Step("fill-data", seconds=50), known_code="false-health")


@on_unit
@known("a DC whose root disk is stalled does not restart a service that crashes on another node")
def test_a_service_is_restarted_while_the_root_disk_of_the_dc_is_stalled(run):
    if run.node("holder") == run.node("dc"):
        play(run, Step("move", "other"))
    stall = Step("stall-root", "dc", lasting=True)
    # At times the DC also takes its stale view for a healthy one.
    play(
        run, stall, Step("kill-service", at=5), known_code="no-takeover", along_with="false-health"
    )
