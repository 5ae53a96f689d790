"""The alert programs as Pacemaker calls them: variables in, one HTTP request out."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from typing import Any
from urllib.parse import parse_qs
from xml.etree.ElementTree import fromstring

import pytest

import source_tree
from muster_common.aws.imds import Metadata
from muster_common.messages.cluster.fence_waits import FENCE_CANCELLED
from muster_common.pacemaker import live
from muster_monitor.alerts import event, senders
from muster_monitor.alerts.__main__ import main

FENCED = {
    "CRM_alert_kind": "fencing",
    "CRM_alert_node": "db2",
    "CRM_alert_desc": "Operation off of db2 by db1: OK",
    "CRM_alert_timestamp_epoch": "1767225600",
    "CRM_alert_rc": "0",
}
ROOT = Path(__file__).parents[3]


class Receiver(HTTPServer):
    """Keeps what is posted, and answers with these statuses in turn; then 200."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.statuses: list[int] = []
        self.got: list[tuple[str, dict[str, str], bytes]] = []

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_port}"


class _Handler(BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        headers = {name.lower(): value for name, value in self.headers.items()}
        self.server.got.append((self.path, headers, body))
        self.send_response(status := self.server.statuses.pop(0) if self.server.statuses else 200)
        self.end_headers()
        if status == 404:
            self.wfile.write(f"Cannot POST {self.path.partition('?')[0]}".encode())

    def log_message(self, *_: Any) -> None:
        pass


@pytest.fixture
def receiver() -> Iterator[Receiver]:
    with Receiver() as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def called(kind: str, variables: dict[str, str], folder: Path) -> subprocess.CompletedProcess[str]:
    program = folder / f"muster-alert-{kind}"
    start = "import sys\nfrom muster_monitor.alerts.__main__ import main\nsys.exit(main())\n"
    program.write_text(start)
    environment = {**variables, "PYTHONPATH": source_tree.PYTHONPATH, "PATH": os.defpath}
    words = [sys.executable, str(program)]
    return subprocess.run(words, env=environment, capture_output=True, text=True, check=False)


def test_webhook_receives_the_event(receiver: Receiver, tmp_path: Path) -> None:
    secret = tmp_path / "url"
    secret.write_text(f"{receiver.url}/services/T0?k=1\n")
    done = called("webhook", {**FENCED, "CRM_alert_recipient": str(secret)}, tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    [(path, headers, body)] = receiver.got
    assert (path, headers["content-type"]) == ("/services/T0?k=1", "application/json")
    assert json.loads(body) == {
        "text": "Operation off of db2 by db1: OK",
        "kind": "fencing",
        "node": "db2",
        "time": "2026-01-01T00:00:00Z",
        "desc": "Operation off of db2 by db1: OK",
        "rc": "0",
    }


def test_failed_delivery_is_retried(receiver: Receiver, tmp_path: Path) -> None:
    receiver.statuses = [503]
    done = called("webhook", {**FENCED, "CRM_alert_recipient": receiver.url}, tmp_path)
    assert done.returncode == 0
    assert "503" in done.stderr
    assert len(receiver.got) == 2


@pytest.mark.parametrize("path", ["/hooks/tulip", "/hooks/tulip?a=1", "/hooks/tulip\x7f"])
def test_failure_does_not_quote_the_url(receiver: Receiver, path: str) -> None:
    receiver.statuses = [404]
    with pytest.raises(OSError, match=r"\(hidden\)") as failed:
        senders.webhook(event.read(FENCED), receiver.url + path)
    assert "tulip" not in str(failed.value)


def test_only_the_wanted_kinds_are_sent(receiver: Receiver, tmp_path: Path) -> None:
    given = {**FENCED, "CRM_alert_recipient": receiver.url}
    assert called("webhook", {**given, "kinds": "node resource"}, tmp_path).returncode == 0
    assert receiver.got == []
    assert called("webhook", {**given, "kinds": "node,fencing"}, tmp_path).returncode == 0
    assert len(receiver.got) == 1


@pytest.mark.parametrize(
    ("request_", "unclean", "is_cancelled"),
    [
        ("reboot of db2 by db1 for pacemaker-controld.7@db1", "false", True),
        ("reboot of db2 by db1 for pacemaker-controld.7@db1", "true", False),
        ("reboot of db2 by db1 for stonith_admin.7@db1", "false", False),
        ("on of db2 by db1 for pacemaker-controld.7@db1", "false", False),
    ],
)
def test_failed_fence_that_is_not_needed_is_sent_as_cancelled(
    receiver, monkeypatch, request_, unclean, is_cancelled
):
    told = f"Operation {request_}: error (ref=1)"
    given = {"CRM_alert_desc": told, "CRM_alert_rc": "-201", "CRM_alert_recipient": receiver.url}
    for name, value in (FENCED | given).items():
        monkeypatch.setenv(name, value)
    status = fromstring(f'<r><nodes><node name="db2" unclean="{unclean}"/></nodes></r>')
    monkeypatch.setattr(live.Tools, "status", lambda _: status)
    monkeypatch.setattr(sys, "argv", ["muster-alert-webhook"])
    assert main() == 0
    sent = json.loads(receiver.got[0][2])
    assert sent["text"] == (FENCE_CANCELLED(node="db2").sentence if is_cancelled else told)
    assert (sent["desc"], sent["rc"]) == (told, "-201")


@pytest.fixture
def aws(receiver: Receiver, monkeypatch: pytest.MonkeyPatch) -> Receiver:
    """AWS is the receiver, and instance metadata has a role's keys."""
    monkeypatch.setenv("AWS_ENDPOINT_URL", receiver.url)
    monkeypatch.setattr(Metadata, "need", lambda _, path: {"services/domain": "a.com"}[path])
    monkeypatch.setattr(Metadata, "keys", lambda _: ("AKIA", "secret", "token"))
    return receiver


def test_sns_gets_a_signed_form(aws: Receiver) -> None:
    senders.sns(event.read(FENCED), "arn:aws:sns:eu-west-1:123456789012:ops")
    [(_, headers, body)] = aws.got
    form = {name: value for name, [value] in parse_qs(body.decode()).items()}
    assert (form["Action"], form["Subject"]) == ("Publish", FENCED["CRM_alert_desc"])
    assert form["TopicArn"].endswith(":ops")
    assert json.loads(form["Message"])["node"] == "db2"
    assert "/eu-west-1/sns/aws4_request" in headers["authorization"]


def test_eventbridge_gets_one_entry(aws: Receiver) -> None:
    bus = "arn:aws:events:eu-west-1:123456789012:event-bus/ops"
    senders.eventbridge(event.read(FENCED), bus)
    [(_, headers, body)] = aws.got
    [entry] = json.loads(body)["Entries"]
    assert (entry["EventBusName"], entry["DetailType"]) == (bus, "Pacemaker fencing")
    assert headers["x-amz-target"] == "AWSEvents.PutEvents"
    assert "x-amz-target" in headers["authorization"]
    assert "/eu-west-1/events/aws4_request" in headers["authorization"]


def test_a_fifo_topic_gets_a_group_and_one_id_for_each_event(aws: Receiver) -> None:
    first = event.read(FENCED)
    second = event.read({**FENCED, "CRM_alert_node_sequence": "99"})
    for each in (first, first, second):
        senders.sns(each, "arn:aws:sns:eu-west-1:123456789012:ops.fifo")
    senders.sns(first, "arn:aws:sns:eu-west-1:123456789012:ops")
    *fifo, standard = (parse_qs(body.decode()) for _, _, body in aws.got)
    assert [form["MessageGroupId"] for form in fifo] == [["muster"]] * 3
    sent, retried, other = (form["MessageDeduplicationId"] for form in fifo)
    assert sent == retried != other
    assert "MessageDeduplicationId" not in standard
