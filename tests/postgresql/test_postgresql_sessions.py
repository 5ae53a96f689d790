"""The agent's sessions work whatever users do to connections, grants and defaults."""

import pytest

from muster_agent.postgresql import primary, sessions
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import ROLE
from muster_common.process import Result

DEFAULTS = """CREATE ROLE app LOGIN;
CREATE FUNCTION public.pg_is_in_recovery() RETURNS bool LANGUAGE sql AS 'SELECT true';
REVOKE CONNECT ON DATABASE postgres FROM PUBLIC;
REVOKE ALL ON pg_stat_replication, pg_settings FROM PUBLIC;
ALTER DATABASE postgres CONNECTION LIMIT 0;
ALTER DATABASE postgres SET role = app;
ALTER ROLE ALL SET search_path = public, pg_catalog;
ALTER ROLE ALL SET statement_timeout = 1;
ALTER ROLE ALL SET default_transaction_read_only = on;
ALTER ROLE ALL SET local_preload_libraries = missing;
ALTER ROLE ALL SET session_preload_libraries = missing;
ALTER SYSTEM SET synchronous_standby_names = 'nobody';
SELECT pg_reload_conf();
"""


def assert_works(members):
    for asking in (members.a, members.b):
        assert asking.state("a").is_primary
        asking.query("SELECT pg_sleep(0.01); CREATE TABLE public.t (); DROP TABLE public.t", "a")
    assert members.a.standbys() == {}


def test_grants_and_defaults_do_not_reach_the_agent(members):
    members.a.query(DEFAULTS)
    assert_works(members)
    assert members.a.query("SELECT current_user") == [["postgres"]]


@pytest.mark.long
def test_agent_needs_neither_the_database_nor_the_role_postgres(members):
    members.a.query("\\c template1\nDROP DATABASE postgres; ALTER ROLE postgres NOLOGIN")
    assert_works(members)


@pytest.mark.long
def test_agent_gets_in_when_superusers_hold_every_connection(members):
    members.a.query("CREATE ROLE app LOGIN SUPERUSER")
    users = list(iter(lambda: members.user(members.a), None))
    try:
        assert len(users) >= 7
        assert_works(members)
    finally:
        for each in users:
            each.communicate()


@pytest.mark.long
def test_refusal_has_the_servers_error_until_the_role_is_repaired(members):
    members.a.query(f"ALTER ROLE {ROLE} NOLOGIN NOSUPERUSER; CREATE ROLE app IN ROLE {ROLE}")
    with pytest.raises(StepError, match="not permitted to log in"):
        members.b.state("a")
    members.a.query(primary.REPLICATION_ROLE)
    assert_works(members)
    assert members.a.query(f"SELECT pg_has_role('app', '{ROLE}', 'member')") == [["f"]]


@pytest.mark.parametrize(
    ("error", "attempts"),
    [
        ("timeout expired", 1),
        ("FATAL:  the database system is starting up", 1),
        (f'FATAL:  role "{ROLE}" does not exist', 1),
        ("FATAL:  sorry, too many clients already", 4),
        ('FATAL:  could not access file "missing"', 8),
    ],
)
def test_only_sessions_that_may_be_admitted_are_tried(monkeypatch, error, attempts):
    tried = []

    def refuse(argv, *_):
        tried.append(argv)
        return Result(argv, 2, "", f"psql: error: connection failed: {error}")

    monkeypatch.setattr(sessions, "run_client", refuse)
    with pytest.raises(StepError, match=error.split()[-1]):
        sessions.query("psql", ["host=b"], "SELECT", 1, walsender=False)
    assert len(tried) == attempts
