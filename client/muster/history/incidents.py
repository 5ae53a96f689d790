"""Correlates events: everything caused by the loss of one node is one incident."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime

from muster_api.json_fields import Document, text
from muster_common.messages.cluster.fence_causes import FENCED_AFTER_FAILURE
from muster_common.pacemaker.crm_mon import parse_timestamp

# The kinds of events that are read.
KINDS = (
    *("lost", "fenced", "fence-cause", "fence-cancelled", "failover", "recovered", "outage"),
    *("moved", "resumed", "promoted", "work", "work-refused", "repair"),
)
REPAIR, FRESH, RESTART = "repair", "fresh", "restart"
FAILOVER, FENCED, FENCE_FAILED = "failover", "fenced", "fence-failed"
LOST, STOPPED, MOVED, PROMOTED, WORK = "lost", "stopped", "moved", "promoted", "work"
FAILED_ACTION, MANUAL = "failed-action", "manual"  # why a running node was fenced
UNCLEAN = "unclean"  # Pacemaker's term for a lost node that may still be running
SAME = 30.0  # maximum seconds between related records, such as a fence and its event
_RESTAMPED = 5.0  # seconds; a fence's time changes when the members exchange their histories


@dataclass(frozen=True)
class Event:
    """An event of musterd.

    Attributes:
        at: seconds since 1970.
        kind: one of `KINDS`.
        fields: see docs/reference/journal.md.
    """

    at: float
    kind: str
    fields: Document


@dataclass(frozen=True)
class Fence:
    """A fence in Pacemaker's history; `by` is the requesting program, `reason` why it failed."""

    node: str
    action: str
    succeeded: bool
    at: float
    by: str = ""
    origin: str = ""  # the node that requested it
    reason: str = ""
    assumed: bool = False
    commits_only: bool = False


@dataclass(frozen=True)
class Started:
    """A resource that another node took over.

    Attributes:
        name: an address, or a promoted resource.
        node: where it runs now.
        after: seconds from the loss to its start; the outage, if no node was lost.
        outage: seconds for which clients got no answer at the address; None if that is not known.
    """

    name: str
    node: str
    after: float | None
    outage: float | None = None


@dataclass
class Incident:
    """One line of the history.

    Attributes:
        at: when it began, or was noticed; seconds since 1970.
        kind: one of the constants above.
        node: the node that was lost, fenced or left.
        cause: in one word, "" if it is not known; for a lost node, its state in Pacemaker,
            `FAILED_ACTION` or `MANUAL`.
        by: the requester: a program for a fence, a user for planned work.
        fenced: seconds until the node was fenced, None if it was not.
        back: seconds until it was online again.
        started: the resources that other nodes took over.
        detail: for a repair, the action and its reason; `cause` is the code of that message.
            For `FAILED_ACTION`, the action, its resource and its reason.
            For planned work, why it was refused.
        assumed: the fence was a watchdog's reset, which nobody has seen.
        commits_only: the fence ended once the node could commit nothing, before it was off.
        cancelled: a fence had begun, and ended when it was no longer needed.
    """

    at: float
    kind: str
    node: str = ""
    cause: str = ""
    by: str = ""
    fenced: float | None = None
    back: float | None = None
    started: list[Started] = field(default_factory=list)
    detail: str = ""
    assumed: bool = False
    commits_only: bool = False
    cancelled: bool = False

    @property
    def end(self) -> float:
        """Time of its last event, in seconds since 1970."""
        parts = (self.fenced, self.back, *(one.after for one in self.started))
        return self.at + max((part or 0.0 for part in parts), default=0.0)

    def cleaned(self, clean: Callable[[str], str]) -> "Incident":
        """Return a copy with `clean` applied to text from other programs and users."""
        started = [replace(one, name=clean(one.name)) for one in self.started]
        cause, by, detail = clean(self.cause), clean(self.by), clean(self.detail)
        return replace(self, cause=cause, by=by, started=started, detail=detail)

    def document(self) -> dict[str, object]:
        """Return it for `--json`, its time as RFC 3339."""
        return {**asdict(self), "at": datetime.fromtimestamp(self.at, UTC).isoformat()}


def incidents(events: Iterable[Event], fences: Sequence[Fence] = ()) -> list[Incident]:
    """Return the incidents, oldest first.

    Args:
        events: from this node's journal, in order.
        fences: from Pacemaker. Those missing from the journal are added: this node may have been
            offline.
    """
    found = _Collector()
    for event in events:
        found.add(event)
    for fence in found.without_cancelled(fences):
        found.compare(fence)
    found.explain_fences()
    return sorted(found.all, key=lambda one: one.at)


class _Collector:
    """Keeps the latest loss of each node, to which later events belong."""

    def __init__(self) -> None:
        self.all: list[Incident] = []
        self._losses: dict[str, Incident] = {}
        self._fences: set[tuple[str, str]] = set()  # node and time, as the events have them
        self._ends: dict[tuple[str, str], float] = {}  # node and requester -> its last fence
        self._causes: list[Document] = []  # the fields of the events `fence-cause`
        self._cancelled: list[tuple[str, float]] = []  # node, and the end of such a fence
        self._pending: dict[str, Incident] = {}  # address -> its move, until its service runs

    def add(self, event: Event) -> None:
        """Process the next event."""
        node = text(event.fields, "node")
        match event.kind:
            case "lost":
                self._see_lost(node, event)
            case "fenced" | "fence-cause" | "fence-cancelled":
                self._add_fence_event(node, event)
            case "recovered" if node in self._losses:
                loss = self._losses[node]
                loss.back = event.at - loss.at if loss.back is None else loss.back
            case "failover":
                self._take_over(event, text(event.fields, "address"))
            case "promoted" if text(event.fields, "from") in self._losses and self._is_open(event):
                self._take_over(event, text(event.fields, "resource"))
            case "moved" | "promoted":
                self._move(event)
            case "work" | "work-refused":
                self._work(event)
            case "repair":
                self._repair(node, event)
            case "outage":
                self._end_move(event)
                self._end_outage(event)
            case "resumed":
                self._resume(event)

    def _add_fence_event(self, node: str, event: Event) -> None:
        match event.kind:
            case "fenced":
                self._fence(node, event)
            case "fence-cause":
                self._causes.append(event.fields)
            case "fence-cancelled":
                self._cancel(node, event)

    def _cancel(self, node: str, event: Event) -> None:
        """Note a cancelled fence. Its target has not seen its own loss."""
        ended = parse_timestamp(text(event.fields, "completed"))
        if any(name == node and abs(at - ended) <= _RESTAMPED for name, at in self._cancelled):
            return
        self._cancelled.append((node, ended))
        loss = self._losses.get(node)
        is_over = loss is not None and (loss.back is not None or loss.fenced is not None)
        if loss is None or (is_over and loss.end < event.at - SAME):
            loss = Incident(event.at, LOST, node)
            self.all.append(loss)
        loss.cancelled = True

    def without_cancelled(self, fences: Sequence[Fence]) -> list[Fence]:
        """Return Pacemaker's fences without the cancelled ones, which it records as failed."""
        left = list(fences)
        for node, at in self._cancelled:
            failed = (one for one in left if one.node == node and not one.succeeded)
            near = [(abs(one.at - at), left.index(one)) for one in failed]
            if near and min(near)[0] <= _RESTAMPED:
                del left[min(near)[1]]
        return left

    def _work(self, event: Event) -> None:
        """Add a request, or mark the latest one of its kind as refused."""
        work, by = text(event.fields, "work"), text(event.fields, "by")
        target = Started(text(event.fields, "target"), text(event.fields, "to"), None)
        if event.kind == "work":
            self.all.append(Incident(event.at, WORK, cause=work, by=by, started=[target]))
            return
        for one in reversed(self.all):
            if (one.kind, one.cause) == (WORK, work) and one.started[0].name == target.name:
                one.detail = text(event.fields, "why")
                break

    def _repair(self, node: str, event: Event) -> None:
        """Add a repair. After each start, musterd repeats the supervisor's, with their times."""
        said = (text(event.fields, name) for name in ("what", "why"))
        code, detail = text(event.fields, "code"), ": ".join(filter(None, said))
        at = _seconds(event.fields, "when") or event.at
        at = min(at, event.at)
        if not any((one.kind, one.at, one.cause) == (REPAIR, at, code) for one in self.all):
            self.all.append(Incident(at, REPAIR, node, code, detail=detail))

    def _end_outage(self, event: Event) -> None:
        """Add its length to the failover; without one, the address is back on the same node."""
        fields = event.fields
        address, source, outage = text(fields, "address"), text(fields, "from"), _seconds(fields)
        loss = self._losses.get(source)
        if loss is None or any(one.name == address and one.outage for one in loss.started):
            loss = self._lose(source, event.at - (outage or 0.0), FAILOVER)
        if all(one.name != address for one in loss.started):
            loss.started.append(Started(address, text(fields, "to"), event.at - loss.at))
        if text(fields, "to") != source:
            loss.kind = FAILOVER
        loss.started = [
            replace(one, outage=outage) if one.name == address else one for one in loss.started
        ]

    def _see_lost(self, node: str, event: Event) -> None:
        """Record how a node was lost; on a busy machine its fence or a failover comes first."""
        state, loss = text(event.fields, "state"), self._losses.get(node)
        if loss is None or loss.cause or loss.back is not None or event.at - loss.at > SAME:
            loss = self._lose(node, event.at, LOST if state == UNCLEAN else STOPPED)
        loss.cause = state

    def _is_open(self, event: Event) -> bool:
        """Return True if the node that an event names as the source has not come back since."""
        return self._losses[text(event.fields, "from")].back is None

    def _lose(self, node: str, at: float, kind: str) -> Incident:
        self._losses[node] = Incident(at, kind, node)
        self.all.append(self._losses[node])
        return self._losses[node]

    def _fence(self, node: str, event: Event) -> None:
        completed = text(event.fields, "completed")
        if completed and (node, completed) in self._fences:
            return  # reported again after a Pacemaker restart
        self._fences.add((node, completed))
        loss, ended = self._losses.get(node), parse_timestamp(completed)
        by = text(event.fields, "by")
        if ended and abs(ended - self._ends.get((node, by), 0.0)) <= _RESTAMPED:
            return
        self._ends[node, by] = ended
        if loss is None or loss.fenced is not None or loss.back is not None:
            if 0 < ended < event.at and _seconds(event.fields) is None:
                event = replace(event, at=ended)  # a fenced node hears of it after its boot
            loss = self._lose(node, event.at, FENCED)
        # musterd learns of the loss and of the fence with different delays.
        loss.fenced = _seconds(event.fields) or event.at - loss.at
        loss.at = min(loss.at, event.at - loss.fenced)
        loss.by, loss.assumed = by, bool(text(event.fields, "assumed"))
        loss.commits_only = bool(text(event.fields, "commits_only"))
        loss.kind = loss.kind if loss.kind == FAILOVER else FENCED

    def _take_over(self, event: Event, what: str) -> None:
        """Add a takeover to a loss; it may be reported after the node has returned."""
        source = text(event.fields, "from")
        loss = self._losses.get(source)
        if loss is None or any(one.name == what for one in loss.started):
            down = _seconds(event.fields)
            loss = self._lose(source, event.at - (down or 0.0), FAILOVER)
        loss.kind = FAILOVER
        after = _seconds(event.fields)
        after = event.at - loss.at if after is None else after
        loss.started.append(Started(what, text(event.fields, "to"), after))

    def _move(self, event: Event) -> None:
        fields = event.fields
        what = text(fields, "address") or text(fields, "resource")
        seconds = None if text(fields, "pending") else _seconds(fields)
        started = Started(what, text(fields, "to"), seconds, seconds)
        moved = Incident(event.at, event.kind, text(fields, "from"), text(fields, "cause"))
        moved.started.append(started)
        self.all.append(moved)
        if text(fields, "pending"):
            self._pending[what] = moved
        else:
            self._pending.pop(what, None)

    def _resume(self, event: Event) -> None:
        """Add the outage to its move, or to the takeover from a node that was shut down."""
        if text(event.fields, "restart"):  # there was neither
            self._move(replace(event, kind=RESTART))
            return
        if self._end_move(event):
            return
        address, loss = text(event.fields, "address"), self._losses.get(text(event.fields, "from"))
        is_recent = loss is not None and loss.at > event.at - (_seconds(event.fields) or 0.0) - SAME
        if loss and is_recent and any((e.name, e.outage) == (address, None) for e in loss.started):
            self._end_outage(event)
        else:
            self._move(replace(event, kind=MOVED))

    def _end_move(self, event: Event) -> bool:
        """Add an outage to the move during which it lasted; return False if there is none."""
        moved, seconds = (
            self._pending.pop(text(event.fields, "address"), None),
            _seconds(event.fields),
        )
        if moved is None or seconds is None or moved.at < event.at - seconds - SAME:
            return False
        moved.started = [replace(one, after=seconds, outage=seconds) for one in moved.started]
        return True

    def explain_fences(self) -> None:
        """Add the causes to their fences. A fenced node may know of its own only by the cause."""
        for fields in self._causes:
            node, at = text(fields, "node"), _seconds(fields, "when")
            if at is None:
                continue
            distances = [
                (abs(one.at + one.fenced - at), index)
                for index, one in enumerate(self.all)
                if one.node == node and one.fenced is not None
            ]
            distance, index = min(distances, default=(SAME, 0))
            if distance >= SAME:
                index = len(self.all)
                self.all.append(Incident(at, FENCED, node, fenced=0.0))
            incident = self.all[index]
            if text(fields, "resource"):
                incident.cause = FAILED_ACTION
                incident.detail = FENCED_AFTER_FAILURE(
                    node=node,
                    at=at,
                    resource=text(fields, "resource"),
                    action=text(fields, "action"),
                    reason=text(fields, "reason"),
                ).why
            elif incident.cause != FAILED_ACTION:
                incident.cause = MANUAL

    def compare(self, fence: Fence) -> None:
        """Add a fence, unless an event already reported it."""
        for one in self.all:
            told = one.fenced is not None and one.node == fence.node
            if told and fence.succeeded and abs(one.at + (one.fenced or 0.0) - fence.at) < SAME:
                one.by, one.assumed = one.by or fence.by, one.assumed or fence.assumed
                one.commits_only |= fence.commits_only
                return
        kind = FENCED if fence.succeeded else FENCE_FAILED
        fenced = 0.0 if fence.succeeded else None
        incident = Incident(fence.at, kind, fence.node, fence.reason, fence.by, fenced)
        self.all.append(replace(incident, assumed=fence.assumed, commits_only=fence.commits_only))


def _seconds(fields: Document, name: str = "seconds") -> float | None:
    try:
        seconds = float(text(fields, name))
    except ValueError:
        return None
    return seconds if 0 <= seconds < float("inf") else None
