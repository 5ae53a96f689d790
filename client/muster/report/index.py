"""The report's index page. No scripts, no external resources, all text escaped."""

from base64 import b64encode
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from html import escape

from muster.display.humanize import parse
from muster.display.layout import printable
from muster.history.incidents import FENCE_FAILED, Incident
from muster.history.text import WORDS, entry, glued, stamp
from muster.report.parts import Part
from muster_api.constants import ERROR
from muster_api.json_fields import Document, flag, part, rows, text

SHOWN = 40  # latest incidents; history.txt has all

STYLE = """
  * { box-sizing: border-box }
  body { margin: 0 auto; max-width: 68rem; padding: 1.5rem 1rem 4rem; color: #1f2328;
    background: #fff; font: 16px/1.5 system-ui, "DejaVu Sans", sans-serif }
  h1 { margin: 0; font-size: 1.7rem; line-height: 1.2 }
  h2 { margin: 2.2rem 0 .6rem; font-size: 1.15rem }
  p { margin: .3rem 0 }
  a { color: #0b57a4 }
  code { display: inline-block; max-width: 100%; padding: .1rem .45rem; border-radius: 4px;
    background: #f0f2f5; font: .875em/1.6 ui-monospace, "DejaVu Sans Mono", monospace;
    overflow-wrap: anywhere; white-space: pre-wrap }
  .faint { color: #59636e; font-size: .9rem }
  ul + .faint { margin-top: 1.5rem }
  .state { margin: 1rem 0 0; padding: .7rem 1rem; border-left: 5px solid #2f7d4f;
    background: #eef7f1 }
  .state.bad { border-color: #b3261e; background: #fdf0ef }
  .state.odd { border-color: #b7791f; background: #fdf6e6 }
  ul { margin: 0; padding: 0; list-style: none }
  li { padding: .55rem 0; border-top: 1px solid #e4e7eb; overflow-wrap: anywhere }
  .row { display: grid; grid-template-columns: 11rem 6.5rem 1fr; gap: 0 1rem }
  .files .row, .nodes .row { grid-template-columns: 13rem 1fr }
  .kind { font-weight: 600 }
  .kind.failover, .kind.fenced, .kind.warning { color: #8a5a00 }
  .kind.lost, .kind.fence-failed, .kind.error, .kind.missing { color: #b3261e }
  time { color: #59636e; font-variant-numeric: tabular-nums }
  .picture { display: block; overflow-x: auto; border: 1px solid #e4e7eb }
  .picture img { display: block }
  @media (max-width: 640px) {
    .row, .files .row, .nodes .row { grid-template-columns: auto 1fr }
    .row > :nth-child(3) { grid-column: 1 / -1 }
    .files .row > :nth-child(2), .nodes .row > :nth-child(2) { grid-column: 1 / -1 }
  }
"""
# Nothing is loaded and nothing runs, even if an escape were missing.
POLICY = "default-src 'none'; style-src 'unsafe-inline'; img-src data:"


@dataclass(frozen=True)
class Report:
    """The content of the page.

    Attributes:
        status: the fields of `muster_api.models.Status`; empty if there is none.
        down: why musterd does not respond, "" if it does.
        incidents: oldest first.
        parts: the files of the archive.
        picture: the timeline as SVG, "" for none.
        made: seconds since 1970.
        members: each other member's own status, the fields of `muster_api.models.MemberStatus`.
    """

    status: Document
    down: str
    incidents: Sequence[Incident]
    parts: Sequence[Part]
    picture: str
    made: float
    members: Sequence[Document] = ()


def page(report: Report) -> str:
    """Return the page."""
    cluster = text(part(report.status, "cluster"), "name") or "unknown cluster"
    node = text(part(report.status, "self"), "name") or "this node"
    return "\n".join(
        [
            *head(f"{cluster}: report of {node}"),
            f"<h1>Cluster {safe(cluster)}</h1>",
            f'<p class="faint">Seen by {safe(node)}, {stamp(report.made)} UTC</p>',
            *_state(report),
            *_findings(report.status, report.members),
            *history(list(map(entry, report.incidents[-SHOWN:]))),
            *_nodes(report.status),
            *_timeline(report.picture),
            *_files(report.parts),
            "</html>",
        ]
    )


def head(title: str, style: str = "") -> list[str]:
    """Return the beginning of a page; `style` adds rules to the common ones."""
    return [
        '<!DOCTYPE html>\n<html lang="en">\n<meta charset="utf-8">',
        f'<meta http-equiv="Content-Security-Policy" content="{POLICY}">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<title>{safe(title)}</title>",
        f"<style>{STYLE}{style}</style>",
    ]


def safe(words: str) -> str:
    """Return text escaped for the page; most of it is untrusted."""
    return escape(printable(words).encode("utf-8", "replace").decode(), quote=True)


def _state(report: Report) -> Iterable[str]:
    status = report.status
    bad = report.down or text(status, "phase") == "failed"
    errors = sum(text(one, "severity") == ERROR for one in rows(status, "findings"))
    mood = " bad" if bad or errors else " odd" if text(status, "phase") != "formed" else ""
    words = text(status, "reason") or text(status, "phase") or "state unknown"
    if words.partition(" ")[0] != text(part(status, "cluster"), "name"):  # a name stays as it is
        words = words[:1].upper() + words[1:]
    yield f'<div class="state{mood}">'
    if errors:  # most do not prevent the cluster from forming
        yield f"<p><strong>{errors} error{'s' if errors > 1 else ''}</strong></p>"
        yield f"<p>{safe(words)}</p>"
    else:
        yield f"<p><strong>{safe(words)}</strong></p>"
    if report.down:
        yield (
            f"<p>musterd does not answer: {safe(report.down)}. This is its last written status.</p>"
        )
    if text(status, "next") and not rows(status, "findings"):  # otherwise the findings show it
        yield f"<p>{with_commands(text(status, 'next'))}</p>"
    yield "</div>"


def _findings(status: Document, members: Sequence[Document]) -> Iterable[str]:
    """Yield the problems that this node sees, then those that only another member sees."""
    found = seen = rows(status, "findings")
    for member in members:
        name = text(member, "name")
        if why := text(member, "why"):
            found = [*found, {"severity": "warning", "what": f"{name} did not answer: {why}"}]
        new = [one for one in rows(part(member, "status"), "findings") if one not in seen]
        seen = [*seen, *new]
        found = [*found, *({**one, "what": f"{name}: {text(one, 'what')}"} for one in new)]
    yield "<h2>Problems and fixes</h2>"
    if not found:
        yield "<p>None.</p>"
        return
    yield "<ul>"
    for one in found:
        severity = text(one, "severity")
        kind = severity if severity in {"error", "warning"} else ""
        fix = text(one, "cure")
        yield (
            f'<li><span class="kind {kind}">{safe(severity)}</span> {safe(text(one, "what"))}'
            + (f"<br>{with_commands(fix)}" if fix else "")
        )
    yield "</ul>"


def with_commands(words: str) -> str:
    """Render a sentence that has commands in backquotes."""
    pieces = [safe(piece) for piece in f"{words[:1].upper()}{words[1:]}".split("`")]
    pieces[1::2] = [f"<code>{piece}</code>" for piece in pieces[1::2]]
    return "".join(pieces)


def history(incidents: Sequence[Document]) -> Iterable[str]:
    """Yield the section with these entries of `muster history --json`."""
    yield "<h2>History</h2>"
    if not incidents:
        yield "<p>This node has recorded no incidents.</p>"
        return
    yield '<p class="faint">Times in UTC, newest last.</p>\n<ul>'
    for one in incidents:
        kind = text(one, "kind")
        word = "not fenced" if kind == FENCE_FAILED else WORDS.get(kind, kind)
        yield (
            f'<li class="row"><time>{stamp(parse(text(one, "at")) or 0.0)}</time>'
            f'<span class="kind {safe(kind)}">{safe(word)}</span>'
            f"<span>{glued(safe(text(one, 'sentence')))}</span>"
        )
    yield "</ul>"


def _nodes(status: Document) -> Iterable[str]:
    nodes = rows(status, "nodes")
    if not nodes:
        return
    yield '<h2>Nodes</h2>\n<ul class="nodes">'
    for one in nodes:
        state = "online" if flag(one, "online") else text(one, "state") or "not online"
        kind = "" if flag(one, "online") else " error"
        name = text(one, "name") or text(one, "instance_id")
        about = (text(one, key) for key in ("instance_id", "address", "zone"))
        yield (
            f'<li class="row"><strong>{safe(name)}</strong>'
            f'<span><span class="kind{kind}">{safe(state)}</span> {safe(text(one, "reason"))}'
            f'<br><span class="faint">{safe(" · ".join(filter(None, about)))}</span></span>'
        )
    yield "</ul>"


def _timeline(picture: str) -> Iterable[str]:
    if picture:
        source = b64encode(picture.encode("utf-8", "replace")).decode()
        yield "<h2>Founding timeline</h2>"
        yield '<a class="picture" href="timeline.svg"><img alt="One bar for each step of each node"'
        yield f' src="data:image/svg+xml;base64,{source}"></a>'


def _files(parts: Sequence[Part]) -> Iterable[str]:
    missing = [one for one in parts if one.why]
    if missing:
        yield '<h2>Missing in this report</h2>\n<ul class="files">'
        for one in missing:
            fix = f"<br><code>{safe(one.fix)}</code>" if one.fix else ""
            yield (
                f'<li class="row"><span class="kind missing">{safe(one.file)}</span>'
                f"<span>{safe(one.what)}: {with_commands(one.why)}{fix}</span>"
            )
        yield "</ul>"
    yield '<h2>Files</h2>\n<ul class="files">'
    for one in parts:
        if not one.why:
            name = safe(one.file)
            yield f'<li class="row"><a href="{name}">{name}</a><span>{safe(one.what)}</span>'
    yield "</ul>"
    yield (
        '<p class="faint">muster has replaced secrets with (hidden). Names, addresses and'
        " instance ids are still there: review the files before you share them.</p>"
    )
