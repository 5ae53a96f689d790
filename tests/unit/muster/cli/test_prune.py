"""`muster apply --prune`: root deletes objects absent from the spec, by name, once confirmed."""

import io
import os
from collections.abc import Sequence
from pathlib import Path

import pytest
from tests.unit.muster.conftest import Musterd, Output, counted, printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.cluster import cluster_change
from played_pacemaker import helper

LEFT = [
    {"what": f"{kind} {name}", "live": "x", "wanted": "", "drift": True, "kind": kind, "id": name}
    for kind, name in (("resource", "old"), ("constraint", "mine"), ("cib", "evil"))
]
CLAIMED = {**LEFT[0], "what": "resource web", "id": "web"}  # by musterd alone


@pytest.fixture
def ran(musterd: Musterd, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The commands that root runs."""
    found: list[str] = []

    def note(words: Sequence[str], _show: object) -> None:
        found.append(" ".join(words))

    document = {"plan": "0" * 64, "commands": [], "differences": [CLAIMED], "schema": 1}
    helper(tmp_path, monkeypatch, {"surplus": LEFT})
    musterd.raw["/v1/plan"] = counted(document, "200 OK")
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(cluster_change, "run", note)
    return found


def asked(musterd: Musterd, answers: str) -> Context:
    """A context on a terminal where somebody types these answers."""

    class Typed(io.StringIO):
        def isatty(self) -> bool:
            return True

    return Context(
        out=Output(terminal=True), err=Output(), sockets=musterd.sockets, answers=Typed(answers)
    )


def test_only_confirmed_elements_are_deleted(musterd: Musterd, ran: list[str]) -> None:
    context = asked(musterd, "n\ny\n")
    assert cli.main(["apply", "--prune"], context) == 0
    assert ran == ["pcs constraint delete mine"]
    assert "delete resource old" in printed(context.out)


def test_named_element_is_deleted_without_confirmation(context: Context, ran: list[str]) -> None:
    assert cli.main(["apply", "--prune", "old"], context) == 0
    assert ran == ["pcs resource delete old"]


@pytest.mark.parametrize("words", [["old", "web"], ["evil"]])
def test_element_in_the_spec_or_undeletable_aborts_the_prune(
    context: Context, ran: list[str], words: list[str]
) -> None:
    assert cli.main(["apply", "--prune", *words], context) == 1
    assert ran == []


def test_without_a_terminal_names_are_needed(context: Context, ran: list[str]) -> None:
    assert cli.main(["apply", "--prune"], context) == 2
    assert ran == []
    assert "sudo muster apply --prune old mine" in printed(context.err)


def test_drbds_fencing_constraint_is_never_deleted():
    assert cluster_change.deletion("constraint", "drbd-fence-by-handler-r0-mirror-clone") is None
    assert cluster_change.deletion("constraint", "drbd-first") is not None


def test_change_that_needs_a_manual_step_fails_but_allows_the_prune(musterd, context, ran):
    document = {"plan": "0" * 64, "differences": LEFT, "unapplied": ["resource"], "schema": 1}
    musterd.raw["/v1/plan"] = counted(document, "200 OK")
    assert cli.main(["apply"], context) == 4
    assert cli.main(["apply", "--prune", "old"], context) == 4
    assert ran == ["pcs resource delete old"]
