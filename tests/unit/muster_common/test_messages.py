"""Messages: each has one code, and gets the parameters that its texts mention.

The wording itself is reviewed in build/pages/docs/reference/messages.md, which `make pages` writes.
"""

import ast
from collections.abc import Iterator
from string import Formatter

import pytest

import source_tree
from muster_common.messages import phases
from muster_common.messages.message import Message, Severity
from muster_pages.messages import catalogue


def calls(source: str, names: frozenset[str]) -> Iterator[tuple[str, frozenset[str]]]:
    """Yield each call of a message in a source: its name and the parameters it is given."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name | ast.Attribute):
            name = node.func.id if isinstance(node.func, ast.Name) else node.func.attr
            if name in names:
                yield name, frozenset(keyword.arg or "**" for keyword in node.keywords)


def mentioned(message: Message) -> frozenset[str]:
    """Return the names of the parameters in a message's texts."""
    texts = f"{message.what}{message.why}{message.fix}"
    return frozenset(name for _, name, _, _ in Formatter().parse(texts) if name)


def wrong_calls(source: str, known: dict[str, Message]) -> list[str]:
    """Return the calls whose parameters are not those that the message's texts mention."""
    return [
        f"{name} takes {sorted(mentioned(known[name]))}, not {sorted(given)}"
        for name, given in calls(source, frozenset(known))
        if given != mentioned(known[name])
    ]


def test_every_call_gives_exactly_the_parameters_that_the_message_mentions() -> None:
    known = catalogue()
    sources = source_tree.sources()
    found = {str(path): wrong_calls(path.read_text(), known) for path in sources}
    assert {path: wrong for path, wrong in found.items() if wrong} == {}


def test_a_forgotten_parameter_is_found() -> None:
    known = {"LOST": Message("test-lost", "{node} is lost", fix="start {node}")}
    del Message.catalogue["test-lost"]
    assert wrong_calls("LOST()", known) == ["LOST takes ['node'], not []"]
    assert wrong_calls("m.LOST(node=name)", known) == []


def test_problem_has_text_cause_and_fix() -> None:
    message = Message("test-gone", "{node} is gone", "{why}", "type `x {node}`", Severity.WARNING)
    del Message.catalogue["test-gone"]
    problem = message(node="a", why="EC2 terminated it")
    assert problem.sentence == "a is gone: EC2 terminated it"
    assert (problem.code, problem.fix, problem.severity) == ("test-gone", "type `x a`", "warning")
    assert problem.params == {"node": "a", "why": "EC2 terminated it"}


def test_progress_messages_abbreviate_resources_but_keep_the_parameter():
    names = ", ".join(f"app-{number}" for number in range(500))
    problem = phases.RESOURCES_AWAITED(resources=names)
    assert problem.what == "waiting for app-0, app-1, app-2, app-3, app-4 and 495 more to start"
    assert problem.params == {"resources": names}
    assert phases.RESOURCES_AWAITED(resources="a, b").what == "waiting for a, b to start"


def test_two_messages_cannot_have_one_code() -> None:
    taken = next(iter(catalogue().values()), None) or Message("test-taken", "x")
    with pytest.raises(ValueError, match="two messages have the code"):
        Message(taken.code, "another")
