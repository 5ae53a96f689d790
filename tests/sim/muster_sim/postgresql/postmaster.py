"""A running server, after PostgreSQL 15's postmaster.c, xlogrecovery.c and walreceiver.c.

test_postgresql_model.py compares it with real servers. It acts only when something wakes it.
"""

import re
import signal
from dataclasses import dataclass
from enum import Enum, auto

from muster_agent.postgresql.rules import Position, format_lsn
from muster_sim.postgresql import database
from muster_sim.postgresql.database import CHECKPOINTS, DATA, RUN, SEGMENT, Entry, WalRecord
from muster_sim.postgresql.kernel import ViolationError

_RETRY, _TIMEOUT = 1.0, 15.0  # wal_retrieve_retry_interval, and that of senders and receivers
_NOT_YET = "the database system is not yet accepting connections"
NO_SPACE = "No space left on device"


class Condition(Enum):
    """What a server does. `REFUSALS` has those in which it admits no session."""

    STARTING = auto()  # it syncs its files, and replays after a crash
    AWAITS_CHECKPOINT = auto()  # pg_wal lacks it, so it has to come from another server
    INCONSISTENT = auto()  # it has not reached the minimum recovery point
    AWAITS_SNAPSHOT = auto()  # it does not know all running transactions
    STANDBY = auto()
    PRIMARY = auto()
    RESETTING = auto()  # after the crash of a backend
    STOPPING = auto()
    ENDED = auto()


REFUSALS = {
    Condition.STARTING: "the database system is starting up",
    Condition.AWAITS_CHECKPOINT: "the database system is starting up",
    Condition.INCONSISTENT: _NOT_YET,
    Condition.AWAITS_SNAPSHOT: _NOT_YET,
    Condition.RESETTING: "the database system is in recovery mode",
    Condition.STOPPING: "the database system is shutting down",
}
_RECOVERING = (Condition.INCONSISTENT, Condition.AWAITS_SNAPSHOT, Condition.STANDBY)


@dataclass(eq=False)
class Stream:
    """A WAL sender with its receiver."""

    sender: "Postmaster"
    receiver: "Postmaster"
    pid: int
    timeline: int  # the sender's, when it began
    heard: float
    flushed: int = 0
    state: str = "catchup"


class Postmaster:
    def __init__(self, node):
        self.node, self.world, self.files = node, node.world, node.files
        self.kernel, self.random = node.world.kernel, node.world.random
        self.data = node.database
        self.pid, self.began = next(self.world.serials), self.kernel.now
        self.condition, self.status = Condition.STARTING, "starting"
        self.settings = self._read_settings("postgresql.conf")
        self.senders, self.receiver, self.waiting = [], None, []
        self.is_frozen = self.is_paused = self.has_batch = False
        self.replay_delay = 0.0  # seconds, because of a reader or a slow disk
        self.conninfo = self.source = self.voters = self._due = None
        self.reload()
        self._begin_recovery()

    def _begin_recovery(self):
        self.is_in_recovery, self.has_snapshot = True, False
        self.has_asked = self.is_promoting = self.is_paused = self.has_batch = False
        self.replayed, self.target = self.data.checkpoint - 1, 0
        self._is_slow = self.data.state == "in production" and self.random.random() < 0.2
        self._open_at = self.kernel.now + self.random.uniform(0.1, 12 if self._is_slow else 0.5)
        self.wake(self._open_at - self.kernel.now)

    # --- what others see ---

    @property
    def position(self):
        """The end of what it has replayed, or written."""
        lsn = max(1, self.replayed) if self.is_in_recovery else len(self.data.wal)
        return Position(self.data.wal[lsn - 1].timeline, lsn)

    @property
    def is_writable(self):
        return self.condition is Condition.PRIMARY and not self.is_frozen

    @property
    def is_streaming(self):
        return self.receiver is not None

    def list_pending_settings(self):
        wanted = self._read_settings("postgresql.conf")
        fixed = ("max_connections", "shared_buffers")
        return [name for name in fixed if wanted.get(name) != self.settings.get(name)]

    # --- what others do ---

    def handle(self, number):
        if number == signal.SIGKILL:
            self.end("killed")
        elif self.is_frozen:
            pass
        elif number == signal.SIGHUP:
            self.kernel.later(self.random.uniform(0, 0.02), self.reload)
        elif self.condition is not Condition.STOPPING:
            self._begin_shutdown()

    def reload(self):
        if self.condition is Condition.ENDED:
            return
        settings = self._read_settings("replication.conf")
        if (included := settings.get("include_if_exists")) in self.files.contents:
            settings |= self._read_file(included)
        self.voters = settings["synchronous_standby_names"]
        if settings["primary_conninfo"] != self.conninfo:
            self.conninfo = settings["primary_conninfo"]
            self.source = re.match(r"host=(\w*)", self.conninfo)[1]
            self._disconnect()
        self._acknowledge()
        self.wake()

    def request_promotion(self):
        self.is_promoting = True
        self.wake()

    def thaw(self):
        self.is_frozen = self.node.is_paused
        self.reload()

    def resume_replay(self):
        if self.is_paused:
            self.fail("recovery aborted because of insufficient parameter settings")
        self.replay_delay = 0.0
        self.wake()

    def write(self, entry, limit=0):
        """Append a record, as the primary."""
        record = WalRecord(self.target, next(self.world.serials), entry, limit)
        self.data.wal.append(record)
        if entry is Entry.COMMIT:
            self.waiting.append((len(self.data.wal), record))
            self._acknowledge()
        self._wake_receivers()

    def checkpoint(self):
        """Write a checkpoint, or a restartpoint."""
        if self.condition is Condition.PRIMARY:
            self.write(Entry.OVERFLOWED_CHECKPOINT if self.has_batch else Entry.CHECKPOINT)
            self.data.checkpoint = len(self.data.wal)
        elif self.is_in_recovery and self.replayed >= max(
            self.data.checkpoint, self.data.minimum.lsn
        ):
            self.data.checkpoint = self.data.find_checkpoint(self.replayed)

    def lose_backend(self):
        """End all sessions and recover in place. postmaster.pid keeps its status."""
        if self.condition in {Condition.STANDBY, Condition.PRIMARY}:
            self._drop_connections()
            self.condition = Condition.RESETTING
            self._begin_recovery()

    def end_sender(self, pid):
        for stream in [each for each in self.senders if each.pid == pid]:
            stream.receiver._disconnect()
            self._forget(stream)

    def fail(self, error):
        self.node.journal.append((self.kernel.wall, f"FATAL:  {error}"))
        self.end(error)

    def end(self, why):
        if self.condition is not Condition.ENDED:
            self.world.tell(self.node, f"server ends at {tuple(self.data.end)}: {why}")
            self.condition, self.node.postmaster = Condition.ENDED, None
            self._drop_connections()

    # --- its own steps ---

    def wake(self, delay=0.0):
        due = self.kernel.now + delay
        if self._due is None or due < self._due:
            self._due = due
            self.kernel.later(delay, lambda: self._due == due and self._act())

    def _act(self):
        self._due = None
        if self.is_frozen or self.condition is Condition.ENDED:
            return
        if self.condition is Condition.STOPPING:
            self._continue_shutdown()
        elif self.kernel.now < self._open_at - 1e-6:
            self.wake(self._open_at - self.kernel.now)
        elif self.condition in {
            Condition.STARTING,
            Condition.AWAITS_CHECKPOINT,
            Condition.RESETTING,
        }:
            self._start_up()
        elif self.condition in _RECOVERING:
            self._recover()

    def _start_up(self):
        data = self.data
        if data.is_torn:
            raise ViolationError(f"{self.node.name} has started half-rewound data")
        checkpoint = Position(data.checkpoint_timeline, data.checkpoint)
        if f"{DATA}/standby.signal" not in self.files.contents:
            self.target = data.end.timeline
            self._open_as_primary()
            self.checkpoint()
            return
        first = max(checkpoint.timeline, data.minimum.timeline)
        self.target = database.find_newest_timeline(self.files, first)
        ends = database.read_history(self.files, self.target)
        if not data.has_checkpoint and data.state == "in production":
            self.fail("could not locate a valid checkpoint record")
        elif not data.has_checkpoint:
            self._await_checkpoint()
        elif not database.is_on_path(checkpoint, self.target, ends):
            self.fail(f"requested timeline {self.target} is not a child of this server's history")
        elif data.minimum.lsn and not database.is_on_path(data.minimum, self.target, ends):
            self.fail(f"requested timeline {self.target} does not contain minimum recovery point")
        elif int(self.settings["max_connections"]) < data.limit:
            self.fail("recovery aborted because of insufficient parameter settings")
        else:
            data.state, self.condition = "in archive recovery", Condition.INCONSISTENT
            self.files.remove(f"{DATA}/backup_label")
            self._recover()

    def _await_checkpoint(self):
        self.condition, sender = Condition.AWAITS_CHECKPOINT, self._find_sender()
        if (
            sender
            and sender.data.oldest < self.data.checkpoint
            and self.data.is_prefix_of(sender.data)
        ):
            self.data.oldest = sender.data.oldest
        self.wake(_RETRY)

    def _recover(self):
        if self.receiver is not None and not self.is_promoting:
            self._receive()
        if self.condition is Condition.ENDED or not self._replay():
            return
        if self.is_promoting:
            self._finish_recovery()
        elif self.receiver is None:
            self._connect()

    def _replay(self):
        """Return True once it has replayed all that it has."""
        data = self.data
        is_behind = self.replayed < len(data.wal)
        if is_behind and self.replay_delay:
            self.replay_delay = max(0.0, self.replay_delay - 1)
            self.wake(1)
            return False
        if is_behind and data.is_damaged:
            self.fail("invalid page in block 0 of relation base/5/16384")
            return False
        for record in data.wal[self.replayed :]:
            if record.entry is Entry.LIMIT and not self._adopt_limit(record.limit):
                break
            self.replayed += 1
            self.has_snapshot |= record.entry in {Entry.CHECKPOINT, Entry.SNAPSHOT}
            if record.entry in CHECKPOINTS and self.random.random() < 0.5:
                self.checkpoint()
        if self.condition is Condition.ENDED:
            return False
        if self.replayed >= data.minimum.lsn:
            data.minimum = self.position
            self._open_as_standby()
        if is_behind:
            self.files.put(f"{DATA}/pg_wal/{database.name_segment(self.position[0], 0)}", b"WAL")
        return not self.is_paused

    def _adopt_limit(self, limit):
        self.data.limit = limit
        if int(self.settings["max_connections"]) >= limit:
            return True
        if self.condition is Condition.STANDBY:
            self.is_paused = True
        else:
            self.fail("recovery aborted because of insufficient parameter settings")
        return False

    def _open_as_standby(self):
        condition = Condition.STANDBY if self.has_snapshot else Condition.AWAITS_SNAPSHOT
        if condition is not self.condition:
            self.world.tell(self.node, f"server is {condition.name} at {tuple(self.position)}")
            self.condition = condition
            self.status = "ready" if self.has_snapshot else self.status

    def _finish_recovery(self):
        self._disconnect()
        if self.condition is Condition.INCONSISTENT:
            self.fail("WAL ends before consistent recovery point")
            return
        if self.node.is_full and not self.node.has_spare_segment:
            self.fail(f'could not write to file "pg_wal/xlogtemp": {NO_SPACE}')
            return
        files, parent, end = self.files, self.target, len(self.data.wal)
        self.target = database.find_newest_timeline(files, parent) + 1
        history = files.contents.get(database.name_history(parent), b"")
        history += f"{parent}\t{format_lsn(end)}\tno recovery target specified\n".encode()
        files.put(f"{DATA}/pg_wal/{database.name_segment(self.target, 0)}", b"WAL")
        files.put(database.name_history(self.target), history)
        files.remove(f"{DATA}/standby.signal")
        if self.node.is_full:
            self.fail(f"could not write to log file: {NO_SPACE}")
            return
        self.write(Entry.END_OF_RECOVERY)
        self.data.minimum = self.data.end
        self.node.is_deposed &= not self.node.has_mandate
        self._open_as_primary()
        self.world.note_promotion(self)
        self.kernel.later(self.random.uniform(0.5, 15), self.checkpoint)

    def _open_as_primary(self):
        self.condition, self.status, self.is_in_recovery = Condition.PRIMARY, "ready", False
        self.data.state = "in production"
        if (limit := int(self.settings["max_connections"])) != self.data.limit:
            self.data.limit = limit
            self.write(Entry.LIMIT, limit)
        self.world.tell(self.node, f"server is the primary at {tuple(self.position)}")
        self.world.check_primary(self)

    # --- replication ---

    def _connect(self):
        self.has_asked, self._open_at = True, self.kernel.now
        if not self.source:  # only a reload changes that
            return
        if (sender := self._find_sender()) is None or not self._negotiate(sender):
            self.wake(_RETRY)
            return
        pid, timeline = next(self.world.serials), sender.position.timeline
        self.receiver = Stream(sender, self, pid, timeline, self.kernel.now)
        sender.senders.append(self.receiver)
        self.wake(self.random.uniform(0.01, 0.05))

    def _find_sender(self):
        peer = self.world.nodes.get(self.source) if re.search(r"port=\d", self.conninfo) else None
        sender = peer.postmaster if peer and self.world.is_reachable(self.node, peer) else None
        return (
            None if sender is None or sender.is_frozen or sender.condition in REFUSALS else sender
        )

    def _negotiate(self, sender):
        """Fetch the histories, choose the timeline, and return True if the sender has the WAL."""
        theirs, end = sender.position, self.data.end
        if sender.data.system_id != self.data.system_id:
            return False
        if theirs.timeline < self.target:
            return False
        for timeline in range(max(2, end.timeline), theirs.timeline + 1):
            if (name := database.name_history(timeline)) not in self.files.contents:
                if name not in sender.files.contents:
                    return False
                self.files.put(name, sender.files.contents[name])
        newest = database.find_newest_timeline(self.files, self.target)
        ends = database.read_history(self.files, newest)
        if ends.get(self.target, -1) >= end.lsn:
            self.target = newest
        if self.target != theirs.timeline or end.lsn // SEGMENT * SEGMENT < sender.data.oldest:
            return False
        return end.lsn // SEGMENT <= len(sender.data.wal) // SEGMENT

    def _receive(self):
        stream, wal, now = self.receiver, self.data.wal, self.kernel.now
        sender = stream.sender
        if sender.is_frozen or not self.world.is_reachable(self.node, sender.node):
            if now > stream.heard + _TIMEOUT:
                self._disconnect()
            self.wake(_RETRY)
            return
        stream.heard, theirs = now, sender.data.wal
        if len(wal) < sender.data.oldest:
            self._disconnect()
            return
        has_switched = sender.position.timeline != stream.timeline
        fresh = [each for each in theirs[len(wal) :] if each.timeline <= stream.timeline]
        if fresh and self.node.is_full:
            self.fail(f"could not write to log segment: {NO_SPACE}")
            return
        if fresh and not self.data.is_prefix_of(sender.data):
            raise ViolationError(f"{self.node.name} appends WAL of another history")
        wal += fresh
        stream.flushed, stream.state = len(wal), "streaming"
        sender._acknowledge()
        if sender.condition is Condition.STOPPING:
            sender.wake()
        if fresh:
            self._wake_receivers()
        if has_switched:
            self._disconnect()

    def _wake_receivers(self):
        for stream in self.senders:
            stream.receiver.wake(stream.receiver.node.lag + self.random.uniform(0.001, 0.01))

    def _acknowledge(self):
        if not self.waiting or self.condition is not Condition.PRIMARY:
            return
        acks, durable = int(self.voters[4]) if self.voters else 0, len(self.data.wal)
        if acks:
            voting = (
                each for each in self.senders if f'"{each.receiver.node.name}"' in self.voters
            )
            flushed = sorted(each.flushed for each in voting if each.state == "streaming")
            durable = flushed[-acks] if len(flushed) >= acks else 0
        while self.waiting and self.waiting[0][0] <= durable:
            self.world.note_commit(self, *self.waiting.pop(0))

    def _disconnect(self):
        if (stream := self.receiver) is not None:
            self.receiver = None
            self._notify(stream.sender, lambda: stream.sender._forget(stream))
            self.wake(0.01)

    def _forget(self, stream):
        if stream in self.senders:
            self.senders.remove(stream)
            self.wake()

    def _drop_connections(self):
        self._disconnect()
        self.waiting.clear()
        senders, self.senders = self.senders, []
        for stream in senders:
            peer = stream.receiver
            self._notify(peer, lambda s=stream, p=peer: p.receiver is s and p._disconnect())

    def _notify(self, peer, close):
        """Close a connection. A peer that hears nothing of that waits for its timeout."""
        if self.world.is_reachable(self.node, peer.node):
            close()
        else:
            self.kernel.later(_TIMEOUT, close)

    # --- shutdown ---

    def _begin_shutdown(self):
        self._was_primary = self.condition is Condition.PRIMARY
        self._is_written = self.condition not in {Condition.PRIMARY, *_RECOVERING}
        self.condition, self.status = Condition.STOPPING, "stopping"
        self._disconnect()
        self.waiting.clear()
        self._open_at = self.kernel.now + self.random.choice((0.02, 0.02, 0.05, 0.5, 3.0))
        self.wake()

    def _continue_shutdown(self):
        if self.kernel.now < self._open_at - 1e-6:
            self.wake(self._open_at - self.kernel.now)
            return
        if not self._is_written:
            self._is_written = True
            if self._was_primary:
                self.write(Entry.CHECKPOINT)
                self.data.checkpoint, self.data.state = len(self.data.wal), "shut down"
                self.data.minimum = Position(0, 0)
            else:
                self.checkpoint()
                self.data.state = "shut down in recovery"
        # A sender ends once its standby has flushed exactly what it has sent.
        for stream in [each for each in self.senders if each.flushed == len(self.data.wal)]:
            self.end_sender(stream.pid)
        if not self.senders or self.kernel.now > self._open_at + _TIMEOUT:
            self.end("shut down")
        else:
            self.wake(_RETRY)

    def _read_settings(self, name):
        return self._read_file(f"{RUN}/{name}")

    def _read_file(self, path):
        text = self.files.contents[path].decode()
        return dict(re.findall(r"(?m)^(\w+) = '(.*)'$", text))
