"""A store that hangs does not hold up a stop, whose timeout would get the node fenced."""

import os
import select
import signal
from contextlib import suppress

import pytest

from muster_agent import cluster, ocf
from muster_agent.data import __main__ as data_agent
from muster_agent.service import guard
from played_unit import Node

# Other tests may have left threads, which the children do not need.
pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")


@pytest.fixture
def node(monkeypatch, tmp_path):
    return Node(monkeypatch, tmp_path)


@pytest.fixture
def children(monkeypatch):
    """Return the forked processes. Their notes on the store block, and ignore the alarm."""
    pids, fork, parent = [], os.fork, os.getpid()

    def hang(*_):
        assert os.getpid() != parent, "the agent itself would hang"
        signal.alarm(0)
        select.select([], [], [], 20)

    monkeypatch.setattr(os, "fork", lambda: pids.append(fork()) or pids[-1])
    monkeypatch.setattr(guard, "_note_files", hang)
    monkeypatch.setattr(data_agent, "_create_directory", hang)
    yield pids
    for pid in filter(is_running, pids):
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)


def is_running(pid):
    with suppress(ChildProcessError):
        return os.waitpid(pid, os.WNOHANG)[0] == 0
    return False


def test_service_stops_while_its_note_hangs(node, children, monkeypatch):
    node.run("start")
    monkeypatch.setattr(cluster, "disabled", lambda: True)
    monkeypatch.setattr(guard, "_read", lambda *_: ["/srv/web"])
    assert (node.run("stop"), [*map(is_running, children)]) == (ocf.SUCCESS, [True])


@pytest.mark.usefixtures("node")
def test_directory_stops_while_its_note_hangs(children, monkeypatch, tmp_path):
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    (tmp_path / "muster-web.data").touch()
    monkeypatch.setattr("sys.argv", ["data", "stop"])
    assert (data_agent.main(), [*map(is_running, children)]) == (ocf.SUCCESS, [True])
