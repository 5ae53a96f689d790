"""Tells a new database from rotation and compaction, by what a member sees in a real directory."""

import os
import time

import pytest

from muster.drill import continuity
from muster_common.pacemaker.file_usage import FileUsage
from muster_supervisor import drill_files

A, B = ("ip-10-0-0-11", "5f" * 16), ("ip-10-0-1-11", "c3" * 16)
TICK = 0.012  # seconds; the kernel stamps files with a coarse clock


class Service:
    """A service in one directory, which moves from node A to B."""

    def __init__(self, root):
        self.root, self.started = root, 0.0

    def write(self, *names):
        for name in names:
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            with (self.root / name).open("a") as file:
                file.write("record\n")

    def look(self, node, names, earlier=()):
        opened = {str(self.root / name) for name in names}
        usage = drill_files.describe(opened, [str(self.root)], tuple(earlier), self.started)
        return FileUsage.parse(usage._replace(identities=node).format(), node[0])

    def move(self, old, new, at_start=lambda: None):
        """Return the paths of the fork. Both nodes write the files that they have open."""
        self.write(*old)
        self.before = self.look(A, old)
        time.sleep(TICK)
        self.write(*old)  # at the stop
        self.started = time.time()
        time.sleep(TICK)
        at_start()
        self.write(*new)
        self.after = self.look(B, new, self.before.files)
        fork = continuity.find_fork(self.before, self.after, [str(self.root)])
        return fork and tuple(str(path.relative_to(self.root)) for path in fork)

    @property
    def is_continued(self):
        return continuity.is_continued(self.before, self.after)


@pytest.fixture
def service(tmp_path):
    return Service(tmp_path)


def database(folder):
    return [f"{folder}/{name}" for name in ("meta.dets", "quorum/00000001.wal", "store/0.rdq")]


@pytest.mark.parametrize("has_run_there", [False, True])
@pytest.mark.parametrize(
    "names",
    [
        (f"mnesia/rabbit@{A[0]}", f"mnesia/rabbit@{B[0]}"),
        (f"{A[0]}.ec2.internal", f"{B[0]}.ec2.internal"),
        (A[1], B[1]),
        ("node_10.0.0.11_7000", "node_10.0.1.11_7000"),
        ("i-00000000000000001", "i-00000000000000002"),
    ],
)
def test_a_database_that_is_named_after_the_node_is_a_fork(service, names, has_run_there):
    if has_run_there:
        service.write(*database(names[1]))
    assert service.move(database(names[0]), database(names[1])) == names


def test_a_single_file_that_is_named_after_the_node_is_a_fork(service):
    assert service.move([f"{A[0]}.db"], [f"{B[0]}.db"]) == (f"{A[0]}.db", f"{B[0]}.db")


def test_a_shared_file_does_not_hide_a_directory_of_each_node(service):
    assert service.move(["users", *database(A[0])], ["users", *database(B[0])]) == (A[0], B[0])


def test_a_new_database_under_any_other_name_is_a_fork(service):
    names = ("rabbit@3f2a9c1b4d5e", "rabbit@b81d07e6a2c4")  # a container's random host name
    assert service.move(*map(database, names)) == names


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (["wal/00000001"], ["wal/00000002"]),
        (["wal/0000009F"], ["wal/000000A0"]),
        (["01HV3Q8ZK7.seg"], ["01HV3R2MXA.seg"]),
        (["2026-12-31/events"], ["2027-01-01/events"]),
        (["shard/9f/wal"], ["shard/a0/wal"]),
        (["builds/99/output"], ["builds/100/output"]),
        (["objects/3fa/91c2e"], ["objects/b07/d41d8"]),
        (["data"], ["data.d/data"]),
        (["data"], []),
        ([], ["data"]),
    ],
)
def test_the_next_segment_is_no_fork_and_no_proof(service, old, new):
    assert (service.move(old, new), service.is_continued) == (None, False)


def test_a_log_of_changes_with_the_hosts_name_beside_the_database_is_no_fork(service):
    old, new = (["ibdata1", f"{node[0]}-bin.000001"] for node in (A, B))
    assert (service.move(old, new), service.is_continued) == (None, True)


def test_another_database_that_was_there_before_is_no_fork(service):
    service.write("globex/app.db")
    assert service.move(["acme/app.db"], ["globex/app.db"]) is None


@pytest.mark.parametrize("names", [("blue", "green"), (A[0], B[0])])
@pytest.mark.parametrize(
    "take_over",
    [
        lambda old, _: (old / "data").unlink(),
        lambda old, _: os.utime(old / "data", (time.time(), 0)),  # it was read
        lambda old, _: (old / "data").write_text("sealed"),
        lambda old, new: old.rename(new),
    ],
)
def test_a_compaction_or_import_into_another_directory_is_no_fork(service, names, take_over):
    old, new = ([f"{name}/data"] for name in names)
    folders = [service.root / name for name in names]
    assert service.move(old, new, lambda: take_over(*folders)) is None


def test_a_file_that_was_replaced_by_a_rename_is_no_fork_and_no_proof(service):
    def snapshot():
        service.write("next")
        (service.root / "next").rename(service.root / "dump")

    assert (service.move(["dump"], ["dump"], snapshot), service.is_continued) == (None, False)


def test_without_times_of_creation_only_the_nodes_name_shows_a_fork(service, monkeypatch):
    monkeypatch.setattr(drill_files, "_read_creation", lambda _: 0.0)  # as on NFS
    assert service.move(database("blue"), database("green")) is None
    assert service.move(database(A[0]), database(B[0])) == (A[0], B[0])
    assert (service.move(["data"], ["data"]), service.is_continued) == (None, True)


def test_the_reply_stays_short_with_many_files_of_any_name(service):
    names = ["ibdata1", 'a "$b" %c\n\udcff', *(f"app/table-{n}.ibd" for n in range(500))]
    assert (service.move(names, names), service.is_continued) == (None, True)
    assert {str(service.root / name) for name in names[:2]} < service.after.files.keys()
    assert len(service.after.format()) < 4096
