"""Duties cannot delay the loop or each other. These tests use real threads."""

import importlib
import os
import pkgutil
import queue
import sys
import threading

import pytest

from muster_common.host.runner import RunResult
from muster_supervisor import duties
from muster_supervisor.duties.stack import StackWatch
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.loop import DUTIES, Loop, Worker
from muster_supervisor.observation import Observation
from supervisor_host import ScriptedHost


class ThreadedHost(ScriptedHost):
    spawn = Host.spawn

    def unresponsive(self, *_):
        self.probes.put("probe")
        return ()


class Scripted(Duty):
    name = "scripted"

    def __init__(self, host, work, *, starts_at_once=False):
        super().__init__(host)
        self.script, self.starts_at_once = work, starts_at_once

    def work(self, seen):
        return self.script(seen)


@pytest.fixture
def host():
    made = ThreadedHost(lambda *_, **__: RunResult(0, "", ""))
    made.probes = queue.SimpleQueue()
    return made


def test_blocked_duty_delays_no_probe_and_is_not_started_twice(host):
    release, calls = threading.Event(), queue.SimpleQueue()

    def block(seen):
        calls.put(seen)
        release.wait()

    loop = Loop(host, [lambda _: Scripted(host, block)])
    for _ in range(3):
        loop.turn()
    calls.get(timeout=30)
    assert (host.probes.qsize(), calls.qsize()) == (3, 0)
    release.set()


def test_duty_that_starts_at_once_works_while_the_first_probe_is_blocked(host):
    calls, pauses = queue.SimpleQueue(), iter([0.0, 0.0, None])
    seen_by_duty = []

    def stalled(*_):
        seen_by_duty.extend(calls.get(timeout=30) for _ in range(3))
        raise SystemExit

    host.unresponsive = stalled
    duty = Scripted(host, lambda seen: calls.put(seen) or next(pauses), starts_at_once=True)
    with pytest.raises(SystemExit):
        Loop(host, [lambda _: duty]).run()
    assert [each.managed for each in seen_by_duty] == [False] * 3


@pytest.mark.parametrize("error", [OSError("full"), KeyError("defect")])
def test_error_of_a_duty_is_logged_and_does_not_end_it(error):
    def fail(_):
        raise error

    host = ScriptedHost(None)
    worker = Worker(Scripted(host, fail))
    for _ in range(2):
        worker.offer(Observation(0, 0))
    assert [error.args[0] in line for line in host.lines] == [True, True]


def test_duty_is_started_again_after_the_limit_of_tasks():
    def refuse(_):
        raise RuntimeError("can't start new thread")

    host, calls = ScriptedHost(None), []
    worker = Worker(Scripted(host, calls.append))
    host.spawn = refuse
    worker.offer(Observation(0, 0))
    del host.spawn
    worker.offer(Observation(1, 1))
    assert calls == [Observation(1, 1)]


def test_full_journal_drops_lines(host, monkeypatch):
    reader, writer = os.pipe2(os.O_NONBLOCK)
    with open(reader, "rb") as journal, open(writer, "w") as stream:
        monkeypatch.setattr(sys, "stdout", stream)
        for _ in range(2000):
            Host.log(host, "x" * 999)
        assert 0 < len(journal.read()) < 2000 * 1000


def test_loop_runs_every_duty():
    """Most duties are tested alone, so nothing else would miss one."""
    for module in pkgutil.iter_modules(duties.__path__, f"{duties.__name__}."):
        importlib.import_module(module.name)
    defined = {
        one for one in Duty.__subclasses__() if one.__module__.startswith("muster_supervisor.")
    }
    assert defined == {*DUTIES, StackWatch}
