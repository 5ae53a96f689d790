"""Sends an event to a URL, an SNS topic or an EventBridge event bus.

AWS is called with the instance's role. Only the standard library is required.
"""

import json
import re
from collections.abc import Mapping
from datetime import UTC, datetime
from http.client import HTTPException
from pathlib import Path
from urllib.parse import urlencode, urlsplit

from muster_common.aws import request
from muster_common.aws.imds import Metadata
from muster_common.redaction import HIDDEN
from muster_monitor.alerts.event import OWN_KINDS, Event

_TIMEOUT = 10.0  # seconds; Pacemaker gives an alert 30 by default
_SUBJECT = 99  # SNS accepts fewer than 100 characters, and no control characters
_WORD = re.compile(r"[A-Za-z0-9]{3,}")
_FORM = {"content-type": "application/x-www-form-urlencoded; charset=utf-8"}


def webhook(event: Event, to: str) -> None:
    """Post the event as JSON.

    Args:
        event: the event to send.
        to: the URL, or the path of a file that contains it: anyone who knows the URL can post.

    Raises:
        OSError: delivery failed.
    """
    url = Path(to).read_text(encoding="utf-8").strip() if to.startswith("/") else to
    try:
        _post(url, json.dumps(event.document).encode(), {"content-type": "application/json"})
    except (OSError, HTTPException, ValueError) as error:  # a server's "not found" quotes the path
        secret = set(_WORD.findall(re.sub(r"^\w+://[^/?@]*", "", url)))
        said = _WORD.sub(lambda word: HIDDEN if word[0] in secret else word[0], str(error))
        raise OSError(said) from None


def sns(event: Event, to: str) -> None:
    """Publish the event to the topic with this ARN. Raises OSError."""
    text = json.dumps(event.document, indent=1)
    subject = "".join(each if each.isprintable() else " " for each in event.text[:_SUBJECT])
    fields = {"TopicArn": to, "Subject": subject, "Message": text}
    if to.endswith(".fifo"):  # one group keeps the events in order
        fields |= {"MessageGroupId": "muster", "MessageDeduplicationId": event.id}
    body = urlencode({"Action": "Publish", "Version": "2010-03-31", **fields}).encode()
    to_aws("sns", to.split(":")[3], body)


def eventbridge(event: Event, to: str) -> None:
    """Put the event on the bus with this name or ARN. Raises OSError."""
    entry = {
        "EventBusName": to,
        "Source": "muster",
        "DetailType": f"{'muster' if event.kind in OWN_KINDS else 'Pacemaker'} {event.kind}",
        "Detail": json.dumps(event.document),
    }
    region = to.split(":")[3] if ":" in to else Metadata().need("placement/region")
    kind = {"content-type": "application/x-amz-json-1.1", "x-amz-target": "AWSEvents.PutEvents"}
    answer = to_aws("events", region, json.dumps({"Entries": [entry]}).encode(), kind)
    if json.loads(answer or b"{}").get("FailedEntryCount"):
        raise OSError(f"EventBridge rejected it: {answer.decode(errors='replace')}")


def to_aws(service: str, region: str, body: bytes, headers: Mapping[str, str] = _FORM) -> bytes:
    """Post a request signed with the instance's role; return the response. Raises OSError."""
    metadata = Metadata()
    url = request.url(region, metadata.need("services/domain"), service)
    host, keys, now = urlsplit(url).netloc, metadata.keys(), datetime.now(UTC)
    return _post(url, body, request.headers(keys, host, region, body, now, service, headers))


def _post(url: str, body: bytes, headers: Mapping[str, str]) -> bytes:
    opened = request.connection(url)
    opened.timeout = _TIMEOUT
    parts = urlsplit(url)
    path = f"{parts.path or '/'}{f'?{parts.query}' if parts.query else ''}"
    try:
        opened.request("POST", path, body, dict(headers))
        answer = opened.getresponse()
        text = answer.read()
    finally:
        opened.close()
    if not 200 <= answer.status < 300:
        shown = text[:500].decode(errors="replace")
        raise OSError(f"{parts.hostname} answered {answer.status}: {shown}")
    return text
