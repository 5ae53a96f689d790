"""Real PostgreSQL servers as the members a, b and c. They listen on Unix sockets only."""

import atexit
import functools
import os
import pwd
import shutil
import subprocess
import tempfile
import time
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

import postgresql_memory
import postgresql_versions
from muster_agent.postgresql import primary, processes, programs, server
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.pacemaker import Member, Pacemaker, View
from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.server import ROLE, Server, system_id
from muster_agent.postgresql.settings import configuration
from muster_common.postgresql.options import Options

PORTS = {"a": 5401, "b": 5402, "c": 5403}
SEGMENT_MIB = 1
MEMORY = Path("/dev/shm")
SETTINGS = """listen_addresses = ''
fsync = off
shared_buffers = 2MB
max_connections = 8
min_wal_size = 2MB
max_wal_size = 4MB
wal_level = logical
wal_log_hints = on
wal_retrieve_retry_interval = 100ms
"""


def wait_for(wanted, pause=0.05):
    deadline = time.monotonic() + 120
    while not wanted():
        assert time.monotonic() < deadline, f"timed out: {wanted}"
        time.sleep(pause)


def choose_volume():
    """Prefer memory: backups sync thousands of files, and no test cuts a disk's power."""
    return MEMORY if shutil.disk_usage(MEMORY).free > 4 << 30 else Path("/tmp")


def make_root():
    """Return a new directory of user postgres."""
    root = Path(tempfile.mkdtemp(prefix="muster-pg-", dir=choose_volume()))
    os.chown(root, *pwd.getpwnam(programs.USER)[2:4])
    return root


def run_without_fork(argv, *, user=None, group=None, extra_groups=None, run=subprocess.run, **how):
    """Let setpriv change the user. For that, `subprocess` would copy pytest's large process."""
    if user is None or not shutil.which(argv[0], path=programs.ENVIRONMENT["PATH"]):
        return run(argv, user=user, group=group, extra_groups=extra_groups, **how)
    groups = f"--groups={','.join(map(str, extra_groups))}"
    return run(["setpriv", f"--reuid={user}", f"--regid={group}", groups, "--", *argv], **how)


@functools.cache
def initialize(initdb, _number):
    """Return an empty database to copy: initdb takes longer than most tests."""
    atexit.register(shutil.rmtree, root := make_root())
    options = ("--no-sync", "--auth=trust", f"--wal-segsize={SEGMENT_MIB}", "--data-checksums")
    programs.output(programs.as_postgres([initdb, *options, root], 120))
    return root


class Members:
    """`a` is a running primary."""

    def __init__(self, root):
        self.root, self.is_settled, self.is_in_maintenance = root, True, False
        self.online, self.attributes = set(PORTS), {name: {} for name in PORTS}
        self.a, self.b, self.c = (
            Server(name, name, Options(str(root / name), port)) for name, port in PORTS.items()
        )

    def found(self):
        for each in (self.a, self.b, self.c):
            each.run.mkdir(parents=True)
        self.create(self.a)
        storage.set_generation(self.a, "aa")
        self.record = Record(system_id(self.a.data), "aa", "a", Voters.of("bc"), timeline=1)

    def create(self, member, database=0):
        """Start an empty database as a primary. Each number has its own system identifier."""
        empty = initialize(member.program("initdb"), database)
        storage.stage(member, lambda to: self.run("cp", "-aT", empty, to)).rename(member.data)
        with (member.data / "postgresql.conf").open("a") as file:
            file.write(f"{SETTINGS}unix_socket_directories = '{self.root}'\n")
        self.start(member, standby=False)
        member.query(primary.REPLICATION_ROLE)

    def view(self):
        members = {
            name: Member(name, name in self.online, True, dict(each))
            for name, each in self.attributes.items()
        }
        return View("postgres", members, self.record, self.is_in_maintenance)

    def play_pacemaker(self, monkeypatch):
        """Serve the agents this cluster. Each member's resource has the member's name."""

        def publish(pacemaker, prefix, value):
            for resource in PORTS:
                self.attributes[pacemaker.node][prefix + resource] = value

        monkeypatch.setattr(Pacemaker, "announce", lambda _: None)
        monkeypatch.setattr(Pacemaker, "read", lambda _: self.view())
        monkeypatch.setattr(Pacemaker, "publish", publish)
        monkeypatch.setattr(Pacemaker, "set_score", lambda *_: None)
        monkeypatch.setattr(Pacemaker, "read_ring", lambda _: SimpleNamespace(ring=7, votes={}))
        monkeypatch.setattr(Pacemaker, "declare_ring_bound", lambda *_: None)
        monkeypatch.setattr(View, "is_settled", lambda _: self.is_settled)

    def copy(self, member):
        """Make a member a standby of the primary."""
        assert Rebuild(member, lambda _: None).copy(self.record) == "copying"
        self.follow(member, getattr(self, self.record.primary))

    def promote(self, member):
        member.query("SELECT pg_promote(); CHECKPOINT", timeout=120)
        timeline = member.state().replayed.timeline
        self.record = replace(self.record, primary=member.node, timeline=timeline)

    def run(self, *argv):
        return programs.output(programs.as_postgres(argv, 120))

    def configure(self, member):
        config = member.run / "postgresql.conf"
        config.write_text(
            f"include '{member.data}/postgresql.conf'\ndata_directory = '{member.data}'\n"
            f"hba_file = '{member.data}/pg_hba.conf'\nident_file = '{member.data}/pg_ident.conf'\n"
            f"unix_socket_directories = '{self.root}'\n"  # the data may be another cluster's
            f"port = {member.options.port}\ninclude_if_exists 'slots.conf'\n"
            "include_if_exists 'replication.conf'\n"
        )

    def start(self, member, *, standby=True):
        self.configure(member)
        if standby:
            self.run("touch", member.data / "standby.signal")
        log = f"--log={self.root}/{member.node}.log"
        self.run(member.program("pg_ctl"), "start", f"--pgdata={member.run}", log)

    def stop(self, member):
        if member.is_running:
            self.run(member.program("pg_ctl"), "stop", f"--pgdata={member.data}")

    def follow(self, member, source):
        configuration.write_replication(member, source.node)
        if not member.is_running:
            self.start(member)
        end = source.state().replayed
        wait_for(lambda: member.state().replayed >= end and member.node in source.standbys())

    def write_segments(self, member, count):
        """Write WAL, and let the server remove what nothing holds."""
        switch = "SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal();"
        member.query(switch * count + "CHECKPOINT; CHECKPOINT;", timeout=120)

    def user(self, member):
        """Return a psql of the role app that stays connected, or None if it is refused."""
        target = f"host={self.root} port={member.options.port} user=app dbname=postgres"
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        psql = subprocess.Popen([member.program("psql"), "-XAt", target], text=True, **pipes)
        try:
            print("SELECT 1;", file=psql.stdin, flush=True)
            if psql.stdout.readline():
                return psql
        except BrokenPipeError:
            pass
        psql.communicate()
        return None


@contextmanager
def members(monkeypatch, major=None):
    """Yield the members, in a directory that user postgres can reach."""
    if os.getuid() or not any(Path("/usr/lib/postgresql").glob("*/bin/initdb")):
        pytest.skip("needs root, and Debian's postgresql")
    monkeypatch.setattr(server, "PROGRAM_ROOT", postgresql_versions.build_root(major))
    root = make_root()
    made = Members(root)
    monkeypatch.setattr(storage, "ROOT", root)
    monkeypatch.setattr(server, "RUN_ROOT", root / "run")
    logged = ("sh", "-c", 'exec "$@" >>"$0" 2>&1')
    monkeypatch.setattr(processes, "systemd_command", lambda name: (*logged, f"{root}/{name}.log"))
    monkeypatch.setattr(subprocess, "run", run_without_fork)
    monkeypatch.setattr(server, "SOCKETS", root)
    monkeypatch.setattr(programs.syslog, "syslog", lambda *_: None)
    monkeypatch.setattr(
        Server, "conninfo", lambda _, host: f"host={root} port={PORTS[host]} user={ROLE}"
    )
    made.play_pacemaker(monkeypatch)
    with postgresql_memory.releasing(monkeypatch):
        try:
            made.found()
            yield made
        finally:
            for each in (made.a, made.b, made.c):
                each.kill()
            for log in root.glob("?.log"):  # pytest shows it after a failure
                print(log.name, *log.read_text().splitlines()[-15:], sep="\n")
            shutil.rmtree(root)
