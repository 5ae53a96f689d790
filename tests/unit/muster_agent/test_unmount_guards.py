"""The unmount helper succeeds only after a real unmount, and ends only that mount's users."""

import os
import signal
import sys
from types import SimpleNamespace

import pytest

from muster_agent.unmount import __main__ as program
from muster_agent.unmount import users
from muster_common import process
from muster_common.host import mounts

POINT = "/mnt/muster/data"
ROOT = "1 0 8:1 / / rw - xfs /dev/root rw\n"
FIND = users.find


@pytest.fixture
def node(monkeypatch):
    """A mount whose user survives every signal, in virtual time."""
    node = SimpleNamespace(now=0.0, signals=[], commands=set(), mounted_until=1000)

    def read():
        return ROOT + f"2 1 8:16 / {POINT} rw - xfs /dev/x rw\n" * (node.now < node.mounted_until)

    def run(words, **_):
        node.commands.add(words)
        return process.Result(words, 32, "", "target is busy")

    def sleep(seconds):
        node.now += seconds

    def send(targets, number, _point):
        node.signals += [number] * len(targets)

    monkeypatch.setattr(mounts, "read", read)
    monkeypatch.setattr(process, "run", run)
    monkeypatch.setattr(users, "find", lambda _: [SimpleNamespace(key="1")])
    monkeypatch.setattr(program, "_send", send)
    monkeypatch.setattr(program, "time", SimpleNamespace(monotonic=lambda: node.now, sleep=sleep))
    monkeypatch.setattr(sys, "argv", ["muster-unmount", POINT])
    monkeypatch.setenv("OCF_RESKEY_directory", POINT)
    return node


def test_busy_mount_is_a_failure_and_is_neither_forced_nor_detached(node):
    assert program.main() != 0
    assert node.commands == {("/bin/umount", "--internal-only", POINT)}
    assert node.signals == [signal.SIGTERM, signal.SIGKILL]
    assert node.now < 60


@pytest.mark.parametrize(("until", "signals"), [(0, []), (1, [signal.SIGTERM])])
def test_users_of_what_is_below_the_mount_point_are_spared(node, until, signals):
    node.mounted_until = until
    assert program.main() != 0
    assert node.signals == signals


@pytest.mark.usefixtures("node")
def test_helper_and_the_agent_that_has_called_it_are_spared(monkeypatch):
    own, signalled = os.getpid(), set()
    agent, user = own + 1, own + 2
    parents = {own: agent, agent: 0, user: 0}
    live = {pid: SimpleNamespace(pid=pid, key=pid, parent=up) for pid, up in parents.items()}
    monkeypatch.setattr(users, "find", FIND)
    monkeypatch.setattr(users, "_uses", lambda *_: True)
    monkeypatch.setattr(users.processes, "table", lambda: live)
    monkeypatch.setattr(program, "_send", lambda to, *_: signalled.update(x.pid for x in to))
    program.main()
    assert signalled == {user}
