"""The feeder's process ends only while its node is disarmed, or the watchdog would reset it."""

import signal
from types import SimpleNamespace

import pytest

from muster_agent.watchdog import feeder


@pytest.mark.parametrize("cause", ["shutdown", "fallback off"])
def test_feeder_ends_only_after_it_has_disarmed(armed, monkeypatch, cause):
    handlers, fed = {}, armed.feeder
    reconciler = SimpleNamespace(start=lambda: None, is_unused=False)
    armed.feeder = SimpleNamespace(turn=lambda: None)  # only the process feeds
    monkeypatch.setattr(feeder, "Connection", lambda: armed.corosync)
    monkeypatch.setattr(feeder, "Device", lambda _: armed.device)
    monkeypatch.setattr(feeder, "Feeder", lambda *_: fed)
    monkeypatch.setattr(feeder, "Reconciler", lambda *_: reconciler)
    monkeypatch.setattr(feeder, "_resist_overload", lambda: None)
    monkeypatch.setattr(feeder, "subprocess", SimpleNamespace())
    monkeypatch.setattr(feeder.threading, "stack_size", lambda _: None)
    monkeypatch.setattr(feeder.notify, "send", lambda _: None)
    signals = SimpleNamespace(SIGTERM=signal.SIGTERM, signal=handlers.__setitem__)
    monkeypatch.setattr(feeder, "signal", signals)
    began = armed.now
    armed.events = {
        began + 5: {
            "shutdown": lambda: handlers[signal.SIGTERM](signal.SIGTERM, None),
            "fallback off": lambda: setattr(reconciler, "is_unused", True),
        }[cause],
        began + 60: armed.files.disarm,
        began + 70: lambda: pytest.fail("the feeder does not end"),
    }
    assert feeder.run(armed.files) == 0
    assert armed.now >= began + 60
    assert (armed.device.deadline, armed.reset_at) == (None, None)
