"""Reads the history from musterd's journal on this node and Pacemaker's fencing history."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from muster.client import journal
from muster.cluster.status import query_cib, query_status
from muster.display.humanize import parse
from muster.errors import ClientError
from muster.history import fresh_starts
from muster.history.incidents import KINDS, Event, Fence, Incident, incidents
from muster_api.json_fields import Document, number, part, text
from muster_api.transport import Transport
from muster_common.pacemaker import crm_mon, fallback, fence_history
from muster_common.redaction import redact

LATEST = 1e11  # seconds since 1970: the year 5138
LONGEST = 3600.0  # seconds from the loss of a node to its return, at most, normally


@dataclass(frozen=True)
class History:
    """The incidents and the coverage of their sources.

    Attributes:
        incidents: oldest first.
        begins: time of the oldest entry in the journal; None: it was not read.
        gaps: messages describing missing data.
    """

    incidents: list[Incident]
    begins: float | None
    gaps: list[str]


def read(client: Transport, since: float) -> History:
    """Return this node's history.

    Args:
        client: queried if the journal is not readable.
        since: seconds since 1970.

    Raises:
        ClientError: neither the journal nor musterd is available.
    """
    gaps = []
    events, begins = _of_journal(since)
    if begins is None:
        events = of_documents(client.recorded_events())
        gaps.append("this user cannot read the journal; showing only events since musterd started")
    elif not Path(journal.PERSISTENT).is_dir():
        keep = f"sudo mkdir {journal.PERSISTENT} && sudo journalctl --flush"
        gaps.append(f"the journal is lost when this node reboots; to keep it: {keep}")
    try:
        fences = of_pacemaker()
    except ClientError as error:
        fences = []
        gaps.append(f"Pacemaker's fencing history is unavailable: {error.why}")
    found = incidents(events, fences)
    with suppress(ClientError):  # the fences' gap says that Pacemaker does not answer
        found = sorted((*found, *fresh_starts.read(query_cib())), key=lambda one: one.at)
    return History([one.cleaned(redact) for one in found if one.end >= since], begins, gaps)


def _of_journal(since: float) -> tuple[list[Event], float | None]:
    """Return the events, and the start of musterd's journal; None if it is unreadable."""
    try:
        begins = journal.begins()
        # Read further back, so that an incident that spans `since` is shown in full.
        words = (f"--since=@{max(since - LONGEST, 0.0):.0f}", *journal.matches(KINDS))
        found = [] if begins is None else list(journal.entries(*words))
    except OSError:
        return [], None
    return [Event(each.moment, each.kind, each.fields) for each in found], begins


def of_documents(documents: Iterable[Document]) -> list[Event]:
    """Return the events of `GET /v1/events`. Their `at` has whole seconds, `seconds` has more."""
    events: list[Event] = []
    start = 0.0
    kept = list(documents)
    for event in kept:
        start = max(start, (parse(text(event, "at")) or 0.0) - number(event, "seconds"))
    for event in kept:
        at = start + number(event, "seconds")
        if 0 <= at < LATEST:
            events.append(Event(at, text(event, "kind"), part(event, "fields")))
    return events


def of_pacemaker() -> list[Fence]:
    """Return the completed fence operations. Raises ClientError."""
    status = query_status()
    # An attempt that fails after the node is known to be off is no incident.
    moot = {each for each in fence_history.find_overtaken(status) if each.status == "failed"}
    return [
        Fence(
            node=each.target,
            action=each.action,
            succeeded=each.status == "success",
            at=at,
            by=each.client,
            origin=each.origin,
            reason=each.exit_reason,
            assumed=fallback.is_assumed(status, each),
            commits_only=fallback.is_commits_only(status, each),
        )
        for each in crm_mon.fence_events(status)
        if each.status in {"success", "failed"} and each not in moot
        if (at := crm_mon.parse_timestamp(each.completed))
    ]
