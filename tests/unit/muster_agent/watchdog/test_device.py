"""The operations on the device, with a plain file in its place."""

import struct

import pytest

from muster_agent.watchdog import device
from muster_common.host.paths import Paths


@pytest.fixture
def paths(tmp_path, monkeypatch):
    monkeypatch.delenv("NOTIFY_SOCKET", raising=False)
    monkeypatch.setattr(device, "_LOAD", ("false",))  # never a real modprobe
    (tmp_path / "dev").mkdir()
    return Paths(tmp_path)


def register(paths, name, **values):
    folder = paths.below(f"/sys/class/watchdog/{name}")
    folder.mkdir(parents=True)
    for key, value in values.items():
        (folder / key).write_text(f"{value}\n")
    paths.below(f"/dev/{name}").touch()


def test_link_goes_to_softdog_and_not_to_the_first_device(paths):
    register(paths, "watchdog0", identity="wdat_wdt")
    register(paths, "watchdog1", identity="Software Watchdog", nowayout=0)
    device.provide(paths)
    assert paths.below(device.DEVICE).resolve().name == "watchdog1"


def test_softdog_that_cannot_be_disarmed_is_refused(paths):
    register(paths, "watchdog0", identity="Software Watchdog", nowayout=1)
    with pytest.raises(OSError, match="nowayout"):
        device.provide(paths)


def test_container_loads_no_module(paths):
    paths.below("/run/systemd").mkdir(parents=True)
    paths.below("/run/systemd/container").touch()
    with pytest.raises(OSError, match="container"):
        device.provide(paths)


def test_fixed_timeout_is_used_if_it_is_the_promised_one(paths):
    register(paths, "watchdog0", identity="Software Watchdog", timeout=16)
    device.provide(paths)
    one = device.Device(paths)
    one.feed(16)
    one.feed(16)
    one.disarm()
    assert paths.below(device.DEVICE).read_bytes() == b"..V"


@pytest.mark.parametrize("is_fixed", [True, False])
def test_device_with_another_timeout_is_disarmed_again(paths, monkeypatch, is_fixed):
    register(paths, "watchdog0", identity="Software Watchdog", timeout=60)
    device.provide(paths)
    if not is_fixed:
        monkeypatch.setattr("fcntl.ioctl", lambda *_: struct.pack("i", 30))
    with pytest.raises(OSError, match="must be 16"):
        device.Device(paths).feed(16)
    assert paths.below(device.DEVICE).read_bytes() == b"V"
