"""Turns histories into a timeline: one lane of bars per node, on one axis of seconds."""

from collections.abc import Sequence

from muster.display.node_activity import FORMED, OWN, STEP, WAIT, Bar, History, Track

BRIEF = 0.05  # seconds; shorter bars are not drawn
BOOT, ASKED = "boot", "asked"  # kinds of bars, beside those of `muster.display.node_activity`
BOOTING = 600.0  # seconds after the boot; a musterd started later was started by hand

# Labels of the initial queries, by action name in the events.
QUESTIONS = {
    "identity": "metadata service (IMDS)",
    "spec": "spec and instance tags",
    "survey": "survey of the node",
    "token": "token (Secrets Manager)",
    "instances": "instances (EC2)",
    "allocation": "Elastic IP (EC2)",
}


# Display names of the helper's verbs.
STEPS = {
    "prepare": "prepare the node",
    "lay": "write the cluster's files",
    "start": "start the cluster",
    "build": "build the configuration",
    "configure": "load the configuration",
    "trust": "authenticate pcs to the nodes",
    "probe-fencing": "test the fence agent",
}
NAMES = {"dc": "DC", "ec2": "EC2"}


def named(bar: Bar) -> str:
    """Return a human-readable label for a bar; helper verbs and wait codes are terse."""
    if bar.kind == STEP:
        return STEPS.get(bar.label, bar.label)
    if bar.kind != WAIT:
        return bar.label
    words = (NAMES.get(word, word) for word in bar.label.split("-"))
    return " ".join(words).replace("wait ", "wait for ", 1)


class Lane:
    """One node: its name, ordered bars, whether they are from its own events, when it formed."""

    def __init__(self, name: str, bars: list[Bar], *, own: bool, formed: float | None) -> None:
        self.name = name
        self.own = own
        self.bars = sorted(bars, key=lambda bar: bar.begin)
        self.formed = formed


class Timeline:
    """The lanes and their axis. Seconds count from the start of the first musterd.

    Attributes:
        lanes: the nodes.
        marks: results of the election, with their times.
        begin: start of the axis: 0, or less if the time of the boot is known.
        end: end of the axis.
    """

    def __init__(
        self, lanes: list[Lane], marks: list[tuple[float, str]], begin: float, end: float
    ) -> None:
        self.lanes = lanes
        self.marks = marks
        self.begin = begin
        self.end = end

    @property
    def formed(self) -> float | None:
        """When the last node formed, None if one has not."""
        times = [lane.formed for lane in self.lanes]
        known = [time for time in times if time is not None]
        return max(known) if known and len(known) == len(times) else None

    def summary(self) -> str:
        """Return the timeline in one sentence."""
        nodes = f"{len(self.lanes)} node{'s' if len(self.lanes) > 1 else ''}"
        booted = f"{-self.begin:.1f} s from boot to musterd, " if self.begin < 0 else ""
        if self.formed is None:
            return f"{nodes}, not formed yet: {booted}{self.end:.1f} s since musterd started"
        total = self.formed - self.begin
        since = "boot" if self.begin < 0 else "the start of musterd"
        rest = f" ({booted}{self.formed:.1f} s from there to formed)" if booted else ""
        return f"{nodes} formed {total:.1f} s after {since}{rest}"


def tells_founding(history: History) -> bool:
    """Return True if a history shows a founding, not just a later start of musterd."""
    bars = history.tracks[OWN].bars
    formed = any(bar.phase == FORMED for bar in bars)
    return bool(bars) and (not formed or any(bar.phase == "founding" for bar in bars))


def build(histories: Sequence[tuple[str, History]], *, boot: float | None, now: float) -> Timeline:
    """Return the timeline of one history, or of several nodes' histories.

    Args:
        histories: by the names of the nodes whose events they are.
        boot: seconds from the first node's boot to the start of its musterd, None if unknown.
        now: end of the axis if a node has not formed, in seconds from the first musterd's start.
    """
    first = histories[0][1]
    lanes, marks = [], list(first.marks)
    for name, history in histories:
        shift = (history.start or 0.0) - (first.start or 0.0)
        lanes.append(_lane(name, history.tracks[OWN], shift, own=True))
    if len(histories) == 1:
        others = [track for key, track in first.tracks.items() if key != OWN]
        lanes += [_lane(track.name, track, 0.0, own=False) for track in others]
    up = boot if boot is not None and 0.0 < boot < BOOTING else 0.0
    begin = min([-up, *(bar.begin for lane in lanes for bar in lane.bars)])
    if up:
        lanes[0].bars.insert(0, _ended(Bar("boot", BOOT, "", -up), 0.0))
    formed = [lane.formed for lane in lanes if lane.formed is not None]
    end = max(formed) if len(formed) == len(lanes) else now
    for lane in lanes:
        lane.bars = [_ended(bar, end) for bar in lane.bars if bar.begin < end]
        lane.bars = [bar for bar in lane.bars if bar.lasted(end) >= BRIEF]
    return Timeline(lanes, [mark for mark in marks if mark[0] <= end], begin, end)


def _lane(name: str, track: Track, shift: float, *, own: bool) -> Lane:
    bars = [_moved(bar, shift, QUESTIONS.get(bar.label, bar.label), ASKED) for bar in track.asked]
    formed = None
    for bar in track.bars:
        if bar.phase == FORMED:
            formed = bar.begin + shift
            break
        # While musterd starts, its queries are more informative than the phase.
        if bar.phase != "starting" or bar.kind == STEP or not track.asked:
            bars.append(_moved(bar, shift, bar.label, bar.kind))
    return Lane(name, bars, own=own, formed=formed)


def _moved(bar: Bar, shift: float, label: str, kind: str) -> Bar:
    moved = Bar(label, kind, bar.phase, bar.begin + shift)
    moved.end = None if bar.end is None else bar.end + shift
    return moved


def _ended(bar: Bar, end: float) -> Bar:
    """Cut a bar at the end of the axis."""
    bar.end = end if bar.end is None else min(bar.end, end)
    return bar
