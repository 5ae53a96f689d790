"""With default options, no setting defeats a guarantee unnoticed, and clients need TLS."""

import time
from datetime import UTC, datetime

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.replication import voting
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.server import OVERRIDES, OVERRIDES_DRAFT
from muster_agent.postgresql.settings import configuration, startup
from muster_api.constants import Exit
from muster_common.messages.stores import postgresql_settings as messages
from postgresql_restores import Operator
from postgresql_servers import wait_for
from postgresql_tls import Served, refuses_alter_system

PLAIN, ENCRYPTED = "sslmode=disable", "sslmode=require"
STARTED = "SELECT pg_postmaster_start_time()"


@pytest.fixture
def served(agents, monkeypatch):
    """Return servers that run as an earlier release has started them, until `start`."""
    return Served(agents, monkeypatch)


def create_anew(served):
    for each in served.all:  # the standbys would have copied the result
        startup.prepare_new_database(each, each.data)


def write_by_hand(member, text):
    with (member.data / OVERRIDES).open("a") as file:
        file.write(text)
    member.reload()


def shows(member, **values):
    """Return True if the server has these values, whatever the agent's own sessions set."""
    found = dict(member.query("SELECT name, setting FROM pg_file_settings WHERE applied"))
    session = {name: member.query(f"SHOW {name}")[0][0] for name in values}
    return all(
        (found.get(name, "on") if name == "synchronous_commit" else session[name]) == value
        for name, value in values.items()
    )


def fail_over(agents, lost=(9, 10)):
    """Promote `b`, and rewind `a`, which has rows that it has not replicated."""
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    for each in (b, c):
        wait_for(lambda each=each: agents.rows(each) == [1])
        agents.disconnect(each)
    a.query("".join(f"INSERT INTO public.t VALUES ({n});" for n in lost) + "CHECKPOINT", timeout=60)
    agents.crash(a)
    assert agents.act(b, "promote") == ocf.SUCCESS
    agents.monitor_until(b.standbys, b, c)
    agents.commit(b, 2)
    b.query("CHECKPOINT", timeout=60)
    agents.boot(a)
    agents.monitor_until(lambda: agents.rows(a) == [1, 2] and "a" in b.standbys(), a, b)
    assert not any(a.directory.glob("replaced-*/base"))


@pytest.mark.versions
def test_guarantees_of_a_new_database_outlast_a_failover_and_a_rewind(agents, served):
    a, b = agents.a, agents.b
    create_anew(served)
    served.start()
    refusals = [refuses_alter_system(each) for each in served.all]
    logins = [each for each in (PLAIN, ENCRYPTED) if served.admits(a, each)]
    assert (refusals, logins) == ([True] * 3, [ENCRYPTED])
    (a.data.parent / "root.crt").write_text(served.secret["ca_certificate"])
    verified = f"sslmode=verify-ca sslrootcert={a.data.parent}/root.crt"
    assert served.admits(a, verified)
    assert not served.survey(a, messages.TLS_OPTIONAL)

    a.query("ALTER ROLE app SET synchronous_commit = off")
    fail_over(agents)
    assert all(map(refuses_alter_system, served.all))
    for member in (a, b):
        assert "pg_hba.conf" in served.psql(member, options=PLAIN).stderr
        assert served.admits(member, ENCRYPTED)
        assert served.admits(member, verified)
    published = dict(served.secret)
    assert primary.back_up(b)
    assert served.secret == published
    assert "at least 2, from " in served.survey(a, messages.COMMITS_DISCARDED)
    assert not served.survey(agents.c, messages.COMMITS_DISCARDED)
    agents.members.run("find", *a.directory.glob("replaced-*"), "-type", "f", "-delete")
    next(a.directory.glob("replaced-*")).rmdir()
    assert not served.survey(a, messages.COMMITS_DISCARDED)

    configuration.AUTHKEY.write_text("another")
    configuration.write_certificates(b)
    assert primary.back_up(b)
    assert served.secret["ca_certificate"] == (b.run / "ca.crt").read_text()


@pytest.mark.long
@pytest.mark.system
@pytest.mark.parametrize("is_new", [True, False])
def test_restore_and_copies_keep_the_rules_of_the_database(agents, repository, monkeypatch, is_new):
    assert repository.exists()
    served, operator = Served(agents, monkeypatch), Operator(agents, monkeypatch)
    if is_new:
        create_anew(served)
    served.start()
    assert operator.type("snapshot") == Exit.OK
    time.sleep(1)  # a backup's time is in whole seconds
    agents.commit(agents.a, 1)
    moment = datetime.now(UTC).isoformat()
    agents.commit(agents.a, 2)
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK
    agents.monitor_until(lambda: all(agents.rows(x) == [1] for x in served.all), *served.all)
    for each in served.all:
        assert refuses_alter_system(each)
        assert (served.admits(each, PLAIN), served.admits(each, ENCRYPTED)) == (not is_new, True)


@pytest.mark.versions
def test_copy_by_an_earlier_release_gets_nothing_read_only(agents, served):
    served.start()
    copy = agents.members.root / "copy"
    source = f"--dbname={agents.b.conninfo('a')}"
    agents.members.run(agents.a.program("pg_basebackup"), source, "-c", "fast", f"--pgdata={copy}")
    assert (agents.a.data / OVERRIDES_DRAFT).exists()
    assert [each for each in copy.iterdir() if not each.stat().st_mode & 0o200] == []


@pytest.mark.versions
def test_upgrade_removes_unsafe_settings_of_a_running_server_and_keeps_its_tuning(agents, served):
    a = agents.a
    before = a.query(STARTED)
    for setting in ("work_mem = '9MB'", "full_page_writes = off", "synchronous_commit = off"):
        a.query(f"ALTER SYSTEM SET {setting}; SELECT pg_reload_conf()")
    wait_for(lambda: shows(a, full_page_writes="off"))
    agents.monitor_until(lambda: served.finding(a, messages.SETTINGS_REMOVED), a)
    assert served.finding(a, messages.SETTINGS_REMOVED).endswith(
        ": full_page_writes, synchronous_commit"
    )
    assert served.finding(a, messages.SETTINGS_LOCAL).endswith(": wal_keep_size, work_mem")
    assert shows(a, work_mem="9MB", full_page_writes="on", synchronous_commit="on")
    assert (refuses_alter_system(a), a.query(STARTED)) == (True, before)

    (a.data / OVERRIDES_DRAFT).unlink()
    agents.monitor_until(lambda: refuses_alter_system(a), a)


@pytest.mark.long
def test_tuning_leaves_the_file_once_the_spec_has_it(agents, served):
    a = agents.a
    served.start()
    write_by_hand(a, "work_mem = '9MB'\n")
    served.set_options(settings=(("wal_keep_size", "64MB"), ("work_mem", "9MB")))
    served.tune(a)
    agents.monitor_until(lambda: "=" not in (a.data / OVERRIDES).read_text(), a)
    agents.monitor_until(lambda: not served.finding(a, messages.SETTINGS_LOCAL), a)
    assert shows(a, work_mem="9MB", wal_keep_size="64MB")


def test_standby_that_is_pointed_at_a_primary_by_hand_leaves_it_again(agents, served):
    a, b = agents.a, agents.b
    served.start()
    b.markers.mark_following()
    configuration.write_replication(b)
    wait_for(lambda: "b" not in a.standbys())
    write_by_hand(b, f"Primary_Conninfo '{b.conninfo('a')} application_name=b'\n")
    wait_for(lambda: "b" in a.standbys())
    assert agents.act(b, "monitor") == ocf.SUCCESS  # it streams, so no job changes its source
    wait_for(lambda: "b" not in a.standbys())
    wait_for(lambda: "primary_conninfo" in served.finding(b, messages.SETTINGS_REMOVED))


def test_no_standby_is_promoted_without_the_commits_of_a_removed_override(
    agents, served, monkeypatch
):
    a, b = agents.a, agents.b
    served.start()
    for each in served.all[1:]:
        agents.disconnect(each)
    write_by_hand(a, "synchronous_standby_names = ''\n")
    wait_for(lambda: voting.is_in_effect(a, Voters((), 0)))
    agents.commit(a, 1)
    end = a.state().position
    with monkeypatch.context() as patch:  # the override is gone before that job can notice it
        patch.setattr(primary, "update_voters", lambda _: True)
        agents.monitor_until(lambda: served.finding(a, messages.SETTINGS_REMOVED), a)
    primary.update_voters(a)
    assert agents.record.floor >= end
    assert agents.record.voters.acks == 1
    agents.crash(a)
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    assert agents.act(b, "promote", timeout=10) == ocf.ERR_GENERIC


def test_asynchronous_defaults_are_named_until_their_sessions_have_ended(agents, served):
    a, message = agents.a, messages.COMMITS_ASYNCHRONOUS
    a.query("ALTER ROLE app SET synchronous_commit = remote_apply")
    assert not served.survey(a, message)
    for owner, value, name in (
        ("DATABASE template1", "local", "DATABASE template1"),
        ("ROLE app IN DATABASE template1", "'No'", "ROLE app IN DATABASE template1"),
        ("ROLE ALL", "remote_write", "ROLE ALL"),
    ):
        a.query(f"ALTER {owner} SET synchronous_commit = {value}")
        assert served.survey(a, message).endswith(f" for {name}")
        a.query(f"ALTER {owner} RESET synchronous_commit")
        wait_for(lambda: not served.survey(a, message))
    a.query("ALTER ROLE app SET synchronous_commit = off")
    pool = agents.connect(a)
    assert served.survey(a, message).endswith(" for ROLE app")
    a.query("ALTER ROLE app RESET synchronous_commit")
    assert served.survey(a, message).endswith(" for open sessions of ROLE app")
    agents.connect(a)
    pool.kill()
    wait_for(lambda: not served.survey(a, message))


@pytest.mark.versions
def test_former_database_admits_and_names_clients_without_tls_until_the_spec_answers(
    agents, served
):
    a, message = agents.a, messages.TLS_OPTIONAL
    served.start()
    before = a.query(STARTED)
    assert served.admits(a, ENCRYPTED)
    assert served.survey(a, message).endswith("Z")  # none has connected since a time
    assert served.admits(a, PLAIN)  # its session is over before the agent looks
    assert "clear text: shop from 127." in served.survey(a, message)
    served.set_options(settings=(("work_mem", "6MB"),))
    served.tune(a)
    assert served.admits(a, PLAIN)
    for answer in (True, False):
        served.set_options(require_tls=answer)
        served.tune(a)
        wait_for(lambda answer=answer: served.admits(a, PLAIN) != answer)
        assert (served.admits(a, ENCRYPTED), served.survey(a, message)) == (True, "")
        assert shows(a, log_connections="off") or shows(a, log_connections="")
    assert a.query(STARTED) == before
