"""The guards against a second primary and a lost commit, through the agent's actions."""

import signal

import pytest

from muster_agent import ocf
from muster_agent.postgresql import processes
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.pacemaker import NEVER, REPLICA, SCORE
from muster_agent.postgresql.settings import configuration
from postgresql_servers import wait_for


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    monkeypatch.setattr(promotion, "_PATIENCE", 0)


def assert_refused(agents, member):
    record = agents.record
    assert agents.act(member, "promote", timeout=10) == ocf.ERR_GENERIC
    assert not member.state().is_primary
    assert agents.record == record
    assert not agents.is_candidate(member)


def test_no_standby_is_promoted_while_another_node_is_the_primary(agents):
    agents.commit(agents.a, 1)
    assert_refused(agents, agents.b)


def test_no_standby_is_promoted_while_the_holder_of_a_commit_is_away(agents):
    agents.disconnect(agents.b)
    agents.commit(agents.a, 1)
    agents.crash(agents.a, agents.c)
    assert_refused(agents, agents.b)


def test_answer_of_another_database_is_no_proof(agents):
    b, c, members = agents.b, agents.c, agents.members
    agents.disconnect(b)
    agents.commit(agents.a, 1)
    agents.crash(agents.a)
    members.stop(c)
    c.data.rename(c.directory / "former")
    members.create(c, database=1)
    members.stop(c)
    members.start(c)
    configuration.write_replication(c)
    wait_for(lambda: c.state().position)
    assert c.state().position < b.state().position
    assert_refused(agents, b)


def test_first_commit_after_a_promotion_waits_for_a_standby(agents):
    b, c = agents.b, agents.c
    agents.crash(agents.a)
    assert agents.act(b, "promote") == ocf.SUCCESS
    assert b.query("SHOW synchronous_standby_names") == [['ANY 1 ("c")']]
    session = agents.connect(b)
    print("INSERT INTO t VALUES (1);", file=session.stdin, flush=True)
    wait_for(lambda: b.query("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))
    agents.members.follow(c, b)
    assert session.stdout.readline() == "INSERT 0 1\n"


def test_standby_becomes_no_candidate_while_a_fence_is_pending(agents):
    b = agents.b
    agents.crash(agents.a)
    agents.set(f"b.{SCORE}", NEVER)
    agents.set("fence-pending", "true")
    agents.monitor_until(lambda: agents.attribute(b, REPLICA), b)  # its job has taken a step
    assert not agents.is_candidate(b)
    agents.set("fence-pending", None)
    agents.monitor_until(lambda: agents.is_candidate(b), b)


def test_stop_ends_the_server(agents):
    for each in (agents.b, agents.a):
        assert agents.act(each, "stop") == ocf.SUCCESS
        assert not processes.find(each.resource, each.data)
        assert agents.act(each, "monitor") == ocf.NOT_RUNNING


def test_demotion_kills_a_primary_that_does_not_answer(agents):
    a = agents.a
    processes.send(processes.find(a.resource, a.data), signal.SIGSTOP)
    assert agents.act(a, "monitor", timeout=2) == ocf.FAILED_PROMOTED
    assert agents.act(a, "demote") == ocf.SUCCESS
    assert not processes.find(a.resource, a.data)
    assert not agents.is_candidate(a)
