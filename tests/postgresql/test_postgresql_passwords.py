"""No password that the agent or its functions handle is kept where others can read it."""

import pytest

from muster_agent.postgresql.settings import application, passwords
from muster_common.messages.stores import postgresql_settings as messages
from postgresql_tls import PASSWORD, Served

SETTINGS = {
    "shared_preload_libraries": "pg_stat_statements",
    "pg_stat_statements.track": "all",
    "log_statement": "all",
}
PLANTED = PASSWORD.partition("'")[0]  # a statement would double the quote
# As release 0.6.0 has created it.
FORMER_FUNCTION = """CREATE OR REPLACE FUNCTION
muster.create_role(role_name name, password text DEFAULT NULL) RETURNS void LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  EXECUTE format('CREATE ROLE %I LOGIN PASSWORD %L', role_name, password);
  EXECUTE format('GRANT %I TO %I WITH ADMIN OPTION', role_name, session_user);
END $$"""


def serve(agents, monkeypatch, settings):
    served = Served(agents, monkeypatch)
    served.set_options(settings=tuple(settings.items()))
    served.start()
    agents.a.query("CREATE EXTENSION pg_stat_statements SCHEMA public")
    return served


def find_traces(served, text):
    """Return the view, the logs and the files that have a text, after a shutdown."""
    a, root = served.agents.a, served.agents.members.root
    shown = str(a.query("SELECT query FROM public.pg_stat_statements"))
    assert "CREATE EXTENSION" in shown
    served.agents.members.stop(a)
    files = (each for each in root.rglob("*") if each.is_file())
    return [each for each in files if text.encode() in each.read_bytes()] + ["view"] * (
        text in shown
    )


@pytest.mark.versions
def test_applications_password_is_in_no_view_log_or_file(agents, monkeypatch):
    served = serve(agents, monkeypatch, SETTINGS)
    assert served.admits(agents.a, "sslmode=require")
    assert not served.admits(agents.a, "sslmode=require", "another")
    assert not served.survey(agents.a, messages.PASSWORDS_EXPOSED)
    assert "SCRAM-SHA-256$" not in served.log
    assert find_traces(served, PLANTED) == []


@pytest.mark.long
@pytest.mark.versions
def test_login_works_with_any_password_that_saslprep_changes_or_rejects(agents, monkeypatch):
    served, a = Served(agents, monkeypatch), agents.a
    served.start()
    for password in (
        *(" a\\b ", "md5" + "0" * 32, "ma\u0308rz", "\u2168\ufb01", "a\u034fb", "\ufe00"),
        *("\u0627\u0031\u0628\ufe8d", "\ufe8d1", "\ufe8da\ufe8d", "\ufb01\U0001f600"),
        *("\ufb01\u0340", "\ufb01\u2c7c", "\u2135\u2168"),  # allowed only after NFKC, or before
    ):
        served.change_password(password)
        assert served.admits(a, "sslmode=require"), ascii(password)
    served.change_password(passwords.to_verifier("hashed by its owner"))
    assert served.admits(a, "sslmode=require", "hashed by its owner")


@pytest.mark.versions
@pytest.mark.parametrize("is_upgraded", [False, True])
def test_functions_for_roles_keep_no_password_even_if_they_fail(agents, monkeypatch, is_upgraded):
    served, a = serve(agents, monkeypatch, SETTINGS | {"log_statement": "ddl"}), agents.a
    if is_upgraded:
        a.query(FORMER_FUNCTION)
        application.repeat(a, agents.view())
    for call, error in (
        ("create_role('reader', '{}')", ""),
        ("create_role('reader', '{}')", "already exists"),
        ("set_password('reader', '{}')", ""),
        ("set_password('postgres', '{}')", "was not created by"),
    ):
        ran = served.psql(a, f"SELECT muster.{call.format(PLANTED)};")
        assert (bool(ran.returncode), error in ran.stderr) == (bool(error), True), ran.stderr
        assert PLANTED not in ran.stderr
    assert served.admits(a, "sslmode=require user=reader", PLANTED)
    assert "already exists" in served.log
    assert find_traces(served, PLANTED) == []


def test_password_that_was_recorded_before_is_reported_until_the_reset(agents, monkeypatch):
    served, a = serve(agents, monkeypatch, SETTINGS), agents.a
    a.query(f"ALTER ROLE app PASSWORD '{passwords.to_verifier('x')}'")
    a.query(f"ALTER ROLE shop PASSWORD '{PLANTED}'")
    assert served.survey(a, messages.PASSWORDS_EXPOSED).endswith("those of shop")
    a.query("SELECT public.pg_stat_statements_reset()")
    assert not served.survey(a, messages.PASSWORDS_EXPOSED)
