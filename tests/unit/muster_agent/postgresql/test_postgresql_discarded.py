"""A rewind is reported only if a client may have been told of a commit that it discards."""

import pytest

from muster_agent.postgresql.replication import discarded
from muster_agent.postgresql.server import OVERRIDES
from muster_agent.postgresql.settings import asynchronous, overrides

DEFAULTS, ROLE = "pg_db_role_setting", [["ROLE app", "true"]]


@pytest.fixture
def rewind(db, monkeypatch):
    """Return a function that discards so many commits, and returns the report."""

    def discard(commits=3):
        monkeypatch.setattr(discarded, "_list_commits", lambda *_: [1e9] * commits)
        (aside := db.server.directory / "replaced-1").mkdir()
        discarded.note(db.server, db.record, aside)
        return discarded.describe(db.server) or ""

    return discard


def test_commits_that_were_waiting_for_a_standby_are_only_logged(rewind, monkeypatch):
    logged = []
    monkeypatch.setattr(discarded, "log", logged.append)
    assert rewind(100) == ""
    assert "the rewind discards commits: at least 100, from 2001" in logged[0]


def test_more_commits_than_sessions_cannot_all_have_waited(rewind):
    assert "at least 101, " in rewind(101)


def test_asynchronous_default_that_the_new_primary_has_is_a_reason(db, rewind):
    db.answers[DEFAULTS] = ROLE
    assert "at least 3, " in rewind()


@pytest.mark.parametrize("has_sessions", [True, False])
def test_default_that_was_reset_counts_while_it_had_sessions(db, rewind, has_sessions):
    db.answers[DEFAULTS] = ROLE
    assert asynchronous.describe(db.server)
    db.answers |= {DEFAULTS: [], "backend_start <": [["1"]] * has_sessions}
    asynchronous.describe(db.server)
    db.server.markers.mark_stopped()  # as in a reboot
    assert bool(rewind()) == has_sessions


@pytest.mark.parametrize("is_removed", [True, False])
@pytest.mark.parametrize(
    ("line", "is_reason"),
    [
        ("primary_conninfo = 'host=a'", True),
        ("synchronous_standby_names = ''", True),
        ("synchronous_commit = off", True),
        ("synchronous_commit = on", False),
        ("full_page_writes = off", False),
    ],
)
def test_override_counts_if_it_lets_commits_pass(db, rewind, line, is_reason, is_removed):
    (db.data / OVERRIDES).write_text(f"{line}\n")
    if is_removed:
        overrides.enforce(db.server)
    assert bool(rewind()) == is_reason


def test_commits_are_reported_if_the_reasons_cannot_be_checked(db, rewind):
    db.refused.add(DEFAULTS)
    assert "at least 3, " in rewind()
