"""Settings, roles and extensions on a real server, which listens on a Unix socket only."""

import json
from dataclasses import asdict, replace

import pytest

import postgresql_servers
from muster_agent.postgresql import primary
from muster_agent.postgresql.__main__ import usable_options
from muster_agent.postgresql.pacemaker import Member, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import ROLE
from muster_agent.postgresql.settings import (
    application,
    configuration,
    preview,
    secret,
    startup,
    trial,
)
from muster_agent.postgresql.settings.rollout import Stage
from muster_agent.postgresql.settings.tuning import Tuning
from muster_common.host.paths import Paths
from muster_helper.migration import postgresql as migration


@pytest.fixture(scope="module")
def members(major):
    with pytest.MonkeyPatch.context() as patch, postgresql_servers.members(patch, major) as made:
        patch.setattr(trial, "SCRATCH", made.root)
        patch.setattr(configuration, "SOCKETS", made.root)
        patch.setattr(configuration, "AUTHKEY", made.a.data / "PG_VERSION")
        patch.setitem(configuration.DEFAULTS, "listen_addresses", "")
        configuration.write_certificates(made.a)
        configuration.write_replication(made.a)
        yield made


def having(server, **options):
    settings = tuple(options.pop("settings", {}).items())
    return replace(server, options=replace(server.options, settings=settings, **options))


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("shared_bufers", "256MB"),
        ("random_page_cost", "cheap"),
        ("shared_preload_libraries", "pg_stat_statements,missing"),
        ("session_preload_libraries", "missing"),
        ("shared_buffers", "4TB"),
        ("ssl_dh_params_file", "/nowhere/dh.pem"),
        ("ssl_ciphers", "none-such"),
        ("listen_addresses", "localhost"),
    ],
)
def test_trial_names_the_setting_and_leaves_nothing_behind(members, name, value):
    wanted = having(members.a, settings={"work_mem": "8MB", name: value})
    result = preview.preview(wanted, members.a.options)
    assert result["refused"].startswith(f"{name}: ")
    assert not [*members.root.glob("*trial*")]


@pytest.mark.long
@pytest.mark.versions("13")  # it does not tell how much memory it needs
def test_huge_pages_must_be_reserved(members, monkeypatch, tmp_path):
    (tmp_path / "meminfo").write_text(
        "MemTotal: 800000 kB\nMemAvailable: 400000 kB\nHugePages_Total: 8\nHugepagesize: 2048 kB\n"
    )
    monkeypatch.setattr(trial, "MEMORY", tmp_path / "meminfo")
    wanted = having(members.a, settings={"huge_pages": "on"})
    assert preview.preview(wanted, members.a.options)["refused"].startswith("huge_pages: ")


def test_preview_tells_reload_from_restart(members):
    settings = {"work_mem": "8MB", "shared_buffers": "2048kB", "max_locks_per_transaction": "32"}
    result = preview.preview(having(members.a, settings=settings), members.a.options)
    expected = {"reload": ["work_mem"], "restart": ["max_locks_per_transaction"], "lowers": True}
    assert expected.items() <= result.items()  # it already runs with 2 MB of buffers
    missing = preview.preview(having(members.a, extensions=("none_such",)), members.a.options)
    assert missing["refused"].startswith("none_such: ")


@pytest.mark.versions("18")  # CREATEROLE grants less
def test_owner_manages_its_own_roles_and_gets_extensions(members, monkeypatch):
    notes = []
    monkeypatch.setattr(Pacemaker, "note", lambda _, _view, _topic, value: notes.append(value))
    server, database = having(members.a, extensions=("pg_buffercache",)), "it's a=b"
    server.query(f'CREATE ROLE app LOGIN CREATEDB; CREATE DATABASE "{database}" OWNER app')

    def as_app(sql, dbname="postgres"):
        target = f"host={members.root} port={server.options.port} user=app dbname='{dbname}'"
        commands = ("-c", "SET synchronous_commit = local", "-c", sql)
        return members.run(server.program("psql"), "-XAtq", target, *commands).strip()

    application.create_owner(server, "app")
    application.provide(server, View("c", {}, None), "app", database)
    assert as_app("SELECT to_regclass('public.pg_buffercache')", r"it\'s a=b") == "pg_buffercache"
    with pytest.raises(StepError):
        as_app("SELECT muster.create_role('reader', 'secret')")
    application.provide(having(server, create_roles=True), View("c", {}, None), "app", database)
    assert notes == [None, None]
    as_app("SELECT muster.create_role('reader', 'secret'), muster.create_role('Group')")
    as_app("""GRANT "Group" TO reader; SELECT muster.set_password('reader', 'it''s')""")
    for forbidden in (
        "GRANT pg_execute_server_program TO app",
        f"GRANT {ROLE} TO app",
        f"ALTER ROLE {ROLE} PASSWORD 'x'",
        f"SELECT muster.set_password('{ROLE}', 'x')",
        "SELECT muster.drop_role('postgres')",
    ):
        with pytest.raises(StepError, match=r"must (have|be)|permission denied|not created by"):
            as_app(forbidden)
    as_app("SELECT muster.drop_role('reader')")
    assert not server.query("SELECT 1 FROM pg_roles WHERE rolname = 'reader'")
    application.provide(having(server, create_roles=False), View("c", {}, None), "app", database)
    with pytest.raises(StepError, match="permission denied"):
        as_app("SELECT muster.create_role('reader')")


def may_create_roles(server, owner):
    """By the attribute, or by the function."""
    [[answer]] = server.query(f"""SELECT rolcreaterole OR coalesce(has_function_privilege(oid,
        to_regprocedure('muster.create_role(name, text)'), 'EXECUTE'), false)
        FROM pg_roles WHERE rolname = '{owner}'""")
    return answer == "t"


def log_in(server, monkeypatch, owner, create_roles=None):
    monkeypatch.setattr(Pacemaker, "note", lambda *_: None)
    monkeypatch.setattr(secret, "read", lambda _: {"username": owner, "dbname": "postgres"})
    monkeypatch.setattr(secret, "update", lambda *_: None)
    server = having(server, create_roles=create_roles)
    primary.provide_login(server, View("c", {}, None), Record("7", "aa"))
    return may_create_roles(server, owner)


@pytest.mark.parametrize("option", [None, False, True])
@pytest.mark.parametrize("exists", [False, True])
def test_by_default_only_a_new_owner_gets_the_right(members, monkeypatch, exists, option):
    owner = f"Owner {exists} {option}"
    if exists:
        members.a.query(f'CREATE ROLE "{owner}"')
    expected = not exists if option is None else option
    assert log_in(members.a, monkeypatch, owner, option) == expected


def test_without_the_option_the_owner_keeps_what_it_has(members, monkeypatch):
    options = (None, None, False, None, True, None)
    rights = [log_in(members.a, monkeypatch, "keeper", each) for each in options]
    assert rights == [True, True, False, False, True, True]
    members.a.query("""ALTER ROLE keeper NOCREATEROLE;
        REVOKE ALL ON ALL FUNCTIONS IN SCHEMA muster FROM keeper""")
    assert [log_in(members.a, monkeypatch, "keeper", x) for x in (None, True)] == [False, True]


def test_interrupted_creation_leaves_no_owner_without_the_right(members, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(application, "_GRANT", "SELECT pg_terminate_backend(pg_backend_pid());")
        with pytest.raises(StepError, match="terminating"):
            log_in(members.a, patch, "late")
    assert log_in(members.a, monkeypatch, "late")


@pytest.mark.long
def test_server_comes_up_with_its_former_settings(members):
    server, good = members.a, {"work_mem": "5MB"}
    server.stop(60)
    startup.remember(server, good=good)
    # The first fails the trial. The second fails only beside the real data.
    for name, value in (("shared_preload_libraries", "missing"), ("max_replication_slots", "0")):
        wanted = having(server, settings={"work_mem": "9MB", name: value})
        startup.start(wanted, reads_archive=False, as_primary=True)
        assert server.query("SHOW work_mem") == [["5MB"]]
        assert name in startup.refusal(wanted).names
        server.query(f"SELECT pg_create_physical_replication_slot('{name}')")
        server.stop(60)


def test_invalid_option_gives_way_to_the_last_valid_one(tmp_path):
    given = {"directory": str(tmp_path), "settings": "work_mem", "clients": "office"}
    assert usable_options(given, "db")[2]  # it must not admit all clients instead
    startup.Memory({"settings": "work_mem=5MB", "clients": "10.0.0.0/8"}).save(tmp_path)
    options, invalid, is_guessed = usable_options(given, "db")
    assert (options.settings, options.clients) == ((("work_mem", "5MB"),), ("10.0.0.0/8",))
    assert (invalid.option, is_guessed) == ("clients", False)


def test_memory_with_an_unknown_field_loads_whole(tmp_path):
    known = {"options": {"port": "5433"}, "good": {"work_mem": "5MB"}, "fingerprint": "ab"}
    known |= {"has_changed": True, "limits": ["max_connections"]}
    (tmp_path / startup.MEMORY).write_text(json.dumps(known | {"edition": 4}))
    assert asdict(startup.Memory.load(tmp_path)) == known


@pytest.mark.long
def test_upgrade_restarts_nothing_and_the_next_change_does(members, monkeypatch):
    server, stages, turns = having(members.a, settings={"max_connections": "6"}), [], []
    server.stop(60)
    startup.start(having(server), reads_archive=False)
    server.query("SELECT pg_promote()", timeout=120)
    for path in (server.run / "started.json", server.directory / startup.MEMORY):
        path.unlink()  # as 0.3.0 leaves a primary that runs with more than its settings say
    (server.run / "promoted").touch()
    monkeypatch.setattr(migration, "RUN_ROOT", str(server.run.parent))
    migration.migrate(Paths())
    view = View("c", {"a": Member("1", True, True, {})}, members.record)
    monkeypatch.setattr(Pacemaker, "read", lambda _: view)
    monkeypatch.setattr(Pacemaker, "note", lambda *_: None)
    monkeypatch.setattr(Pacemaker, "publish", lambda _, _name, value: stages.append(value))
    monkeypatch.setattr(application, "repeat", lambda *_: None)
    monkeypatch.setattr(
        Tuning, "_take_turn", lambda *given, lowers: turns.append((given[3], lowers))
    )
    Tuning(server, {}).run()
    assert (stages[-1].split()[1], turns) == (Stage.DIFFERS, [])
    with (server.data / "postgresql.auto.conf").open("a") as file:
        file.write("max_files_per_process = 999\n")  # not the agent's to restart for
    Tuning(having(server, settings={"max_connections": "7", "work_mem": "6MB"}), {}).run()
    assert turns == [("max_connections", True)]
    assert server.query("SHOW work_mem") == [["6MB"]]
