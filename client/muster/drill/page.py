"""A drill's report as one page, from its JSON document. It has no scripts, and loads nothing."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from muster.display.humanize import parse
from muster.display.layout import host
from muster.drill import document
from muster.drill import text as words
from muster.drill.plan import TESTS
from muster.drill.services import NONE
from muster.history.text import glued, stamp
from muster.report import index
from muster.report.index import safe
from muster_api.json_fields import Document, flag, number, part, rows, text, texts

STYLE = """
  .state strong { font-size: 1.25rem }
  dl { display: grid; grid-template-columns: 7rem 1fr; gap: .2rem 1rem; margin: 1.2rem 0 0 }
  dt { color: #59636e }
  dd { margin: 0; overflow-wrap: anywhere }
  .steps .row { grid-template-columns: 5.5rem 5rem 6.5rem 1fr }
  .steps .head { border: 0; padding-bottom: .2rem }
  .steps .outage { padding-right: 1.5rem; text-align: right; font-variant-numeric: tabular-nums }
  .steps .extra { color: #59636e }
  .kind.passed { color: #226a40 } .kind.failed { color: #b3261e }
  .kind.skipped, .kind.not-run { color: #8a5a00 }
  .lanes { display: grid; grid-template-columns: fit-content(30%) 1fr; gap: .4rem .8rem;
    font-size: .85rem; print-color-adjust: exact }
  .lanes > span { align-self: center; overflow-wrap: anywhere }
  .lane { position: relative; height: 1.6rem; background: #f0f2f5 }
  .lane.bare { height: 1.2rem; background: none }
  .lane.marks { margin-top: -.35rem }
  .lane.axis { border-top: 1px solid #8c959f }
  .lane > * { position: absolute; top: 0; bottom: 0; white-space: nowrap }
  .lane i { min-width: 3px; font-style: normal; line-height: 1.6rem; text-align: center;
    overflow: hidden; container-type: inline-size }
  @container (max-width: 3.2rem) { i span { display: none } }
  .lane b { left: var(--at); transform: translateX(-50%); line-height: 1.2rem }
  .marks b { left: clamp(1.5em, var(--at), 100% - 1.5em); color: #b3261e }
  .marks b.extra { color: #59636e; font-weight: 400 }
  .axis b { color: #59636e; font-weight: 400; padding-top: .2rem }
  .axis b:first-child { transform: none } .axis b:first-child::before { left: 0 }
  .axis b::before { content: ""; position: absolute; left: 50%; top: 0; height: .25rem;
    border-left: 1px solid #8c959f }
  i.test { background: #39424e; color: #fff; border-right: 1px solid #fff }
  i.extra { background: #d5dae0; border-right: 1px solid #fff }
  i.up { background: #a9d8b8 } i.down { background: #b3261e } i.holds { background: #3d7cc0 }
  i.off { background: repeating-linear-gradient(135deg, #59636e 0 2px, #e4e7eb 2px 6px) }
  .legend { display: flex; flex-wrap: wrap; gap: .1rem 1.2rem; margin-top: .9rem }
  .legend i { display: inline-block; width: 1.1rem; height: .75rem; margin-right: .35rem }
  li, .lanes { break-inside: avoid }
  @media (max-width: 640px) {
    dl { grid-template-columns: 4.5rem 1fr }
    .lanes { grid-template-columns: 1fr; gap: .1rem }
    .lanes > span { margin-top: .3rem } .lanes > span:empty { display: none }
    .lane.marks { margin: 0 }
    .axis b:nth-child(even) { display: none }
    .steps .row { grid-template-columns: 5.5rem 5rem 1fr }
    .steps .row > :nth-child(3) { grid-column: auto; padding: 0 }
    .steps .row > :nth-child(4) { grid-column: 1 / -1 }
    .steps .head > :nth-child(4) { display: none }
  }
"""
_MOODS = {document.PASSED: "", document.FAILED: " bad"}
_TICKS = (5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600)  # seconds
_MOST_TICKS = 8
_PROSE = {"the", "for", "no", "move", "kill", "stop", "these", "not", "another", "only"}
_FATES = {"kept": "; the token was kept", "lost": "; the service did not have its data"}


def draw(report: Document) -> str:
    """Return the page."""
    cluster, began = text(report, "cluster"), stamp(_time(report, "began"))
    verdict = text(report, "verdict")
    title, body = ("Backup", _backups) if rows(report, "backups") else ("Failover", _failover)
    return "\n".join(
        [
            *index.head(f"{title} drill of {cluster}, {began} UTC: {verdict}", STYLE),
            f"<h1>{title} drill of cluster {safe(cluster)}</h1>",
            f'<p class="faint">{began} to {stamp(_time(report, "ended"))} UTC</p>',
            f'<div class="state{_MOODS.get(verdict, " odd")}">',
            f"<p><strong>{safe(verdict.capitalize())}</strong></p>",
            f"<p>{_sentence(text(report, 'summary'))}.</p></div>",
            *(
                f"<p><strong>Warning:</strong> {safe(text(each, 'detail'))}.</p>"
                for each in rows(report, "warnings")
            ),
            *body(report),
            "</html>",
        ]
    )


def _failover(report: Document) -> Iterator[str]:
    yield from _facts(report)
    yield from _steps(rows(report, "steps"))
    yield from _Timeline(report).draw()
    yield from _afterwards(report)
    yield from _method(report)
    if history := rows(report, "history"):
        yield from index.history(history)


def _backups(report: Document) -> Iterator[str]:
    for each in rows(report, "backups"):
        result = safe(text(each, "result"))
        yield f"<h2>{safe(text(each, 'store'))} ({safe(text(each, 'kind'))})</h2>"
        yield f'<dl><dt>Result<dd><span class="kind {result}">{result.replace("-", " ")}</span>'
        yield from (f"<dt>{x.capitalize()}<dd>{glued(safe(y))}" for x, y in words.backup(each))
        yield "</dl>"
    yield (
        f"<h2>Method and limits</h2>\n<p>muster {safe(text(report, 'version'))} restores the newest"
        " data beside the service, examines it as before any restore, and deletes it. The duration"
        " covers these three steps; a real restore also restarts the service. The loss is what the"
        " backup lacked when its test began. On a disk, the content of files is not read.</p>"
    )


def _time(found: Document, key: str) -> float:
    return max(parse(text(found, key)) or 0.0, 0.0)


def _sentence(phrase: str) -> str:
    """Escape a phrase; begin it with a capital, unless its first word may be a name."""
    first = phrase.partition(" ")[0]
    is_prose = first in _PROSE
    return glued(safe(phrase[0].upper() + phrase[1:] if is_prose else phrase))


def _facts(report: Document) -> Iterator[str]:
    probe = part(report, "probe")
    counts = f"; {number(probe, 'failed'):,.0f} of {number(probe, 'sent'):,.0f} requests failed"
    facts = {
        "Service": text(report, "service") or "none",
        "Target": words.target(report),
        "Client": words.client(report) + ("" if text(probe, "kind") == NONE else counts),
        "Data": words.data(report),
        "Run by": f"{text(report, 'user')} on {text(report, 'node')},"
        f" with muster {text(report, 'version')}",
    }
    yield "<dl>"
    yield from (f"<dt>{name}<dd>{glued(safe(value))}" for name, value in facts.items() if value)
    yield "</dl>"


def _steps(steps: Sequence[Document]) -> Iterator[str]:
    yield '<h2>Steps</h2>\n<ul class="steps"><li class="row head faint"><span>Step</span>'
    yield '<span>Result</span><span class="outage">Outage</span><span>What was done</span>'
    for step in steps:
        name, result = text(step, "name"), text(step, "result")
        is_extra = name not in TESTS and result == "passed"
        told = [_sentence(each) for key in ("description", "detail") if (each := text(step, key))]
        if result == "failed" and text(step, "fix"):
            told.append(index.with_commands(text(step, "fix")))
        if text(step, "began"):
            period = (stamp(_time(step, key))[11:] for key in ("began", "ended"))
            holder = f"; the service then ran on {text(step, 'to')}" if text(step, "to") else ""
            holder += _FATES.get(text(step, "data"), "")
            told.append(f'<span class="faint">{" to ".join(period)}{safe(holder)}</span>')
        shown = "done" if is_extra else result.replace("-", " ")
        yield (
            f'<li class="row{" extra" if is_extra else ""}"><strong>{safe(name)}</strong>'
            f'<span class="kind {"" if is_extra else safe(result)}">{safe(shown)}</span>'
            f'<span class="outage">{glued(words.seconds(step, "outage_seconds"))}</span>'
            f"<span>{'<br>'.join(told)}</span>"
        )
    yield "</ul>"


class _Timeline:
    """Lanes of bars, placed in percent so that they fit any width."""

    def __init__(self, report: Document) -> None:
        self._report, self._began = report, _time(report, "began")
        self._ended = max(_time(report, "ended"), self._began + 1)
        self._steps = [step for step in rows(report, "steps") if text(step, "began")]

    def draw(self) -> Iterator[str]:
        if not self._steps:
            return
        yield '<h2>Timeline</h2>\n<div class="lanes">'
        yield self._lane("Step", [self._step(step) for step in self._steps])
        legend = {"holds": "holds the service", "off": "not in the cluster"}
        if text(part(self._report, "probe"), "kind") != NONE:
            yield from self._client()
            legend = {"up": "answered", "down": "outage"} | legend
        yield from self._nodes()
        yield self._lane("", self._ticks(), "bare axis")
        yield '</div>\n<p class="legend faint">'
        yield from (f'<span><i class="{kind}"></i>{name}</span>' for kind, name in legend.items())
        yield f"<span>minutes and seconds from {stamp(self._began)[11:]} UTC</span></p>"

    def _step(self, step: Document) -> str:
        name = text(step, "name")
        kind = "test" if name in TESTS else "extra"
        return self._bar(kind, _time(step, "began"), _time(step, "ended"), name, is_labelled=True)

    def _client(self) -> Iterator[str]:
        bars, marks = [self._bar("up", self._began, self._ended, "answered")], []
        for each in rows(self._report, "outages"):  # also those between the steps
            title = f"outage of {words.seconds(each, 'seconds')}"
            bars.append(self._bar("down", _time(each, "began"), _time(each, "ended"), title))
        for step in self._steps:
            if outages := rows(step, "outages"):
                middle = (_time(outages[0], "began") + _time(outages[0], "ended")) / 2
                kind = "" if text(step, "name") in TESTS else "extra"
                marks.append(self._mark(middle, words.seconds(step, "outage_seconds"), kind))
        yield self._lane("Client", bars)
        yield self._lane("", marks, "bare marks")

    def _nodes(self) -> Iterator[str]:
        changes = [*rows(self._report, "changes"), {"at": text(self._report, "ended")}]
        lanes: dict[str, list[str]] = {}
        for change, following in pairwise(changes):
            period = _time(change, "at"), _time(following, "at")
            if holder := text(change, "holder"):
                lanes.setdefault(holder, []).append(
                    self._bar("holds", *period, "holds the service")
                )
            for node in texts(change, "offline"):
                lanes.setdefault(node, []).append(self._bar("off", *period, "not in the cluster"))
        yield from (self._lane(host(node), bars) for node, bars in sorted(lanes.items()))

    def _ticks(self) -> list[str]:
        length = self._ended - self._began
        step = next((one for one in _TICKS if length / one <= _MOST_TICKS), length / _MOST_TICKS)
        ticks = (round(count * step) for count in range(int(length * 0.97 / step) + 1))
        return [self._mark(self._began + at, f"{at // 60}:{at % 60:02}") for at in ticks]

    def _percent(self, moment: float) -> float:
        return min(max(100 * (moment - self._began) / (self._ended - self._began), 0), 100)

    def _bar(
        self, kind: str, began: float, ended: float, title: str, *, is_labelled: bool = False
    ) -> str:
        left, label = self._percent(began), f"<span>{safe(title)}</span>" if is_labelled else ""
        place = f"left:{left:.2f}%;width:{max(self._percent(ended) - left, 0):.2f}%"
        return f'<i class="{kind}" style="{place}" title="{safe(title)}">{label}</i>'

    def _mark(self, moment: float, label: str, kind: str = "") -> str:
        return f'<b class="{kind}" style="--at:{self._percent(moment):.2f}%">{safe(label)}</b>'

    def _lane(self, name: str, content: Sequence[str], kind: str = "") -> str:
        return f'<span>{safe(name)}</span><div class="lane {kind}">{"".join(content)}</div>'


def _afterwards(report: Document) -> Iterator[str]:
    yield "<h2>The cluster afterwards</h2>"
    if flag(report, "restored"):
        yield (
            "<p>It is as it was found: every node is online, every service runs where it did, the"
            " constraints are the same, and no failure is recorded.</p>"
        )
    elif text(report, "verdict") == document.UNFINISHED:
        yield "<p>Unknown: this report was written before the drill ended.</p>"
    yield "<ul>"
    for each in rows(report, "leftovers"):
        fix = f"<br>{index.with_commands(text(each, 'fix'))}" if text(each, "fix") else ""
        yield f'<li><span class="kind error">not restored</span> {safe(text(each, "detail"))}{fix}'
    yield "</ul>"
    for one in texts(report, "cleared"):
        yield f'<p class="faint">Recorded by Pacemaker, and cleared by the drill: {safe(one)}</p>'


def _method(report: Document) -> Iterator[str]:
    yield "<h2>Method and limits</h2>"
    yield (
        "<p>Each step began in a healthy cluster. It passed if the cluster became healthy again by"
        " itself, and its outage did not exceed the target. An outage lasts from the last answer"
        " before a failed request until the answers are steady again. The moves that prepare a"
        " step or restore the cluster are not judged against the target.</p>"
    )
    notes = (*rows(part(report, "data"), "notes"), *rows(report, "notes"))
    yield from (f"<p>{_sentence(text(each, 'detail'))}.</p>" for each in notes)
