"""Live progress of cluster formation: each node's current step, its duration, and past steps.

On a terminal, a block with one line per node is redrawn at the bottom. Elsewhere (cloud-init's log)
each event is a line. Times count from the start of musterd on this node.
"""

from muster.cli.context import Context
from muster.display import status_view
from muster.display.layout import CUT, FAINT, GOOD, ODD, STRONG, Screen
from muster.display.node_activity import OWN, STEP, History, Track
from muster.display.status_view import PHASE_PAINT
from muster_api.json_fields import Document, flag, part, rows, text

UP = "\x1b[{}A\r\x1b[J"  # cursor up, erase below (ECMA-48)
IN_BLOCK = {"action", "node"}  # kinds of events that the block already shows
NOW = 22  # columns for a node's current activity
BRIEF = 0.05  # seconds; shorter steps are not shown


class Progress:
    """Prints progress to the context's output.

    Args:
        context: where to print.
        live: redraw a block of node lines; needs a terminal.
    """

    def __init__(self, context: Context, *, live: bool | None = None) -> None:
        self._context = context
        self._live = context.terminal if live is None else live
        self._began = context.wall()  # start of the command; events give that of musterd
        self._history = History()
        self._document: Document = {}
        self._drawn = 0  # lines of the block on the screen now

    def events(self, events: list[Document]) -> None:
        """Print new events."""
        lines = []
        for event in events:
            self._history.add(event)
            if not (self._live and text(event, "kind") in IN_BLOCK):
                lines.append(status_view.event(event, self._context.screen()))
        if lines:
            self._over()
            self._context.say(*lines)
        self.tick()

    def status(self, document: Document) -> None:
        """Update the display from a new status."""
        self._document = document
        self.tick()

    def tick(self) -> None:
        """Redraw the block with the current time."""
        if not self._live:
            return
        block = self._block(self._context.screen())
        self._over()
        self._context.say(*block)
        self._drawn = len(block)

    def _elapsed(self) -> float:
        start = self._history.start
        return max(self._context.wall() - (self._began if start is None else start), 0.0)

    def _over(self) -> None:
        """Erase the block."""
        if self._drawn:
            self._context.out.write(UP.format(self._drawn))
            self._drawn = 0

    def _block(self, screen: Screen) -> list[str]:
        """Return the lines of the block: this node's phase, then each node."""
        phase, reason = text(self._document, "phase"), text(self._document, "reason")
        lead = f"{self._elapsed():8.1f} s  "
        if not phase:
            return [f"{lead}waiting for musterd"]
        room = screen.width - len(lead) - len(phase)
        painted = screen.paint(phase, PHASE_PAINT.get(phase, ODD))
        lines = [lead + painted + _fit(f": {reason}" if reason else "", room)]
        nodes = rows(self._document, "nodes")
        names = [text(node, "name") or text(node, "instance_id") for node in nodes]
        longest = max(map(len, names), default=0)
        for node, name in zip(nodes, names, strict=True):
            lines.append(f"{name:>{longest}}  " + self._line(node, screen, longest))
        most = screen.height - 1
        if len(lines) > most:  # lines that scroll away cannot be redrawn
            lines = [*lines[: most - 1], f"... and {len(lines) - most + 1} more nodes"]
        return lines

    def _line(self, node: Document, screen: Screen, used: int) -> str:
        """Return a node's line without its name: what it does, for how long, what it has done."""
        own = text(part(self._document, "self"), "instance_id")
        identity = text(node, "instance_id")
        track = self._history.tracks.get(OWN if identity == own else identity, Track(""))
        bar = track.now or (track.bars[-1] if track.bars else None)
        said = text(node, "phase") or "no response yet"
        label, time = said, ""
        if bar is not None and said not in {"formed", "failed"}:
            label, time = bar.label, f"{bar.lasted(self._elapsed()):.1f} s"
        paint = GOOD if flag(node, "online") else PHASE_PAINT.get(said, STRONG)
        steps = [
            f"{each.label} {each.lasted(0.0):.1f}"
            for each in track.bars
            if each.kind == STEP and each.end is not None and each.lasted(0.0) >= BRIEF
        ]
        now = screen.paint(_fit(label, NOW).ljust(NOW), paint)
        room = screen.width - used - NOW - 13
        done = ", ".join(steps)
        while len(done) > room and steps:  # keep the latest
            steps = steps[1:]
            done = ", ".join([CUT, *steps])
        return f"{now}  {time:>7}  {screen.paint(done, FAINT)}".rstrip()


def _fit(words: str, room: int) -> str:
    """Cut a text to `room` columns: a wrapped line cannot be redrawn."""
    return words if len(words) <= max(room, 0) else words[: max(room - 2, 0)] + ".."
