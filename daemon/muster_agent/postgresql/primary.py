"""The background jobs of the promoted instance. They may block; its monitor must not."""

import hashlib
import math
import secrets
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from muster_agent.postgresql import rules, scores
from muster_agent.postgresql.archive import archiving
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import inquiry, record_quorum, refusal
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import REPLICA, SCORE, Pacemaker, View, report
from muster_agent.postgresql.programs import USER, StepError, log
from muster_agent.postgresql.replication import voting
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.server import ROLE, Server
from muster_agent.postgresql.settings import application, configuration, passwords, secret
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import secret_name

_RELOAD = 1.0  # seconds for every server process to read a changed setting
_BLOCKED = 10.0  # seconds without a standby after which blocked commits are reported
_RESUMED = 8.0  # seconds with a standby after which that report ends
_OFFER_PAUSE = 120.0  # seconds between two switchovers, in case the successor cannot be promoted
# As a superuser it needs no grant, gets a reserved connection, and is out of CREATEROLE's reach.
REPLICATION_ROLE = f"""SELECT 'CREATE ROLE {ROLE}' WHERE to_regrole('{ROLE}') IS NULL \\gexec
SELECT format('REVOKE {ROLE} FROM %s CASCADE', member::regrole) FROM pg_auth_members
WHERE roleid = '{ROLE}'::regrole \\gexec
SELECT 'ALTER ROLE {ROLE} SUPERUSER LOGIN REPLICATION CONNECTION LIMIT -1' FROM pg_roles
WHERE rolname = '{ROLE}'
AND NOT (rolsuper AND rolcanlogin AND rolreplication AND rolconnlimit = -1) \\gexec
"""  # noqa: S608 - a constant
# Not SHOW: the agent's sessions have a value of their own.
_ASYNCHRONOUS = """SELECT 1 FROM (SELECT unnest(setconfig) FROM pg_db_role_setting
UNION ALL SELECT name || '=' || setting FROM pg_file_settings) AS defaults (line)
WHERE line ~* '^synchronous_commit=(local|off|false|no|0)$'"""
# Even a verifier lets its reader guess the password offline.
_UNTRACKED = """SET track_activities = off; SET pg_stat_statements.track = none;
SET log_min_duration_sample = -1; SET log_transaction_sample_rate = 0;
"""
_AUTHORITY = "ca_certificate"  # a key of the secret
# Keep this text, although the role exists by then: a running primary has stored its digest, and
# would take another for an edit of the secret, and overwrite a password that was set in SQL.
_LOGIN = """SET synchronous_commit = local; SET standard_conforming_strings = on;
SET log_statement = none; SET log_min_error_statement = panic; SET log_min_duration_statement = -1;
\\set VERBOSITY terse
SELECT format('CREATE ROLE %I LOGIN CREATEDB', {username})
WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = {username}) \\gexec
SELECT format('ALTER ROLE %I PASSWORD %L', {username}, {password}) \\gexec
SELECT format('CREATE DATABASE %I OWNER %I', {dbname}, {username})
WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = {dbname}) \\gexec
"""


def update_voters(server: Server) -> bool:
    """Make the connected standbys the voters. Return True if nothing is left to do."""
    pacemaker = server.pacemaker
    view = pacemaker.read()
    refusal.end_if_deposed(server, view)
    if not view.is_settled():
        return False
    record = _own_record(server, pacemaker, view)
    if (archived := int(server.markers.read_memo(Memo.ARCHIVED) or 0)) > record.last_timeline:
        record = _write(pacemaker, record, replace(record, archived=archived))
    standbys = voting.standbys(server, view)
    try:
        server.query(REPLICATION_ROLE)
    except StepError as failed:  # the voters must change all the same
        log(f"{server.resource}: cannot restore the role {ROLE}: {failed}")
    wanted = rules.wanted_voters(record, standbys, server.options.min_copies)
    problem = server.markers.read_memo(Memo.PROBLEM)
    if voting.is_overridden(server):  # nobody knows any more which standby has a commit
        wanted, problem = Voters((), 0), report("waiting", messages.SETTING_OVERRIDDEN)
    elif server.markers.read_memo(Memo.UNREPLICATED):
        record = _raise_floor(server, record)
    try:
        if record.is_new and wanted.names:  # the secret must know of the database before any commit
            provide_login(server, view, record)
    except (secret.SecretError, StepError) as failed:
        pacemaker.publish(REPLICA, report("waiting", messages.SECRET_FAILED, failed))
        return False
    record = _change_voters(server, record, wanted)
    lags = {name: each.lag for name, each in standbys.items() if name in wanted.names}
    # One that admits no session is the last choice: it cannot catch up with another standby.
    lags |= {name: math.inf for name in lags if inquiry.is_closed(pacemaker, view, name)}
    # One that is catching up acknowledges nothing, and may be turned away a moment later.
    streaming = {name for name, each in standbys.items() if each.state == "streaming"}
    ready = {
        name for name in streaming & {*record.voters.names} if lags.get(name, math.inf) < math.inf
    }
    _rate(server, view, record, lags, ready)
    is_blocked = len(streaming & set(wanted.names)) < wanted.acks
    if is_reported := _has_lasted(server, is_blocked=is_blocked) and not record.is_new:
        problem = report("waiting", messages.COMMITS_BLOCKED)
    if pacemaker.attribute(view, server.node, REPLICA) != (problem or None):
        pacemaker.publish(REPLICA, problem or None)
    return record.voters == wanted and not is_blocked and not is_reported


def _rate(
    server: Server, view: View, record: Record, lags: Mapping[str, float], ready: Collection[str]
) -> None:
    """Set the scores. If its stop is pending, the primary gives way to a `ready` voter."""
    pacemaker, stopping = server.pacemaker, scores.list_stopping(view)
    successors = set(ready) - stopping
    if server.node not in stopping or not successors or record.is_new:
        scores.rate_members(pacemaker, view, record, lags)
        return
    scores.rate_standbys(pacemaker, view, record, lags)  # first: the prediction needs them
    if pacemaker.attribute(view, server.node, SCORE) == scores.LAST_PRIMARY:
        return
    fitness = scores.Fitness.OFFERING if _may_offer(server, successors) else scores.Fitness.LEADING
    scores.rate_self(pacemaker, fitness, view)


def _may_offer(server: Server, successors: Collection[str]) -> bool:
    """Return True if Pacemaker would promote one of these, and leave nothing stopped."""
    now, last = server.runtime.monotonic(), server.markers.read_memo(Memo.OFFERED)
    if last and now < float(last) + _OFFER_PAUSE:
        return False
    try:
        if (successor := server.pacemaker.predict_successor()) not in successors:
            return False
    except StepError as failed:
        log(f"{server.resource}: cannot predict a switchover: {failed}")
        return False
    log(f"{server.resource}: EC2 is stopping this node, so {successor} may take over")
    server.markers.write_memo(Memo.OFFERED, str(now))
    return True


def _raise_floor(server: Server, record: Record) -> Record:
    """Let no standby be promoted without the commits that an override has let pass."""
    server.runtime.sleep(_RELOAD)
    record = _write(server.pacemaker, record, replace(record, floor=server.state().replayed))
    server.markers.write_memo(Memo.UNREPLICATED, "")
    return record


def _has_lasted(server: Server, *, is_blocked: bool) -> bool:
    """Return True from `_BLOCKED` seconds after commits began to wait, until they have resumed."""
    markers, now = server.markers, server.runtime.monotonic()
    first, last = map(float, markers.read_memo(Memo.BLOCKED).split() or (now, now))
    if is_blocked:
        markers.write_memo(Memo.BLOCKED, f"{first} {now}")
        return now > first + _BLOCKED
    if last > first + _BLOCKED and now < last + _RESUMED:
        return True
    markers.write_memo(Memo.BLOCKED, "")
    return False


def _own_record(server: Server, pacemaker: Pacemaker, view: View) -> Record:
    """Return the record; rebuild one that was edited or emptied."""
    record, generation = view.record, storage.generation(server)
    if record is not None and record.primary == server.node and storage.is_usable(server, record):
        return record
    state = server.state()
    record = Record(state.system_id, generation, server.node, Voters((), 0), state.replayed)
    record = replace(record, timeline=state.replayed.timeline)
    return _write(pacemaker, view.record, record)


def _write(pacemaker: Pacemaker, old: Record | None, record: Record) -> Record:
    pacemaker.amend(record, old)
    return record


def _change_voters(server: Server, record: Record, wanted: Voters) -> Record:
    """Widen the record, change the setting, then narrow the record. Any step may be the last."""
    pacemaker = server.pacemaker
    is_fenceable = server.options.min_copies > 1 and not server.query(_ASYNCHRONOUS)
    if (wide := replace(rules.widened(record, wanted), is_fenceable=is_fenceable)) != record:
        record = _write(pacemaker, record, wide)
    # Checked after the write: a partition that lacks it could promote by the former record.
    if (view := record_quorum.await_copies(server, record)) is None or not view.is_settled():
        refusal.end_if_deposed(server, pacemaker.read())
        return record
    refusal.end_if_deposed(server, view)
    if voting.has_returned(server, view, record, wanted):  # a rollout may count on it already
        return record
    if configuration.write_replication(server, voters=wanted):
        log(f"{server.resource}: commits wait for {wanted.setting or 'no standby'}")
    if record.voters == wanted:
        return record
    server.runtime.sleep(_RELOAD)
    if not voting.is_in_effect(server, wanted):
        return record
    floor = server.state().replayed
    for _ in range(20):
        standbys = voting.standbys(server, view)
        reached = [
            name
            for name in wanted.names
            if name in standbys and standbys[name].flushed >= floor.lsn
        ]
        if len(reached) >= min(wanted.acks, len(wanted.names)):
            record = _write(pacemaker, record, replace(record, voters=wanted, floor=floor))
            break
        server.runtime.sleep(0.25)
    return record


def back_up(server: Server) -> bool:
    """Checkpoint after a promotion, apply the login, and back up. Return True if all succeeded."""
    view = server.pacemaker.read()
    server.checkpoint_promotion()
    if view.record is None or view.record.is_new:
        return False
    problem = ""
    try:
        stored = provide_login(server, view, view.record)
        if stored and _with_authority(server, stored) != stored:
            renew_authority(server, view)
    except (secret.SecretError, StepError) as failed:
        problem = report("current", messages.SECRET_FAILED, failed)
    problem = archiving.maintain(server, view) or problem
    server.markers.write_memo(Memo.PROBLEM, problem)
    return not problem


def provide_login(server: Server, view: View, record: Record) -> dict[str, Any]:
    """Complete and return the secret, and create the role and the database that it names."""
    if not (name := secret_name(server.options.secret_id, view.cluster, server.resource)):
        return {}
    stored = secret.read(name)
    defaults = {"engine": "postgres", "username": "app", "password": secrets.token_urlsafe(24)}
    value = defaults | (stored or {}) | {"system_identifier": record.system_id}
    value = {"dbname": value["username"], "port": server.options.port} | value
    if value != stored:
        value = _with_authority(server, value)
        (secret.create if stored is None else secret.update)(name, value)
    login = {key: str(value[key]) for key in ("username", "password", "dbname")}
    if login["username"] in {USER, ROLE} or not all(
        each and each.isprintable() for each in login.values()
    ):
        raise StepError(f"{name} needs a printable username, password and dbname; not {USER}")
    digest = hashlib.sha256(_format_login(login).encode()).hexdigest()
    if server.markers.read_memo(Memo.LOGIN) != digest:
        application.create_owner(server, login["username"])
        verifier = passwords.to_verifier(login["password"])
        server.query(_UNTRACKED + _format_login(login | {"password": verifier}), timeout=60)
        server.markers.write_memo(Memo.LOGIN, digest)
    application.provide(server, view, login["username"], login["dbname"])
    return value


def renew_authority(server: Server, view: View) -> None:
    """Update the secret's certificate. It reads again: the owner may have edited it meanwhile."""
    name = secret_name(server.options.secret_id, view.cluster, server.resource)
    stored = secret.read(name)
    if stored is not None and (value := _with_authority(server, stored)) != stored:
        secret.update(name, value)


def _with_authority(server: Server, value: dict[str, Any]) -> dict[str, Any]:
    certificate = configuration.choose_authority(server, value.get(_AUTHORITY))
    return {**value, _AUTHORITY: certificate} if certificate else value


def _format_login(login: Mapping[str, str]) -> str:
    return _LOGIN.format(
        **{key: "'{}'".format(each.replace("'", "''")) for key, each in login.items()}
    )
