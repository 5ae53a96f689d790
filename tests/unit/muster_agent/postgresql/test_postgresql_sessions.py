"""The agent's sessions work whatever users do to connections, grants and defaults."""

import pytest

from muster_agent.postgresql import primary
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import ROLE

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
