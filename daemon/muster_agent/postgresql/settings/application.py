"""What the application gets beside its login: extensions, and the right to create roles.

Before PostgreSQL 16, CREATEROLE lets a role join pg_execute_server_program, and so become a
superuser. There the owner gets only functions that manage the roles which it has created.
"""

import hashlib
import json
from contextlib import suppress

from muster_agent.postgresql.pacemaker import View, report
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import Server
from muster_common import atomic_files
from muster_common.messages.stores import postgresql_settings as messages
from muster_common.postgresql.options import NO_SECRET

TOPIC = "application"
_LOCK = "SELECT pg_advisory_lock(hashtext('muster application'));"  # two jobs call this module
_DEFINER = "RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp"
_REQUIRE_OWN = """IF NOT EXISTS (
  SELECT FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.roleid
  WHERE r.rolname = role_name AND m.admin_option
  AND m.member = (SELECT oid FROM pg_roles WHERE rolname = session_user)
  AND NOT (r.rolsuper OR r.rolreplication OR r.rolcreaterole OR r.rolbypassrls)
) THEN RAISE insufficient_privilege USING
  MESSAGE = format('role %I was not created by %I', role_name, session_user);
END IF;"""
# A failure would log the password twice, with the caller's statement and with the function's, and
# send the latter to the client. These settings are still in effect when the error is logged.
_DISCREET = """SET log_min_error_statement = panic SET log_error_verbosity = terse
SET pg_stat_statements.track = none"""
_WITHOUT_CONTEXT = "EXCEPTION WHEN OTHERS THEN RAISE USING ERRCODE = SQLSTATE, MESSAGE = SQLERRM;"
_TAKING_PASSWORDS = {
    "create_role": f"""CREATE OR REPLACE FUNCTION
muster.create_role(role_name name, password text DEFAULT NULL) {_DEFINER} {_DISCREET} AS $$ BEGIN
  EXECUTE format('CREATE ROLE %I %s PASSWORD %L', role_name,
    CASE WHEN password IS NULL THEN 'NOLOGIN' ELSE 'LOGIN' END, password);
  EXECUTE format('GRANT %I TO %I WITH ADMIN OPTION', role_name, session_user);
{_WITHOUT_CONTEXT} END $$;""",
    "set_password": f"""CREATE OR REPLACE FUNCTION
muster.set_password(role_name name, password text) {_DEFINER} {_DISCREET} AS $$ BEGIN {_REQUIRE_OWN}
  EXECUTE format('ALTER ROLE %I PASSWORD %L', role_name, password);
{_WITHOUT_CONTEXT} END $$;""",
}
# They are in the database postgres: the owner cannot replace them there, and its dumps omit them.
_FUNCTIONS = f"""CREATE SCHEMA IF NOT EXISTS muster;
{" ".join(_TAKING_PASSWORDS.values())}
CREATE OR REPLACE FUNCTION muster.drop_role(role_name name)
{_DEFINER} AS $$ BEGIN {_REQUIRE_OWN}
  EXECUTE format('DROP ROLE %I', role_name);
END $$;
REVOKE ALL ON ALL FUNCTIONS IN SCHEMA muster FROM PUBLIC;"""
# A function of an earlier release keeps its grants. One that was dropped stays away.
_RENEW = """SELECT EXISTS (SELECT FROM pg_proc WHERE oid = to_regprocedure('muster.{}(name, text)')
AND NOT 'log_error_verbosity=terse' = ANY(proconfig)) AS is_outdated \\gset
\\if :is_outdated
{}
\\endif
"""
_GRANT = """SELECT format('GRANT USAGE ON SCHEMA muster TO %I', {owner}),
  format('GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA muster TO %I', {owner}) \\gexec
SELECT format('ALTER ROLE %I CREATEROLE', {owner}),
  format('ALTER ROLE %I SET createrole_self_grant = ''set, inherit''', {owner})
FROM pg_settings WHERE name = 'createrole_self_grant' \\gexec
"""
_REVOKE = """SELECT format('ALTER ROLE %I NOCREATEROLE', {owner}) \\gexec
SELECT format('REVOKE ALL ON ALL FUNCTIONS IN SCHEMA muster FROM %I', {owner})
WHERE to_regnamespace('muster') IS NOT NULL \\gexec
"""
# One transaction: a later run could not tell an interrupted creation from an administrator's role.
_OWNER = """{lock} BEGIN;
SELECT NOT EXISTS (SELECT FROM pg_roles WHERE rolname = {owner}) AS is_missing \\gset
\\if :is_missing
SELECT format('CREATE ROLE %I LOGIN CREATEDB', {owner}) \\gexec
{grant}
\\endif
COMMIT;
"""
_EXTENSION = """SELECT {target} AS target \\gset
\\connect -reuse-previous=on :target
{lock}
SET search_path = public;
CREATE EXTENSION IF NOT EXISTS "{name}" CASCADE;
"""


def create_owner(server: Server, owner: str) -> None:
    """Create a missing owner, by default with the right to create roles. Raises StepError."""
    name = _literal(owner)
    is_default = server.options.create_roles is None
    grant = f"{_FUNCTIONS}\n{_GRANT.format(owner=name)}" if is_default else ""
    server.query(_OWNER.format(lock=_LOCK, owner=name, grant=grant), timeout=60)


def provide(server: Server, view: View, owner: str, database: str) -> None:
    """Apply the options to a login that exists. A failure is reported, not raised."""
    atomic_files.replace(server.run / "owner", json.dumps([owner, database]).encode(), 0o600)
    problems = []
    try:
        renewals = "".join(_RENEW.format(*each) for each in _TAKING_PASSWORDS.items())
        server.query(f"{_LOCK}\n{renewals}", timeout=60)
        _allow_roles(server, owner)
    except StepError as failed:
        problems.append(f"create_roles: {failed}")
    escaped = database.replace("\\", "\\\\").replace("'", "\\'")
    target = _literal(f"dbname='{escaped}'")
    for name in server.options.extensions:
        try:
            server.query(_EXTENSION.format(target=target, lock=_LOCK, name=name), timeout=600)
        except StepError as failed:
            problems.append(f"{name}: {failed}")
    problem = report("current", messages.APPLICATION_FAILED, "; ".join(problems))
    with suppress(StepError):
        server.pacemaker.note(view, TOPIC, problem if problems else None)


def repeat(server: Server, view: View) -> None:
    """Apply the options to the last login, without asking Secrets Manager."""
    path = server.run / "owner"
    if server.options.secret_id == NO_SECRET:
        provide(server, view, "", "postgres")
    elif path.exists():
        provide(server, view, *json.loads(path.read_bytes()))


def _allow_roles(server: Server, owner: str) -> None:
    """Grant or revoke the right. Without the option, the owner keeps what it has."""
    given, applied = server.options.create_roles, server.run / "roles"
    if not owner or given is None:
        applied.unlink(missing_ok=True)  # an administrator may change the right from now on
        return
    change = (_REVOKE if given is False else _GRANT).format(owner=_literal(owner))
    sql = f"{_LOCK} BEGIN; {'' if given is False else _FUNCTIONS}\n{change}COMMIT;"
    digest = hashlib.sha256(sql.encode()).hexdigest()
    if not applied.exists() or applied.read_text("ascii") != digest:
        server.query(sql, timeout=60)
        applied.write_text(digest, "ascii")


def _literal(text: str) -> str:
    return "'{}'".format(text.replace("'", "''"))
