"""A failed start is blamed on the settings only if they are its cause."""

from contextlib import nullcontext, suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster_agent.postgresql import processes
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.settings import startup, trial


@pytest.fixture
def server(db, monkeypatch):
    """Return a stopped standby with a new setting that passes its trial."""
    monkeypatch.setattr(trial, "prepared", lambda *_: nullcontext(SimpleNamespace(run=list)))
    db.demote()
    return replace(db.server, options=replace(db.server.options, settings=(("work_mem", "9MB"),)))


def start(server, monkeypatch, failures):
    """Start it, while so many starts with the setting fail. Return True if it runs with that."""
    remaining, plain = [None] * failures, type(server).start

    def start_server(own, **how):
        if "work_mem" in startup.started_with(own) and remaining:
            remaining.pop()
            raise StepError("pg_ctl: could not start server")
        plain(own, **how)

    with monkeypatch.context() as patch, suppress(StepError):
        patch.setattr(type(server), "start", start_server)
        startup.start(server, reads_archive=False)
    return server.is_running and "work_mem" in startup.started_with(server)


def test_passing_failure_is_not_blamed_on_the_settings(server, monkeypatch):
    assert start(server, monkeypatch, failures=1)
    assert startup.refusal(server) is None


@pytest.mark.parametrize("error", ['directory "/srv/no" does not exist', "invalid page in block 1"])
def test_error_of_the_data_is_not_blamed_on_the_settings(db, server, monkeypatch, error):
    db.outputs["journalctl"] = f"FATAL:  {error}"
    start(server, monkeypatch, failures=9)
    assert (server.is_running, startup.refusal(server)) == (False, None)


def test_settings_that_fail_again_are_refused_until_the_next_start(server, monkeypatch):
    assert not start(server, monkeypatch, failures=9)
    assert server.is_running
    assert [*startup.refusal(server).names] == ["work_mem"]
    server.stop(1)
    assert start(server, monkeypatch, failures=0)
    assert startup.refusal(server) is None


def test_start_without_a_server_has_failed_whatever_pg_ctl_says(server, monkeypatch):
    monkeypatch.setattr(processes, "launch", lambda *_: None)
    with pytest.raises(StepError, match="did not start"):
        startup.start(server, reads_archive=False)
    assert startup.Memory.load(server.directory).good is None


@pytest.mark.long
@pytest.mark.versions("18")  # its pg_ctl reports success
def test_cleanly_stopped_standby_does_not_start_without_its_library(members):
    members.copy(b := members.b)
    members.stop(b)
    with (b.run / "postgresql.conf").open("a") as file:
        file.write("shared_preload_libraries = missing\n")
    with pytest.raises(StepError, match="did not start"):
        b.start()
