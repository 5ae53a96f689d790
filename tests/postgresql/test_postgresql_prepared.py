"""A prepared process performs one action as Pacemaker's own process would, or none at all."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

import source_tree
from muster_agent.postgresql import prepared
from muster_agent.postgresql.programs import Job
from postgresql_servers import wait_for
from postgresql_wrapper import Wrapper

# The real entry point. Its action says where it runs, and waits for a program if there is a `hold`.
AGENT = """#!{python} -IS
import os, subprocess, sys
sys.path[:0] = {path}
from muster_agent.postgresql import __main__ as agent, prepared
prepared.RUN_ROOT = "{root}/run"

def perform(action):
    with open("{root}/performed", "a") as log:
        print(action, sys.argv[1], os.environ.get("OCF_RESKEY_CRM_meta_notify_type"), file=log)
    if os.path.exists("{root}/hold"):
        subprocess.run(["sh", "-c", "echo $PPID $$ > {root}/pids; exec sleep 600"])
    print("ocf-exit-reason:refused", file=sys.stderr)
    return int(os.environ.get("STATUS", 0))

agent._perform = perform
sys.exit(agent.main())
"""


@pytest.fixture
def wrapper():
    with TemporaryDirectory() as root, Wrapper(Path(root)) as made:  # a socket's path is short
        made.install(
            made.agent, AGENT.format(python=sys.executable, path=source_tree.SYS_PATH, root=root)
        )
        yield made


def prepare(wrapper):
    """Return the pid of the job."""
    wrapper.notify("pre", "demote", "former")
    wait_for((wrapper.run / "prepared.socket").exists)
    return int((wrapper.run / prepared.LOCK).read_text())


def performed(wrapper):
    log = wrapper.root / "performed"
    return log.read_text().splitlines() if log.exists() else []


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2] == "Z"
    except OSError:
        return True


def begin_held_action(wrapper):
    (wrapper.root / "hold").touch()
    prepare(wrapper)
    caller, pids = wrapper.begin("promote"), wrapper.root / "pids"
    wait_for(lambda: pids.exists() and pids.read_text())
    return caller, [*map(int, pids.read_text().split())]


def test_abandoned_preparation_does_nothing_and_ends(wrapper, monkeypatch):
    monkeypatch.setattr(prepared, "RUN_ROOT", wrapper.run.parent)
    monkeypatch.setattr(prepared, "_WAIT", 0.01)
    prepared.serve("db", lambda: None, pytest.fail)
    assert prepared.delegate("db", "demote") is None


@pytest.mark.parametrize("action", ["monitor", "stop", "start"])
def test_other_actions_do_not_use_it(wrapper, action):
    prepare(wrapper)
    assert wrapper.act(action).returncode == 0
    assert performed(wrapper) == [f"{action} {action} None"]


def test_action_runs_once_without_a_job_that_was_killed(wrapper):
    pid = prepare(wrapper)
    os.kill(pid, signal.SIGKILL)
    wait_for(lambda: has_ended(pid))
    assert wrapper.act("demote").returncode == 0
    assert performed(wrapper) == ["demote demote None"]


def test_job_that_wakes_after_its_caller_gave_up_does_nothing(wrapper, monkeypatch):
    pid = prepare(wrapper)
    time.sleep(0.05)  # from `bind` to `listen`
    os.kill(pid, signal.SIGSTOP)
    monkeypatch.setattr(prepared, "RUN_ROOT", wrapper.run.parent)
    monkeypatch.setattr(prepared, "_ACCEPT", 0.1)
    assert prepared.delegate("db", "demote") is None
    os.kill(pid, signal.SIGCONT)
    wait_for(lambda: has_ended(pid))
    assert performed(wrapper) == []


def test_pacemakers_timeout_kills_the_action_and_its_programs(wrapper):
    caller, pids = begin_held_action(wrapper)
    assert caller.pid not in pids
    with caller:
        caller.kill()
    wait_for(lambda: all(map(has_ended, pids)))


def test_action_that_is_killed_fails_and_is_not_repeated(wrapper):
    caller, (job, _) = begin_held_action(wrapper)
    os.killpg(job, signal.SIGKILL)
    with caller:
        assert caller.wait() == 1
    assert len(performed(wrapper)) == 1


def test_job_takes_one_action_with_its_environment_status_and_reason(wrapper):
    pid = prepare(wrapper)
    assert (wrapper.run / "prepared.socket").stat().st_mode & 0o077 == 0
    ran = wrapper.act("demote", STATUS="7")
    assert (ran.returncode, ran.stderr) == (7, "ocf-exit-reason:refused\n")
    assert not Job(wrapper.run / prepared.LOCK).is_running
    wait_for(lambda: has_ended(pid))
    wrapper.act("promote")
    assert performed(wrapper) == ["demote prepare None", "promote promote None"]


def test_delegating_loads_no_slow_module():
    script = f"""import sys; sys.path[:0] = {source_tree.SYS_PATH}
from muster_agent.postgresql import __main__, prepared
print(*sys.modules)"""
    loaded = subprocess.check_output([sys.executable, "-IS", "-c", script], text=True).split()
    assert {"collections", "enum", "pathlib", "re", "typing"}.isdisjoint(loaded)
