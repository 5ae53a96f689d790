"""The history as text: one line per incident."""

import re
from datetime import UTC, datetime

from muster.display.layout import BAD, FAINT, GOOD, ODD, Screen, host
from muster.history.incidents import (
    FAILED_ACTION,
    FAILOVER,
    FENCE_FAILED,
    FENCED,
    FRESH,
    LOST,
    MANUAL,
    MOVED,
    PROMOTED,
    REPAIR,
    RESTART,
    UNCLEAN,
    WORK,
    Incident,
    Started,
)
from muster.history.sources import History
from muster_api.json_fields import Document, rows, text
from muster_common.pacemaker.cluster_state import CLUSTER_CLIENTS, FENCER

GLUE = "\N{NO-BREAK SPACE}"
KIND = 8  # columns of the first word
WORDS = {FENCE_FAILED: "NO FENCE"}
PAINT = {FAILOVER: ODD, FENCED: ODD, LOST: BAD, FENCE_FAILED: BAD, MOVED: GOOD, PROMOTED: GOOD}
CAUSES = {
    "standby": "on standby",
    "reboot": "planned reboot",
    "leave": "leaves the cluster",
    "ban": "moved by hand",
    "unreachable": "the address was unreachable there",
    "failure": "a resource failed there",
}


def draw(history: History, screen: Screen) -> list[str]:
    """Return the lines, newest last, followed by notes on missing data."""
    entries = [(stamp(one.at), one.kind, sentence(one)) for one in history.incidents]
    begins = stamp(history.begins) if history.begins is not None else ""
    return _lines(entries, begins, history.gaps, screen)


def draw_document(document: Document, screen: Screen) -> list[str]:
    """Return the same lines from another node's `muster history --json`."""
    entries = [
        (text(one, "at")[:19].replace("T", " "), text(one, "kind"), text(one, "sentence"))
        for one in rows(document, "happenings")
    ]
    gaps = document.get("gaps")
    remarks = [str(gap) for gap in gaps] if isinstance(gaps, list) else []
    return _lines(entries, text(document, "begins"), remarks, screen)


def entry(one: Incident) -> dict[str, object]:
    """Return an incident as an entry of a JSON document, with its sentence."""
    return {**one.document(), "sentence": sentence(one)}


def _lines(
    entries: list[tuple[str, str, str]], begins: str, gaps: list[str], screen: Screen
) -> list[str]:
    lines = []
    for at, kind, words in entries:
        lead = f"{at}  {WORDS.get(kind, kind):<{KIND}}  "
        first, *rest = (piece.replace(GLUE, " ") for piece in screen.wrap(glued(words), len(lead)))
        lines.append(screen.paint(lead, PAINT.get(kind, "")) + first)
        lines += [" " * len(lead) + piece for piece in rest]
    if not lines:
        lines = ["no incidents"]
    known = f"; the journal begins {begins}" if begins else ""
    remarks = [f"times in UTC{known}", *gaps]
    return lines + [screen.paint(line, FAINT) for each in remarks for line in screen.wrap(each, 0)]


def glued(words: str) -> str:
    """Return a sentence in which numbers cannot be wrapped apart from their units."""
    return re.sub(r"(?<=\d) s\b", f"{GLUE}s", words)


def stamp(moment: float) -> str:
    """Return a time in UTC, to the second."""
    return f"{datetime.fromtimestamp(moment, UTC):%Y-%m-%d %H:%M:%S}"


def sentence(one: Incident) -> str:
    """Describe an incident, with durations in seconds and the cause."""
    node = host(one.node)
    if one.kind in {MOVED, PROMOTED, RESTART}:
        return _moved(one, node)
    if one.kind in {REPAIR, FRESH}:
        return one.detail
    if one.kind == WORK:
        [what] = one.started
        target = f" {what.name}" if what.name else ""
        where = f" to {host(what.node)}" if what.node else ""
        work = f"{one.cause}{target}{where}"
        return f"refused here: {work}: {one.detail}" if one.detail else f"requested here: {work}"
    if one.kind == FENCE_FAILED:
        return f"{node} could not be fenced" + (f": {one.cause}" if one.cause else "")
    parts = [f"{node} {_why(one)}"]
    if one.fenced and _by_cluster(one) and one.cause != FAILED_ACTION:
        parts.append(f"fenced after {one.fenced:.1f} s")
    if one.cancelled:
        parts.append("fence cancelled")
    if one.commits_only:
        parts.append("unable to commit (not yet off)")
    if one.assumed:
        parts.append("reset assumed (EC2 did not stop it)")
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
    if one.kind == RESTART:
        return f"the service at {what.name} was restarted on {node}{down}"
    if what.node == one.node:
        return f"{what.name} is back on {node} after a failed move{down}"
    return f"{what.name} from {node}{cause} to {host(what.node)}{down}"


def _by_cluster(one: Incident) -> bool:
    return one.by in {"", *CLUSTER_CLIENTS} and one.cause != MANUAL


def _after(each: Started) -> str:
    if each.outage is not None:
        return f" after an outage of {each.outage:.1f} s"
    return f" after {each.after:.1f} s" if each.after is not None else ""


def _why(one: Incident) -> str:
    """Describe the outcome for a node that was lost or fenced."""
    if one.cause == FAILED_ACTION:
        return f"was fenced because {one.detail}"
    if one.cause == MANUAL:
        return "was fenced manually (by a command on that node)"
    if one.by == FENCER:
        return "was fenced at its own request"
    if not _by_cluster(one):
        return f"was fenced manually ({one.by})"
    if one.cause == UNCLEAN:
        return "did not respond"
    if one.fenced is not None:
        return "was fenced by the cluster"
    return "was lost" if one.kind in {LOST, FAILOVER} and not one.cause else "was shut down cleanly"
