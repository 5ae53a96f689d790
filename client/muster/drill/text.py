"""A drill's plan and verdict for the terminal, from their JSON documents."""

from muster.display.humanize import span
from muster.display.layout import BAD, GOOD, ODD, Screen
from muster.drill import document
from muster.drill.data import Fate
from muster.drill.services import ADDRESS, NONE
from muster.history.text import GLUE, glued
from muster_api.json_fields import Document, number, part, rows, text, texts
from muster_common.messages import drill as messages

_PAINT = {document.PASSED: GOOD, document.FAILED: BAD}
_RISK = (
    "each step interrupts the service. The crash erases that node's instance store, and EC2 may"
    " lack the capacity to start it again"
)


def seconds(found: Document, key: str) -> str:
    """Return a duration with its unit, "" for null."""
    return "" if found.get(key) is None else f"{number(found, key):.1f} s"


def target(found: Document) -> str:
    """Return the target of a plan or report."""
    if found.get("target_seconds") is None:
        return "none: every recovery passes"
    return f"at most {number(found, 'target_seconds'):g} s of outage in each step"


def client(found: Document) -> str:
    """Return what the client of a plan or report does."""
    probe = part(found, "probe")
    kind, targets = text(probe, "kind"), " or ".join(texts(probe, "targets"))
    if kind == NONE:
        return "none"
    polled = f"the address {targets}" if kind == ADDRESS else targets
    return f"{text(found, 'node')} polls {polled} every {number(probe, 'interval_seconds'):g} s"


def data(found: Document) -> str:
    """Return what a plan or report does about the service's data; "" for one without `data`."""
    proof = part(found, "data")
    if not proof or not text(found, "service"):
        return ""
    if text(proof, "detail"):
        return f"{text(proof, 'result')}: {text(proof, 'detail')}"
    if places := " and ".join(texts(proof, "places")):
        return f"a token is written to {places} before each step, read after it, and then removed"
    return f"not tested: {messages.DRILL_NO_DATA().sentence}"


def backup(entry: Document) -> list[tuple[str, str]]:
    """Return what a report has on one store's backup, with labels."""
    facts = [("why", text(entry, "detail"))]
    if point := text(entry, "point"):
        lost = number(entry, "lost_seconds")
        loss = f"the writes of the last {span(max(lost, 1))}" if lost else "nothing"
        loss = "an unknown amount" if entry.get("lost_seconds") is None else loss
        moment = text(entry, "data_time") or text(entry, "point_time")
        facts += [
            ("source", f"{point} of {text(entry, 'point_time')}"),
            ("data", f"as of {moment}"),
            ("examined", "; ".join(texts(entry, "checks"))),
            *(("defect", each) for each in texts(entry, "defects")),
            ("duration", seconds(entry, "seconds")),
            ("loss", "" if texts(entry, "defects") else f"a restore would have lost {loss}"),
        ]
    return [(label, words) for label, words in (*facts, ("next", text(entry, "fix"))) if words]


def _backup_plan(found: Document, screen: Screen) -> list[str]:
    lines = labelled("cluster", text(found, "cluster"), screen)
    for each in rows(found, "backups"):
        words = text(each, "description") or f"skipped: {text(each, 'detail')}"
        lines += labelled("backup", f"{text(each, 'store')}: {words}", screen)
    return lines + labelled("risk", "no service is interrupted; a copy takes room and I/O", screen)


def _backup_results(found: Document, screen: Screen) -> list[str]:
    lines = []
    for each in rows(found, "backups"):
        result = text(each, "result").replace("-", " ")
        store = f"store {text(each, 'store')}"
        lines += labelled("backup", store, screen, result, _PAINT.get(result, ODD))
        lines += (line for fact in backup(each) for line in labelled(*fact, screen))
    return lines


def plan(found: Document, screen: Screen) -> list[str]:
    """Return the lines of a plan."""
    if rows(found, "backups"):
        return _backup_plan(found, screen) + _warnings(found, screen)
    service, steps = text(found, "service"), rows(found, "steps")
    holder = text(part(part(found, "placement"), "before"), service)
    subject = f", service {service} on {holder}" if service else ""
    entries = [("cluster", text(found, "cluster") + subject)]
    entries += [("client", client(found)), ("target", target(found))]
    entries += [("data", data(found))] if data(found) else []
    for step in steps:
        name, node, words = text(step, "name"), text(step, "node"), text(step, "description")
        if words and service and name != "move" and node != holder:
            entries.append(("prepare", f"move {service} to {node}"))
        entries.append((name, words or f"skipped: {text(step, 'detail')}"))
        holder = node if words else holder
    entries.append(("restore", "move every service back, and clear the drill's failures"))
    entries += [("note", text(each, "detail")) for each in rows(found, "notes")]
    crashes = any(text(one, "name") == "crash" and text(one, "description") for one in steps)
    entries.append(("risk", _RISK if crashes else _RISK.partition(".")[0]))
    lines = [line for label, words in entries for line in labelled(label, words, screen)]
    return lines + _warnings(found, screen)


def verdict(found: Document, screen: Screen) -> list[str]:
    """Return the last lines of a drill."""
    word = text(found, "verdict")
    lines = _backup_results(found, screen)
    lines += labelled("verdict", text(found, "summary"), screen, word, _PAINT.get(word, ODD))
    failed = [step for step in rows(found, "steps") if text(step, "result") == "failed"]
    proof = part(found, "data")
    if text(proof, "result") == Fate.UNPROVEN and texts(proof, "places"):
        lines += labelled("data", data(found), screen)
    for note in rows(proof, "notes"):
        lines += labelled("note", text(note, "detail"), screen)
    for each in rows(found, "leftovers"):
        lines += labelled("left", text(each, "detail"), screen)
    problems = (*failed, *rows(found, "leftovers"), *rows(proof, "notes"))
    for fix in dict.fromkeys(text(each, "fix") for each in problems):
        lines += labelled("next", fix, screen) if fix else []
    return lines + _warnings(found, screen)


def _warnings(found: Document, screen: Screen) -> list[str]:
    lines = []
    for each in rows(found, "warnings"):
        lines += labelled("warning", text(each, "detail"), screen)
        lines += labelled("next", text(each, "fix"), screen) if text(each, "fix") else []
    return lines


def labelled(
    label: str, words: str, screen: Screen, painted: str = "", paint: str = ""
) -> list[str]:
    """Return a labelled line, wrapped to the screen; it begins with the `painted` word."""
    own = screen.empty()
    own.line(label.capitalize(), painted, paint, glued(f": {words}" if painted else words))
    return [line.replace(GLUE, " ") for line in own.lines]
