"""The agent's actions and its forked jobs on real servers. The test plays Pacemaker.

Jobs are processes, so the CIB is a directory.
"""

import math
import os
import time
from contextlib import contextmanager, suppress

from muster_agent import ocf
from muster_agent.postgresql import actions, primary, server, upkeep
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.pacemaker import NEVER, REPLICA, SCORE, Member, Pacemaker, View
from muster_agent.postgresql.programs import Job, StepError
from muster_agent.postgresql.replication import wal_end
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.runtime import Runtime
from muster_agent.postgresql.settings import configuration, overrides, startup, tuning
from muster_common.errors import AgentError
from postgresql_servers import PORTS, wait_for

BATCH = """BEGIN; DO $$ BEGIN FOR n IN 1..100 LOOP
BEGIN INSERT INTO public.batch VALUES (n); EXCEPTION WHEN OTHERS THEN NULL; END;
END LOOP; END $$; SELECT 'written';"""


class Agents:
    """`a` is promoted, and each commit waits for `b` or `c`."""

    def __init__(self, members):
        self.members, self.cib = members, members.root / "cib"
        self.a, self.b, self.c = members.a, members.b, members.c
        self.sessions = []
        self.cib.mkdir()

    # --- the CIB ---

    def get(self, name):
        with suppress(FileNotFoundError):
            return (self.cib / name).read_text()
        return None

    def set(self, name, value):
        if value is None:
            (self.cib / name).unlink(missing_ok=True)
        else:
            (draft := self.cib / f"draft-{os.getpid()}").write_text(value)
            draft.rename(self.cib / name)

    @property
    def record(self):
        return Record.loads(text) if (text := self.get("record")) else None

    def attribute(self, member, prefix):
        return self.get(f"{member.node}.{prefix}")

    def code(self, member):
        """Return the code in a member's report."""
        return [*(self.attribute(member, REPLICA) or "").split(";"), ""][1]

    def is_candidate(self, member):
        return self.attribute(member, SCORE) not in {None, NEVER}

    def view(self):
        members = {}
        for node in PORTS:
            values = {each.name[2:]: self.get(each.name) for each in self.cib.glob(f"{node}.*")}
            named = {key + each: value for key, value in values.items() for each in PORTS if value}
            members[node] = Member(node, not self.get(f"offline-{node}"), True, named)
        return View("postgres", members, self.record)

    def play_pacemaker(self, monkeypatch):
        def publish(pacemaker, prefix, value):
            self.set(f"{pacemaker.node}.{prefix}", value)

        def set_score(_pacemaker, node, score, _view=None):
            self.set(f"{node}.{SCORE}", score)

        def amend(_pacemaker, record, old):
            if self.record != old:
                raise StepError("cibadmin: No such device or address")
            self.set("record", record.dumps())

        monkeypatch.setattr(Pacemaker, "amend", amend)
        monkeypatch.setattr(Pacemaker, "claim", amend)
        monkeypatch.setattr(
            Pacemaker, "swap", lambda own, new, view, *_: amend(own, new, view.record)
        )
        monkeypatch.setattr(Pacemaker, "read", lambda _: self.view())
        monkeypatch.setattr(Pacemaker, "publish", publish)
        monkeypatch.setattr(Pacemaker, "note", lambda *_: None)
        monkeypatch.setattr(Pacemaker, "set_score", set_score)
        monkeypatch.setattr(View, "is_settled", lambda _: not self.get("fence-pending"))

    # --- actions ---

    def act(self, member, action, timeout=120):
        """Return the action's exit status."""
        try:
            return getattr(Instance(member, timeout), action)()
        except AgentError as failed:
            print(member.node, action, failed.sentence)
            return failed.status

    def monitor_until(self, wanted, *members):
        """Monitor instances, none of which may fail, until `wanted` returns something true."""

        def is_done():
            for each in members:
                status = self.act(each, "monitor")
                assert status in {ocf.SUCCESS, ocf.RUNNING_PROMOTED}, f"{each.node}: {status}"
            return wanted()

        wait_for(is_done, pause=0.3)

    def crash(self, *members):
        """Cut the power of nodes, and fence them."""
        for each in members:
            self.set(f"offline-{each.node}", "true")
        for each in members:
            for lock in each.run.glob("*.lock"):
                Job(lock).stop()
            each.kill()
            for path in (*each.run.iterdir(), *self.cib.glob(f"{each.node}.*")):
                path.unlink()

    def boot(self, *members):
        for each in members:
            self.set(f"offline-{each.node}", None)
            assert self.act(each, "start") == ocf.SUCCESS

    # --- clients ---

    def connect(self, member):
        """Return a psql that stays connected until the test ends."""
        self.sessions.append(self.members.user(member))
        return self.sessions[-1]

    def commit(self, member, number):
        """Insert a row, and return once a standby has acknowledged it."""
        member.query(f"SET synchronous_commit = on; INSERT INTO public.t VALUES ({number})", "", 60)

    def rows(self, member):
        with suppress(StepError):
            return [int(row[0]) for row in member.query("SELECT n FROM public.t ORDER BY n")]
        return None

    def disconnect(self, standby):
        """Keep a standby from streaming, while no job of it runs."""
        Job(standby.run / "standby.lock").stop()
        configuration.write_replication(standby)
        wait_for(lambda: standby.node not in self.a.standbys())

    def begin_batch(self):
        """Leave a transaction open during which no standby that starts admits a session."""
        session = self.connect(self.a)
        print(BATCH, file=session.stdin, flush=True)
        assert "written\n" in iter(session.stdout.readline, "")
        self.a.query("CHECKPOINT", timeout=60)
        end = self.a.state().position
        for each in (self.b, self.c):
            wait_for(lambda each=each: each.state().replayed >= end)
            each.query("CHECKPOINT", timeout=60)
        return session

    def found(self):
        members, a = self.members, self.a
        a.query("CREATE TABLE public.t (n int); CREATE TABLE public.batch (n int)")
        a.query("CREATE ROLE app LOGIN SUPERUSER; ALTER SYSTEM SET wal_keep_size = '64MB'")
        a.reload()
        for each in (self.b, self.c):
            members.copy(each)
        configuration.write_replication(a, voters=Voters.of("bc"))
        a.markers.allow_archiving()
        a.markers.mark_promoted()
        self.set("record", members.record.dumps())
        for each, score in ((a, "1001"), (self.b, "1000"), (self.c, "1000")):
            self.set(f"{each.node}.{SCORE}", score)


@contextmanager
def agents(members, monkeypatch):
    """Yield the agents of the members."""

    def start(member, **_):
        members.configure(member)
        member.start()

    made = Agents(members)
    made.found()
    made.play_pacemaker(monkeypatch)
    # Only the pauses between polls are longer.
    monkeypatch.setattr(Runtime, "sleep", lambda _, seconds: time.sleep(min(seconds, 1)))
    monkeypatch.setattr(server, "_OPENING", 1)
    monkeypatch.setattr(wal_end, "_STILL", 0.5)
    monkeypatch.setattr(actions, "SOCKETS", members.root)
    monkeypatch.setattr(startup, "start", start)
    monkeypatch.setattr(configuration, "write_certificates", lambda _: None)
    monkeypatch.setattr(primary, "provide_login", lambda *_: None)
    monkeypatch.setattr(overrides, "run", lambda *_: math.inf)  # tests tune with ALTER SYSTEM
    monkeypatch.setattr(tuning.Tuning, "run", lambda _: math.inf)
    monkeypatch.setattr(upkeep, "run", lambda *_, **__: math.inf)
    try:
        yield made
    finally:
        print(*(f"{each.name}: {made.get(each.name)}" for each in made.cib.iterdir()), sep="\n")
        for lock in members.root.glob("run/*/*.lock"):
            Job(lock).stop()
        for session in made.sessions:
            with session, suppress(BrokenPipeError):
                session.kill()
