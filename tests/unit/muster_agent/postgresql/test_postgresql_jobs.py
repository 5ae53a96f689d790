"""Background jobs outlive their action, run once, and end with all their processes."""

import os
import signal
import subprocess
import time
from pathlib import Path

import pytest

from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.markers import Markers
from muster_agent.postgresql.programs import Job
from muster_agent.postgresql.runtime import Runtime
from postgresql_wrapper import Wrapper

pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")


def wait_for(wanted):
    deadline = time.monotonic() + 60  # before any program here ends by itself
    while not wanted():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2] == "Z"
    except OSError:
        return True


@pytest.fixture
def started(tmp_path):
    """Yield a job that waits for a program, and that program's pid."""
    job, pid = Job(tmp_path / "job.lock"), tmp_path / "pid"
    job.start(lambda: subprocess.run(["sh", "-c", f"echo $$ > {pid}; exec sleep 900"], check=False))
    wait_for(lambda: pid.exists() and pid.read_text())
    yield job, int(pid.read_text())
    job.stop()


def test_running_job_is_not_started_again(started):
    job, _ = started
    leader = job.lock.read_text()
    job.start(lambda: None)
    assert job.is_running
    assert job.lock.read_text() == leader


def test_stop_ends_the_jobs_programs(started):
    job, program = started
    job.stop()
    assert not job.is_running
    wait_for(lambda: has_ended(program))


def test_programs_of_a_killed_job_end_before_the_next_one(started):
    job, program = started
    leader = int(job.lock.read_text())
    os.kill(leader, signal.SIGKILL)
    os.waitpid(leader, 0)
    assert not job.is_running
    assert not has_ended(program)
    job.start(lambda: None)
    wait_for(lambda: has_ended(program))


@pytest.fixture
def wrapper(tmp_path):
    """Its jobs run until they are stopped, and a claim until the file `called` exists."""
    with Wrapper(tmp_path) as made:
        jobs = "case $1 in notify | prepare) exec sleep 600 ;; esac"
        made.install(made.agent, f"#!/bin/sh\n{jobs}\necho $1 >>{tmp_path}/performed\n")
        made.install(
            made.address, f"#!/bin/sh\nuntil [ -e {tmp_path}/called ]; do sleep 0.01; done"
        )
        yield made
        (tmp_path / "called").touch()


@pytest.mark.parametrize(
    ("notification", "is_promoted", "jobs"),
    [
        (("pre", "promote", "c"), False, {"repoint"}),
        (("post", "promote", "c"), False, {"repoint"}),
        (("post", "promote", "c"), True, set()),
        (("pre", "promote", "candidate"), False, {"claim"}),
        (("post", "promote", "candidate"), True, set()),
        (("post", "promote", "former"), False, set()),
        (("post", "demote", "c"), False, set()),
        (("pre", "demote", "former"), True, {"prepared"}),
        (("pre", "demote", "c"), False, {"prepared"}),
        (("pre", "demote", "candidate"), False, {"prepared", "claim"}),
        (("pre", "demote", "former", "former"), True, {"prepared"}),
        (("pre", "demote", "former", ""), True, set()),
    ],
)
def test_notification_returns_at_once_and_leaves_its_jobs(wrapper, notification, is_promoted, jobs):
    if is_promoted:
        (wrapper.run / "promoted").touch()
    wrapper.notify(*notification)
    assert {each.stem for each in wrapper.run.glob("*.lock") if Job(each).is_running} == jobs
    for task in Task:
        Job(wrapper.run / task.lock).stop()
    assert {each.stem for each in wrapper.run.glob("*.lock")} <= {"claim"}


@pytest.mark.parametrize("action", ["demote", "stop"])
def test_claim_begins_with_the_promotion_and_ends_before_the_role_does(wrapper, action):
    lock, log = wrapper.run / "claim.lock", wrapper.root / "performed"
    lock.write_text("of an earlier promotion")
    for operation in ("demote", "promote"):
        wrapper.notify("pre", operation, "candidate")
        assert not lock.read_text()
    wrapper.act("promote")
    assert lock.read_text()
    with wrapper.begin(action):
        wait_for(lambda: not lock.exists())
        time.sleep(0.2)
        assert log.read_text().split() == ["promote"]
        (wrapper.root / "called").touch()
    assert log.read_text().split() == ["promote", action]


@pytest.mark.parametrize(
    ("notification", "yields"),
    [
        (("pre", "promote", "former"), True),
        (("post", "promote", "former"), False),
        (("pre", "promote", "former", "former"), False),
    ],
)
def test_former_primary_yields_until_the_promotion_is_over_or_its_own(
    wrapper, notification, yields
):
    markers = Markers(wrapper.run, Runtime())
    markers.mark_yielding()
    wrapper.notify(*notification)
    assert markers.is_yielding == yields


def test_reload_only_makes_the_jobs_due(wrapper):
    for name in ("balanced", "maintained", "tuned", "promoted"):
        (wrapper.run / name).touch()
    assert wrapper.act("reload-agent").returncode == 0
    assert [each.name for each in wrapper.run.iterdir()] == ["promoted"]
    assert not (wrapper.root / "performed").exists()


def test_job_is_stopped_although_it_has_no_group_yet(tmp_path):
    job = Job(tmp_path / "job.lock")
    script = 'exec 9>>"$0"; flock 9; (sleep 0.5; exec setsid sleep 900) & printf %s $! >"$0"'
    subprocess.run(["sh", "-c", script, job.lock], check=True)
    assert job.is_running
    (witness := tmp_path / "witness").hardlink_to(job.lock)  # a stop deletes the lock file
    job.stop()
    assert not Job(witness).is_running


def test_stop_spares_a_process_that_has_reused_the_jobs_pid(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "killpg", lambda *_: pytest.fail("it has sent a signal"))
    (lock := tmp_path / "job.lock").write_text(str(os.getpid()))
    Job(lock).stop()
    assert not lock.exists()
