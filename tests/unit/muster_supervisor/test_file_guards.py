"""What the supervisor writes survives a power cut, and it deletes nothing but its own files."""

import os
from pathlib import Path
from subprocess import CompletedProcess
from unittest.mock import Mock
from xml.etree.ElementTree import XML, tostring

import pytest
from tests.unit.muster_supervisor import test_growth_watch
from tests.unit.muster_supervisor.test_drill_token import NOW, ask
from tests.unit.muster_supervisor.test_drill_token import Member as DrilledMember
from tests.unit.muster_supervisor.test_drill_token import folder as folder
from tests.unit.muster_supervisor.test_space import BLOCK, FULL, ROOMY, number_in
from tests.unit.muster_supervisor.test_space import node as node
from tests.unit.muster_supervisor.test_unit_watch import ENABLED, FENCE, store, wrapped
from tests.unit.muster_supervisor.test_unit_watch import member as member

from data_cibs import STORE, create_cib, write_entry
from muster_common.host import unit_state
from muster_common.host.runner import RunResult
from muster_common.pacemaker.data_request import FILE, Answer, Request, Verb
from muster_common.records.data_ledger import LedgerEntry
from muster_supervisor import drill_token
from muster_supervisor.observation import Observation, Ring
from muster_supervisor.space import quotas, ring_id
from muster_supervisor.units import guards


@pytest.fixture
def synced(monkeypatch):
    """Each fsync: the path, and the file's bytes or the directory's names at that moment."""
    calls = []

    def record(file):
        link = Path(f"/proc/self/fd/{file if isinstance(file, int) else file.fileno()}")
        calls.append((link.readlink(), os.listdir(link) if link.is_dir() else link.read_bytes()))

    monkeypatch.setattr(os, "fsync", record)
    return calls


# --- start guards ---


def test_start_guard_and_its_removal_are_durable(member, synced):
    member.turn(store("/a") + wrapped("db"))
    text = guards.read(member.folder)["db.service"].encode()
    member.turn(FENCE)
    assert [contents for _, contents in synced] == [["db.service.d"], text, [guards.NAME], []]


def test_start_guard_that_could_not_be_written_is_reported_and_written_later(member, monkeypatch):
    def fail(*_):
        raise OSError(28, "No space left on device")

    member.units["db.service"] = ENABLED
    with monkeypatch.context() as patch:
        patch.setattr(guards, "write", fail)
        assert member.turn(wrapped("db")) == ([], "unguarded,db.service,db.service")
    assert member.turn()[0] == ["db.service"]


def test_failed_reload_of_a_start_guard_is_repeated(member):
    def run(words, **options):
        return RunResult(1, "", "") if "daemon-reload" in words else member.run(words, **options)

    member.watch._run = run
    member.turn(store("/a") + wrapped("db"))
    member.watch._run = member.run
    member.turn()
    assert "daemon-reload" in member.calls


def test_unit_that_is_enabled_later_gets_its_guard(member):
    (wants := member.folder / "multi-user.target.wants").mkdir()
    member.turn(wrapped("db"))
    member.units["db.service"] = ENABLED
    os.utime(wants, (0, 0))
    ring = Ring(1, {1: 1}, 1, 1, quorate=True)
    member.watch.work(Observation(0, 0, ring=ring, names={1: "a"}, status=XML("<r/>")))
    assert [*guards.read(member.folder)] == ["db.service"]


@pytest.mark.parametrize(
    ("mounted", "condition"), [(["/db"], unit_state.HAS_FILES), ([], unit_state.LACKS_MOUNT)]
)
def test_directory_that_has_had_data_is_in_the_start_guard(member, mounted, condition):
    write_entry(cib := create_cib(*mounted), LedgerEntry("/db", STORE, "/db", ("db",)))
    member.paths.cib.write_bytes(tostring(cib))
    member.turn()
    lines = guards.read(member.folder)["db.service"].splitlines()
    assert {f"{unit_state.IS_MOUNTED}=/db", f"{condition}=/db"} <= set(lines)


def test_native_unit_keeps_its_guard_while_it_runs(member):
    member.write("/usr/lib64/libcrmservice.so.28", "50-pacemaker.conf")
    for state in ("inactive", "active"):
        member.units["db.service"] = ENABLED | {"ActiveState": state}
        assert member.turn('<primitive id="db" class="systemd" type="db"/>')[0] == ["db.service"]


# --- a drill's token ---


def test_token_is_on_the_disk_before_the_crash_and_gone_after_its_removal(folder, synced):
    ask(Verb.WRITE, folder)
    token = (folder / FILE).read_bytes()
    ask(Verb.REMOVE, folder)
    assert [contents for _, contents in synced] == [token, [FILE], []]


def test_token_does_not_overwrite_a_file_that_appears_meanwhile(folder, monkeypatch):
    def create(slot):
        with open(os.open(FILE, os.O_WRONLY | os.O_CREAT, dir_fd=slot._folder), "w") as file:
            file.write("precious")

    monkeypatch.setattr(drill_token._File, "delete", create)
    assert (ask(Verb.WRITE, folder), (folder / FILE).read_text()) == (Answer.DENIED, "precious")


def test_token_whose_commit_has_failed_does_not_count(monkeypatch):
    def psql(words, **_):
        return CompletedProcess(words, int("COMMENT" in words[-1]), "f|", "")

    monkeypatch.setattr(drill_token.process, "run", psql)
    assert ask(Verb.WRITE, "/srv", name="db") is Answer.FAILED


def test_expired_request_touches_no_store():
    tools, request = Mock(), Request(Verb.WRITE, "f" * 16, "a", ("disk",))
    assert (drill_token.main(tools, request.format(NOW)), tools.mock_calls) == (1, [])


def test_no_token_is_written_while_the_cluster_is_disturbed(monkeypatch):
    monkeypatch.setattr(Observation, "allows", lambda *_: False)
    assert DrilledMember().ask(Verb.WRITE, at=NOW) == ([], None)


# --- space ---


def test_newest_core_dump_and_whatever_is_no_regular_file_stay(node):
    cores = "/var/lib/pacemaker/cores"
    node.create(cores, "core.of-the-user", "core.1", "core.2", blocks=3)
    (link := node.paths.below(cores) / "core.3").symlink_to("core.of-the-user")
    os.utime(link, (0, 0), follow_symlinks=False)
    node.turn(FULL)
    assert node.names(cores) == ["core.2", "core.3", "core.of-the-user"]


def test_log_within_its_quota_stays_whole(node):
    (log := node.paths.below("/var/log/pcsd/pcsd.log")).write_text("first\nsecond\n")
    node.turn(FULL)
    assert log.read_text() == "first\nsecond\n"


@pytest.mark.parametrize("swap", ["other file", "link"])
def test_log_that_is_replaced_meanwhile_is_not_cut(node, monkeypatch, swap):
    node.create("/var/log/pcsd", "pcsd.log", "precious", blocks=3)
    log, open_file = node.paths.below("/var/log/pcsd/pcsd.log"), os.open

    def swapping(name, *more, **options):
        if name == log.name:
            log.rename(log.with_name("kept"))
            log.symlink_to("kept") if swap == "link" else log.with_name("precious").rename(log)
        return open_file(name, *more, **options)

    monkeypatch.setattr(quotas.os, "open", swapping)
    node.turn(FULL)
    assert log.stat().st_size == log.with_name("kept").stat().st_size == 3 * BLOCK


def test_parked_ring_id_is_durably_ahead(node, synced):
    node.store(10 * ring_id.LEAD)
    node.turn(ROOMY)
    node.turn(FULL)
    parked = node.ring.with_name(ring_id.SPARE)
    assert number_in(parked) > 10 * ring_id.LEAD
    assert (parked, parked.read_bytes()) in synced


@pytest.mark.parametrize("mount", ["ro - xfs", "rw - gfs2"])
def test_read_only_mount_and_foreign_file_system_are_not_grown(tmp_path, mount):
    growing = test_growth_watch.Node(tmp_path)
    growing.write("/proc/self/mountinfo", f"9 1 259:1 / {test_growth_watch.STORE} {mount} x rw\n")
    assert growing.turn() == []
