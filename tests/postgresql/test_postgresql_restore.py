"""`muster data` with real servers and pgBackRest: a restore, its undo, and a copy beside them."""

import hashlib
import json
import re
import time
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError
from muster_agent.postgresql.directory import damage, storage
from muster_agent.postgresql.election import demotion
from muster_agent.postgresql.pacemaker import Pacemaker
from muster_agent.postgresql.restore import copies, data_steps, restoration
from muster_agent.postgresql.restore.source import Request
from muster_agent.postgresql.settings import startup
from muster_api.constants import Exit
from postgresql_archive import await_archive, elect, replace_all_nodes
from postgresql_restores import Monitoring, Operator

pytestmark = [pytest.mark.slow, pytest.mark.system, pytest.mark.timeout(1500)]


class PowerCut(BaseException):
    pass


@pytest.fixture
def operator(agents, repository, monkeypatch):  # noqa: ARG001
    time.sleep(1)  # a backup's time is in whole seconds
    made = Operator(agents, monkeypatch)
    yield made
    made.stop_copies()


def now():
    return datetime.now(UTC).isoformat()


def insert(member, number):
    """Commit without a standby."""
    member.query(f"INSERT INTO public.t VALUES ({number})")


def read_kept_rows(agents, member):
    """Return the rows of the data that a node has set aside last."""
    *_, kept = sorted(member.directory.glob("replaced-*"))
    agents.members.run("rm", "-f", kept / "standby.signal")
    single = f"echo 'SELECT n FROM t' | {member.program('postgres')} --single -D {kept} postgres"
    return [*map(int, re.findall(r'n = "(\d+)"', agents.members.run("sh", "-c", single)))]


def digest(folder):
    files = (path for path in sorted(folder.rglob("*")) if path.is_file())
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in files}


def test_restore_and_undo_outlast_a_returning_node_and_the_loss_of_all(agents, operator):
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    first = now()
    agents.commit(a, 2)
    second = now()
    agents.crash(c)
    agents.commit(a, 3)
    operator.node = "b"
    assert operator.type("undo", "--yes") == Exit.ERROR
    assert operator.type("restore", "--time", "2001-01-01", "--yes") == Exit.ERROR

    assert operator.type("restore", "--time", first, "--yes") == Exit.OK
    agents.commit(a, 4)
    agents.boot(c)
    agents.monitor_until(lambda: agents.rows(a) == agents.rows(b) == agents.rows(c) == [1, 4], a, c)
    assert read_kept_rows(agents, a) == read_kept_rows(agents, b) == [1, 2, 3]

    assert operator.type("undo", "--yes") == Exit.OK
    agents.commit(a, 5)
    assert agents.rows(a) == [1, 2, 3, 5]
    await_archive(a)
    restored = replace_all_nodes(agents)
    assert agents.rows(restored) == [1, 2, 3, 5]

    # New nodes still know the history, and a time means what the service had then.
    agents.monitor_until(lambda: agents.record.voters.names, a, b, c)
    assert operator.type("undo", "--yes") == Exit.OK
    assert agents.rows(restored) == [1, 4]
    assert operator.type("restore", "--time", second, "--yes") == Exit.OK
    assert agents.rows(restored) == [1, 2]


def test_loss_of_all_nodes_does_not_return_to_a_backup_that_a_restore_has_left(
    agents, operator, monkeypatch
):
    insert(agents.a, 1)
    assert operator.type("snapshot", "--label", "before-upgrade") == Exit.OK
    insert(agents.a, 2)
    assert operator.type("snapshot") == Exit.OK
    assert operator.type("list", "--json") == Exit.OK
    [store] = json.loads(operator.output)["stores"]
    assert [point["label"] for point in store["points"]] == ["", "before-upgrade", ""]
    monkeypatch.setattr(Archive, "maintain", lambda *_: None)  # no backup of the restored data
    assert operator.type("restore", "--point", "before-upgrade", "--yes") == Exit.OK
    assert agents.rows(replace_all_nodes(agents)) == [1]


def test_snapshot_before_the_archives_first_check_is_restorable(
    agents, operator, repository, monkeypatch
):
    monkeypatch.setattr(Archive, "maintain", lambda *_: None)
    agents.members.run("find", repository, "-mindepth", "1", "-delete")
    insert(agents.a, 1)
    assert operator.type("snapshot") == Exit.OK
    assert agents.rows(replace_all_nodes(agents)) == [1]


def test_snapshot_directly_after_a_promotion_is_restorable(agents, operator, monkeypatch):
    monkeypatch.setattr("muster_agent.postgresql.primary.back_up", lambda _: True)  # it is late
    agents.commit(agents.a, 1)
    # PostgreSQL spreads its own checkpoint after the promotion, at 0.1 s for each changed page.
    agents.a.query(
        "CREATE TABLE public.pages WITH (fillfactor = 10) AS SELECT generate_series(1, 2000)"
    )
    agents.commit(agents.a, 2)
    assert agents.act(agents.a, "demote") == 0
    operator.node = elect(agents, agents.b, agents.c).node
    assert operator.type("snapshot") == Exit.OK
    assert agents.rows(replace_all_nodes(agents)) == [1, 2]


@pytest.mark.parametrize("is_segment_closed", [True, False])
def test_time_shortly_before_a_failover_is_restorable(agents, operator, is_segment_closed):
    """PostgreSQL 15 and later would read ahead into the successor's timeline, and stop there."""
    agents.commit(agents.a, 1)
    await_archive(agents.a)
    agents.commit(agents.a, 2)
    moment = now()
    agents.commit(agents.a, 3)
    if is_segment_closed:
        await_archive(agents.a)
        agents.monitor_until(lambda: agents.b.state().position == agents.a.state().position)
    agents.crash(agents.a)
    successor = elect(agents, agents.b, agents.c)
    operator.node = successor.node
    successor.query("SELECT pg_logical_emit_message(false, 'fill', repeat('x', 20000))")
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK
    assert agents.rows(successor) == [1, 2]


@pytest.mark.versions
def test_archive_is_restorable_after_a_restore_with_a_prepared_transaction(
    agents, operator, monkeypatch
):
    members = agents.members
    monkeypatch.setattr(damage, "_read_log", lambda x: (members.root / f"{x.node}.log").read_text())
    for each in (agents.b, agents.c, agents.a):
        each.query("ALTER SYSTEM SET max_prepared_transactions = 2")
        members.stop(each)
        members.start(each, standby=each is not agents.a)
    assert operator.type("snapshot") == Exit.OK
    time.sleep(1)
    agents.a.query("BEGIN; INSERT INTO public.t VALUES (1); PREPARE TRANSACTION 'open'")
    moment = now()
    insert(agents.a, 2)
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK
    agents.a.query("COMMIT PREPARED 'open'")
    await_archive(agents.a)
    restored = replace_all_nodes(agents)
    assert agents.rows(restored) == [1]
    insert(restored, 3)
    restored.query("CHECKPOINT")
    await_archive(restored)


def cut_switch(agents, monkeypatch, member, owner, name, call):
    """Prepare a restore that drops a row, and cut all power just before a call of the switch."""
    rows = agents.rows(member)
    moment = time.time()
    agents.commit(member, added := max(rows, default=0) + 1)
    generation = data_steps.prepare(member, Request(time=moment))["generation"]
    calls, original = [], getattr(owner, name)

    def cut(*arguments, **keywords):
        calls.append(name)
        if len(calls) < call:
            return original(*arguments, **keywords)
        patch.setattr(restoration, "_resume", lambda _: None)
        raise PowerCut

    with monkeypatch.context() as patch:
        patch.setattr(owner, name, cut)
        with pytest.raises(PowerCut):
            restoration.switch_primary(member, f"{generation} inf")
    agents.crash(agents.a, agents.b, agents.c)
    return [*rows, added], rows


def recover(agents, rows):
    """Boot all nodes, and return the primary once each has these rows."""
    members = (agents.a, agents.b, agents.c)
    agents.boot(*members)
    primary = elect(agents, *members)
    assert agents.rows(primary) == rows

    def is_whole():
        return len(agents.record.voters.names) == 2 and all(agents.rows(x) == rows for x in members)

    agents.monitor_until(is_whole, *members)
    await_archive(primary)
    return primary


@pytest.mark.usefixtures("operator")
def test_power_cut_before_the_commit_leaves_the_old_data(agents, monkeypatch):
    primary = agents.a
    for step in ((demotion, "shut_down", 1), (Archive, "push_waiting", 1), (Pacemaker, "swap", 2)):
        old, _ = cut_switch(agents, monkeypatch, primary, *step)
        primary = recover(agents, old)
    assert not any(agents.members.root.glob("?/replaced-*"))


@pytest.mark.usefixtures("operator")
def test_power_cut_after_the_commit_leaves_the_new_data(agents, monkeypatch):
    for step in ((Pacemaker, "set_score"), (storage, "set_generation"), (startup, "start")):
        old, new = cut_switch(agents, monkeypatch, agents.a, *step, 1)
        assert recover(agents, new) is agents.a
        assert read_kept_rows(agents, agents.a) == old
    assert agents.rows(replace_all_nodes(agents)) == new


@pytest.mark.usefixtures("operator")
def test_power_cut_that_reverts_the_commit_in_the_cib_leaves_the_old_data(agents, monkeypatch):
    written, swap = [], Pacemaker.swap
    monkeypatch.setattr(Pacemaker, "swap", lambda *x: written.append(x[1]) or swap(*x))
    old, _ = cut_switch(agents, monkeypatch, agents.a, startup, "start", 1)
    reserved, committed = written
    agents.set("record", reserved.dumps())
    assert recover(agents, old) is not agents.a
    assert agents.record.timeline > committed.timeline


def test_restore_without_a_way_back_or_a_segment_changes_nothing(
    agents, operator, repository, monkeypatch
):
    def refuse(_archive):
        raise ArchiveError("S3 is down")

    a = agents.a
    agents.commit(a, 1)
    [[lost]] = a.query("SELECT pg_walfile_name(pg_switch_wal())")
    agents.commit(a, 2)
    moment = now()
    agents.commit(a, 3)
    with monkeypatch.context() as patch:
        patch.setattr(Archive, "push_waiting", refuse)
        assert operator.type("restore", "--time", moment, "--yes") == Exit.ERROR
    next(repository.glob(f"**/{lost}-*")).unlink()
    assert operator.type("restore", "--time", moment, "--yes") == Exit.ERROR
    monkeypatch.setattr(copies, "_RESERVE", 1)
    assert operator.type("restore", "--yes") == Exit.ERROR
    agents.commit(a, 4)
    assert (agents.rows(a), agents.record.generation) == ([1, 2, 3, 4], "aa")
    assert not (a.directory / copies.INCOMING).exists()


def test_restore_repairs_a_cluster_that_can_promote_nobody(agents, operator):
    agents.commit(agents.a, 1)
    await_archive(agents.a)
    agents.crash(agents.a, agents.b)
    agents.monitor_until(lambda: not agents.is_candidate(agents.c), agents.c)
    agents.b.directory.rename(agents.members.root / "lost")
    agents.boot(agents.b)
    assert operator.type("restore", "--time", "now", "--yes") == Exit.OK
    agents.commit(agents.c, 2)
    assert agents.rows(agents.c) == [1, 2]


def test_tablespaces_and_archive_are_out_of_a_copys_reach(agents, operator, repository):
    def create(name):
        agents.members.run("mkdir", location := agents.members.root / f"{name} space")
        a.query(f"CREATE TABLESPACE {name} LOCATION '{location}'")
        a.query(f"CREATE TABLE public.{name} TABLESPACE {name} AS SELECT 1 AS n")
        return location

    def count(port, host):
        psql = (a.program("psql"), "-XAt", f"--host={host}", f"--port={port}", "-c")
        return agents.members.run(*psql, "SELECT count(*) FROM saved, later").strip()

    a, operator.node = agents.a, "a"
    agents.crash(agents.b, agents.c)  # they share this machine's locations
    saved = create("saved")
    assert operator.type("snapshot") == Exit.OK
    later, dropped = create("later"), create("dropped")
    a.query("DROP TABLE public.dropped")
    a.query("DROP TABLESPACE dropped")
    dropped.rmdir()
    time.sleep(1)
    moment = now()
    a.query("INSERT INTO public.saved VALUES (2); INSERT INTO public.later VALUES (2); CHECKPOINT")
    await_archive(a)
    live = [digest(next(each.glob("PG_*"))) for each in (saved, later)]

    assert operator.type("restore", "--time", moment, "--beside") == Exit.OK
    host, port = re.search(r"-h (\S+) -p (\d+)", operator.output).groups()
    assert count(port, host) == "1"
    script = "DELETE FROM saved; DELETE FROM later; CHECKPOINT; SELECT pg_switch_wal()"
    agents.members.run(a.program("psql"), f"--host={host}", f"--port={port}", "-c", script)
    data_steps.clean_up(a)
    assert [digest(next(each.glob("PG_*"))) for each in (saved, later)] == live
    assert not any(repository.glob("**/00000002*"))
    assert not any(path for each in (saved, later, a.directory) for path in each.glob("*beside"))

    prepared = data_steps.prepare(
        a, Request(time=datetime.fromisoformat(moment).timestamp(), accepts_defects=True)
    )
    data_steps.switch(replace(a, runtime=Monitoring(agents)), prepared["generation"])
    assert count(a.options.port, agents.members.root) == "1"
    assert [len([*each.glob("replaced-*/PG_*")]) for each in (saved, later)] == [1, 1]
