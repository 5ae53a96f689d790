"""The judges of the lab's databases notice a pause and a lost row."""

import time

import pytest

import postgresql
from muster_bench.commits import Commits


def acknowledged(folder, times):
    """Return commits at these times; the client is just writing the line of another."""
    lines = "".join(f"{number} {at}\n" for number, at in enumerate(times, 1))
    (folder / "rows").write_text(f"{lines}99 1")
    return Commits(folder / "rows", folder / "errors")


def test_pause_counts_before_and_after_its_end(tmp_path):
    now = time.time()
    ended, lasting = acknowledged(tmp_path, [now - 20, now - 19, now - 10]).pauses()
    assert (ended, lasting >= 10) == (9, True)


@pytest.mark.parametrize(("present", "lost"), [("1\n2\n3\n4", []), ("1\n3", [2]), ("", [1, 2, 3])])
def test_acknowledged_row_that_the_database_lacks_is_lost(tmp_path, monkeypatch, present, lost):
    monkeypatch.setattr(postgresql, "psql", lambda *_: present)
    assert postgresql.lost_rows(None, "node", "shop", acknowledged(tmp_path, [1, 2, 3])) == lost


def test_client_without_a_commit_proves_nothing(tmp_path):
    with pytest.raises(AssertionError, match="has committed nothing"):
        postgresql.lost_rows(None, "node", "shop", acknowledged(tmp_path, []))
