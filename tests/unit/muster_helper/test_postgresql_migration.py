"""The state of a PostgreSQL server that has run through several upgrades."""

import pytest

from muster_agent.postgresql import server
from muster_agent.postgresql.modes import Mode
from muster_agent.postgresql.settings import startup
from muster_common import atomic_files
from muster_common.host.paths import Paths
from muster_common.postgresql.options import RUN_ROOT, Options
from muster_helper.migration import __main__ as migration
from muster_helper.migration.postgresql import migrate

CONFIGURATION = "max_connections = '100'\napplication_name = 'it''s'\n"
SETTINGS = {"max_connections": "100", "application_name": "it's"}


@pytest.fixture
def paths(tmp_path):
    return Paths(tmp_path)


@pytest.fixture
def db(paths, monkeypatch):
    monkeypatch.setattr(server, "RUN_ROOT", paths.below(RUN_ROOT))
    made = server.Server("db", "a", Options(str(paths.root)))
    made.run.mkdir(parents=True)
    (made.run / "postgresql.conf").write_text(CONFIGURATION)
    return made


def read_files(db):
    return {each.name: (each.read_text(), each.stat().st_mtime_ns) for each in db.run.iterdir()}


def test_node_without_a_database_gets_no_file(paths):
    assert migrate in migration.STEPS
    migrate(paths)
    assert not [*paths.root.iterdir()]


@pytest.mark.parametrize("is_primary", [False, True])
def test_only_the_primary_may_archive(db, paths, is_primary):
    if is_primary:
        db.markers.mark_promoted()
    migrate(paths)
    assert (db.run / "elected").exists() == is_primary
    db.markers.mark_demoted()  # it archives its last segments
    assert ((db.run / "elected").exists(), db.markers.read_mode()) == (is_primary, Mode.JOINING)


def test_second_run_keeps_the_settings_of_the_start(db, paths):
    db.markers.mark_promoted()
    migrate(paths)
    (db.run / "postgresql.conf").write_text("max_connections = '50'\n")
    before = read_files(db)
    migrate(paths)
    assert (startup.started_with(db), read_files(db)) == (SETTINGS, before)


def test_start_during_the_migration_wins(db, paths, monkeypatch):
    def start_first(path, *arguments, create=atomic_files.create):
        path.write_text('{"max_connections": "50"}')
        create(path, *arguments)

    monkeypatch.setattr(atomic_files, "create", start_first)
    migrate(paths)
    assert startup.started_with(db) == {"max_connections": "50"}


def test_interrupted_run_is_completed_by_the_next(db, paths, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(atomic_files.os, "link", interrupt)
        with pytest.raises(KeyboardInterrupt):
            migrate(paths)
    assert not (db.run / "started.json").exists()
    migrate(paths)
    assert startup.started_with(db) == SETTINGS
