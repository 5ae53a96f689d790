"""Real standbys refuse a primary that keeps running (ADR 94)."""

import signal
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from unittest.mock import MagicMock

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary, processes
from muster_agent.postgresql.archive import archiving
from muster_agent.postgresql.archive.pgbackrest import Archive
from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.pacemaker import Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.settings import configuration
from muster_common.model.fence_exchange import Request, digest
from postgresql_servers import wait_for

REQUEST = Request("a", 7, digest(""), "1")
WAITING = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"


@pytest.fixture(autouse=True)
def _primary_is_outside_the_ring(agents, monkeypatch):
    agents.set("record", replace(agents.record, is_fenceable=True).dumps())
    agents.set("offline-a", "true")
    monkeypatch.setattr(Pacemaker, "read", lambda _: replace(agents.view(), promoted={"a"}))
    monkeypatch.setattr(View, "read_majority", lambda *_: {"b", "c"})
    for each in (agents.b, agents.c):
        configuration.follow(each, agents.record)
    wait_for(lambda: len(agents.a.standbys()) == 2)


def test_old_primary_commits_nothing_after_a_standbys_restart_or_the_promotion(agents):
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    for each in (b, c):
        refusal.confirm(each, REQUEST)
    print("INSERT INTO t VALUES (2);", file=agents.connect(a).stdin, flush=True)
    wait_for(lambda: a.query(WAITING))
    agents.crash(c)
    agents.boot(c)
    agents.monitor_until(lambda: agents.is_candidate(c), c)
    assert agents.act(b, "promote") == ocf.SUCCESS
    agents.commit(b, 3)
    assert (agents.rows(b), a.standbys(), a.query(WAITING)) == ([1, 3], {}, [["1"]])


@contextmanager
def blocked_replay(server):
    [[pid]] = server.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")
    processes.send([int(pid)], signal.SIGSTOP)
    try:
        yield
    finally:
        processes.send([int(pid)], signal.SIGCONT)


def test_stream_ends_although_the_replay_is_blocked(agents):
    with blocked_replay(agents.b):
        refusal.confirm(agents.b, REQUEST)
        wait_for(lambda: "b" not in agents.a.standbys())


def test_standby_whose_source_is_overridden_confirms_nothing(agents, monkeypatch):
    monkeypatch.setattr(refusal, "_PATIENCE", 1)
    agents.b.query(f"ALTER SYSTEM SET primary_conninfo = '{agents.b.conninfo('a')}'")
    with pytest.raises(StepError, match="may still stream"):
        refusal.confirm(agents.b, REQUEST)


def test_overridden_standby_confirms_nothing_between_two_receivers(agents, monkeypatch):
    monkeypatch.setattr(refusal, "_PATIENCE", 1)
    agents.b.query(f"ALTER SYSTEM SET primary_conninfo = '{agents.b.conninfo('a')}'")
    with blocked_replay(agents.b):  # only the replay starts a receiver
        [[pid]] = agents.b.query("SELECT pid FROM pg_stat_wal_receiver")
        processes.send([int(pid)], signal.SIGTERM)
        wait_for(lambda: "b" not in agents.a.standbys())
        with pytest.raises(StepError, match="may still stream"):
            refusal.confirm(agents.b, REQUEST)


def test_standby_without_a_source_confirms(agents):
    configuration.write_replication(agents.b)
    refusal.confirm(agents.b, REQUEST)
    wait_for(lambda: list(agents.a.standbys()) == ["c"])


def test_primary_without_quorum_stops_only_once_it_cannot_commit(agents):
    for standby, left in ((agents.b, 1), (agents.c, 0)):
        refusal.confirm(standby, REQUEST)
        wait_for(lambda left=left: len(agents.a.standbys()) == left)
        refusal.resign(agents.a, agents.record)
        assert agents.a.is_running == bool(left)


def test_asynchronous_default_makes_the_fence_wait_for_ec2(agents):
    for owner in ("SYSTEM", "ROLE app", "DATABASE postgres"):
        for value in ("local", "on"):
            agents.a.query(f"ALTER {owner} SET synchronous_commit = {value}")
            primary.update_voters(agents.a)
            assert agents.record.is_fenceable == (value == "on")


def test_refused_primary_neither_expires_nor_begins_a_backup(agents, monkeypatch):
    def refuse(_kind):
        monkeypatch.setattr(archiving, "_PATIENCE", 2)
        for each in (agents.b, agents.c):
            refusal.confirm(each, REQUEST)

    archive = MagicMock(**{"_back_up.side_effect": refuse})
    archive.maintain = partial(Archive.maintain, archive)
    monkeypatch.setattr(configuration, "archive", lambda _: archive)
    for step in ("renew", "note_members"):
        monkeypatch.setattr(archiving.succession, step, lambda *_: None)
    monkeypatch.setattr(archiving, "_observe", lambda *_: None)
    for _ in range(2):
        assert "a backup waits" in archiving.maintain(agents.a, agents.a.pacemaker.read())
    assert (archive._back_up.call_count, archive._expire.call_count) == (1, 0)
