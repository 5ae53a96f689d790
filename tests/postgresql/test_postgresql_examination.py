"""The examination of a restored copy, with real servers and pgBackRest."""

import re
import shlex
import time
from dataclasses import replace
from datetime import UTC, datetime

import pytest

import newer_pgbackrest
from muster_agent.postgresql.archive.pgbackrest import Archive
from muster_agent.postgresql.pacemaker import SCORE
from muster_api.constants import Exit
from postgresql_archive import add_archive, await_archive, damage_page, elect
from postgresql_restores import Operator
from postgresql_versions import NEWER

pytestmark = [pytest.mark.slow, pytest.mark.system, pytest.mark.timeout(1500)]


@pytest.fixture
def operator(agents, repository, monkeypatch):  # noqa: ARG001
    time.sleep(1)  # a backup's time is in whole seconds
    made = Operator(agents, monkeypatch)
    yield made
    made.stop_copies()


def now():
    return datetime.now(UTC).isoformat()


def commit_segment(agents, number):
    """Commit a row, and return the name of its segment."""
    agents.commit(agents.a, number)
    return agents.a.query("SELECT pg_walfile_name(pg_switch_wal())")[0][0]


def query_copy(operator, sql="SELECT n FROM t ORDER BY n", database="postgres"):
    host, port = re.search(r"-h (\S+) -p (\d+)", operator.output).groups()
    psql = (operator.agents.a.program("psql"), "-XAt", f"--host={host}", f"--port={port}")
    return operator.agents.members.run(*psql, "-c", sql, database).split()


def follow_advice(operator, *further):
    advice = re.search(r"sudo muster data (restore .*)", operator.errors)[1]
    assert operator.type(*shlex.split(advice), *further) == Exit.OK


def assert_untouched(agents):
    assert agents.record.generation == "aa"
    assert not any(agents.members.root.glob("?/restore"))
    agents.commit(agents.a, 99)


def test_failed_download_is_not_taken_for_an_idle_database(agents, operator, monkeypatch):
    segments = [commit_segment(agents, number) for number in (1, 2, 3)]
    moment = now()
    agents.a.query("TRUNCATE public.t")
    settings, error = Archive.settings, "echo 'ERROR: [039]: HTTP request failed with 503' >&2"

    def fail_while(condition):
        script = f"if test %f = {segments[1]} && {condition}; then {error}; exit 39; fi; "
        command = lambda own: {"restore_command": script + settings(own)["restore_command"]}  # noqa: E731
        monkeypatch.setattr(Archive, "settings", lambda own: settings(own) | command(own))

    fail_while('{ ln -sT $PPID first; test "$(readlink first)" = $PPID; }')  # one server's life
    assert operator.type("restore", "--time", moment, "--beside") == Exit.OK
    assert query_copy(operator) == ["1", "2", "3"]
    fail_while("true")
    assert operator.type("restore", "--time", moment, "--yes", "--accept-imperfect") == Exit.ERROR
    assert "503" in operator.errors
    assert_untouched(agents)


@pytest.mark.long
def test_corrupt_segment_limits_the_restore_to_the_commits_before_it(agents, operator, repository):
    segments = [commit_segment(agents, number) for number in range(1, 6)]
    moment = now()
    await_archive(agents.a)
    next(repository.glob(f"**/{segments[1]}-*")).write_bytes(b"broken")
    assert operator.type("restore", "--time", moment, "--beside", "--yes") == Exit.ERROR
    follow_advice(operator)
    assert query_copy(operator) == ["1"]
    assert operator.type("restore", "--time", moment, "--yes", "--accept-imperfect") == Exit.OK
    assert (agents.rows(agents.a), "defect" in operator.output) == ([1], True)

    # The way back did not rely on that segment, but it notices the loss of its own last one.
    last = max(repository.glob("**/00000001????????????????-*"))
    hidden = last.rename(repository / "hidden")
    assert operator.type("undo", "--yes") == Exit.ERROR
    hidden.rename(last)
    assert operator.type("undo", "--yes") == Exit.OK
    assert agents.rows(agents.a) == [1, 2, 3, 4, 5]


def test_statements_that_act_before_their_commit_are_not_replayed(agents, operator):
    a, members, operator.node = agents.a, agents.members, "a"
    agents.crash(agents.b, agents.c)  # they share this machine's locations
    a.query("ALTER SYSTEM SET max_prepared_transactions = 2")
    members.stop(a)
    members.start(a, standby=False)
    members.run("mkdir", location := members.root / "space")
    a.query(f"CREATE TABLESPACE space LOCATION '{location}'")
    a.query('CREATE DATABASE shop; CREATE DATABASE "it\'s a=\\ b"')
    # Each statement, and what must succeed in the data from just before it.
    cases = {
        "DROP DATABASE shop": ("SELECT", "shop"),
        "ALTER DATABASE template1 SET TABLESPACE space": None,
        "ALTER DATABASE template1 SET TABLESPACE pg_default": (
            "ALTER DATABASE template1 SET TABLESPACE pg_default",
        ),
        "DROP TABLESPACE space": ("CREATE TABLE placed () TABLESPACE space",),
        "BEGIN; TRUNCATE public.t; PREPARE TRANSACTION 'late'": ("BEGIN; LOCK t NOWAIT",),
    }
    for statement, check in cases.items():
        moment = now()
        a.query(statement, timeout=120)
        if check:
            assert operator.type("restore", "--time", moment, "--beside") == Exit.OK
            query_copy(operator, *check)


@pytest.mark.parametrize("is_reported", [True, False])
def test_bad_page_in_the_newest_backup_loses_nothing(agents, operator, monkeypatch, is_reported):
    agents.commit(agents.a, 1)
    agents.a.query("INSERT INTO public.batch VALUES (7)")
    damage_page(agents.a, "public.batch")
    if not is_reported:
        with (agents.a.run / "pgbackrest.conf").open("a") as file:
            file.write("checksum-page=n\n")
        monkeypatch.setattr(Archive, "maintain", lambda *_: None)
        config = f"--config={agents.a.run}/pgbackrest.conf"
        agents.members.run("pgbackrest", config, "--stanza=muster", "backup", "--type=full")
        assert operator.type("restore", "--beside") == Exit.OK
        assert query_copy(operator, "SELECT t.n + batch.n FROM t, batch") == ["8"]
        assert "1 page fails its checksum" in operator.output
        return
    operator.type("snapshot")
    time.sleep(1)
    before = datetime.now(UTC)
    agents.commit(agents.a, 2)
    after = datetime.now(UTC)
    assert operator.type("restore", "--time", now(), "--yes") == Exit.OK
    assert agents.a.query("SELECT n FROM public.batch") == [["7"]]
    assert (
        before
        < datetime.fromisoformat(re.search(r"commit is of (\S+)", operator.output)[1])
        < after
    )
    agents.commit(agents.a, 3)
    assert agents.rows(agents.a) == [1, 2, 3]


def test_damaged_copy_needs_consent_and_then_commits(agents, operator, repository):
    a = agents.a
    a.query(
        "INSERT INTO public.batch VALUES (7); CREATE TABLE public.lost (); CREATE DATABASE shop"
    )
    damage_page(a, "public.batch")
    [[lost]] = a.query("SELECT pg_relation_filepath('public.lost')")
    [[shop]] = a.query("SELECT oid FROM pg_database WHERE datname = 'shop'")
    agents.members.run("rm", a.data / lost, a.data / f"base/{shop}/pg_filenode.map")
    gap = commit_segment(agents, 1)
    operator.type("snapshot")
    next(repository.glob(f"**/{gap}-*")).unlink()  # the good backup no longer leads there
    assert operator.type("restore", "--yes") == Exit.ERROR
    for defect in ("fails its checksum", "files of public.lost", '"shop" does not open'):
        assert defect in " ".join(operator.errors.split())
    assert_untouched(agents)
    assert operator.type("restore", "--yes", "--accept-imperfect") == Exit.OK
    agents.commit(a, 2)
    assert agents.rows(a) == [1, 2]


def test_unarchived_commits_are_not_taken_for_an_idle_database(agents, operator):
    agents.commit(agents.a, 1)
    await_archive(agents.a)
    agents.commit(agents.a, 2)
    agents.a.kill()
    agents.set(f"a.{SCORE}", None)
    operator.node = "a"
    assert operator.type("restore", "--time", "now", "--beside") == Exit.ERROR
    follow_advice(operator)
    assert query_copy(operator) == ["1"]


def test_time_just_before_a_failover_branches_from_the_former_timeline(agents, operator):
    agents.commit(agents.a, 1)
    moment = now()
    agents.commit(agents.a, 2)
    agents.crash(agents.a)
    primary = elect(agents, agents.b, agents.c)
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK
    assert agents.rows(primary) == [1]
    history = max(primary.data.glob("pg_wal/*.history")).read_text()
    assert re.findall(r"(?m)^\d+", history) == ["1"]
    assert operator.type("undo", "--yes") == Exit.OK
    assert agents.rows(primary) == [1, 2]


def test_database_is_not_replaced_by_one_that_no_standby_has_room_for(
    agents, operator, monkeypatch
):
    assert operator.type("restore", "--dry-run") == Exit.OK
    assert "also have room" in " ".join(operator.output.split())
    monkeypatch.setattr("muster_agent.postgresql.restore.room.HEADROOM", 1e8)
    assert operator.type("restore", "--yes") == Exit.ERROR
    assert "volumes lack" in " ".join(operator.output.split())
    assert "b has no room" in " ".join(operator.errors.split())
    assert_untouched(agents)


@pytest.mark.long
@pytest.mark.parametrize("content", [bytes(8192), b""], ids=["zeroed", "truncated"])
def test_backup_with_a_lost_page_is_not_restored_as_good(agents, operator, request, content):
    a = agents.a
    a.query("INSERT INTO public.batch VALUES (7)")
    [[file]] = a.query("CHECKPOINT; SELECT pg_relation_filepath('public.batch')", timeout=60)
    (a.data / file).write_bytes(content)
    assert operator.type("snapshot") == Exit.OK
    is_refused = operator.type("restore", "--beside") != Exit.OK
    rows = None if is_refused else query_copy(operator, "SELECT n FROM batch")
    request.applymarker(
        pytest.mark.xfail(strict=True, raises=AssertionError, reason="no checksum fails")
    )
    assert rows in (None, ["7"])


def test_archive_that_began_after_a_promotion_is_restored(agents, monkeypatch, major):
    """PostgreSQL archives a timeline's history only at the promotion."""
    a, members = agents.a, agents.members
    members.stop(a)
    members.start(a, standby=True)
    a.query("SELECT pg_promote()", timeout=90)
    agents.set("record", replace(agents.record, timeline=2).dumps())
    if major in NEWER:
        newer_pgbackrest.use(monkeypatch)
    repository = add_archive(agents, monkeypatch)
    assert not any(repository.glob("**/00000002.history"))
    time.sleep(1)  # a backup's time is in whole seconds
    agents.commit(a, 1)
    moment = now()
    agents.commit(a, 2)
    operator = Operator(agents, monkeypatch)
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK, operator.errors
    assert agents.rows(a) == [1]
    assert operator.type("undo", "--yes") == Exit.OK, operator.errors
    assert agents.rows(a) == [1, 2]
