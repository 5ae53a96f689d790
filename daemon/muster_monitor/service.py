"""The monitor's loops. Each has a thread, so a slow webhook or AWS endpoint delays only itself."""

import json
import os
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from http.client import HTTPException
from pathlib import Path

from muster_api.errors import ClientError
from muster_api.event_follower import Follower
from muster_api.json_fields import Document, part, text
from muster_api.transport import Transport
from muster_common import atomic_files
from muster_common.model.reports.monitoring import REPORT_FILE, MonitorReport
from muster_common.redaction import redact
from muster_monitor import health, notices
from muster_monitor.cloudwatch import Publisher
from muster_monitor.outbox import Outbox
from muster_monitor.settings import Settings, Source

EVERY = 10.0  # seconds between samples
OUTBOX_FILE = "/var/lib/muster-monitor/outbox.json"


class Monitor:
    """Reads musterd's status and events, and passes them on. It changes nothing on the node.

    Attributes:
        settings: the spec's, replaced by the main thread.
    """

    def __init__(self, client: Transport, outbox: Outbox, settings: Settings) -> None:
        self.settings = settings
        self._client, self._outbox = client, outbox
        self._publisher = Publisher()
        self._tracker = notices.Tracker(outbox.sent)
        self._follower = Follower(client, patience=None, polls=True)
        self._queued = threading.Event()
        self._cluster = ""
        self._unpublished = ""
        self._published = False

    @property
    def report(self) -> MonitorReport:
        """Return the state of publishing and delivery, for `muster doctor`."""
        return MonitorReport(
            published=self._published,
            unpublished=self._unpublished if self.settings.cloudwatch else "",
            alerts=bool(self.settings.targets),
            undelivered=self._outbox.failures,
        )

    def sample(self) -> None:
        """Take a sample for CloudWatch, and publish if a minute has passed."""
        if not self.settings.cloudwatch:
            return
        self._publisher.add(self._status())
        if not self._publisher.is_due(time.monotonic()):
            return
        before, why = self._unpublished, ""
        try:
            self._publisher.publish(self.settings.cluster)
        except (OSError, HTTPException, ValueError, LookupError) as error:
            why = " ".join(redact(str(error) or repr(error)).split())
        self._published, self._unpublished = not why, why
        if bool(why) != bool(before):
            news = f"cannot publish to CloudWatch: {why}" if why else "CloudWatch works again"
            print(news, flush=True)

    def check(self) -> None:
        """Queue the findings that are due."""
        if not self.settings.targets:
            return
        status = self._status()
        self._cluster = health.cluster_name(status) or self._cluster
        due = self._tracker.follow(status, time.monotonic(), lambda: self._elsewhere(status))
        if due:
            self._outbox.sent = list(self._tracker.sent.values())
            self._queue(due)

    def listen(self) -> None:
        """Wait for events, and queue repairs at once: this node may be fenced for one."""
        events = None
        if self.settings.targets:
            with suppress(ClientError):
                events = self._follower.take(EVERY)
        if events is None or self._follower.interrupted:
            time.sleep(EVERY)
        for event in events or ():
            if (notice := notices.repair(event)) is not None:
                # After its restart musterd lists the supervisor's repairs again, with `when`.
                name = f"{text(part(event, 'fields'), 'when') or text(event, 'at')} {notice.text}"
                if name not in self._outbox.repairs:
                    self._outbox.repairs.append(name)
                    self._queue([notice])

    def deliver(self) -> None:
        """Send what is queued, then wait for more."""
        self._queued.clear()
        self._outbox.deliver(self.settings.targets, time.time(), time.monotonic())
        self._queued.wait(EVERY)

    def _queue(self, due: list[notices.Notice]) -> None:
        cluster = self.settings.cluster or self._cluster
        self._outbox.add(due, self.settings.targets, time.time(), cluster)
        self._queued.set()

    def _status(self) -> Document | None:
        try:
            return self._client.status()
        except ClientError:
            return None

    def _elsewhere(self, status: Document | None) -> set[str]:
        try:
            return notices.reported_by_others(status, self._client.members()) if status else set()
        except ClientError:
            return set()  # a duplicate is better than silence


def _repeat(work: Callable[[], None], every: float) -> None:
    try:
        while True:
            began = time.monotonic()
            work()
            time.sleep(max(0.0, began + every - time.monotonic()))
    except Exception:  # noqa: BLE001
        traceback.print_exc()
        os._exit(1)  # systemd restarts the monitor; a dead thread would go unnoticed


def run(source: Source) -> None:
    """Monitor until systemd ends this process."""
    monitor = Monitor(Transport(), Outbox(Path(OUTBOX_FILE)), source.current())
    loops = (monitor.sample, EVERY), (monitor.check, EVERY), (monitor.listen, 0.1)
    for loop in (*loops, (monitor.deliver, 0.1)):
        threading.Thread(target=_repeat, args=loop, daemon=True).start()
    written = None
    while True:
        if (report := monitor.report) != written:
            with suppress(OSError):
                atomic_files.replace(Path(REPORT_FILE), json.dumps(asdict(report)).encode(), 0o640)
                written = report
        time.sleep(EVERY / 2)
        monitor.settings = source.current()
