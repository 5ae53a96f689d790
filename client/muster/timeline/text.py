"""The timeline as text: a row for each bar of this node, a strip of letters for each other node."""

from math import ceil

from muster.display.layout import FAINT, GOOD, ODD, STRONG, Screen
from muster.display.node_activity import STEP, WAIT, Bar
from muster.timeline.lanes import ASKED, BOOT, STEPS, Lane, Timeline, named

LABEL = 30  # columns of a bar's name
WIDEST = 120  # columns, if the width of the output is unknown
TICK = 8  # columns between two numbers of the axis, at least
FILL = {BOOT: "=", ASKED: "#", STEP: "#", WAIT: "."}
PAINT = {BOOT: FAINT, ASKED: GOOD, STEP: GOOD, WAIT: ODD}
LEGEND = "= boot   # at work   . waiting"
# Steps whose initial is taken by another step, and their letter in a strip.
LETTERS = {"prepare": "r", "probe-fencing": "p"}


def draw(timeline: Timeline, screen: Screen) -> list[str]:
    """Return the lines of the chart."""
    width = (screen.width or WIDEST) - LABEL - 12
    axis = _Axis(timeline.begin, timeline.end, width)
    screen.sentence(timeline.summary())
    screen.sentence(LEGEND, FAINT)
    for lane in timeline.lanes:
        if lane.own:
            _rows(lane, axis, screen)
    strips = [lane for lane in timeline.lanes if not lane.own]
    if strips:
        _strips(strips, axis, screen)
    screen.lines += ["", " " * (LABEL + 12) + screen.paint(axis.numbers(), FAINT)]
    for at, words in timeline.marks:
        screen.lines.append(f"{at:8.1f} s  {words}")
    return screen.lines


class _Axis:
    """Seconds to columns."""

    def __init__(self, begin: float, end: float, width: int) -> None:
        self.begin = begin
        self.width = width
        self._scale = width / max(end - begin, 0.001)

    def column(self, at: float) -> int:
        return min(max(round((at - self.begin) * self._scale), 0), self.width)

    def span(self, bar: Bar) -> tuple[int, int]:
        """Return the first column and the one after the last; every bar has at least one."""
        first = min(self.column(bar.begin), self.width - 1)
        return first, max(self.column(bar.end or 0.0), first + 1)

    def numbers(self) -> str:
        """Return the axis labels below the chart."""
        steps = (n for n in (1, 2, 5, 10, 20, 30, 60, 120) if n * self._scale >= TICK)
        every = next(steps, max(300, ceil(TICK / self._scale)))
        line = ""
        second = every * -(-int(self.begin) // every)
        while self.column(second) + len(f"{second} s") <= self.width:
            line = line.ljust(self.column(second)) + f"{second} s"
            second += every
        return line


def _rows(lane: Lane, axis: _Axis, screen: Screen) -> None:
    """Draw the bars of a node, one per row."""
    screen.lines += ["", screen.paint(lane.name, STRONG)]
    for bar in lane.bars:
        first, after = axis.span(bar)
        drawn = " " * first + screen.paint(FILL[bar.kind] * (after - first), PAINT[bar.kind])
        label = named(bar)
        label = label if len(label) <= LABEL else label[: LABEL - 2] + ".."
        screen.lines.append(f"{label:<{LABEL}} {bar.lasted(axis.begin):7.1f} s  {drawn}".rstrip())


def _strips(lanes: list[Lane], axis: _Axis, screen: Screen) -> None:
    """Draw each other node in one row."""
    screen.lines += ["", screen.paint("other nodes, as they reported to this one", STRONG)]
    used: dict[str, str] = {}
    for lane in lanes:
        cells = [" "] * axis.width
        for bar in lane.bars:
            first, after = axis.span(bar)
            letter = FILL[bar.kind]
            if bar.kind == STEP:
                letter = LETTERS.get(bar.label, bar.label[:1])
                used[letter] = bar.label
            cells[first:after] = letter * (after - first)
        formed = f"{lane.formed:7.1f} s" if lane.formed is not None else f"{'-':>9}"
        name = lane.name if len(lane.name) <= LABEL else lane.name[: LABEL - 2] + ".."
        screen.lines.append(f"{name:<{LABEL}} {formed}  {''.join(cells)}".rstrip())
    legend = ", ".join(f"{letter} {STEPS.get(step, step)}" for letter, step in used.items())
    screen.lines.append(screen.paint(f"{'':<{LABEL}} {'formed':>9}", FAINT))
    if legend:
        screen.sentence(legend, FAINT)
