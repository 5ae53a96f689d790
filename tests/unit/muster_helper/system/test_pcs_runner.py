"""The operations of a fence device can be changed with every release of pcs."""

import pytest

from muster_common.host.runner import HardenedRunner, RunResult
from muster_helper.system.pcs_runner import PcsRunner

USAGE = RunResult(1, "\nUsage: pcs stonith ...\n", "")  # pcs 0.10.18
DONE, REFUSED = RunResult(0, "", ""), RunResult(1, "", "Error: Unable to find resource: a")


def commands_run(monkeypatch, line, *answers):
    """Return the commands that reach pcs, which gives these answers in turn."""
    seen = []

    def pcs(_self, argv, **_options):
        seen.append(" ".join(argv))
        return answers[len(seen) - 1]

    monkeypatch.setattr(HardenedRunner, "__call__", pcs)
    assert PcsRunner()(line.split(), timeout=1) == answers[-1]
    return seen


@pytest.mark.parametrize("rest", ["op remove stonith monitor", "op add a monitor interval=9s"])
def test_pcs_without_stonith_op_gets_resource_op(monkeypatch, rest):
    start = "pcs -f cib.xml"
    seen = commands_run(monkeypatch, f"{start} stonith {rest}", USAGE, DONE)
    assert seen == [f"{start} stonith {rest}", f"{start} resource {rest}"]


@pytest.mark.parametrize(
    ("line", "answer"),
    [
        ("pcs -f cib.xml stonith op remove a monitor", DONE),
        ("pcs -f cib.xml stonith op remove a monitor", REFUSED),
        ("pcs -f cib.xml stonith delete a", USAGE),
        ("pcs -f cib.xml stonith update stonith op monitor", USAGE),
    ],
)
def test_nothing_else_is_run_twice(monkeypatch, line, answer):
    assert commands_run(monkeypatch, line, answer) == [line]
