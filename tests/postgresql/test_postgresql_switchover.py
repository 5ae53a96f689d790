"""Starts, stops, demotions and promotions of real servers."""

import os
import signal
import subprocess
import time
from dataclasses import replace
from pathlib import Path

import pytest

from muster_agent.postgresql import actions, markers
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import demotion, promotion, replay
from muster_agent.postgresql.jobs import Vitals
from muster_agent.postgresql.pacemaker import Member, Pacemaker, View
from muster_agent.postgresql.programs import Job, StepError
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.scores import Fitness, decide, rate_members
from muster_agent.postgresql.settings import configuration
from postgresql_servers import wait_for

PATIENCE = 3600  # a test that waits for it has failed


@pytest.fixture
def trio(members):
    """Return the members, with two standbys that wait for their readers without limit."""
    members.a.query("ALTER SYSTEM SET max_standby_streaming_delay = -1; CREATE TABLE public.t ()")
    members.a.query("CREATE ROLE app LOGIN SUPERUSER")
    for each in (members.b, members.c):
        copy = (each.program("pg_basebackup"), "--no-sync", "--checkpoint=fast")
        source = f"--dbname={each.conninfo('a')}"
        storage.stage(each, lambda to: members.run(*copy, source, "-D", to)).rename(each.data)  # noqa: B023
        members.follow(each, members.a)
    return members


def pid_of(server, condition):
    [[pid]] = server.query(f"SELECT pid FROM pg_stat_activity WHERE {condition}")
    return int(pid)


def promote(members, candidate, monkeypatch):
    view = View("postgres", {name: Member(name, True, True, {}) for name in "abc"}, members.record)
    records = [members.record]
    monkeypatch.setattr(Pacemaker, "read", lambda _: replace(view, record=records[-1]))
    monkeypatch.setattr(Pacemaker, "swap", lambda _, record, *_view: records.append(record))
    monkeypatch.setattr(Pacemaker, "set_score", lambda *_: None)
    promotion.promote(candidate, time.monotonic() + 60)


def test_server_starts_as_a_standby_after_a_crash_despite_its_lock_files(members):
    server = members.a
    pid = (server.data / "postmaster.pid").read_text().split()[0]
    server.kill()
    with subprocess.Popen(["sleep", "60"], user="postgres") as heir:
        for lock in (server.data / "postmaster.pid", members.root / ".s.PGSQL.5401.lock"):
            lock.write_text(lock.read_text().replace(pid, str(heir.pid), 1))
        try:
            assert not server.is_running
            with pytest.raises(StepError):
                server.start(as_primary=True)
            server.start()
            assert not server.state().is_primary
            server.stop(PATIENCE)
            assert heir.poll() is None
        finally:
            heir.kill()


def test_stop_ends_the_orphans_of_a_killed_postmaster_and_a_frozen_server(members):
    server = members.a
    orphan = pid_of(server, "backend_type = 'checkpointer'")
    os.kill(orphan, signal.SIGSTOP)
    os.kill(int((server.data / "postmaster.pid").read_text().split()[0]), signal.SIGSTOP)
    with pytest.raises(StepError):
        demotion.shut_down(server, PATIENCE)
    (server.data / "postmaster.pid").unlink()
    assert server.has_process(orphan)
    server.stop(PATIENCE)
    assert not Path(f"/proc/{orphan}/exe").exists()


def test_demotion_waits_for_one_standby_but_not_for_a_frozen_one_or_the_archive(trio):
    primary = trio.a
    primary.query("ALTER SYSTEM SET archive_mode = on; ALTER SYSTEM SET wal_sender_timeout = 0")
    primary.query("ALTER SYSTEM SET archive_command = 'while [ -e PG_VERSION ]; do sleep 1; done'")
    primary.stop(PATIENCE)
    primary.start(as_primary=True)
    wait_for(lambda: [each.state for each in primary.standbys().values()] == ["streaming"] * 2)
    os.kill(pid_of(trio.c, "backend_type = 'walreceiver'"), signal.SIGSTOP)
    sender = pid_of(primary, "application_name = 'c'")
    primary.query("SET synchronous_commit = off; INSERT INTO public.t DEFAULT VALUES")
    assert not demotion.shut_down(primary, PATIENCE)  # the next commits may need it
    assert primary.is_shut_down()
    assert primary.is_running  # its archiver
    wait_for(lambda: not primary.has_process(sender))
    wait_for(lambda: trio.b.query("SELECT count(*) FROM public.t") == [["1"]])


def test_slow_shutdown_is_cut_short_if_two_standbys_can_go_on(trio, monkeypatch):
    monkeypatch.setattr(demotion, "_DISPENSABLE", 0.2)
    checkpointer = pid_of(trio.a, "backend_type = 'checkpointer'")
    os.kill(checkpointer, signal.SIGSTOP)
    assert not demotion.shut_down(trio.a, PATIENCE)
    assert not trio.a.has_process(checkpointer)


def test_former_primary_returns_unasked_for_an_election_that_needs_it(agents):
    agents.commit(agents.a, 1)
    assert Instance(agents.a, 120).demote("b") == 0
    assert agents.a.markers.is_yielding
    agents.crash(agents.c)
    assert agents.act(agents.b, "promote") == 0
    agents.commit(agents.b, 2)
    assert agents.rows(agents.b) == [1, 2]


@pytest.mark.parametrize("candidate", ["", "a", "b"])
def test_former_primary_restarts_at_once_unless_two_standbys_take_over(agents, candidate):
    if candidate == "b":
        agents.disconnect(agents.c)
    assert Instance(agents.a, 120).demote(candidate) == 0
    assert not agents.a.markers.is_yielding


@pytest.mark.parametrize(
    "obstacle",
    ["\\set QUIET\nBEGIN; SELECT count(*) FROM t;", "SELECT 1 FROM pg_wal_replay_pause();"],
)
def test_candidate_with_blocked_replay_catches_up_and_is_promoted(trio, monkeypatch, obstacle):
    primary, candidate, ahead = trio.a, trio.b, trio.c
    with trio.user(candidate) as reader, trio.user(candidate) as idle:
        print(obstacle, file=reader.stdin, flush=True)
        assert reader.stdout.readline()
        primary.query("ALTER TABLE public.t ADD n int")
        wait_for(lambda: candidate.state().position >= primary.state().position)
        configuration.write_replication(candidate)
        os.kill(pid_of(candidate, "backend_type = 'walreceiver'"), signal.SIGTERM)
        wait_for(lambda: "b" not in primary.standbys())
        primary.query("INSERT INTO public.t VALUES (7)")
        wait_for(lambda: ahead.state().replayed >= primary.state().position)
        primary.kill()
        promote(trio, candidate, monkeypatch)
        assert candidate.state().is_primary
        assert candidate.query("SELECT n FROM public.t") == [["7"]]
        assert idle.communicate("SELECT 2;")[0] == "2\n"


def test_notified_standby_ends_its_report_to_follow_the_new_primary(trio, monkeypatch):
    with trio.user(trio.c) as reader:
        print("\\set QUIET\nBEGIN; SELECT count(*) FROM t;", file=reader.stdin, flush=True)
        assert reader.stdout.readline()
        trio.a.query("ALTER TABLE public.t ADD n int")
        demotion.shut_down(trio.a, PATIENCE)
        promote(trio, trio.b, monkeypatch)
        record = replace(trio.record, primary="b", timeline=2)
        monkeypatch.setattr(Pacemaker, "read", lambda _: View("postgres", {}, record))
        Instance(trio.c, 20).notify()
        wait_for(lambda: "c" in trio.b.standbys())


def test_voter_streams_from_the_candidate_once_the_record_names_it(trio, monkeypatch):
    trio.record = replace(trio.record, voters=Voters.of("bc"))
    monkeypatch.setattr(actions, "_RESTART", 0)
    configuration.write_replication(trio.b)
    wait_for(lambda: "b" not in trio.a.standbys())
    trio.a.query("INSERT INTO public.t DEFAULT VALUES")  # only the other voter has it
    demotion.shut_down(trio.a, PATIENCE)
    Instance(trio.c, 20).notify("b")
    assert trio.c.conninfo("a") in trio.c.query("SHOW primary_conninfo")[0][0]
    promote(trio, trio.b, monkeypatch)
    record = replace(trio.record, primary="b", timeline=2)
    monkeypatch.setattr(Pacemaker, "read", lambda _: View("postgres", {}, record))
    Instance(trio.c, 20).notify("b")
    wait_for(lambda: trio.c.state().replayed >= trio.b.state().position)
    assert trio.b.query("SELECT count(*) FROM public.t") == [["1"]]


def test_standby_names_the_node_that_it_follows(trio, monkeypatch):
    monkeypatch.setattr(type(trio.c), "conninfo", lambda _, host: f"host={host} port=1")
    for source, named in (("localhost", "localhost"), ("c", "")):
        configuration.write_replication(trio.c, source)
        wait_for(lambda named=named: trio.c.state().source == named)


def test_reader_that_holds_up_nothing_is_left_alone(trio):
    with trio.user(trio.b) as reader:
        print("BEGIN; SELECT 1 FROM pg_sleep(0.3);", file=reader.stdin, flush=True)
        assert reader.stdout.readline() == "BEGIN\n"
        assert reader.stdout.readline()
        replay.unblock(trio.b)
        assert reader.communicate("SELECT 2;")[0] == "2\n"


def test_first_monitor_after_a_promotion_starts_no_job(node, monkeypatch):
    started = []
    monkeypatch.setattr(markers, "_HEAD_START", PATIENCE)
    monkeypatch.setattr(Instance, "_ask_role", lambda _: Vitals(False, ""))
    monkeypatch.setattr(Job, "start", lambda job, _: started.append(job.lock.stem))
    (node.run / "promoted").touch()
    assert (Instance(node, 30).monitor(), started) == (8, [])
    os.utime(node.run / "promoted", (0, 0))
    assert Instance(node, 30).monitor() == 8
    assert "balance" in started


def test_lagging_voter_is_second_choice_also_once_the_primary_is_gone(monkeypatch):
    scores = {name: {} for name in "abcd"}
    monkeypatch.setattr(
        Pacemaker,
        "set_score",
        lambda _, name, score, _view: scores[name].update({"master-db": score}),
    )
    record = Record("7", "aa", "a", Voters.of("bcd"))
    view = View(
        "postgres", {name: Member(name, True, True, scores[name]) for name in scores}, record
    )
    rate_members(Pacemaker("db", "a"), view, record, {"b": 30, "c": 0.1, "d": 6})
    kept = {name: decide(Fitness.CANDIDATE, scores[name]["master-db"]) for name in scores}
    assert kept == {"a": "1000", "b": "980", "c": "1000", "d": "990"}
