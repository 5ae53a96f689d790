"""The screens that are kept as golden files, each with its status and terminal size.

To regenerate them, run `python -m tests.unit.muster.pictures` in the checkout's root. Review each
before you commit it: a file should change only if the new screen is better.
"""

import json
import sys
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.unit.muster import nights, stories
from tests.unit.muster.conftest import NOW, context_in, formed, founding, printed, waiting
from tests.unit.muster.states import fenced, silent, sixteen, wide

from muster.cli.context import Context
from muster.cli.progress import Progress
from muster.display import status_view
from muster.display.layout import Screen
from muster.display.node_activity import History
from muster.history import sources
from muster.history import text as history_text
from muster.timeline import lanes
from muster.timeline import text as timeline_text
from muster_api import models
from muster_api.json_fields import Document

GOLDEN = Path(__file__).parent / "golden"
FROZEN = Path(__file__).parent / "frozen"
DOWN = "nothing listens on /run/muster/status.sock"

# name -> status, columns, lines (0: a pipe)
PICTURES: dict[str, tuple[Callable[[], models.Status], int, int]] = {
    "formed": (formed, 0, 0),
    "formed-80": (formed, 80, 24),
    "founding": (founding, 0, 0),
    "founding-80": (founding, 80, 24),
    "waiting": (waiting, 0, 0),
    "waiting-80": (waiting, 80, 24),
    "silent-80": (silent, 80, 24),
    "fenced-80": (fenced, 80, 40),
    "fenced-80x24": (fenced, 80, 24),
    "sixteen-80": (sixteen, 80, 60),
    "sixteen-80x24": (sixteen, 80, 24),
    "wide-80": (wide, 80, 24),
    "wide-60": (wide, 60, 40),
}


def wire(status: models.Status) -> Document:
    """Return a status as a client reads it."""
    document = json.loads(json.dumps(asdict(status)))
    assert isinstance(document, dict)
    return document


def drawn(name: str, *, colour: bool = False) -> str:
    """Return a picture's text."""
    state, width, height = PICTURES[name]
    screen = Screen(NOW, colour=colour, width=width, height=height)
    return "\n".join(status_view.status(wire(state()), screen, whole=False)) + "\n"


def down() -> str:
    """Return the picture of a status that musterd left behind two hours ago."""
    screen = Screen(NOW + 7200, width=80)
    return "\n".join(status_view.status(wire(formed()), screen, unreachable=DOWN)) + "\n"


def old() -> str:
    """Return the picture of a document that the first musterd wrote."""
    document = json.loads((FROZEN / "status-v1.json").read_text(encoding="utf-8"))
    return "\n".join(status_view.status(document, Screen(NOW, width=80))) + "\n"


def progress(folder: Path, moment: float) -> str:
    """Return what `muster wait` shows on an 80-column terminal at a moment of the founding."""
    context = context_in(folder, terminal=True, NO_COLOR="1", COLUMNS="80", LINES="24")
    now = [stories.START]
    context.wall = lambda: now[0]
    live = Progress(context)
    live.tick()
    for event in stories.until(moment):
        now[0] = stories.START + float(str(event["seconds"]))
        live.events([event])
        if event["kind"] == "phase":
            stands = {"phase": event["phase"], "reason": event["message"]}
            status = formed() if event["phase"] == "formed" else founding()
            live.status({**wire(status), **stands})
    now[0] = stories.START + moment
    live.tick()
    return "\n".join(emulate(printed(context.out))) + "\n"


def emulate(told: str) -> list[str]:
    """Return what a terminal shows: the moves are ours (cursor up N, carriage return, erase)."""
    lines: list[str] = []
    for part in told.split("\x1b["):
        up, mark, rest = part.partition("A\r")
        if mark and up.isdigit():
            lines = lines[: len(lines) - int(up)]
            part = rest
        lines += part.removeprefix("J").splitlines()
    return lines


def log(context: Context) -> str:
    """Return what `muster wait --progress` prints into a log during the founding."""
    printing = Progress(context)
    printing.status(wire(founding()))
    printing.events(stories.founding())
    printing.status(wire(formed()))
    return printed(context.out)


def history(events: list[Document]) -> History:
    """Return the history of some events."""
    whole = History()
    for event in events:
        whole.add(event)
    return whole


def founded(moment: float = 99.0) -> lanes.Timeline:
    """Return the timeline of the founding up to a moment."""
    node = ("ip-10-0-0-11", history(stories.until(moment)))
    return lanes.build([node], boot=3.4, now=moment)


def timeline(moment: float, width: int) -> str:
    """Return what `muster timeline` prints at a moment of the founding."""
    return "\n".join(timeline_text.draw(founded(moment), Screen(0.0, width=width))) + "\n"


def history_of_a_night(width: int) -> str:
    """Return what `muster history` prints after a night with everything in it."""
    night = sources.History(nights.night(), NOW - 86_400, [])
    return "\n".join(history_text.draw(night, Screen(0.0, width=width))) + "\n"


def main() -> int:
    """Draw every picture."""
    whole = {name: drawn(name) for name in PICTURES} | {"down-80": down(), "old-80": old()}
    whole |= {"history": history_of_a_night(0), "history-80": history_of_a_night(80)}
    with TemporaryDirectory() as folder:
        whole["progress-log"] = log(context_in(Path(folder)))
        for moment in (0.0, 12.5, 31.5):
            whole[f"progress-{moment:.0f}"] = progress(Path(folder), moment)
    whole |= {"timeline-formed": timeline(99.0, 100), "timeline-half": timeline(12.5, 80)}
    for name, text in whole.items():
        (GOLDEN / f"{name}.txt").write_text(text, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
