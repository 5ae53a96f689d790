"""The agent finds the server's last errors with every version of journalctl."""

import time

import pytest

import journalctl_versions
from muster_agent.postgresql import programs
from muster_agent.postgresql.directory import damage
from muster_agent.postgresql.settings import startup
from muster_common.process import Result

ERROR, OUTDATED = "could not locate a valid checkpoint record", "FATAL:  invalid page in block 1"
REFUSAL = "FATAL:  the database system is starting up"


@pytest.fixture(params=journalctl_versions.VERSIONS)
def journal(request, node, database, monkeypatch):
    def run(argv, _timeout):
        return Result(argv, 0, journalctl_versions.select(request.param, entries, argv), "")

    entries = [(1, OUTDATED)]
    database(node.data, 7)
    monkeypatch.setattr(programs, "run", run)
    return entries


@pytest.mark.parametrize("before", [[REFUSAL] * 22, [OUTDATED] + [REFUSAL] * 1525])
def test_damage_is_found_at_the_end_of_the_log(node, journal, before):
    assert damage.recent(node) == ""
    journal += [(time.time() + 1, line) for line in (*before, f"PANIC:  {ERROR}")]
    assert damage.recent(node) == ERROR


def test_cause_of_a_failed_start_is_found_among_refused_clients(journal):
    journal += [(11, line) for line in [REFUSAL] * 60 + [f"FATAL:  {ERROR}"] + [REFUSAL] * 60]
    assert startup._last_error(10) == ERROR


@pytest.mark.parametrize("began", [1798888888.3, 1798888888.7])
def test_cause_of_a_failed_start_is_of_that_attempt(journal, began):
    journal += [(began - 0.1, OUTDATED), (began + 0.1, f"FATAL:  {ERROR}")]
    assert startup._last_error(began) == ERROR
