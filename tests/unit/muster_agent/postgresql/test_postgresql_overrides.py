"""What the agent makes of the file of ALTER SYSTEM, and of the limits of a major version."""

import pytest

from muster_agent.postgresql.server import OVERRIDES, OVERRIDES_DRAFT
from muster_agent.postgresql.settings import configuration, overrides

HARMLESS = """# fsync = off
work_mem = '9MB' # fsync = off
full_page_writes = 'yes'
archive_timeout = 30
ssl_ciphers = 'HIGH'
shop.fsync = off
"""


@pytest.mark.parametrize(
    "line",
    [
        *("fsync = 'off'", "  FSYNC off", "synchronous_commit='local'", "wal_level = minimal"),
        *("synchronous_commit = remote_write", "synchronous_standby_names = ''", "ssl=off"),
        *("zero_damaged_pages = t # rescue", "archive_command = 'true'", "archive_mode = off"),
        *("primary_conninfo = 'host=a password=x", "include '/tmp/more.conf'", "hba_file = 'x'"),
        *("recovery_target_time = 'now'", "promote_trigger_file = '/tmp/go'"),
    ],
)
def test_only_the_unsafe_line_is_removed(db, line):
    (db.data / OVERRIDES).write_text(f"{HARMLESS}{line}\n")
    overrides.enforce(db.server)
    assert (db.data / OVERRIDES).read_text() == HARMLESS
    assert (db.data / OVERRIDES_DRAFT).stat().st_mode & 0o777 == 0o400


def test_full_volume_does_not_prevent_a_start(db):
    db.fail("install")
    overrides.enforce(db.server)
    assert not (db.data / OVERRIDES_DRAFT).exists()


def test_value_that_differs_from_the_specs_stays(db):
    (db.data / OVERRIDES).write_text("work_mem = '9MB'\njit = 'off'\n")
    overrides.run(db.server, {"work_mem": "4MB", "jit": "off"})
    assert (db.data / OVERRIDES).read_text() == "work_mem = '9MB'\n"


def list_settings(db, major, named=()):
    (db.data / "PG_VERSION").write_text(f"{major}\n")
    return configuration.effective(db.server, {}, named, reads_archive=False, is_primary=True)


@pytest.mark.parametrize(("major", "locks"), [(18, "64"), (19, "128")])
def test_limit_that_leaves_the_settings_returns_to_the_default_of_its_version(db, major, locks):
    name = "max_locks_per_transaction"
    assert list_settings(db, major, [name])[name] == locks


@pytest.mark.parametrize(("major", "allowed"), [(16, None), (17, "off")])
def test_agents_values_outrank_the_configuration_of_an_imported_database(db, major, allowed):
    settings = list_settings(db, major)
    assert (settings["full_page_writes"], settings["zero_damaged_pages"]) == ("on", "off")
    assert settings.get("allow_alter_system") == allowed  # an older server would not start
