"""Terminal control sequences in untrusted text are never printed."""

import re
import tomllib
from collections.abc import Callable
from pathlib import Path

import pytest
from tests.unit.muster.commands.test_config import CONFIG
from tests.unit.muster.conftest import Musterd, context_in, counted, formed, printed
from tests.unit.muster.pictures import wire

from muster.cli import main as cli

# A title, an erased screen by two spellings, a forged line, text that runs backwards.
EVIL = "\x1b]0;owned\x07\x1b[2J\x9b2J\r\nforged = 1\u202e\ud800\x1b[8m"
CHANGED = {"what": "resource web", "live": "1", "wanted": "2", "drift": True, "cure": "type it"}
PLAN = {
    "plan": "ab" * 32,
    "commands": [{"command": "pcs resource", "why": "it is so", "restart": True}],
    "differences": [CHANGED],
}
CHECKS = {"checks": [{"check": "ports", "outcome": "error", "what": "closed", "cure": "open"}]}
REFUSED = {"title": "no", "detail": "because", "remedy": "type it", "kind": "request"}


def worsened(document: object) -> object:
    """Return the document with that at the end of every text."""
    if isinstance(document, dict):
        return {key: worsened(value) for key, value in document.items()}
    if isinstance(document, list | tuple):
        return [worsened(value) for value in document]
    return document + EVIL if isinstance(document, str) else document


def body(text: str) -> bytes:
    content = text.encode("utf-8", "surrogatepass")
    return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(content), content)


@pytest.mark.parametrize("terminal", [False, True])
@pytest.mark.parametrize(
    ("words", "target", "answer"),
    [
        (["status", "--all"], "/v1/status", counted(worsened(wire(formed())))),
        (["status", "--json"], "/v1/status", counted(worsened(wire(formed())))),
        (["config"], "/v1/config", counted(worsened(CONFIG))),
        (["config", "--json"], "/v1/config", counted(worsened(CONFIG))),
        (["plan"], "/v1/plan", counted(worsened(PLAN))),
        (["doctor"], "/v1/preflight", counted(worsened(CHECKS))),
        (["metrics"], "/metrics", body(f"muster_up{{node={EVIL!s}}} 1\n")),
        (["metrics"], "/metrics", counted(worsened(REFUSED), "409 Conflict")),
        (["metrics"], "/metrics", b"HTTP/1.1 409 \x1b[2J\r\nContent-Length: 4\r\n\r\n\x1b[2J"),
        (["events"], "/v1/events", body('{"kind": "phase", "message": "\\u001b[2J"}\n')),
        (["timeline"], "/v1/status", counted(worsened(wire(formed())))),
    ],
    ids=lambda each: " ".join(each) if isinstance(each, list) else "",
)
def test_only_our_own_colours_reach_the_terminal(
    terminal: bool,
    words: list[str],
    target: str,
    answer: bytes,
    musterd: Musterd,
    tmp_path: Path,
) -> None:
    musterd.raw[target] = answer
    musterd.publish("found" + EVIL)
    context = context_in(tmp_path, terminal=terminal, COLUMNS="400", LINES="200")
    cli.main(words, context)
    told = printed(context.out) + printed(context.err)
    assert told
    plain = re.sub(r"\x1b\[(0|1|2|31|32|33)m", "", told) if terminal else told
    assert [letter for letter in plain if not letter.isprintable() and letter != "\n"] == []


def test_printed_spec_stays_equivalent_toml(musterd: Musterd, tmp_path: Path) -> None:
    musterd.raw["/v1/config"] = counted(
        {"spec": {"cluster": {"name": EVIL[:-5]}}, "origins": {"cluster.name": EVIL}}
    )
    context = context_in(tmp_path)
    cli.main(["config"], context)
    assert tomllib.loads(printed(context.out)) == {"cluster": {"name": EVIL[:-5]}}


@pytest.mark.parametrize("say", ["say", "complain"])
def test_painted_lines_stay_painted(say: str, tmp_path: Path) -> None:
    context = context_in(tmp_path, terminal=True)
    speak: Callable[[str], None] = getattr(context, say)
    speak("a \x1b[31mred\x1b[0m word\x1b[3mand\x1b[31")
    assert (printed(context.out) or printed(context.err)) == "a \x1b[31mred\x1b[0m word3mand31\n"
