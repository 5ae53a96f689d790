"""The monitor's loops, between a played musterd and played recipients."""

import threading
from types import SimpleNamespace

import pytest

from muster_monitor import service
from muster_monitor.cloudwatch import Publisher
from muster_monitor.outbox import Outbox
from muster_monitor.settings import Settings, Target

SETTINGS = Settings("web", True, (Target("log", "/bin/log", "", {"kinds": "repair"}, {}),))
MUSTERD = SimpleNamespace(status=lambda: None)
REPAIR = {"kind": "repair", "message": "restarted", "fields": {"code": "c", "when": "noon"}}


@pytest.fixture(autouse=True)
def repeated_repair(monkeypatch):
    follower = SimpleNamespace(take=lambda _seconds: [REPAIR], interrupted=False)
    monkeypatch.setattr(service, "Follower", lambda *_, **__: follower)


def test_failed_publication_is_reported_until_the_next_succeeds(tmp_path, monkeypatch):
    errors = [TimeoutError("timed out")]

    def publish(*_):
        if errors:
            raise errors.pop()

    monkeypatch.setattr(Publisher, "publish", publish)
    monkeypatch.setattr(Publisher, "is_due", lambda *_: True)
    monitor = service.Monitor(MUSTERD, Outbox(tmp_path / "outbox"), SETTINGS)
    for wanted in ((False, "timed out"), (True, "")):
        monitor.sample()
        assert (monitor.report.published, monitor.report.unpublished) == wanted


def test_repair_is_sent_once_also_across_a_restart(tmp_path):
    sent = []
    for _ in range(2):
        outbox = Outbox(tmp_path / "outbox", lambda _target, notice, *_: sent.append(notice) or "")
        monitor = service.Monitor(MUSTERD, outbox, SETTINGS)
        monitor.listen()
        monitor.listen()
        outbox.deliver(SETTINGS.targets, 0.0, 0.0)
    assert [notice.text for notice in sent] == ["restarted"]


def test_all_loops_run_although_each_of_them_hangs(tmp_path, monkeypatch):
    loops, began = ("sample", "check", "listen", "deliver"), []
    together = threading.Barrier(len(loops) + 1, timeout=30)

    def hang(work, _every):
        began.append(work.__name__)
        together.wait()

    def end(_seconds):
        together.wait()
        raise SystemExit

    monkeypatch.setattr(service, "_repeat", hang)
    monkeypatch.setattr(service, "time", SimpleNamespace(sleep=end))
    for name in ("OUTBOX_FILE", "REPORT_FILE"):
        monkeypatch.setattr(service, name, tmp_path / name)
    with pytest.raises(SystemExit):
        service.run(SimpleNamespace(current=lambda: SETTINGS))
    assert sorted(began) == sorted(loops)
    assert (tmp_path / "REPORT_FILE").exists()
