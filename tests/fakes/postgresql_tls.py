"""The agents' servers with the configuration that the agent writes, and TLS on loopback."""

import os
import subprocess
from contextlib import suppress
from dataclasses import replace

from muster_agent.postgresql import primary, upkeep
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import Pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import (
    configuration,
    overrides,
    plain_clients,
    secret,
    startup,
    tuning,
)
from muster_common.messages.stores.replicas import REPORTS
from postgresql_servers import PORTS, wait_for

ADDRESS = f"127.2.{os.getpid() // 250 % 250}.{os.getpid() % 250 + 1}"
PASSWORD = "planted-Zq7'x"
# What the fixture `agents` replaces.
_CONNINFO, _TUNE = Server.conninfo, tuning.Tuning.run
_REAL = [
    (owner, name, getattr(owner, name))
    for owner, name in (
        (startup, "start"),
        (configuration, "write_certificates"),
        (overrides, "run"),
        (primary, "provide_login"),
    )
]


class Served:
    """The agents with their secret, which is a dictionary. Their logs stand for the journal."""

    def __init__(self, agents, monkeypatch):
        self.agents, self.all = agents, (agents.a, agents.b, agents.c)
        self.secret = {"username": "shop", "password": PASSWORD}
        root, derive = agents.members.root, configuration._derive_authority
        (root / "authkey").write_text("key")

        def note(pacemaker, _view, topic, value):
            agents.set(f"{pacemaker.node}.note-{topic}", value)

        for owner, name, value in (
            *_REAL,
            (configuration, "AUTHKEY", root / "authkey"),
            (configuration, "SOCKETS", root),
            (configuration, "_derive_authority", lambda _: derive(agents.a)),  # of one resource
            (Server, "conninfo", lambda own, host: f"{_CONNINFO(own, ADDRESS)} port={PORTS[host]}"),
            (Pacemaker, "note", note),
            (plain_clients, "_read_log", lambda _: self.log),
            (secret, "read", lambda _: dict(self.secret)),
            (secret, "update", lambda _, value: self.secret.update(value)),
            (startup, "refusal", lambda *_, **__: None),
        ):
            monkeypatch.setattr(owner, name, value)
        monkeypatch.setitem(configuration.DEFAULTS, "listen_addresses", ADDRESS)

    @property
    def log(self):
        return "".join(each.read_text() for each in self.agents.members.root.glob("[abc].log"))

    def set_options(self, **options):
        for each in self.all:
            object.__setattr__(each, "options", replace(each.options, **options))

    def start(self):
        """Restart the servers, and create the secret's login."""
        agents, a = self.agents, self.agents.a
        for each in reversed(self.all):
            agents.members.stop(each)
            configuration.write_certificates(each)
        startup.start(a, reads_archive=False, as_primary=True)
        for each in self.all[1:]:
            configuration.follow(each, agents.record)
            startup.start(each, reads_archive=False)
        wait_for(lambda: len(a.standbys()) == 2)
        primary.provide_login(a, agents.view(), agents.record)

    def tune(self, member):
        """Run a pass of the job that applies the options."""
        _TUNE(tuning.Tuning(member, {}))

    def change_password(self, password):
        self.secret["password"] = password
        primary.provide_login(self.agents.a, self.agents.view(), self.agents.record)
        assert self.agents.a.markers.read_memo(Memo.LOGIN)

    def psql(self, member, sql="SELECT 1", options="sslmode=require", password=None):
        """Return the result of a statement by the application, in the database postgres."""
        target = f"host={ADDRESS} port={member.options.port} user=shop dbname=postgres {options}"
        return subprocess.run(
            [member.program("psql"), "-XAtqw", target],
            input=f"\\set ON_ERROR_STOP on\n{sql}",
            env={"PGPASSWORD": password or self.secret["password"]},
            capture_output=True,
            text=True,
            check=False,
        )

    def admits(self, member, options, password=None):
        return self.psql(member, options=options, password=password).returncode == 0

    def finding(self, member, message):
        """Return the sentence that status would show for a member's report; "" without one."""
        for path in self.agents.cib.glob(f"{member.node}.note-*"):
            _, code, detail = (self.agents.get(path.name) or ";;").split(";", 2)
            if code == message.code:
                return REPORTS[code](resource="db", node=member.node, detail=detail).sentence
        return ""

    def survey(self, member, message):
        """Return it after a run of the periodic reports."""
        upkeep.report_risks(member, None, is_primary=member.markers.read_mode().is_promoted)
        return self.finding(member, message)


def refuses_alter_system(member):
    """Return True if the command fails for the agent's reason, and not for another."""
    with suppress(StepError):
        member.query("SELECT 1")
        try:
            member.query("ALTER SYSTEM SET work_mem = '7MB'")
        except StepError as failed:
            return "Permission denied" in str(failed) or "not allowed" in str(failed)
    return False
