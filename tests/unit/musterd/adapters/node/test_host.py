"""The small adapters: systemd, the status file, randomness and time."""

import json
import os
import site
import socket
import sys
import time
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

import pytest

from muster_api.models import NodeStatus, Status
from muster_common.errors import MusterError
from musterd.adapters.node import systemd
from musterd.adapters.node.clock import SystemClock, SystemRandom
from musterd.adapters.node.status_file import StatusFile


class Binding(ModuleType):
    """Stands in for python3-systemd's `systemd.daemon`."""

    def __init__(self, named: dict[int, str]) -> None:
        super().__init__("systemd.daemon")
        self.named = named
        self.said: list[str] = []

    def listen_fds_with_names(self, *, unset_environment: bool) -> dict[int, str]:
        assert unset_environment
        return self.named

    def notify(self, state: str) -> None:
        self.said.append(state)


def bind(monkeypatch: pytest.MonkeyPatch, binding: Binding | None) -> None:
    monkeypatch.setitem(sys.modules, "systemd", ModuleType("systemd"))
    monkeypatch.setitem(sys.modules, "systemd.daemon", binding)


def test_sockets_are_passed_by_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    given = {}
    for name in ("status", "admin"):
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(str(tmp_path / name))
        given[listener.detach()] = name
    bind(monkeypatch, Binding(given))
    monkeypatch.setenv("LISTEN_PID", str(os.getpid()))
    found = systemd.listeners()
    assert {name: each.getsockname() for name, each in found.items()} == {
        name: str(tmp_path / name) for name in ("status", "admin")
    }
    assert not any(each.getblocking() for each in found.values())
    for each in found.values():
        each.close()


def test_sockets_of_another_process_are_not_ours(monkeypatch: pytest.MonkeyPatch) -> None:
    assert systemd.listeners() == {}
    monkeypatch.setenv("LISTEN_PID", "1")
    assert systemd.listeners() == {}


def test_without_the_binding_the_package_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    bind(monkeypatch, None)
    monkeypatch.setenv("LISTEN_PID", str(os.getpid()))
    with pytest.raises(MusterError) as caught:
        systemd.listeners()
    assert "python3-systemd" in caught.value.fix
    systemd.notify("READY=1")  # nobody listens, nothing is needed


def test_the_binding_is_all_that_comes_from_the_distributions_folders(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "systemd").mkdir()
    (tmp_path / "systemd/__init__.py").touch()
    (tmp_path / "systemd/daemon.py").write_text("said = []\nnotify = said.append\n")
    (tmp_path / "another_library.py").touch()
    known = {name: one for name, one in sys.modules.items() if name.partition(".")[0] != "systemd"}
    monkeypatch.setattr(sys, "modules", known)
    monkeypatch.setattr(sys, "path", [one for one in sys.path if "site-packages" not in one])
    monkeypatch.setattr(site, "getsitepackages", lambda: [str(tmp_path)])
    monkeypatch.setenv("NOTIFY_SOCKET", "/run/systemd/notify")
    systemd.notify("READY=1")
    assert known["systemd.daemon"].said == ["READY=1"]
    assert find_spec("another_library") is None


def test_notification_reaches_systemds_socket(monkeypatch: pytest.MonkeyPatch) -> None:
    binding = Binding({})
    bind(monkeypatch, binding)
    systemd.notify("STATUS=nobody listens yet")
    monkeypatch.setenv("NOTIFY_SOCKET", "/run/systemd/notify")
    systemd.notify("READY=1")
    assert binding.said == ["READY=1"]


@pytest.mark.parametrize(
    ("environment", "interval"),
    [
        ({}, None),
        ({"WATCHDOG_USEC": "30000000"}, 10.0),
        ({"WATCHDOG_USEC": "30000000", "WATCHDOG_PID": "1"}, None),
        ({"WATCHDOG_USEC": "0"}, None),
        ({"WATCHDOG_USEC": "soon"}, None),
    ],
)
def test_the_watchdog_is_fed_three_times_in_its_time(
    monkeypatch: pytest.MonkeyPatch, environment: dict[str, str], interval: float | None
) -> None:
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    assert systemd.watchdog_interval() == interval


STATUS = Status(
    phase="waiting",
    reason="for a second node",
    since="2026-01-01T00:00:00Z",
    next="launch it",
    nodes=(NodeStatus("i-1", "a", "10.0.0.1", "z", "waiting", False, ""),),
)


@pytest.mark.system
def test_status_file_is_complete_and_has_its_folders_group(tmp_path: Path) -> None:
    folder = tmp_path / "musterd"
    folder.mkdir()
    os.chown(folder, -1, 12345)
    folder.chmod(0o2750)  # as units/tmpfiles.d makes it
    file = StatusFile(folder / "status.json")
    file.write(STATUS)
    file.write(STATUS)
    written = folder / "status.json"
    document = json.loads(written.read_text())
    assert (document["phase"], document["nodes"][0]["name"], document["schema"]) == (
        "waiting",
        "a",
        1,
    )
    assert written.stat().st_mode & 0o777 == 0o640
    assert written.stat().st_gid == 12345
    assert [each.name for each in folder.iterdir()] == ["status.json"]


def test_written_status_is_read_back_and_invalid_content_is_ignored(tmp_path: Path) -> None:
    """A file of another version, or torn, must not keep the daemon from starting."""
    path = tmp_path / "status.json"
    file = StatusFile(path)
    assert file.read() is None
    file.write(STATUS)
    assert file.read() == STATUS
    path.write_text(json.dumps({**json.loads(path.read_text()), "added_later": 1}))
    assert file.read() == STATUS
    for torn in ("", "{", '{"schema": 1, "nodes": 3}', "\x00\x00"):
        path.write_text(torn)
        assert file.read() is None


def test_random_values_have_the_expected_form() -> None:
    chance = SystemRandom()
    drawn = [chance.hexadecimal(length) for length in (1, 7, 32)]
    assert [len(each) for each in drawn] == [1, 7, 32]
    assert set("".join(drawn)) <= set("0123456789abcdef")
    assert len({chance.hexadecimal(32) for _ in range(100)}) == 100
    assert all(0 <= chance.fraction() < 1 for _ in range(100))


async def test_time_is_the_hosts() -> None:
    clock = SystemClock()
    before = clock.monotonic()
    await clock.sleep(0.01)
    assert clock.monotonic() - before >= 0.01
    assert time.time() <= clock.wall() <= time.time()
