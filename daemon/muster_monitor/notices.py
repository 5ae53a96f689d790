"""Decides which findings and repairs are worth a notification, and when. No I/O, no clock."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import NamedTuple

from muster_api.constants import ERROR
from muster_api.json_fields import Document, flag, part, rows, text
from muster_common import patience
from muster_common.messages.cluster.retries import FAILURE_CLEARED, RESOURCE_RETRIED
from muster_common.messages.monitoring import DAEMON_SILENT, NODE_NOT_FORMED

FINDING, RESOLVED, REPAIR = "finding", "resolved", "repair"
ERROR_AFTER = 30.0  # seconds; a restart of a resource or of musterd is over by then
RESOLVED_AFTER = 30.0
RECHECK = 60.0  # seconds between checks that another node still reports a finding
_LONGEST = 1000  # characters of a sentence
_DURATION = re.compile(r"\b\d+(\.\d+)? ?(s|min|h|seconds?|minutes?|hours?|days?)\b")


class Notice(NamedTuple):
    """One notification. `node` is "" for the sending node."""

    kind: str
    code: str
    severity: str
    text: str
    fix: str = ""
    node: str = ""

    @property
    def key(self) -> str:
        """Identify a finding across changes of its cause and of its age."""
        return f"{self.code} {_DURATION.sub('', self.text.partition(': ')[0])}"


def findings(status: Document) -> dict[str, Notice]:
    """Return the problems of a status by key. A phase other than `formed` is one of them."""
    found = [
        Notice(
            FINDING, *(text(one, key)[:_LONGEST] for key in ("code", "severity", "what", "cure"))
        )
        for one in rows(status, "findings")
    ]
    phase = text(status, "phase")[:_LONGEST]
    if phase != "formed":
        node, reason = (
            text(part(status, "self"), "name")[:_LONGEST],
            text(status, "reason")[:_LONGEST],
        )
        problem = NODE_NOT_FORMED(node=node, phase=phase, reason=reason)
        severity = ERROR if phase == "failed" else problem.severity
        fix = text(status, "next")[:_LONGEST] or problem.fix
        found.append(Notice(FINDING, problem.code, severity, problem.sentence, fix))
    return {one.key: one for one in found}


def repair(event: Document) -> Notice | None:
    """Return the notification for a repair or an assumed fence, None for any other event.

    Pacemaker's own alert reports an assumed fence like any other.
    """
    fields, message = part(event, "fields"), text(event, "message")[:_LONGEST]
    if text(event, "kind") != REPAIR and not text(fields, "assumed"):
        return None
    if text(fields, "relayed"):
        return None  # the node that made the repair sends it
    code, node = (text(fields, key)[:_LONGEST] for key in ("code", "node"))
    if code in {RESOURCE_RETRIED.code, FAILURE_CLEARED.code}:
        return None  # they repeat, and the failure itself is sent as a finding
    return Notice(REPAIR, code, "warning", message, node=node)


def reported_by_others(status: Document, members: Document) -> set[str]:
    """Return the keys of the findings that a member earlier in the roster sends itself.

    Args:
        status: this node's.
        members: the response to `GET /v1/members`.
    """
    order = [text(node, "instance_id") for node in rows(status, "nodes")]
    own = text(part(status, "self"), "instance_id")
    earlier = order[: order.index(own)] if own in order else []
    theirs = (
        part(one, "status") for one in rows(members, "members") if one.get("instance_id") in earlier
    )
    return {key for one in theirs if flag(part(one, "self"), "alerts") for key in findings(one)}


class Tracker:
    """Follows the findings: each is sent once it has lasted, and again when it is resolved.

    Attributes:
        sent: the findings that this node has sent and not resolved, by key.
    """

    def __init__(self, sent: Iterable[Notice] = ()) -> None:
        self.sent = {one.key: one for one in sent}
        self._seen: dict[str, float] = {}  # when a finding appeared
        self._gone: dict[str, float] = {}  # when a sent finding disappeared
        self._deferred: dict[str, float] = {}  # when another node was last found to send it
        self._unhealthy: float | None = None  # when errors began

    def follow(
        self, status: Document | None, now: float, elsewhere: Callable[[], Collection[str]]
    ) -> list[Notice]:
        """Return the notifications that are due.

        Args:
            status: None if musterd did not respond; nothing is resolved then.
            now: monotonic seconds.
            elsewhere: returns the keys that other nodes send; called only if something is due.
        """
        if status is None:
            problem = DAEMON_SILENT()
            silent = Notice(FINDING, problem.code, ERROR, problem.sentence, problem.fix)
            present = {**self.sent, silent.key: silent}
        else:
            present = findings(status)
        due = self._due(present, now)
        taken = elsewhere() if due else ()
        self._deferred |= {key: now for key in due if key in taken}
        new = {key: present[key] for key in due if key not in taken}
        self.sent |= new
        self._gone = {key: self._gone.get(key, now) for key in self.sent if key not in present}
        over = [key for key, since in self._gone.items() if now - since >= RESOLVED_AFTER]
        resolved = [self.sent.pop(key)._replace(kind=RESOLVED, fix="") for key in over]
        return [*new.values(), *resolved]

    def _due(self, present: Mapping[str, Notice], now: float) -> list[str]:
        self._seen = {key: self._seen.get(key, now) for key in present}
        self._deferred = {key: at for key, at in self._deferred.items() if now - at < RECHECK}
        errors = {key for key, one in present.items() if one.severity == ERROR}
        if not errors:
            self._unhealthy = None
        elif self._unhealthy is None:
            self._unhealthy = now
        # A lost node is unclean, then fenced, then booting: none of these may last long enough.
        unannounced = not self._deferred and all(
            one.severity != ERROR for one in self.sent.values()
        )
        overdue = (
            unannounced and self._unhealthy is not None and now - self._unhealthy >= ERROR_AFTER
        )
        return [
            key
            for key, since in self._seen.items()
            if key not in self.sent and key not in self._deferred
            if now - since >= (ERROR_AFTER if key in errors else patience.WARNING_NOTICE.seconds)
            or (overdue and key in errors)
        ]
