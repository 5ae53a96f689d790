"""Each node's activity over time, from one node's events, which also cover the other nodes.

Times are seconds from the start of the musterd whose events they are.
"""

from muster.display.humanize import parse
from muster_api.json_fields import Document, number, part, text

STEP, WAIT = "step", "wait"  # kinds of time intervals
FORMED, FAILED = "formed", "failed"  # phases
OWN = ""  # the key of the node whose events these are
BACK = 0.5  # seconds; a larger step back in time means that musterd restarted


class Bar:
    """A time interval: its label, kind, phase, start and end (None while in progress)."""

    def __init__(self, label: str, kind: str, phase: str, begin: float) -> None:
        self.label = label
        self.kind = kind
        self.phase = phase
        self.begin = begin
        self.end: float | None = None

    def lasted(self, now: float) -> float:
        """Return its duration in seconds, up to now if it is in progress."""
        return max((now if self.end is None else self.end) - self.begin, 0.0)


class Track:
    """One node: its name, its bars in order, and the queries that this node made."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.bars: list[Bar] = []
        self.asked: list[Bar] = []

    @property
    def now(self) -> Bar | None:
        """The node's current step; None between two steps, or before anything is known."""
        return self.bars[-1] if self.bars and self.bars[-1].end is None else None

    def change(self, at: float, phase: str, fields: Document) -> None:
        """Start a bar, unless the node's step is unchanged.

        Args:
            at: seconds.
            phase: the node's phase.
            fields: the event's fields; `step` is the current step, `code` the reason for waiting.
        """
        step = "" if phase in {FORMED, FAILED} else text(fields, "step")
        code = "" if phase in {FORMED, FAILED} else text(fields, "code").removeprefix("phase-")
        label, kind = step or code or phase, STEP if step else WAIT
        if self.now is not None and (self.now.label, self.now.phase) == (label, phase):
            return
        self.stop(at)
        self.bars.append(Bar(label, kind, phase, at))

    def stop(self, at: float) -> None:
        """End the current bar."""
        if self.now is not None:
            self.now.end = max(at, self.now.begin)


class History:
    """The tracks of all nodes that appear in events, the local node first."""

    def __init__(self) -> None:
        self.tracks: dict[str, Track] = {OWN: Track("")}
        self.marks: list[tuple[float, str]] = []  # results of the election
        self.start: float | None = None  # of musterd, seconds since 1970
        self.last = 0.0

    def add(self, event: Document) -> None:
        """Add an event. If it predates the last one, musterd restarted: reset the history."""
        at = number(event, "seconds")
        if at < self.last - BACK:
            self.tracks, self.marks, self.start = {OWN: Track("")}, [], None
        self.last = at
        moment = parse(text(event, "at"))
        if moment is not None:
            # "at" is truncated to whole seconds, so the latest estimate is the most accurate.
            self.start = max(moment - at, self.start or 0.0)
        match text(event, "kind"):
            case "phase":
                self.tracks[OWN].change(at, text(event, "phase"), part(event, "fields"))
            case "step" if text(part(event, "fields"), "step"):
                self.tracks[OWN].change(at, text(event, "phase"), part(event, "fields"))
            case "action":
                self._action(event, at)
            case "node":
                self._node(event, at)
            case "election":
                self.marks.append((at, text(event, "message")))

    def _action(self, event: Document, at: float) -> None:
        fields = part(event, "fields")
        action, own = text(fields, "action"), self.tracks[OWN]
        if own.now is not None and own.now.label == action:
            own.stop(at)
            if text(event, "phase") in {"starting", "waiting", "electing"}:
                own.change(at, text(event, "phase"), {})  # still waiting; no event reports it
            return
        try:
            took = float(text(fields, "took"))
        except ValueError:
            return
        if not took >= 0:  # also rejects NaN
            return
        asked = Bar(action, STEP, text(event, "phase"), max(at - took, 0.0))
        asked.end = at
        own.asked.append(asked)

    def _node(self, event: Document, at: float) -> None:
        fields = part(event, "fields")
        key = text(fields, "instance_id")
        track = self.tracks.setdefault(key, Track(text(fields, "node")))
        track.name = text(fields, "node") or track.name
        track.change(at, text(fields, "said"), fields)
