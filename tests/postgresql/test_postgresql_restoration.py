"""The installation of a committed copy, and the guards of its commit. No server runs."""

import itertools
import json
import os
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from muster_agent.postgresql.directory import replaced, storage, tablespaces
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import PRIMARY, SCORE, Member, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import copies, data_steps, restoration
from muster_agent.postgresql.restore.copies import INCOMING, RestoredCopy
from muster_agent.postgresql.restore.sandbox import Sandbox
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.server import Server
from muster_common import atomic_files

FORMER = Record("7", "aa", "a", Voters.of("bc"), timeline=1)
RESTORED = Record("7", "bb", "a", timeline=2)


class PowerCut(BaseException):
    pass


@pytest.fixture
def prepare(node, database, tmp_path, monkeypatch):
    """Return a function that gives the node old data and a complete copy, with a tablespace."""
    monkeypatch.setattr(Server, "stop", lambda *_: None)
    monkeypatch.setattr(Sandbox, "stop", lambda _: None)
    monkeypatch.setattr(atomic_files.os, "fsync", lambda _: None)
    copy, location = RestoredCopy(node, INCOMING), tmp_path / "volume/space"

    def write():
        shutil.rmtree(tmp_path / "volume", ignore_errors=True)
        for age, data, at in (("old", node.data, location), ("new", copy.server.data, None)):
            database(data, 7, age)
            (data / "PG_VERSION").write_text("15")
            (data / "pg_tblspc").mkdir()
            (data / "pg_tblspc/9").symlink_to(location)
            ((at or copy.locate(location)) / "PG_15_1" / age).mkdir(parents=True)
        storage.set_generation(node, "aa")
        plan = {"former": FORMER.dumps(), "record": RESTORED.dumps(), "replaced_timeline": 1}
        (copy.folder / "plan.json").write_text(json.dumps(plan))
        (copy.folder / "locations.json").write_text(json.dumps([str(location)]))

    return write


def read_ages(data):
    """Return which data a directory has, and which its tablespace has."""
    paths = (*data.glob("old"), *data.glob("new"), *data.glob("pg_tblspc/9/PG_15_1/*"))
    return [path.name for path in paths]


def play_cluster(monkeypatch, record, *, is_settled=True, is_in_maintenance=False, attributes=()):
    view = View("c", {"a": Member("1", True, True, dict(attributes))}, record, is_in_maintenance)
    monkeypatch.setattr(Pacemaker, "read", lambda _: view)
    monkeypatch.setattr(Pacemaker, "note", lambda *_: None)
    monkeypatch.setattr(Pacemaker, "swap", lambda *_: pytest.fail("it has written the record"))
    monkeypatch.setattr(View, "is_settled", lambda _: is_settled)


@pytest.mark.system
def test_power_cut_at_any_step_after_the_commit_ends_with_the_new_data_and_keeps_the_old(
    node, prepare, monkeypatch
):
    steps = ((tablespaces, "run"), (atomic_files, "replace"), (Path, "rename"), (shutil, "rmtree"))
    names = (node.directory / f"replaced-{number}" for number in itertools.count())
    monkeypatch.setattr(replaced, "new_path", lambda _: next(names))
    for limit in itertools.count():
        prepare()
        left = iter(range(limit))

        def count(original, left=left):
            def step(*arguments, **keywords):
                if next(left, None) is None:
                    raise PowerCut
                return original(*arguments, **keywords)

            return step

        with monkeypatch.context() as patch:
            for owner, name in steps:
                patch.setattr(owner, name, count(getattr(owner, name)))
            try:
                is_finished = restoration.complete(node, RESTORED)
            except PowerCut:
                is_finished = False
        if storage.own_system_id(node) and storage.is_usable(node, FORMER):  # the CIB was lost
            assert read_ages(node.data) == ["old", "old"]
        restoration.complete(node, RESTORED)
        [kept] = node.directory.glob("replaced-*")
        assert (read_ages(node.data), read_ages(kept)) == (["new", "new"], ["old", "old"])
        assert (storage.generation(node), replaced.generations(node)) == ("bb", {kept: "aa"})
        assert not any(node.directory.parent.glob(f"*/*{INCOMING}"))
        if is_finished:
            break
    assert limit > 10


def test_copy_that_the_record_does_not_name_is_not_installed(node, prepare):
    prepare()
    assert not restoration.complete(node, FORMER)
    assert not restoration.complete(node, replace(RESTORED, generation="cc"))
    assert read_ages(node.data) == ["old", "old"]


@pytest.mark.parametrize(
    ("record", "is_settled", "is_deleted"),
    [(FORMER, True, True), (FORMER, False, False), (RESTORED, True, False)],
)
@pytest.mark.system
def test_cleanup_spares_a_copy_that_may_be_the_database(
    node, prepare, monkeypatch, record, is_settled, is_deleted
):
    prepare()
    play_cluster(monkeypatch, record, is_settled=is_settled)
    monkeypatch.setattr(os, "umask", lambda _: None)
    assert ("error" not in data_steps.perform(node, "cleanup", {})) is is_deleted
    assert (node.directory / INCOMING).exists() is not is_deleted
    assert read_ages(node.data) == ["old", "old"]


def test_node_that_cannot_reach_the_primary_does_not_commit(node, prepare, monkeypatch):
    prepare()
    play_cluster(monkeypatch, FORMER, attributes={SCORE + "db": PRIMARY})
    with pytest.raises(StepError):
        restoration.switch_without_primary(node)


@pytest.mark.parametrize(
    ("request_text", "record", "state"),
    [
        ("bb 0", FORMER, {}),  # its command has given up
        ("cc inf", FORMER, {}),
        ("bb inf", replace(FORMER, timeline=2), {}),
        ("bb inf", replace(FORMER, primary="b"), {}),
        ("bb inf", replace(FORMER, generation="cc"), {}),
        ("bb inf", None, {}),
        ("bb inf", FORMER, {"is_settled": False}),
        ("bb inf", FORMER, {"is_in_maintenance": True}),
    ],
)
def test_outdated_request_stops_nothing(node, prepare, monkeypatch, request_text, record, state):
    prepare()
    play_cluster(monkeypatch, record, **state)
    restoration.switch_primary(node, request_text)
    assert node.markers.read_memo(Memo.RESTORE_FAILURE)
    assert read_ages(node.data) == ["old", "old"]


class SlowCib:
    """After `prompt` writes, the next `late` ones time out, and wait for `deliver`."""

    def __init__(self, monkeypatch, *, prompt, late):
        self.record, self.waiting, self.started = FORMER, [], []
        self._is_late = iter([False] * prompt + [True] * late)
        self.before_write = lambda: None
        play_cluster(monkeypatch, FORMER)
        control = {"Latest checkpoint's REDO WAL file": ""}
        for owner, name, stand_in in (
            (Pacemaker, "read", lambda _: View("c", {}, self.record)),
            (Pacemaker, "swap", lambda _, record, view, *_at: self._send(record, view.record)),
            (Server, "control", lambda _: control),
            (restoration, "_retire", lambda _: None),
            (copies, "as_postgres", lambda *_: None),
            (copies, "output", lambda _: None),
            (restoration.configuration, "write_replication", lambda *_, **__: None),
            (restoration.startup, "start", lambda x, **_: self.started.extend(read_ages(x.data))),
        ):
            monkeypatch.setattr(owner, name, stand_in)

    def deliver(self):
        while self.waiting:
            self._apply(*self.waiting.pop(0))

    def _apply(self, record, expected):
        if matches := expected == self.record:
            self.record = record
        return matches

    def _send(self, record, expected):
        if next(self._is_late, False):
            self.waiting.append((record, expected))
            raise StepError("cibadmin: timed out")
        self.before_write()
        if not self._apply(record, expected):
            raise StepError("cibadmin: No such device or address")


@pytest.fixture
def prepared(node, prepare):
    prepare()
    wal = RestoredCopy(node, INCOMING).server.data / "pg_wal"
    (wal / "archive_status").mkdir(parents=True)
    (wal / "00000002.history").touch()
    return node


@pytest.mark.parametrize(("overtakes", "age"), [(True, "new"), (False, "old")])
@pytest.mark.system
def test_server_starts_on_the_data_that_the_record_names_after_a_late_commit(
    prepared, monkeypatch, overtakes, age
):
    cib = SlowCib(monkeypatch, prompt=1, late=1)
    if overtakes:
        cib.before_write = cib.deliver
    restoration.switch_primary(prepared, "bb inf")
    cib.deliver()
    assert (cib.started, cib.record.generation) == ([age, age], storage.generation(prepared))


@pytest.mark.system
def test_nothing_starts_or_is_deleted_while_a_commit_may_arrive(prepared, monkeypatch):
    cib = SlowCib(monkeypatch, prompt=1, late=9)
    restoration.switch_primary(prepared, "bb inf")
    with pytest.raises(StepError):
        data_steps.clean_up(prepared)
    cib.deliver()
    assert restoration.complete(prepared, cib.record)
    assert (cib.started, read_ages(prepared.data)) == ([], ["new", "new"])


@pytest.mark.system
def test_commit_does_not_overwrite_a_promotion(prepared, monkeypatch):
    cib, promoted = SlowCib(monkeypatch, prompt=1, late=0), replace(FORMER, primary="b", timeline=2)
    cib.before_write = lambda: setattr(cib, "record", promoted)
    with pytest.raises(StepError):
        restoration.switch_without_primary(prepared)
    assert cib.record == promoted
