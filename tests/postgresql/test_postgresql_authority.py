"""Real servers with TLS on loopback, whose key of Pacemaker changes on one after the other."""

import os
import shutil
import subprocess
from contextlib import suppress

import pytest

from muster_agent.postgresql import programs, server
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import authority, configuration
from postgresql_servers import PORTS, wait_for

CONNINFO = Server.conninfo
ADDRESS = f"127.1.{os.getpid() // 250 % 250}.{os.getpid() % 250 + 1}"
SENDERS = "SELECT pid FROM pg_stat_replication WHERE state = 'streaming'"


@pytest.fixture
def key(members, monkeypatch):
    """Return the key's file. `b` streams from `a`; `c` is only a client with a certificate."""

    def conninfo(client, host):
        return f"{CONNINFO(client, ADDRESS)} port={PORTS[host]}"

    monkeypatch.setattr(configuration, "AUTHKEY", members.root / "authkey")
    configuration.AUTHKEY.write_text("old")
    derive = configuration._derive_authority  # each of these members has its own resource
    monkeypatch.setattr(configuration, "_derive_authority", lambda _: derive(members.a))
    a, b = members.a, members.b
    members.copy(b)
    for each in (a, b, members.c):
        configuration.write_certificates(each)
    monkeypatch.setattr(Server, "conninfo", conninfo)
    for each in (a, b):
        members.stop(each)
        configuration.write_access(each)
        shutil.copy(each.run / "pg_hba.conf", each.data)
        with (each.data / "postgresql.conf").open("a") as file:
            file.write(configuration.lines(configuration.tls(each) | {"listen_addresses": ADDRESS}))
    members.start(a, standby=False)
    members.follow(b, a)
    configuration.write_replication(a, voters=Voters.of("b"))
    members.online = {"a", "b"}
    return configuration.AUTHKEY


def is_superuser(client, host):
    with suppress(StepError):
        return client.query("SHOW is_superuser", host) == [["on"]]
    return False


def open_session(client, host):
    command = [client.program("psql"), "-XAt", f"{client.conninfo(host)} dbname=postgres"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    session = subprocess.Popen(
        command, text=True, user=programs.USER, cwd="/", group=programs.USER, **pipes
    )
    assert answers(session)
    return session


def answers(session):
    print("SELECT 1;", file=session.stdin, flush=True)
    return session.stdout.readline() == "1\n"


def commit(primary):
    primary.query(
        "SET synchronous_commit = on; SELECT pg_logical_emit_message(true, '', '')", "", 60
    )


def test_old_key_opens_no_session_and_commits_never_wait_for_a_person(members, key):
    a, b, removed = members.a, members.b, members.c
    wait_for(lambda: a.query(SENDERS))
    senders, issued = a.query(SENDERS), (a.run / "tls.key").read_text()
    assert authority.renew(a)
    assert (a.run / "tls.key").read_text() == issued

    key.write_text("")  # the shell has truncated it, and anybody could derive that authority
    with pytest.raises(StepError):
        authority.renew(a)
    assert (a.run / "tls.key").read_text() == issued

    with open_session(removed, "a") as on_a, open_session(removed, "b") as on_b:
        key.write_text("new")
        assert is_superuser(removed, "a")
        wait_for(lambda: authority.renew(a) or not is_superuser(removed, "a"))
        assert not authority.renew(a)
        assert not answers(on_a)
        assert a.query(SENDERS) == senders  # b could not connect again
        commit(a)

        wait_for(lambda: authority.renew(b) or not is_superuser(removed, "b"))
        authority.renew(b)
        assert not answers(on_b)
    authority.renew(a)
    wait_for(lambda: a.query(SENDERS) not in ([], senders))
    commit(a)

    senders = a.query(SENDERS)
    configuration.write_certificates(replacement := members.c)
    assert is_superuser(replacement, "a")
    authority.renew(a)
    assert senders[0] in a.query(SENDERS)


@pytest.mark.long
def test_renewal_that_was_killed_is_completed(members, key, monkeypatch):
    key.write_text("new")
    with monkeypatch.context() as patch:
        patch.setattr(Server, "reload", lambda _: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            authority.renew(members.a)
    assert is_superuser(members.c, "a")
    members.online = {"a"}  # so the stream in the name of b is not that of b
    members.a.query("ALTER SYSTEM SET authentication_timeout = 1")
    wait_for(lambda: authority.renew(members.a))
    assert not is_superuser(members.c, "a")
    wait_for(lambda: not members.a.query(SENDERS))


def test_monitor_starts_the_job_only_for_a_changed_key(node, tmp_path, monkeypatch):
    runs = []
    monkeypatch.setattr(server, "AUTHKEY", tmp_path / "authkey")
    monkeypatch.setattr(programs.Job, "start", lambda _, work: work())
    monkeypatch.setattr(Instance, "_ask_role", lambda _: None)  # as while it copies the database
    monkeypatch.setattr(
        authority, "renew", lambda _: runs.append(server.AUTHKEY.read_text()) or True
    )
    for text in ("old", "the new one"):
        server.AUTHKEY.write_text(text)
        for _ in range(2):
            Instance(node, 10).monitor()
    assert runs == ["old", "the new one"]
