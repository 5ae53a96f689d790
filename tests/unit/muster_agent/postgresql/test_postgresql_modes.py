"""The instance's state in its marker files, and the jobs that are due in each."""

import os

import pytest

from muster_agent.postgresql import jobs, markers
from muster_agent.postgresql.jobs import Stamp, Task, Vitals
from muster_agent.postgresql.modes import Mode
from muster_agent.postgresql.programs import Job

STREAMING, PRIMARY = Vitals(True, "streaming"), Vitals(False, "bstreaming0")
EVERYWHERE = {Task.APPLY_SETTINGS, Task.KEEP_WAL}


@pytest.mark.parametrize(
    ("files", "mode"),
    [
        ("", Mode.JOINING),
        ("elected", Mode.JOINING),
        ("following", Mode.FOLLOWING),
        ("following unresponsive", Mode.FAILED),
        ("following changing", Mode.FOLLOWING),
        ("following changing tune.lock", Mode.RESTARTING),
        ("following promoted", Mode.PRIMARY),
        ("promoted unresponsive", Mode.FAILED_PRIMARY),
        ("promoted changing", Mode.PRIMARY),
        ("promoted changing tune.lock", Mode.RESTARTING_PRIMARY),
    ],
)
def test_files_give_one_state(node, monkeypatch, files, mode):
    monkeypatch.setattr(Job, "is_running", property(lambda job: job.lock.exists()))
    for name in files.split():
        (node.run / name).write_text(str(node.runtime.monotonic()))
        os.utime(node.run / name, (0, 0))
    assert node.markers.read_mode() is mode


def test_primary_that_restarts_for_too_long_must_answer_again(node, monkeypatch):
    monkeypatch.setattr(Job, "is_running", True)
    monkeypatch.setattr(markers, "_IN_PLACE", -1)
    with node.markers.restarting():
        assert node.markers.read_mode() is Mode.RESTARTING
        node.markers.mark_promoted()
        assert node.markers.read_mode().is_serving


def test_demotion_forgets_the_primarys_stamps_but_not_its_failure(node):
    node.markers.mark_promoted()
    node.markers.mark_failed()
    for task in (Task.UPDATE_VOTERS, Task.BACK_UP, *EVERYWHERE):
        node.markers.write_stamp(task, "", 60)
    node.markers.mark_demoted()
    assert node.markers.read_mode() is Mode.FAILED
    assert [*node.markers.read_stamps()] == [Task.KEEP_WAL]
    node.markers.mark_stopped()
    assert node.markers.read_mode() is Mode.STOPPED


@pytest.mark.parametrize(
    ("mode", "vitals", "due"),
    [
        (Mode.STOPPED, STREAMING, set()),
        (Mode.FOLLOWING, STREAMING, EVERYWHERE),
        (Mode.FOLLOWING, Vitals(True, ""), {*EVERYWHERE, Task.JOIN}),
        (Mode.JOINING, STREAMING, {*EVERYWHERE, Task.JOIN}),
        (Mode.FOLLOWING, PRIMARY, EVERYWHERE),  # somebody has called pg_promote()
        (Mode.NEW_PRIMARY, PRIMARY, set()),
        (Mode.PRIMARY, PRIMARY, {*EVERYWHERE, Task.UPDATE_VOTERS, Task.BACK_UP}),
    ],
)
def test_jobs_follow_the_state(mode, vitals, due):
    assert jobs.find_due(mode, vitals, "", {}, 0).keys() == due


def test_job_is_due_again_after_its_pause_or_a_change():
    first = jobs.find_due(Mode.PRIMARY, PRIMARY, "options", {}, 0)
    stamps = {task: Stamp(subject, 30) for task, subject in first.items()}
    assert not jobs.find_due(Mode.PRIMARY, PRIMARY, "options", stamps, 29)
    assert jobs.find_due(Mode.PRIMARY, PRIMARY, "options", stamps, 30) == first
    assert [*jobs.find_due(Mode.PRIMARY, PRIMARY, "others", stamps, 0)] == [Task.APPLY_SETTINGS]
    alone = Vitals(False, "")
    assert [*jobs.find_due(Mode.PRIMARY, alone, "options", stamps, 0)] == [Task.UPDATE_VOTERS]
