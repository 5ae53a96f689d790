"""Single conditions of the data agent that keep a service off the wrong files; no root needed."""

import errno
import os
import time
from dataclasses import replace
from pathlib import Path
from subprocess import CompletedProcess
from types import SimpleNamespace
from xml.etree.ElementTree import fromstring

import pytest

from data_cibs import create_cib, write_entry
from muster_agent.data import __main__ as agent
from muster_agent.data import (
    continuity,
    disk,
    files,
    history,
    ledger,
    likeness,
    owners,
    preview,
    record,
)
from muster_agent.data.continuity import Continuity
from muster_agent.data.directory import Directory
from muster_agent.data.record import Record
from muster_common import data_directories, process
from muster_common.errors import AgentError
from muster_common.host import mounts
from muster_common.messages.stores import data as messages
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding, LedgerEntry
from muster_common.records.data_query import StoreQuery


def fill(folder, *names):
    folder.mkdir(parents=True, exist_ok=True)
    for name in names:
        (folder / name).touch()
    return folder


@pytest.fixture
def store(tmp_path, monkeypatch):
    root = fill(tmp_path / "store")
    monkeypatch.setattr(data_directories, "_SYSTEM", ())
    monkeypatch.setattr(mounts, "parse", lambda _: (SimpleNamespace(point=root, type="xfs"),))
    return root


@pytest.fixture
def binding(tmp_path, store):
    return Binding(str(store), str(fill(tmp_path / "db", "rows")), "/db", users=("db",))


def create_directory(binding, cib):
    def write(entry):
        write_entry(cib, entry)

    return Directory(binding, "a", lambda: "", lambda: None, lambda: cib, write)


def answer(monkeypatch, *codes):
    """Let commands end with these codes, the last one for good; return the list of commands."""
    commands = []

    def run(words, **_):
        commands.append(list(words))
        return CompletedProcess(words, codes[min(len(commands), len(codes)) - 1], "", "refused")

    monkeypatch.setattr(process, "run", run)
    return commands


def test_directory_is_unused_only_with_a_complete_record_and_no_file(store):
    empty = Record("/db", is_complete=True, has_files=False)
    assert not continuity.is_unused(store, empty)
    fill(store / "db")
    assert continuity.is_unused(store, empty)
    for doubtful in (None, replace(empty, is_complete=False), replace(empty, has_files=True)):
        assert not continuity.is_unused(store, doubtful)
    empty.save(store)
    entry = LedgerEntry("/db", str(store), "/db")
    assert continuity.is_entry_unused(entry)
    assert not continuity.is_entry_unused(replace(entry, names=("seen",)))
    record.file_of(store, "/db").write_text("damaged")
    assert not preview._is_unused(entry)


@pytest.mark.parametrize(
    ("recorded", "path", "former", "is_own"),
    [
        ("own", "/db", "/old", True),
        ("/other", "/db", "/db", False),
        ("", "/db", "/db", True),
        ("", "/db", None, True),
        ("", "/db", "/old", False),
        ("", "own", "/old", True),
    ],
)
def test_record_vouches_only_for_its_own_directory(binding, recorded, path, former, is_own):
    names = {"own": binding.directory}
    known = Record(names.get(path, path), directory=names.get(recorded, recorded))
    entries = {binding.directory: LedgerEntry(binding.directory, binding.store, former)}
    assert Continuity(binding, known, entries if former else {}, (), True)._is_own(known) is is_own


def test_place_that_the_cluster_has_used_on_this_store_is_not_left_behind(binding, store):
    fill(store / "old", "rows")
    Record("/old", is_complete=True).save(store)
    for used, count in ((str(store), 0), ("/mnt/other", 1)):
        start = Continuity(binding, None, {"/x": LedgerEntry("/x", used, "/old")}, (), False)
        assert len(list(start._find_left_behind())) == count


def test_advice_names_this_directory_in_the_latest_restore(binding, store):
    for day in (1, 2):
        top = store / f"aws-backup-restore_2027-01-0{day}"
        for place, directory in (("/a", "/other"), ("/b", binding.directory)):
            fill(top / place[1:], "file")
            Record(place, directory=directory).save(top)
    problem = Continuity(binding, None, {}, (), False).find_objection()
    assert problem.params["found"] == "/aws-backup-restore_2027-01-02/b"


@pytest.mark.parametrize("is_complete", [True, False])
def test_stop_records_the_files_of_a_complete_copy_only(binding, store, is_complete):
    fill(store / "db", "rows")
    Record("/db", is_complete=is_complete, has_files=False, requests={"1": 5}).save(store)
    create_directory(binding, cib := create_cib()).note_stop()
    assert bool(record.read_all(store)[0].has_files) is is_complete
    assert [each.label for each in data_ledger.read(cib)[binding.directory].requests] == ["1"]


def test_preview_refuses_the_root_of_a_store_only_while_it_is_empty(binding, store):
    directory = create_directory(replace(binding, path="/"), create_cib())
    assert directory.preview().code == messages.PATH_UNUSABLE.code
    fill(store, "rows")
    assert directory.preview() is None


def test_ledger_keeps_its_sample_until_the_files_differ_or_start_afresh(binding, store):
    cib, known = create_cib(), Record("/db")

    def derive():
        write_entry(cib, entry := ledger.derive_entry(binding, known, cib))
        return entry

    folder = fill(store / "db", *"abcd")
    first = derive().names
    fill(folder, "e")
    assert derive().names == first
    fill(folder, *"fghijk")
    assert derive().names == likeness.sample(likeness.read_names(folder))
    fill(folder, "l")
    known.requests["1"] = 5
    assert derive().names == likeness.sample(likeness.read_names(folder))
    assert len(derive().requests) == 1


def test_failed_write_of_the_ledger_is_an_error(monkeypatch):
    answer(monkeypatch, 0, 1)
    ledger.write(entry := LedgerEntry("/db", "/store", "/db"))
    with pytest.raises(OSError, match="refused"):
        ledger.write(entry)


def test_last_node_is_found_behind_other_resources():
    started = (
        '<lrm_resource id="{0}"><o id="{0}_last_0" operation="start" rc-code="0"/></lrm_resource>'
    )
    nodes = "".join(
        f'<node_state uname="{node}"><lrm><lrm_resources>{"".join(map(started.format, names))}'
        "</lrm_resources></lrm></node_state>"
        for node, names in (("a", ("web", "db")), ("b", ("web",)))
    )
    assert history.last_node(fromstring(f"<cib><status>{nodes}</status></cib>"), ["db"]) == "a"


def test_copy_withdraws_only_the_reports_of_its_node(monkeypatch):
    marks = [LocalData(node, node * 2, Cause("database"), "/db", "/db/rows", 1) for node in "ab"]
    monkeypatch.setattr(history, "cib", create_cib)
    monkeypatch.setattr(history.local_data, "read", lambda _: marks)
    commands = answer(monkeypatch, 0)
    history.withdraw_reports("a", Path("/db"))
    assert [marks[0].name in " ".join(each) for each in commands] == [True]


def test_new_cluster_accepts_the_files_of_its_own_record_only(binding, store):
    fill(store / "db", "unlike-the-image")
    own = Record("/db", is_complete=True, directory=binding.directory)
    assert Continuity(binding, own, {}, (), False).find_objection() is None
    directory = create_directory(binding, create_cib())
    assert directory._is_routine(own)
    assert not directory._is_routine(replace(own, path=binding.directory, directory="/other"))


def test_mount_below_the_directory_is_refused_although_the_store_has_the_place(binding, store):
    fill(store / "db")
    table = (SimpleNamespace(point=Path(binding.directory, "logs")),)
    with pytest.raises(AgentError) as raised:
        create_directory(binding, create_cib())._require_mount_point(table)
    assert raised.value.code == messages.DIRECTORY_IS_MOUNTED.code


def test_only_a_record_that_cannot_be_saved_is_left_to_the_stop(binding):
    for store, is_saved in ((binding.store, True), (f"{binding.directory}/rows", False)):
        directory = create_directory(replace(binding, store=store), create_cib())
        assert directory._try_save(Record("/db")) is is_saved


@pytest.mark.parametrize("has_attributes", [True, False])
def test_lost_attribute_fails_a_copy_where_the_store_has_attributes(
    tmp_path, monkeypatch, has_attributes
):
    commands = answer(monkeypatch, 0)
    files.copy(tmp_path, tmp_path, has_attributes=has_attributes)
    assert any(word.startswith("--preserve=xattr") for word in commands[0]) is has_attributes


def test_disk_that_could_not_be_formatted_does_not_start(tmp_path, monkeypatch):
    (device := tmp_path / "disk").touch()
    monkeypatch.setattr(Path, "is_block_device", lambda _: True)
    answer(monkeypatch, 2, 0, 2, 1)
    disk.prepare(device)
    with pytest.raises(OSError, match="refused"):
        disk.prepare(device)


def test_disk_counts_as_released_only_once_it_is_free_or_detached(monkeypatch):
    errors = [errno.EBUSY, errno.ENXIO, errno.EIO, errno.EBUSY]

    def refuse(*_):
        raise OSError(errors.pop(0) if len(errors) > 1 else errors[0], "refused")

    with monkeypatch.context() as patch:
        patch.setattr(os, "open", refuse)
        disk.require_released(Path("/dev/x"), time.monotonic() + 60)
        with pytest.raises(OSError, match="refused"):
            disk.require_released(Path("/dev/x"), time.monotonic() + 60)
        with pytest.raises(AgentError):
            disk.require_released(Path("/dev/x"), time.monotonic())


def test_plans_query_is_answered(monkeypatch):
    monkeypatch.setattr(preview, "answer", len)
    monkeypatch.setattr("sys.argv", ["data", "preview", "1234567890"])
    assert agent.main() == 10


def test_fingerprint_sees_a_write_at_any_depth_and_follows_no_link(tmp_path):
    top, outside = tmp_path / "top", fill(tmp_path / "outside", "file")
    fill(top / "tables", "rows")
    (top / "link").symlink_to(outside)
    before = likeness.fingerprint(top)
    (fill(outside, "other") / "file").write_text("changed")
    assert likeness.fingerprint(top) == before
    assert [folder for folder, _ in likeness.search(top)] == [top, top / "tables"]
    (top / "tables/rows").write_text("committed")
    assert likeness.fingerprint(top) != before


def test_user_and_group_of_one_name_or_id_are_told_apart(monkeypatch):
    monkeypatch.setattr(owners.pwd, "getpwnam", lambda _: SimpleNamespace(pw_uid=7))
    monkeypatch.setattr(owners.grp, "getgrnam", lambda _: SimpleNamespace(gr_gid=8))
    monkeypatch.setattr(owners.pwd, "getpwuid", lambda _: SimpleNamespace(pw_name="db"))
    monkeypatch.setattr(owners.grp, "getgrgid", lambda _: SimpleNamespace(gr_name="mail"))
    assert (owners.local_id("user:db"), owners.local_id("group:db")) == (7, 8)
    assert owners._named({("user", 7), ("group", 7)}) == {"user:db": 7, "group:mail": 7}


def test_attributes_are_not_read_through_a_link(tmp_path):
    os.setxattr(fill(tmp_path / "outside"), "user.origin", b"image")
    (tmp_path / "link").symlink_to("outside")
    values = [owners._attribute(tmp_path / name, "user.origin") for name in ("outside", "link")]
    assert values == [b"image", b""]


def test_only_a_valid_query_gets_a_reply(monkeypatch):
    monkeypatch.setattr(history, "cib", create_cib)
    commands = answer(monkeypatch, 0)
    assert (preview.answer("damaged"), commands) == (1, [])
    assert preview.answer(StoreQuery("a", (), ()).format(time.time())) == 0
    assert ["--private" in each for each in commands] == [True]
