"""A stop finds and ends every process of the server. /proc is a temporary directory."""

import os
import shutil
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from muster_agent.postgresql import processes
from muster_agent.postgresql.programs import StepError


@pytest.fixture
def spawn(node, tmp_path, monkeypatch):
    """Return a function that adds a process, which ends only at the second signal."""
    (proc := tmp_path / "proc").mkdir()
    node.data.mkdir(parents=True)
    signalled = set()

    def kill(pid, _number):
        shutil.rmtree(proc / str(pid)) if pid in signalled else signalled.add(pid)

    def add(program, directory, scope="other"):
        (process := proc / "77").mkdir()
        (process / "exe").symlink_to(program)
        (process / "cwd").symlink_to(directory)
        (process / "cgroup").write_text(f"0::/{processes._unit_prefix(scope)}1.scope\n")
        return process

    system = SimpleNamespace(kill=kill, listdir=lambda _: os.listdir(proc), path=os.path)
    monkeypatch.setattr(processes, "os", system)
    monkeypatch.setattr(processes, "Path", lambda name: tmp_path / name[1:])
    return add


@pytest.mark.parametrize("sign", ["scope", "deleted directory", "other path"])
def test_stop_returns_only_once_the_server_is_gone(node, spawn, tmp_path, sign):
    (tmp_path / "alias").symlink_to(node.data)
    directories = {"deleted directory": f"{node.data} (deleted)", "other path": tmp_path / "alias"}
    process = spawn("postgres", directories.get(sign, tmp_path), "db" if sign == "scope" else "")
    node.stop(0)
    assert not process.exists()


@pytest.mark.parametrize("program", ["postgres", "tar"])
def test_process_that_has_reused_the_servers_pid_is_neither_asked_nor_killed(
    node, spawn, tmp_path, monkeypatch, program
):
    monkeypatch.setattr("muster_agent.postgresql.sessions.query", lambda *_, **__: [["f"]])
    process = spawn(program, tmp_path if program == "postgres" else node.data)
    (node.data / "postmaster.pid").write_text("77\n")
    with pytest.raises(StepError):
        node.query("SELECT pg_is_in_recovery()")
    node.stop(0)
    assert process.exists()


def test_server_that_did_not_start_is_an_error(monkeypatch):
    monkeypatch.setattr(processes, "_oom_protection", nullcontext)
    monkeypatch.setattr(processes, "systemd_command", lambda _: ["false"])
    with pytest.raises(StepError):
        processes.launch("db", ["pg_ctl", "start"])
