"""A failed or forced promotion costs no copy that is not needed."""

import os
import signal

import pytest

from muster_agent import ocf
from muster_agent.postgresql.election import demotion, promotion
from muster_agent.postgresql.pacemaker import OVERRIDE, Pacemaker
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from postgresql_servers import wait_for

pytestmark = pytest.mark.long


def fail_for_lack_of_space(agents, member):
    """No file of the new timeline can be created."""
    (member.data / "pg_wal").chmod(0o500)
    assert agents.act(member, "promote") == ocf.ERR_GENERIC
    (member.data / "pg_wal").chmod(0o700)
    assert agents.act(member, "stop") == ocf.SUCCESS


def test_standbys_follow_without_a_copy_after_their_promotions_have_failed(agents):
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    assert agents.act(a, "demote") == ocf.SUCCESS
    for each in (b, c):
        agents.monitor_until(lambda each=each: agents.rows(a) and each.state().position, a)
        fail_for_lack_of_space(agents, each)
        agents.boot(each)
        wait_for(lambda each=each: agents.rows(each) and each.state().position)
    assert agents.act(a, "promote") == ocf.SUCCESS
    assert agents.record.generation == "aa"
    agents.monitor_until(lambda: {"b", "c"} <= a.standbys().keys(), a, b, c)
    agents.commit(a, 2)
    assert not any(agents.members.root.glob("?/replaced-*"))


def test_after_a_forced_promotion_only_the_node_with_other_wal_copies(agents, monkeypatch):
    a, b, c = agents.a, agents.b, agents.c
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    agents.crash(c)
    agents.commit(a, 1)
    agents.disconnect(b)
    a.query("INSERT INTO public.t VALUES (2)")
    agents.crash(a)
    Pacemaker("b", "b").publish(OVERRIDE, "true")
    assert agents.act(b, "promote") == ocf.SUCCESS
    assert agents.record.generation != "aa"
    agents.boot(a, c)
    agents.monitor_until(lambda: agents.rows(a) == agents.rows(c) == [1], a, b, c)
    assert [each.parts[-2] for each in agents.members.root.glob("?/replaced-*")] == ["a"]


def test_standby_with_the_history_of_a_lost_restore_can_be_forced(agents, monkeypatch):
    a, b = agents.a, agents.b
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    agents.crash(agents.c)
    agents.commit(a, 1)
    agents.crash(a, b)
    (b.data / "pg_wal/00000002.history").write_text("1\t0/100028\trestored\n")
    agents.set("record", Record(agents.record.system_id, "bb", "a", timeline=2).dumps())
    Pacemaker("b", "b").publish(OVERRIDE, "true")
    agents.boot(b)
    wait_for(lambda: agents.is_candidate(b))
    assert agents.act(b, "promote") == ocf.SUCCESS
    assert (agents.rows(b), b.state().replayed.timeline) == ([1], agents.record.timeline)


def test_server_that_has_ended_on_its_new_timeline_is_rewound(agents, monkeypatch):
    a, b, c, request = agents.a, agents.b, agents.c, Server.request_promotion

    def promote_and_crash(server):
        request(server)
        wait_for(lambda: server.state().is_primary)
        server.query("CHECKPOINT", timeout=60)  # without it, pg_rewind needs PostgreSQL 16
        server.kill()

    agents.commit(a, 1)
    assert agents.act(a, "demote") == ocf.SUCCESS
    agents.monitor_until(lambda: agents.rows(a) and a.state().position, a)
    with monkeypatch.context() as patch:
        patch.setattr(Server, "request_promotion", promote_and_crash)
        assert agents.act(b, "promote") == ocf.ERR_GENERIC
    agents.crash(b)
    assert agents.act(c, "promote") == ocf.SUCCESS
    assert (agents.record.generation, agents.record.timeline) == ("aa", 3)
    agents.boot(b)
    agents.monitor_until(lambda: {"a", "b"} <= c.standbys().keys(), a, b, c)
    assert not any(agents.members.root.glob("?/replaced-*/base"))


def test_standby_follows_again_after_a_manual_promotion_and_a_crash_before_its_checkpoint(agents):
    """Before PostgreSQL 16, pg_rewind overlooks the new timeline, and finds nothing to do."""
    a, b, c = agents.a, agents.b, agents.c
    [[pid]] = b.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    os.kill(int(pid), signal.SIGSTOP)
    b.query("SELECT pg_promote()", timeout=60)
    b.query("INSERT INTO public.t VALUES (9)")
    agents.crash(b)
    agents.commit(a, 1)
    agents.boot(b)
    agents.monitor_until(lambda: agents.rows(b) == [1], a, b, c)
    assert agents.rows(a) == agents.rows(c) == [1]


def test_demotion_of_a_refused_candidate_does_not_wait_for_a_standby_that_is_ahead(agents):
    b, c = agents.b, agents.c
    agents.disconnect(b)
    agents.commit(agents.a, 1)
    agents.crash(agents.a)
    configuration.write_replication(c, "b")  # as after the notification
    wait_for(lambda: "c" in b.standbys() and b.standbys()["c"].flushed)
    demotion.shut_down(b, 15)
    assert b.control()["Database cluster state"] == "shut down in recovery"
    assert "database system is shut down" in (agents.members.root / "b.log").read_text()
