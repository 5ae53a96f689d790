"""Data that was written outside the cluster's history neither follows nor votes. Real servers."""

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary, standby
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.pacemaker import OVERRIDE, UNUSABLE, Pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import rebuild
from muster_agent.postgresql.server import Server
from muster_common.messages.stores import postgresql as messages
from postgresql_servers import wait_for

FILL = "INSERT INTO public.batch SELECT generate_series(1, 3000); SELECT pg_switch_wal();"


@pytest.fixture
def clash(agents, monkeypatch):
    """Return the agents. b was promoted by hand during c's election, wrote row 9, and is down."""
    a, b, c, request = agents.a, agents.b, agents.c, Server.request_promotion

    def promote_both(server):
        b.query("SELECT pg_promote(); INSERT INTO public.t VALUES (9); CHECKPOINT", timeout=60)
        agents.crash(b)
        request(server)

    agents.commit(a, 1)
    assert agents.act(a, "demote") == ocf.SUCCESS
    agents.monitor_until(lambda: agents.rows(a) and a.state().position == b.state().position, a)
    with monkeypatch.context() as patch:
        patch.setattr(Server, "request_promotion", promote_both)
        assert agents.act(c, "promote") == ocf.SUCCESS
    assert len({(each.data / "pg_wal/00000002.history").read_text() for each in (b, c)}) == 1
    agents.monitor_until(lambda: "a" in c.standbys(), a)
    agents.commit(c, 2)
    c.query(FILL, timeout=60)
    assert "b" in agents.record.voters.names
    monkeypatch.setattr(standby, "_BRISK", 0)
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    return agents


def read_first_rows(agents, member):
    """Boot a member, and return the rows with which its server opens."""
    agents.boot(member)
    wait_for(lambda: agents.rows(member))
    return agents.rows(member)


@pytest.mark.slow
def test_standby_with_the_primarys_timeline_number_and_fork_is_copied_before_it_starts(clash):
    assert read_first_rows(clash, clash.b) == [1, 2]
    assert any(clash.b.directory.glob("replaced-*/base"))


@pytest.mark.long
def test_clash_is_found_after_another_failover_and_the_former_primary_is_only_rewound(clash):
    a, b, c = clash.a, clash.b, clash.c
    wait_for(lambda: primary.update_voters(c))
    c.query("CHECKPOINT", timeout=60)
    clash.commit(c, 3)
    clash.disconnect(a)
    wait_for(lambda: not c.standbys())
    c.query("INSERT INTO public.t VALUES (8)")
    clash.crash(c)
    assert clash.act(a, "promote") == ocf.SUCCESS
    assert read_first_rows(clash, b) == [1, 2, 3]
    clash.boot(c)
    clash.monitor_until(lambda: clash.rows(c) == [1, 2, 3] and "c" in a.standbys(), a, c)
    assert not any(c.directory.glob("replaced-*/base"))


@pytest.mark.long
def test_clashing_standby_takes_no_part_in_an_election(clash):
    b, c = clash.b, clash.c
    clash.crash(c)
    clash.boot(b)
    wait_for(lambda: b.is_running or clash.code(b))
    assert (b.is_running, clash.is_candidate(b)) == (False, False)
    clash.boot(c)
    wait_for(lambda: clash.rows(c) and c.state().position)
    assert clash.act(c, "promote") == ocf.SUCCESS
    wait_for(lambda: clash.rows(b))
    assert clash.rows(b) == [1, 2]


@pytest.mark.long
def test_forced_promotion_of_diverged_data_mixes_it_with_no_other(clash):
    a, b = clash.a, clash.b
    clash.crash(clash.c)
    Pacemaker("b", "b").publish(OVERRIDE, "true")
    clash.boot(b)
    wait_for(lambda: clash.is_candidate(b))
    assert clash.act(a, "promote") == ocf.ERR_GENERIC
    assert clash.act(b, "promote", 30) == ocf.SUCCESS
    assert (clash.rows(b), clash.record.holders) == ([1, 9], {"b"})
    assert clash.record.generation != "aa"
    assert not clash.attribute(b, UNUSABLE)
    clash.monitor_until(lambda: clash.rows(a) == [1, 9], a, b)
    assert any(a.directory.glob("replaced-*/base"))


@pytest.mark.long
def test_data_that_pg_rewind_has_not_touched_can_be_promoted_by_force(agents, monkeypatch):
    a, b, keep = agents.a, agents.b, storage.keep_last_wal
    agents.commit(a, 1)
    b.query("SELECT pg_promote(); INSERT INTO public.t VALUES (9); CHECKPOINT", timeout=60)
    monkeypatch.setattr(storage, "keep_last_wal", lambda own: agents.crash(a) or keep(own))
    assert messages.STEP_FAILED.code in rebuild.Rebuild(b, print).rewind(agents.record)
    agents.crash(agents.c)
    standby.Standby(b).step()
    with pytest.raises(StepError):
        b.state()
    Pacemaker("b", "b").publish(OVERRIDE, "true")
    standby.Standby(b).step()
    wait_for(lambda: b.is_opening or b.state().position)
    assert agents.act(b, "promote") == ocf.SUCCESS
    assert agents.rows(b) == [1, 9]
    assert storage.is_usable(b, agents.record)


@pytest.mark.slow
def test_standby_with_an_abandoned_history_waits_for_pg_waldump(agents, monkeypatch):
    b, program = agents.b, Server.program
    b.kill()
    (stray := b.data / "pg_wal/00000002.history").write_text("1\t9/0\tabandoned\n")
    with monkeypatch.context() as during:
        missing = {"pg_waldump": agents.members.root / "bin/pg_waldump"}
        during.setattr(Server, "program", lambda own, name: missing.get(name) or program(own, name))
        assert "pg_waldump" in standby.Standby(b).step()
        assert not b.is_running
    standby.Standby(b).step()
    assert (b.is_running, stray.exists()) == (True, False)


@pytest.mark.long
def test_former_primary_that_was_promoted_by_hand_and_demoted_again_gets_the_right_rows(agents):
    """As a standby, it no longer shows that it has written its timeline itself."""
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    assert agents.act(a, "demote") == ocf.SUCCESS
    wait_for(lambda: agents.rows(a) and a.state().position == c.state().position)
    for each in (b, c):
        agents.disconnect(each)
    a.query("SELECT pg_promote(); CHECKPOINT; INSERT INTO public.t VALUES (9)", timeout=60)
    assert agents.act(a, "demote") == ocf.SUCCESS
    wait_for(lambda: agents.rows(a) and not a.state().is_primary)
    agents.crash(a)
    assert agents.act(c, "promote") == ocf.SUCCESS
    agents.monitor_until(lambda: "b" in c.standbys(), b, c)
    c.query("CHECKPOINT", timeout=60)
    agents.commit(c, 2)
    c.query(FILL, timeout=60)
    agents.boot(a)
    agents.monitor_until(lambda: agents.rows(a) == [1, 2], a, b, c)
