"""Copies and rewinds with real servers. Data is deleted only with proof that it is redundant."""

import shutil
from contextlib import suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster_agent.postgresql import standby
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.directory import damage, replaced, storage, tablespaces
from muster_agent.postgresql.pacemaker import HOLDING, REPLICA, Pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import rebuild
from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.rules import Position, Record, Voters
from muster_agent.postgresql.server import State
from muster_agent.postgresql.settings import configuration, startup
from muster_agent.postgresql.standby import Standby
from muster_common.messages.stores import postgresql as messages
from postgresql_servers import wait_for

RECORD = Record("7", "aa", "b", Voters(("a", "c")), Position(2, 500), timeline=2)
PRIMARY = State("7", True, Position(2, 900), Position(2, 900))
TABLE = "CREATE TABLE public.{} {} AS SELECT generate_series(1, 1000)"


def code(report):
    return [*report.split(";"), ""][1]


def copy(members, member):
    return code(Rebuild(member, lambda _: None).copy(members.record))


def kept(member):
    return sorted(member.directory.glob("replaced-*"))


def rows(member, table):
    return int(member.query(f"SELECT count(*) FROM public.{table}")[0][0])


@pytest.fixture
def resize(monkeypatch):
    """Return a function that gives a member a volume of which its data fills a share."""
    totals = {}

    def usage(path):
        [volume] = (each for each in totals if path.is_relative_to(each))
        used = sum(replaced.usage(each).total() for each in volume.iterdir())
        return SimpleNamespace(total=totals[volume], free=totals[volume] - used)

    def run(member, share):
        totals[member.directory] = replaced.usage(member.data).total() / share
        monkeypatch.setattr(shutil, "disk_usage", usage)

    return run


@pytest.mark.parametrize(
    ("record", "generation", "primary"),
    [
        (RECORD, "before-a-forced-promotion", PRIMARY),
        (RECORD, "", PRIMARY),
        (replace(RECORD, primary="a"), "aa", PRIMARY),
        (replace(RECORD, timeline=3), "aa", PRIMARY),
        (RECORD, "aa", replace(PRIMARY, is_primary=False)),
        (RECORD, "aa", replace(PRIMARY, system_id="8")),
        (RECORD, "aa", replace(PRIMARY, replayed=Position(2, 499))),
    ],
)
def test_data_is_redundant_only_with_the_whole_proof(record, generation, primary):
    assert rebuild.is_redundant(RECORD, "a", "aa", PRIMARY)
    assert not rebuild.is_redundant(record, "a", generation, primary)


def test_full_volume_is_cleared_only_with_proof(members, resize, monkeypatch):
    b, record = members.b, members.record
    members.copy(b)
    members.a.query("SELECT pg_create_physical_replication_slot('held', true)")
    members.copy(members.c)
    members.stop(members.c)
    own = b.data / "own"
    members.run("touch", own)
    resize(b, 0.7)
    for name, value in (
        ("record", replace(record, generation="bb")),
        ("is_settled", False),
        ("is_in_maintenance", True),
    ):
        with monkeypatch.context() as during:
            during.setattr(members, name, value)
            assert copy(members, b) == messages.NO_ROOM.code
        assert own.exists()
        assert b.is_running

    with monkeypatch.context() as during:  # the primary is lost while the standby stops
        during.setattr(type(b), "stop", lambda *_: members.stop(members.a))
        during.setattr(Rebuild, "_await_turn", lambda *_: None)
        assert copy(members, b) == messages.STEP_FAILED.code
    assert own.exists()
    members.start(members.a, standby=False)

    Pacemaker("c", "c").publish(REPLICA, "copying;progress;copied 5 %")
    Pacemaker("c", "c").publish(HOLDING, "none")
    assert copy(members, b) == "progress"  # besides the primary's, it is the last copy
    assert own.exists()

    members.follow(members.c, members.a)
    wait_for(lambda: members.a.standbys()["c"].state == "streaming")
    assert copy(members, b) == ""
    assert not own.exists()
    assert not kept(b)
    members.follow(b, members.a)


@pytest.mark.parametrize(
    ("holdings", "is_last"),
    [
        ({}, True),
        ({"a": "7"}, True),
        ({"a": "7", "c": "unreadable"}, False),
        ({"a": "none", "c": "unreadable"}, True),
        ({"d": "none"}, True),
        ({"d": None}, True),
        ({"d": "8"}, True),
        ({"a": "none", "d": "7"}, False),
    ],
)
def test_one_standby_with_data_is_always_the_last(holdings, is_last):
    assert rebuild.is_last_standby(RECORD, "c", {"c": "7", **holdings}) == is_last


@pytest.mark.parametrize(("unusable", "last"), [("", "c"), ("a", "c"), ("c", "a"), ("ac", "c")])
def test_last_standby_is_one_with_usable_data_if_there_is_any(unusable, last):
    holdings = dict.fromkeys("ac", "7")
    for node in holdings:
        assert rebuild.is_last_standby(RECORD, node, holdings, {*unusable}) == (node == last)


@pytest.fixture
def outdated(members, resize):
    """Return the members. Both standbys lack removed WAL, and room for a second database."""
    members.a.query(TABLE.format("old", ""))
    for each in (members.b, members.c):
        members.copy(each)
        members.stop(each)
        members.run("touch", each.data / "own")
        Pacemaker(each.node, each.node).publish(HOLDING, members.record.system_id)
    members.write_segments(members.a, 8)
    for each in (members.b, members.c):
        members.start(each)
        resize(each, 0.7)
    return members


def attempt(member):
    """Take a new job's steps until one has tried a copy; publish and return its report."""
    job, reports = Standby(member), []
    wait_for(lambda: reports.append(job.step()) or code(reports[-1]) or not has_own_data(member))
    Pacemaker(member.node, member.node).publish(REPLICA, reports[-1])
    return code(reports[-1])


def has_own_data(member):
    return (member.data / "own").exists()


@pytest.mark.long
@pytest.mark.versions("13")  # its pg_basebackup has no --target
def test_no_standby_deletes_its_data_while_a_page_of_the_primary_is_damaged(outdated):
    a, b, c = outdated.a, outdated.b, outdated.c
    [[table]] = a.query("SELECT pg_relation_filepath('public.old')")
    with (a.data / table).open("r+b") as file:
        file.seek(4000)
        file.write(b"damage")
    assert [attempt(b), attempt(c)] == [messages.STEP_FAILED.code, messages.NO_ROOM.code]
    assert (rows(b, "old"), rows(c, "old")) == (1000, 1000)


@pytest.mark.long
def test_bad_page_is_copied_only_if_the_restore_of_this_generation_has_accepted_it(members):
    a, b = members.a, members.b
    a.query(TABLE.format("old", "") + "; CHECKPOINT", timeout=60)
    [[table]] = a.query("SELECT pg_relation_filepath('public.old')")
    with (a.data / table).open("r+b") as file:
        file.seek(4000)
        file.write(b"damage")
    members.run("touch", a.data / f"{storage.DAMAGE_ACCEPTED}earlier")
    assert "checksum" in Rebuild(b, print).copy(members.record)
    members.run("touch", a.data / f"{storage.DAMAGE_ACCEPTED}aa")
    assert copy(members, b) == ""


@pytest.mark.long
def test_last_standby_keeps_its_data_until_the_other_streams(outdated, monkeypatch):
    b, c = outdated.b, outdated.c
    assert attempt(c) == messages.NO_ROOM.code
    with monkeypatch.context() as during:
        during.setattr(rebuild, "system_id", lambda _: "8")  # the copy fails at its end
        assert attempt(b) == messages.STEP_FAILED.code
    assert not b.data.exists()
    assert attempt(c) == messages.NO_ROOM.code
    outdated.online.remove("b")
    assert attempt(c) == messages.NO_ROOM.code
    outdated.online.add("b")
    assert attempt(b) == ""
    Pacemaker("b", "b").publish(HOLDING, outdated.record.system_id)
    assert attempt(c) == "progress"  # the new copy has not run yet
    assert rows(c, "old") == 1000

    outdated.follow(b, outdated.a)
    wait_for(lambda: outdated.a.standbys()["b"].state == "streaming")
    assert attempt(c) == ""
    assert not has_own_data(c)
    outdated.follow(c, outdated.a)


@pytest.mark.long
def test_unusable_data_is_deleted_before_the_last_usable_copy(outdated, monkeypatch):
    b, c = outdated.b, outdated.c
    outdated.stop(c)
    storage.invalidate(c)  # as after a failed rewind
    with monkeypatch.context() as during:
        during.setattr(Rebuild, "copy", lambda *_: "waiting")
        Standby(c).step()
    assert attempt(b) == messages.NO_ROOM.code
    assert attempt(c) == ""
    assert (rows(b, "old"), has_own_data(b), has_own_data(c)) == (1000, True, False)


@pytest.mark.long
def test_unusable_data_of_a_stopped_instance_counts_as_no_copy(outdated):
    Instance(outdated.c, 60).stop()
    storage.invalidate(outdated.c)
    Instance(outdated.c, 60).monitor(is_probe=True)
    assert attempt(outdated.b) == messages.NO_ROOM.code
    assert has_own_data(outdated.b)


@pytest.mark.slow
def test_report_of_data_is_no_proof_that_the_other_standby_can_run(outdated):
    b, c = outdated.b, outdated.c
    outdated.stop(c)
    shutil.rmtree(c.data / "pg_wal")
    assert attempt(b) == messages.NO_ROOM.code
    assert (rows(b, "old"), has_own_data(b)) == (1000, True)
    assert copy(outdated, c) == ""


@pytest.mark.long
def test_diverged_data_of_the_other_standby_counts_as_no_copy(outdated):
    c = outdated.c
    c.query("SELECT pg_promote(); CHECKPOINT", timeout=60)
    outdated.stop(c)
    outdated.start(c)
    wait_for(lambda: c.state().position)
    assert attempt(outdated.b) == messages.NO_ROOM.code


@pytest.mark.long
@pytest.mark.parametrize("content", [None, b"garbage!" * 1024], ids=["missing", "corrupt"])
def test_standby_with_a_bad_control_file_takes_restored_data(members, content):
    members.copy(b := members.b)
    members.stop(b)
    control = b.data / "global/pg_control"
    control.write_bytes(content) if content else control.unlink()
    members.record = replace(members.record, generation="bb", voters=Voters())
    assert Standby(b).step() == "copying"
    members.follow(b, members.a)
    assert [*replaced.generations(b).values()] == ["aa"]


@pytest.mark.long
def test_standby_without_its_control_file_is_not_the_last(outdated):
    """The other one does not count it, so each would wait for the other."""
    b, c = outdated.b, outdated.c
    outdated.stop(c)
    (c.data / "global/pg_control").unlink()
    assert attempt(c) == ""
    assert attempt(b) == "progress"
    assert (has_own_data(b), has_own_data(c)) == (True, False)


@pytest.mark.long
def test_standby_keeps_its_data_while_the_other_is_rewound(outdated):
    Pacemaker("c", "c").publish(REPLICA, rebuild.progress("it is being rewound"))
    assert attempt(outdated.b) == "progress"
    assert has_own_data(outdated.b)


@pytest.mark.long
def test_standby_keeps_its_data_if_the_other_is_lost_during_the_check(outdated, monkeypatch):
    monkeypatch.setattr(Rebuild, "_read_primary", lambda *_: outdated.online.remove("c"))
    assert attempt(outdated.b) == messages.NO_ROOM.code
    assert has_own_data(outdated.b)


@pytest.mark.long
def test_replaced_data_goes_first_unless_its_generation_is_unknown_or_over(members, resize):
    b = members.b
    members.copy(b)
    storage.set_generation(b, "older")
    assert [copy(members, b), copy(members, b)] == ["", ""]
    older, redundant = kept(b)
    (redundant / "mark").touch()  # its name can be used again within the same second
    of_a_former_release = b.directory / "replaced-20260101T000000Z"
    of_a_former_release.mkdir()
    assert replaced.describe(b).endswith("MiB in replaced-*")
    resize(b, 0.22)
    members.run("touch", b.data / "own")
    assert copy(members, b) == ""
    assert kept(b)[:2] == [of_a_former_release, older]
    assert not (redundant / "mark").exists()
    assert (kept(b)[2] / "own").exists()
    assert code(replaced.describe(b)) == messages.REPLACED_DATA.code


def test_pause_grows_with_each_failed_copy(node, monkeypatch):
    started = []

    def fail(*_):
        started.append(now)
        raise StepError("broken")

    monkeypatch.setattr(node.runtime, "monotonic", lambda: now)
    monkeypatch.setattr(tablespaces, "of_member", fail)
    attempts = Rebuild(node, lambda _: None)
    for now in range(1000):  # noqa: B007 - the clock reads it
        assert code(attempts.copy(RECORD)) == messages.STEP_FAILED.code
    assert started == [0, 5, 15, 35, 75, 155, 315, 615, 915]
    attempts.copy(replace(RECORD, generation="restored"))
    assert started[-1] == 999


def test_waiting_for_a_volume_does_not_lengthen_the_pause_after_a_failed_copy(node, monkeypatch):
    started = []

    def fail(*_):
        started.append(now)
        raise (storage.LocationError if now < 150 else StepError)("broken")

    monkeypatch.setattr(node.runtime, "monotonic", lambda: now)
    monkeypatch.setattr(tablespaces, "of_member", fail)
    attempts = Rebuild(node, lambda _: None)
    for now in range(200):  # noqa: B007 - the clock reads it
        attempts.copy(RECORD)
    assert started == [0, 5, 15, 35, 65, 95, 125, 155, 160, 170, 190]


@pytest.mark.long
def test_another_database_is_not_installed(members):
    members.record = replace(members.record, system_id="8")
    assert copy(members, members.b) == messages.STEP_FAILED.code
    assert not any(members.b.directory.iterdir())


@pytest.mark.long
def test_tablespaces_are_copied_kept_and_deleted_with_their_data(members, monkeypatch):
    a, b, root = members.a, members.b, members.root
    members.run("mkdir", root / "a=space", a.data / "inside")
    for name, location in (("outside", root / "a=space"), ("inside", a.data / "inside")):
        a.query(f"CREATE TABLESPACE {name} LOCATION '{location}'")
        a.query(TABLE.format(name, f"TABLESPACE {name}"))
    # On one machine, the standby needs other locations than the primary has.
    theirs = tablespaces.of_member(a, "a")
    ours = dict(zip(sorted(theirs), (root / "b space", b.data / "inside"), strict=True))
    run_client = rebuild.sessions.run_client

    def translated(argv, *more):
        for oid, location in ours.items():
            source = "-T" + str(theirs[oid]).replace("=", r"\=")
            argv = [str(each).replace(f"-T{location}=", f"{source}=") for each in argv]
        return run_client(argv, *more)

    monkeypatch.setattr(tablespaces, "of_member", lambda *_: ours)
    monkeypatch.setattr(rebuild.sessions, "run_client", translated)
    for _ in range(2):
        members.copy(b)
        assert (rows(b, "outside"), rows(b, "inside")) == (1000, 1000)
        assert tablespaces.of_directory(b.data) == ours
    [aside] = kept(b)
    [[database]] = a.query("SELECT oid FROM pg_database WHERE datname = current_database()")
    assert len([*aside.glob(f"pg_tblspc/*/PG_*/{database}/*")]) >= 2
    replaced.delete(aside)
    assert [each.name[:3] for each in (root / "b space").iterdir()] == ["PG_"]
    assert rows(b, "outside") == 1000

    members.stop(b)
    shutil.rmtree(b.data)  # as with a new data volume
    members.copy(b)
    assert any(kept(b)[0].glob("pg_tblspc/*/PG_*/[0-9]*/*"))
    assert not replaced.generations(b)


@pytest.mark.parametrize("location", ["etc/systemd/new", "mnt/../etc/new", "mnt/unmounted/new"])
def test_root_creates_no_location_outside_the_data_volumes(node, tmp_path, monkeypatch, location):
    root = tmp_path
    monkeypatch.setattr(storage, "as_postgres", lambda *_: SimpleNamespace(returncode=1))
    monkeypatch.setattr(storage.Path, "lstat", lambda _: SimpleNamespace(st_uid=0, st_mode=0o755))
    for each in ("etc", "mnt"):
        (root / each).mkdir(parents=True)
    (root / "etc/fstab").write_text(f"LABEL=x {root}/mnt/unmounted auto nofail 0 2\n")
    with pytest.raises(storage.LocationError):  # user postgres is not asked here
        storage.prepare_locations(node, {"1": root / "mnt/volume/new"})
    assert (root / "mnt/volume/new").is_dir()
    with pytest.raises(storage.LocationError):
        storage.prepare_locations(node, {"1": root / location})
    assert not (root / location).exists()


@pytest.fixture
def diverged(members):
    """Return a former primary that runs as a standby, with a table that the new one lacks."""
    a, b = members.a, members.b
    members.copy(b)
    b.query("SELECT pg_create_physical_replication_slot('held', true)")
    a.query("SELECT pg_create_physical_replication_slot('held', true)")
    members.promote(b)
    a.query(TABLE.format("unacknowledged", ""))
    members.stop(a)
    members.start(a)
    return a


def follow(member):
    """Take steps until the data has been replaced, and return the codes that were reported."""
    job, codes = Standby(member), set()
    wait_for(lambda: codes.add(code(job.step())) or not member.is_running)
    return codes


@pytest.mark.long
@pytest.mark.versions
def test_former_primary_is_rewound(members, diverged):
    follow(diverged)
    assert storage.is_usable(diverged, members.record)
    members.follow(diverged, members.b)
    assert diverged.query("SELECT to_regclass('public.unacknowledged') IS NULL") == [["t"]]
    assert not any(diverged.directory.glob("replaced-*/base"))


@pytest.mark.long
def test_rewind_without_the_wal_to_start_from_leads_to_a_copy(members, diverged):
    members.b.query("SELECT pg_drop_replication_slot('held')")
    members.write_segments(members.b, 8)
    assert messages.STEP_FAILED.code in follow(diverged)
    assert not storage.is_usable(diverged, members.record)
    assert storage.last_generation(diverged) == "aa"
    Standby(diverged).step()
    members.follow(diverged, members.b)


@pytest.mark.parametrize("has_gap", [False, True])
@pytest.mark.long
def test_standby_reads_removed_wal_from_the_archive(members, monkeypatch, has_gap):
    a, c, folder = members.a, members.c, members.root / "archive"
    b = replace(members.b, options=replace(members.b.options, archive="s3://bucket"))
    members.copy(b)
    members.copy(c)
    members.stop(b)
    for each in (a, c):
        each.query("SELECT pg_create_physical_replication_slot('archive', true)")
    members.write_segments(a, 3)
    members.follow(c, a)
    members.stop(a)
    members.promote(c)
    c.query(TABLE.format("late", ""))
    members.write_segments(c, 20)
    members.run("cp", "-r", c.data / "pg_wal", folder)
    if has_gap:
        sorted(folder.glob("00000002" + "?" * 16))[3].unlink()
    c.query("SELECT pg_drop_replication_slot('archive')")
    members.write_segments(c, 0)

    def fetch(name):
        return (folder / name).exists() and not members.run("cp", folder / name, b.data / "pg_wal")

    monkeypatch.setattr(configuration, "archive", lambda _: SimpleNamespace(fetch=fetch))
    members.start(b)
    job = Standby(b)
    wait_for(lambda: job.step() is None or not b.is_running)
    assert bool(kept(b)) == has_gap
    members.follow(b, c)
    assert rows(b, "late") == 1000


@pytest.mark.long
@pytest.mark.parametrize("lost", ["pg_wal", "pg_twophase", None])
def test_standby_with_damaged_files_is_copied_again(members, monkeypatch, lost):
    b = members.b
    members.copy(b)
    members.stop(b)
    setting = f"echo shared_preload_libraries = missing >> {b.data}/postgresql.conf"
    members.run("sh", "-c", f"rm -r {b.data}/{lost}" if lost else setting)

    def start(*_, **__):
        members.start(b)
        if not b.is_running:  # as in Server.start: pg_ctl 18 can report success
            raise StepError("could not start server")

    monkeypatch.setattr(startup, "start", start)
    monkeypatch.setattr(
        damage, "recent", lambda _: damage.in_log((members.root / "b.log").read_text())
    )
    job = Standby(b)
    if lost is None:
        with pytest.raises(Exception, match="could not start server"):
            job.step()
        return
    wait_for(lambda: job.step() is None)
    assert len(kept(b)) == 1


@pytest.mark.long
def test_replay_without_a_primary_creates_the_locations_of_new_tablespaces(members, monkeypatch):
    a, b = members.a, members.b
    members.copy(b)
    members.stop(b)
    locations = [members.root / name for name in ("first", "second")]
    for each in locations:
        members.run("mkdir", each)
        a.query(f"CREATE TABLESPACE {each.name} LOCATION '{each}'")
    a.kill()
    members.run("cp", "-aT", a.data / "pg_wal", b.data / "pg_wal")  # as if from the archive
    members.run("rm", "-r", *locations)
    members.online.remove("a")
    monkeypatch.setattr(damage, "_read_log", lambda _: (members.root / "b.log").read_text())
    monkeypatch.setattr(startup, "start", lambda *_, **__: members.start(b))
    job = Standby(b)

    def has_replayed():
        with suppress(standby._EndedError):  # it may end between two questions of one step
            job.step()
        with suppress(StepError):
            return b.query("SELECT count(*) FROM pg_tablespace") == [["4"]]
        return False

    wait_for(has_replayed)
