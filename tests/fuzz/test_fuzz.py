"""A short run of `make fuzz`, and tests that its checks detect failures."""

import json
import socket
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest

from muster_common.errors import SecretError
from muster_common.messages.message import Problem
from muster_fuzz import attacks, tokens
from muster_fuzz.control import control
from muster_fuzz.process import target
from muster_fuzz.report import GROWTH, Report
from muster_fuzz.root_side import prepared
from musterd.api.connection_limits import PEER_LIMITS

pytestmark = pytest.mark.usefixtures("fuzzed_children")
CROWD = 60.0  # MiB: 128 living connections, 256 KiB each, and some air


@pytest.mark.parametrize(
    ("run", "inputs", "seen"),
    [
        (attacks.peer, 500, ("200", "204", "400", "403", "404", "413")),
        (attacks.peer_tls, 40, ("400", "TLS alert or end")),
        pytest.param(attacks.helper, 500, ("understood", "refused"), marks=pytest.mark.system),
        (attacks.token, 500, ("token read, secret read", "token refused, secret refused")),
        pytest.param(control, 120, ("200", "202", "404"), marks=pytest.mark.system),
    ],
    ids=["peer", "peer-tls", "helper", "token", "control"],
)
def test_nothing_is_found(run: Callable[[int], Report], inputs: int, seen: tuple[str, ...]) -> None:
    report = run(inputs)
    assert report.problems() == []
    assert report.inputs >= inputs
    assert set(seen) <= set(report.outcomes)  # the inputs do reach what they are meant for


def test_growth_and_complaints_are_problems() -> None:
    assert Report("x", "y", before=50.0, after=50.5 + GROWTH).problems() == ["x grew by 8.5 MiB"]
    assert Report("x", "y", complaints=["500"]).problems() == ["500"]


@pytest.mark.system
def test_helper_oracle_detects_a_traceback(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(_request: object) -> None:
        raise KeyError("x")

    monkeypatch.setattr("muster_helper.dispatcher.Request.perform", None)  # undone afterwards
    ask = prepared(tmp_path)
    monkeypatch.setattr("muster_helper.__main__.validate", broken)
    assert ask(b"{}\n") == ("broke", ["KeyError for b'{}\\n'"])


def test_token_oracle_detects_an_echoed_token(monkeypatch: pytest.MonkeyPatch) -> None:
    def telling(text: str) -> None:
        raise SecretError(Problem("made-up", f"what is {text}?"))

    monkeypatch.setattr("musterd.security.cluster_token.parse_token", telling)
    _, complaints = tokens.judge(attacks.GOOD[1])
    assert any("repeated" in complaint for complaint in complaints)
    assert any(complaint.startswith("accepted=False") for complaint in complaints)


def test_a_thousand_silent_callers_cost_little_memory() -> None:
    """As it lies in memory, not after a collection that only tests would do."""
    with target("peer-tls", "crowded") as victim, ExitStack() as crowd:
        port = json.loads(victim.ask({"input": None})["outcome"])[0]
        before = victim.resident_now()
        callers = [crowd.enter_context(socket.socket()) for _ in range(1000)]
        for number, each in enumerate(callers):
            each.bind((f"127.0.{1 + number // 250}.{1 + number % 250}", 0))
            each.connect(("127.0.0.1", port))
        assert callers[-PEER_LIMITS.connections - 1].recv(1) == b""  # the last that had to go
        assert victim.resident_now() - before < CROWD
        assert victim.report.complaints == []
