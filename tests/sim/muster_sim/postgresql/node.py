"""One node: the real agent on a modelled runtime, and the patches that confine it there."""

import os
import pwd
import shutil
import signal
import syslog
from collections import Counter
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace
from unittest.mock import patch

from greenlet import getcurrent

from muster_agent.postgresql import actions, processes, programs, selinux, server, upkeep
from muster_agent.postgresql.directory import replaced, storage
from muster_agent.postgresql.markers import Markers
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import discarded, prefix, wal_end
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.runtime import Runtime
from muster_agent.postgresql.settings import configuration, overrides, startup, tuning
from muster_common import atomic_files
from muster_common.errors import AgentError
from muster_common.pacemaker.attributes import STOP_PENDING
from muster_common.postgresql.options import NO_SECRET, Options
from muster_sim.postgresql import fencer, restores, sql, tools
from muster_sim.postgresql.database import (
    DATA,
    DIRECTORY,
    RUN,
    SEGMENT,
    SIZE,
    Database,
    name_segment,
)
from muster_sim.postgresql.files import FOLDER, Files, at
from muster_sim.postgresql.kernel import Group
from muster_sim.postgresql.postmaster import REFUSALS, Condition
from muster_sim.postgresql.records import SimCopies

_PROGRAMS = at("/usr/bin")


class SimJob:
    def __init__(self, node, lock):
        self._node, self._name = node, lock.name

    @property
    def is_running(self):
        group = self._node.jobs.get(self._name)
        return group is not None and group.is_alive

    def start(self, work):
        node = self._node

        def run():
            try:
                work()
            except (AssertionError, AttributeError, NotImplementedError, TypeError):
                raise  # a violation, or a gap in the model
            except Exception as failed:  # noqa: BLE001 - as in a real job
                node.world.tell(node, f"{self._name}: {failed!r}")

        if not self.is_running:
            group = node.jobs[self._name] = Group(node, self._name)
            node.world.kernel.start(group, run, node.world.random.uniform(0.005, 0.1))

    def stop(self):
        if self.is_running:
            self._node.world.kernel.end(self._node.jobs[self._name])


class SimRuntime(Runtime):
    def __init__(self, node):
        self._node, self._kernel = node, node.world.kernel

    def monotonic(self):
        return self._kernel.now

    def wall(self):
        return self._kernel.wall

    def sleep(self, seconds):
        self._kernel.sleep(max(seconds, 0.1))  # quicker polls only cost the simulation time

    def job(self, lock):
        return SimJob(self._node, lock)

    def map(self, call, items):
        return [*map(call, items)]

    def watch(self, work, interval, observe):
        outcomes, due = [], self._kernel.now + interval
        self._kernel.start(getcurrent().group, lambda: outcomes.append(work()), is_leader=False)
        while not outcomes:
            self._kernel.sleep(1)
            if not outcomes and self._kernel.now >= due:
                due += interval
                observe()
        return outcomes[0]

    def create_token(self, size):
        return self._node.world.random.randbytes(size).hex()


class SimServer(server.Server):
    """The real one, but for its sessions and postmaster.pid."""

    directory, data, run = at(DIRECTORY), at(DATA), at(RUN)
    running_port = None

    def program(self, name):
        return _PROGRAMS / name

    def query(self, sql, host="", timeout=10, *, walsender=False):
        del walsender
        return getcurrent().node.query(sql, host or self.node, timeout)

    def _postmaster(self):
        postmaster = getcurrent().node.postmaster
        return postmaster and postmaster.pid

    def _status(self):
        postmaster = getcurrent().node.postmaster
        return postmaster.status if postmaster else ""

    def _remove_locks(self):
        pass


class SimNode:
    def __init__(self, world, name, capacity):
        self.world, self.name, self.capacity = world, name, capacity
        self.files, self.runtime = Files(world.kernel), SimRuntime(self)
        self.postmaster, self.jobs, self.journal = None, {}, []
        self.is_on = self.is_full = self.is_isolated = False
        self.is_ring_bound = True  # unlike a member of 0.6.0, by its declaration
        self.is_paused = False  # the whole machine
        self.is_hung = False  # its controller, while it is cut off
        self.is_deposed = False  # it has outlived a fence, and was not promoted since
        self.has_mandate = True  # no fence has followed the last request to promote it
        self.has_spare_segment = False  # of a full volume
        self.lag = 0.0  # seconds by which WAL arrives late
        self.copies, self.clock_error = SimCopies(), 0.0
        self.winning_cib = None  # it replaces the cluster's when this node joins
        for folder in ("/run", "/volume", "/usr/bin/postgres"):
            self.files.put(folder, FOLDER)

    @property
    def database(self):
        return self.files.contents.get(f"{DATA}/base")

    def list_databases(self):
        return [each for each in self.files.contents.values() if isinstance(each, Database)]

    def measure_volume(self):
        free = 0 if self.is_full else self.capacity - SIZE * len(self.list_databases())
        return SimpleNamespace(free=free, total=self.capacity)

    def take_step(self):
        """Let time pass after a change. A fault may strike there."""
        world, group = self.world, getcurrent().group
        group.steps += 1
        world.observe_step(group)
        world.kernel.sleep(world.random.uniform(0.002, 0.03))

    def open_session(self, host, timeout):
        """Return a member's server, or raise StepError as psql would."""
        world = self.world
        peer = world.nodes[host]
        world.kernel.sleep(world.random.uniform(0.005, 0.04))
        if not world.is_reachable(self, peer) or (peer.postmaster and peer.postmaster.is_frozen):
            world.kernel.sleep(min(timeout or 3, 3) if peer is not self else timeout or 3600)
            raise StepError("psql: error: connection to server failed: timeout expired")
        if peer.postmaster is None:
            raise StepError("psql: error: connection to server failed: Connection refused")
        if refusal := REFUSALS.get(peer.postmaster.condition):
            raise StepError(f"psql: error: connection to server failed: FATAL:  {refusal}")
        return peer.postmaster

    def query(self, statement, host, timeout):
        if host == self.name and self.postmaster is None:
            raise StepError("the server is not running")
        rows = sql.answer(self.open_session(host, timeout), statement)
        if "pg_promote" in statement:
            self.take_step()
        return rows

    def create_server(self):
        """Return the agent's handle, with the resource's current options."""
        world = self.world
        options = Options(
            DIRECTORY, settings=world.settings, min_copies=world.min_copies, secret_id=NO_SECRET
        )
        return SimServer("db", self.name, options, self.runtime, world.cluster.connect)

    def perform(self, action, timeout, **arguments):
        """Run an action of the agent as its entry point does, and return the exit status."""
        world = self.world
        instance = actions.Instance(
            self.create_server(), timeout, {"settings": str(world.settings)}
        )
        try:
            return getattr(instance, action)(**arguments)
        except AgentError as failed:
            world.tell(self, failed.sentence)
            return failed.status
        except (StepError, OSError) as failed:
            world.tell(self, f"{action}: {failed}")
            return 1

    def power_off(self):
        self.is_on = self.is_isolated = self.is_paused = self.is_hung = self.is_deposed = False
        for group in self.world.kernel.list_groups(self):
            self.world.kernel.end(group)
        if self.postmaster is not None:
            self.postmaster.end("no power")
        self.files.remove("/run/muster-postgresql")
        if self.world.service:
            self.world.service.running.discard(self.name)


# --- what the agent gets from the operating system ---


def _find_processes(*_):
    postmaster = getcurrent().node.postmaster
    return [postmaster.pid, *(each.pid for each in postmaster.senders)] if postmaster else []


def _send(pids, number):
    node = getcurrent().node
    for pid in pids:
        if (postmaster := node.postmaster) is not None:
            if pid == postmaster.pid:
                postmaster.handle(number)
            else:
                postmaster.end_sender(pid)
            node.take_step()


def _read_startup_title(*_):
    postmaster = getcurrent().node.postmaster
    if postmaster is None or not postmaster.is_in_recovery:
        return ""
    if postmaster.condition in {Condition.STARTING, Condition.AWAITS_CHECKPOINT}:
        return "postgres: startup"
    timeline, lsn = postmaster.position
    return f"postgres: startup recovering {name_segment(timeline, lsn // SEGMENT)}"


def _read_wal_end(_server):
    """Stand in for `wal_end.read`, which runs pg_waldump."""
    node = getcurrent().node
    node.world.kernel.sleep(0.1)
    data, postmaster = node.database, node.postmaster
    if postmaster is not None and data.state != "in archive recovery":
        return None
    if not data.has_checkpoint:
        raise StepError("pg_wal lacks the last checkpoint")
    if postmaster is not None and postmaster.replayed // SEGMENT < (len(data.wal) - 1) // SEGMENT:
        return None
    return wal_end.WalEnd(
        data.end, data.is_consistent, name_segment(data.end.timeline, (data.end.lsn - 1) // SEGMENT)
    )


def _find_missing_start(_server):
    data = getcurrent().node.database
    return None if data.has_checkpoint else Position(data.checkpoint_timeline, data.checkpoint - 1)


def _replace_file(path, content, *_):
    node = getcurrent().node
    if node.is_full and path.is_relative_to(DIRECTORY):
        raise OSError(28, "No space left on device")
    path.write_bytes(content)
    node.take_step()


def _remove_tree(path):
    node = getcurrent().node
    removed = node.files.contents.get(f"{path}/base")
    node.files.remove(str(path))
    if removed is not None and path.name != "staging":
        node.world.check_deletion(node)
    node.take_step()


def _read_pending_stops(_markers):
    transient = getcurrent().node.world.cluster.cib.transient
    return " ".join(sorted(name for name, values in transient.items() if STOP_PENDING in values))


def _log(_priority, text):
    node = getcurrent().node
    node.world.tell(node, text)


def _do_nothing(*_, **__):
    return None


_PATCHES = (
    (programs, "run", tools.run),
    (processes, "launch", tools.launch),
    (processes, "find", _find_processes),
    (processes, "is_server", lambda pid, *_: pid in _find_processes()),
    (processes, "send", _send),
    (processes, "kill", lambda *_: _send(_find_processes()[:1], signal.SIGKILL)),
    (processes, "read_startup_title", _read_startup_title),
    (processes, "read_age", lambda _: (p := getcurrent().node.postmaster).kernel.now - p.began),
    (wal_end, "read", _read_wal_end),
    (wal_end, "find_missing_start", _find_missing_start),
    (prefix, "hash_segment", lambda _, *part: getcurrent().node.database.hash_segment(*part)),
    (atomic_files, "replace", _replace_file),
    (atomic_files, "create", _replace_file),
    (atomic_files, "sync_folder", _do_nothing),
    (shutil, "rmtree", _remove_tree),
    (shutil, "disk_usage", lambda _: getcurrent().node.measure_volume()),
    (replaced, "usage", lambda path: Counter({1: SIZE if (path / "base").exists() else 0})),
    (os, "chown", _do_nothing),
    (pwd, "getpwnam", lambda _: pwd.struct_passwd(("postgres", "", 1, 1, "", "", ""))),
    (syslog, "openlog", _do_nothing),
    (syslog, "syslog", _log),
    (storage, "ROOT", at("")),
    (server, "AUTHKEY", at("/etc/pacemaker/authkey")),
    (actions, "SOCKETS", at("/run")),
    (selinux, "ENFORCE", at("/sys/fs/selinux/enforce")),
    *restores.PATCHES,
    *fencer.PATCHES,
    # These have tests of their own, and decide nothing about the data.
    (actions.Instance, "_require_software", _do_nothing),
    (actions.Instance, "_remove_overrides", _do_nothing),
    (configuration, "require_tls", _do_nothing),
    (configuration, "write_certificates", _do_nothing),
    (discarded, "note", _do_nothing),
    (overrides, "enforce", _do_nothing),
    (startup, "refusal", _do_nothing),
    (tuning.activity, "of_status", lambda _: ()),
    (Markers, "read_pending_stops", _read_pending_stops),
    (upkeep, "run", lambda *_, **__: float("inf")),
)


@contextmanager
def patched(patches=_PATCHES):
    """Set attributes for a while; by default those that keep the agent off this machine."""
    with ExitStack() as stack:
        for owner, name, value in patches:
            stack.enter_context(patch.object(owner, name, value))
        yield
