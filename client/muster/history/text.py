"""The history as text: one line for each happening."""

import re
from datetime import UTC, datetime

from muster.display.layout import BAD, FAINT, GOOD, ODD, Screen, host
from muster.history.incidents import (
    CLUSTER,
    FAILOVER,
    FENCE_FAILED,
    FENCED,
    LOST,
    MOVED,
    PROMOTED,
    REPAIR,
    UNCLEAN,
    WORK,
    Incident,
    Started,
)
from muster.history.sources import History

GLUE = "\N{NO-BREAK SPACE}"
KIND = 8  # columns of the first word
WORDS = {FENCE_FAILED: "NO FENCE"}
PAINT = {FAILOVER: ODD, FENCED: ODD, LOST: BAD, FENCE_FAILED: BAD, MOVED: GOOD, PROMOTED: GOOD}
CAUSES = {
    "standby": "on standby",
    "reboot": "planned reboot",
    "leave": "leaves the cluster",
    "ban": "moved by hand",
    "failure": "a resource failed there",
}


def draw(history: History, screen: Screen) -> list[str]:
    """Return the lines, newest last, then what is missing."""
    lines = []
    for one in history.incidents:
        lead = f"{stamp(one.at)}  {WORDS.get(one.kind, one.kind):<{KIND}}  "
        words = glued(sentence(one))
        first, *rest = (piece.replace(GLUE, " ") for piece in screen.wrap(words, len(lead)))
        lines.append(screen.paint(lead, PAINT.get(one.kind, "")) + first)
        lines += [" " * len(lead) + piece for piece in rest]
    if not lines:
        lines = ["no incidents"]
    known = f"; the journal begins {stamp(history.begins)}" if history.begins is not None else ""
    remarks = [f"times in UTC{known}", *history.gaps]
    return lines + [screen.paint(line, FAINT) for each in remarks for line in screen.wrap(each, 0)]


def glued(words: str) -> str:
    """Return a sentence in which numbers and their units stay in one line."""
    return re.sub(r"(?<=\d) s\b", f"{GLUE}s", words)


def stamp(moment: float) -> str:
    """Return a time in UTC, to the second."""
    return f"{datetime.fromtimestamp(moment, UTC):%Y-%m-%d %H:%M:%S}"


def sentence(one: Incident) -> str:
    """Return what happened, with durations in seconds and the cause."""
    node = host(one.node)
    if one.kind in {MOVED, PROMOTED}:
        return _moved(one, node)
    if one.kind == REPAIR:
        return one.detail
    if one.kind == WORK:
        [what] = one.started
        target = f" {what.name}" if what.name else ""
        where = f" to {host(what.node)}" if what.node else ""
        return f"requested here: {one.cause}{target}{where}"
    if one.kind == FENCE_FAILED:
        return f"{node} could not be fenced" + (f": {one.cause}" if one.cause else "")
    parts = [f"{node} {_why(one)}"]
    if one.fenced and _by_cluster(one):
        parts.append(f"fenced after {one.fenced:.1f} s")
    parts += [f"{each.name} on {host(each.node)}{_after(each)}" for each in one.started]
    if one.back is not None:
        parts.append(f"back after {one.back:.0f} s")
    return ", ".join(parts)


def _moved(one: Incident, node: str) -> str:
    [what] = one.started
    if one.kind == PROMOTED:
        return f"{what.name} on {host(what.node)}" + (f" instead of {node}" if node else "")
    cause = f" ({CAUSES[one.cause]})" if one.cause in CAUSES else ""
    down = f", down for {what.after:.1f} s" if what.after is not None else ""
    return f"{what.name} from {node}{cause} to {host(what.node)}{down}"


def _by_cluster(one: Incident) -> bool:
    return one.by in {"", CLUSTER}


def _after(each: Started) -> str:
    if each.outage is not None:
        return f" after an outage of {each.outage:.1f} s"
    return f" after {each.after:.1f} s" if each.after is not None else ""


def _why(one: Incident) -> str:
    """Say what became of a node that was lost or fenced."""
    if not _by_cluster(one):
        return f"was fenced manually ({one.by})"
    if one.cause == UNCLEAN:
        return "did not respond"
    if one.fenced is not None:
        return "was fenced by the cluster"
    return "was lost" if one.kind in {LOST, FAILOVER} and not one.cause else "was shut down cleanly"
