"""What the agent makes of psql's answers."""

import pytest

from muster_agent.postgresql import programs
from muster_agent.postgresql.programs import StepError
from muster_common.process import Result


@pytest.mark.parametrize(
    ("received", "position"),
    [("", None), ("0/9", (2, 9)), ("0/1", (2, 5))],
    ids=["unknown", "ahead", "rounded"],
)
def test_standbys_position_includes_the_wal_that_it_has_not_replayed(
    node, monkeypatch, received, position
):
    rows = f"7\t2\t0/5\nt\t{received}\t0/5\n"
    monkeypatch.setattr(programs, "run", lambda argv, *_, **__: Result(argv, 0, rows, ""))
    assert node.state("b").position == position


@pytest.mark.parametrize(
    ("status", "error"),
    [(3, "ERROR: full"), (2, "connection was lost"), (1, "psql: error: memory")],
)
def test_failed_statement_is_an_error_and_is_not_repeated(node, monkeypatch, status, error):
    calls = []

    def run(argv, *_, **__):
        calls.append(argv)
        is_ignored = status == 3 and "--set=ON_ERROR_STOP=1" not in argv
        return Result(argv, 0 if is_ignored else status, "", error)

    monkeypatch.setattr(programs, "run", run)
    with pytest.raises(StepError):
        node.query("SELECT pg_switch_wal()", "b")
    assert len(calls) == 1
