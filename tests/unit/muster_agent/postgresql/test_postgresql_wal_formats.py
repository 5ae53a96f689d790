"""The reader of WAL tells the major versions' formats apart, and guesses at none."""

import struct

import pytest

from muster_agent.postgresql.archive import archiving
from muster_agent.postgresql.replication.wal_records import (
    InvalidWalError,
    UnknownWalError,
    read_boundaries,
)
from muster_common.messages.stores import postgresql as messages
from played_database import write_segment

PAGE = 8192
V18, V19, LATER = 0xD118, 0xD122, 0xD123


def build_commit(previous):
    return struct.pack("=IIQBB6xBBq6x", 34, 9, previous, 0, 1, 255, 8, 0)


def read_commits_around_a_cut_record(magic, flags, second_magic=None):
    """The second page has these flags, and a commit where the first page's record would go on."""
    first = struct.pack("=H6xQ20xI", magic, 0, PAGE) + build_commit(0)
    first += struct.pack("=IIQBB6x", 2 * PAGE, 9, 40, 0, 10)
    second = struct.pack("=HH4xQ8x", second_magic or magic, flags, PAGE) + build_commit(40)
    second += struct.pack("=IIQBB6x", 24, 0, PAGE + 24, 0x40, 0)
    segment = first.ljust(PAGE, b"\0") + second.ljust(PAGE, b"\0")
    return [each.start for each in read_boundaries({0: segment}.get, 0, 2 * PAGE)]


@pytest.mark.parametrize(("magic", "flag", "other"), [(0xD106, 8, 4), (V18, 8, 4), (V19, 4, 8)])
def test_only_the_versions_own_flag_overwrites_a_cut_record(magic, flag, other):
    assert read_commits_around_a_cut_record(magic, flag) == [40, PAGE + 24]
    with pytest.raises(InvalidWalError):
        read_commits_around_a_cut_record(magic, other)


def test_unknown_format_differs_from_a_damaged_page():
    with pytest.raises(UnknownWalError, match="13 to 19"):
        read_commits_around_a_cut_record(LATER, 4)
    with pytest.raises(InvalidWalError):
        read_commits_around_a_cut_record(V19, 4, LATER)


def test_unknown_format_is_no_defect_that_can_be_accepted(db, monkeypatch):
    monkeypatch.setattr("played_database.write_segment", lambda *x: write_segment(*x, LATER))
    refusal = db.prepare(time=db.server.runtime.wall(), accepts_defects=True)
    assert "upgrade muster" in refusal["error"]
    assert "generation" in db.prepare()  # the end of a backup needs no search


def test_running_database_of_an_unknown_version_is_reported_and_still_backed_up(db):
    (db.data / "PG_VERSION").write_text("20\n")
    db.repository.backups[0]["timestamp"]["stop"] = 0
    report = archiving.maintain(db.server, db.server.pacemaker.read())
    assert report.startswith(f"current;{messages.VERSION_UNKNOWN.code};")
    assert db.repository.list_calls("backup")
