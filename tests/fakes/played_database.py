"""One node's agent on real files, with played servers, pgBackRest, systemd and Pacemaker.

It provokes in milliseconds what real servers do rarely. A database's content is the file `rows`.
"""

import os
import shutil
import signal
import struct
import subprocess
import sys
from configparser import ConfigParser
from dataclasses import replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace

from muster_agent.postgresql import processes, programs, server
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.archive.catalog import number_segment
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import SCORE, Member, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import data_steps
from muster_agent.postgresql.restore.copies import BESIDE, INCOMING, RestoredCopy
from muster_agent.postgresql.rules import Position, Record, Voters, format_lsn, parse_lsn
from muster_agent.postgresql.runtime import Runtime
from muster_agent.postgresql.server import Server, State
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.timelines import name_history
from muster_common.process import Result
from played_pgbackrest import SIZE, Repository, name

RECORD = Record("7", "aa", "a", Voters.of("bc"), timeline=1)
BACKUP, LAST_SEGMENT = "full-1-5", name(1, 6)
_FILE_TOOLS = {
    "cat",
    "cp",
    "grep",
    "install",
    "ln",
    "mkdir",
    "mv",
    "rm",
    "sed",
    "tee",
    "test",
    "touch",
}


def write_database(data, rows):
    for folder in ("global", "pg_tblspc", "pg_wal/archive_status"):
        (data / folder).mkdir(parents=True, exist_ok=True)
    (data / "global/pg_control").write_bytes((7).to_bytes(8, sys.byteorder))
    (data / "PG_VERSION").write_text("15")
    (data / "rows").write_text(rows)
    set_control(data, {"Database cluster state": "in production", "Bytes per WAL segment": SIZE})
    set_control(data, {"Latest checkpoint location": "0/7000028"})
    set_control(data, {"Latest checkpoint's TimeLineID": 1})
    set_control(data, {f"{x.label} setting": x.default for x in configuration.LIMITS.values()})


def write_segment(path, number, time, magic=0xD110):
    """Write WAL with a commit at offset 40, and a switch to the next segment."""
    with path.open("wb") as file:
        file.write(struct.pack("=H6xQ20xI", magic, number * SIZE, 8192))
        since_2000 = round(time * 1e6) - 946_684_800_000_000
        previous = (number - 1) * SIZE + 80
        file.write(struct.pack("=IIQBB6xBBq6x", 34, 9, previous, 0, 1, 255, 8, since_2000))
        file.write(struct.pack("=IIQBB6x", 24, 0, number * SIZE + 40, 0x40, 0))
        file.truncate(SIZE)


def set_control(data, values):
    """Change what pg_controldata prints. Of two lines with one name, the agent takes the last."""
    with (data / "control").open("a") as file:
        file.writelines(f"{key}: {value}\n" for key, value in values.items())


def parse_options(words):
    return dict(word[2:].split("=", 1) for word in words if word[:2] == "--" and "=" in word)


class _Job:
    def __init__(self, db, lock):
        self._db, self._name = db, lock.name

    @property
    def is_running(self):
        return self._name in self._db.jobs

    def start(self, work):
        def run():
            work()
            self.stop()

        if not self.is_running:
            self._db.jobs.add(self._name)
            self._db.later(3, run)

    def stop(self):
        self._db.jobs.discard(self._name)


class _Runtime(Runtime):
    def __init__(self, db):
        self._db, self._epoch = db, super().wall()

    def monotonic(self):
        return self._db.now

    def wall(self):
        return self._epoch + self._db.now

    def sleep(self, seconds):
        self._db.pass_time(max(seconds, 0.2))

    def job(self, lock):
        return _Job(self._db, lock)

    def map(self, call, items):
        return [*map(call, items)]

    def watch(self, work, _interval, observe):
        outcome = work()
        observe()
        return outcome


class _Pacemaker(Pacemaker):
    def __init__(self, db):
        super().__init__("db", "a")
        self._db = db

    def read(self):
        db = self._db
        members = {x: Member(x, True, True, dict(db.attributes[x])) for x in db.attributes}
        return View("postgres", members, db.record, db.is_in_maintenance)

    def amend(self, record, _old):
        self._db.tell("<record>" if record.generation == RECORD.generation else "<commit>")
        self._db.record = record

    def swap(self, record, view, _at=None):
        if view.record != self._db.record:
            raise StepError("cibadmin: No such device or address")
        self.amend(record, view.record)

    claim = amend

    def set_score(self, node, score, _view=None):
        self._db.attributes[node][f"{SCORE}db"] = score

    def publish(self, prefix, value):
        self._db.attributes["a"][f"{prefix}db"] = value

    def declare_ring_bound(self, _view):
        pass

    def note(self, *_):
        pass


class PlayedDatabase:
    """Node a, the primary, whose rows are "present". Those of a backup are its label.

    Attributes:
        events: the programs, queries, syncs and writes of the record, as text.
        running: the data directories that have a server.
        states: what the members' servers answer.
        answers: the rows for a part of a statement.
        refused: parts of the statements that fail.
        outputs, errors: what programs print that do nothing here.
        replays: the exit status and the log of the next replays, which are not promoted.
        overshoot: the bytes by which a replay passes its target.
        commits: the time of each segment's commit, by number; by default before the backup.
        unreadable: the archived segments whose download fails.
    """

    def __init__(self, node, root, monkeypatch):
        options = replace(node.options, archive="s3://data/db", secret_id="none")
        self.server = Server("db", "a", options, _Runtime(self), lambda *_: _Pacemaker(self))
        self.root, self.data, self.record = root, node.data, RECORD
        self.incoming, self.beside = (RestoredCopy(self.server, x) for x in (INCOMING, BESIDE))
        self.attributes = {each: {} for each in "abc"}
        self.is_settled, self.is_in_maintenance = True, False
        self.events, self._traps, self._timers, self.now = [], [], [], 0.0
        self.running, self.jobs, self.states = {node.data}, set(), {}
        self.replays, self.overshoot, self.free = [], 0, 900
        self.commits, self.unreadable, self.refused = {}, set(), set()
        self.outputs = dict.fromkeys(("sync", "restorecon", "systemctl", "journalctl"), "")
        self.outputs |= {"pg_checksums": "Blocks scanned: 9", "psql": ""}
        self.errors = {}
        self.answers = {
            "width_bucket": [["f", ""]],
            "pg_switch_wal": [[LAST_SEGMENT]],
            ".done": [["0"]],
        }
        self.repository = Repository(node.data)
        self.repository.backups[0]["timestamp"]["stop"] -= 3600
        self.repository.segments.add(LAST_SEGMENT)
        self._patch(monkeypatch)
        write_database(node.data, "present")
        storage.set_generation(node, RECORD.generation)
        configuration.archive(self.server).configure()
        node.markers.mark_promoted()
        self.events.clear()
        self.later(3, self._monitor)

    def _patch(self, monkeypatch):
        for owner, attribute, stand_in in (
            (programs, "run", self._run),
            (processes, "launch", self._launch),
            (processes, "kill", lambda _, data: self.running.discard(data)),
            (processes, "find", lambda *_: []),
            (server, "SOCKETS", self.root),
            (Server, "program", lambda _, program: self.root / program),
            (Server, "is_running", property(lambda own: own.data in self.running)),
            (Server, "_status", lambda _: "ready"),
            (Server, "_signal", lambda own, number: self._signal(own.data, number)),
            (Server, "query", lambda _, sql, *_host, **_options: self._query(sql)),
            (Server, "state", lambda _, host="": self._read_state(host or "a")),
            (View, "is_settled", lambda _: self.is_settled),
            (Archive, "download", lambda *x, real=Archive.download: self._download(real, *x)),
            (Archive, "_locate", lambda _: {"repo1-path": self.root / "repository"}),
            (shutil, "disk_usage", lambda _: SimpleNamespace(free=self.free, total=1000)),
            (os, "fsync", lambda fd: self.tell(f"sync {os.readlink(f'/proc/self/fd/{fd}')}")),
            (os, "fchown", lambda *_: None),
            (os, "umask", lambda _: None),
        ):
            monkeypatch.setattr(owner, attribute, stand_in)
        for program in ("postgres", "pg_checksums"):
            (self.root / program).touch()

    # --- for tests ---

    @property
    def rows(self):
        return (self.data / "rows").read_text()

    def step(self, step, **arguments):
        return data_steps.perform(self.server, step, arguments)

    def prepare(self, point=BACKUP, time=None, **options):
        """Return the arguments of the switch, or the error. `reply` has all of the result."""
        self.reply = self.step("prepare", point=point if time is None else "", time=time, **options)
        return self.reply if "error" in self.reply else {"generation": self.reply["generation"]}

    def demote(self):
        """Leave the cluster without a primary, and this node without a server."""
        self.server.markers.mark_demoted()
        self.running.clear()

    def change_record(self, **changes):
        self.record = replace(self.record, **changes)

    def add_tablespace(self):
        """Give the present data and the backup a tablespace, and return its location."""
        location = self.root / "space"
        (location / "PG_15_1").mkdir(parents=True)
        (location / "PG_15_1/rows").write_text("present")
        (self.data / "pg_tblspc/9").symlink_to(location)
        self.repository.backups[0]["tablespace"] = [{"oid": 9, "destination": str(location)}]
        return location

    def unmount(self, path):
        (self.root / "etc").mkdir()
        (self.root / "etc/fstab").write_text(f"LABEL=data {path} auto nofail 0 2\n")

    def before(self, part, call):
        """Make a call once, before the next event with this text."""
        self._traps.append((part, call))

    def fail(self, part):
        def refuse():
            raise StepError(f"{part} has failed")

        self.before(part, refuse)

    def find(self, part):
        return [event for event in self.events if part in event]

    def has_sequence(self, *parts):
        """Return True if events with these texts have happened in this order."""
        events = iter(self.events)
        return all(any(part in f"{event}\n" for event in events) for part in parts)

    def later(self, seconds, call):
        self._timers.append((self.now + seconds, call))

    # --- the played parts ---

    def tell(self, event):
        self.events.append(event)
        for trap in [each for each in self._traps if each[0] in event]:
            self._traps.remove(trap)
            trap[1]()

    def pass_time(self, seconds):
        self.now += seconds
        while timer := next((each for each in self._timers if each[0] <= self.now), None):
            self._timers.remove(timer)
            timer[1]()

    def _monitor(self):
        if self.server.markers.read_memo(Memo.RESTORE):
            Instance(self.server, 30).monitor()
        self.later(3, self._monitor)

    def _query(self, sql):
        self.tell(sql)
        if any(part in sql for part in self.refused):
            raise StepError("no response")
        return next((rows for part, rows in self.answers.items() if part in sql), [])

    def _read_state(self, host):
        self.tell(f"<state of {host}>")
        if host == "a" and host not in self.states and self.data in self.running:
            end = Position((self.record or RECORD).timeline, 7 * SIZE)
            return State("7", not (self.data / "standby.signal").exists(), end, end)
        if host not in self.states:
            raise StepError("Connection refused")
        return self.states[host]

    def _signal(self, data, number):
        if (is_running := data in self.running) and number == signal.SIGINT:
            set_control(data, {"Database cluster state": "shut down"})
            self.running.remove(data)
            self.tell("<shutdown>" if data == self.data else "end of the copy's server")
        return is_running

    def _launch(self, _resource, argv):
        self.tell(" ".join(map(str, argv)))
        set_control(self.data, {"Database cluster state": "in production"})
        self.running.add(self.data)

    def _run(self, argv, _timeout, stdin="", **_):
        words = [*map(str, argv)]
        try:
            self.tell(" ".join(words))
            return self._play(words, stdin)
        except StepError as failed:
            return Result(words, 2, "", str(failed))

    def _play(self, words, stdin):
        if words[0] == "systemd-run":
            words = words[words.index("--") + 1 :]
        program = Path(words[0]).name
        if program in _FILE_TOOLS:
            return subprocess.run(words, input=stdin, capture_output=True, text=True, check=False)
        if program == "pgbackrest":
            return self._run_pgbackrest(words)
        if program == "postgres":
            return Result(words, *self._run_copy(Path(words[2]), parse_options(words)))
        if program == "pg_controldata":
            if not Path(words[1]).exists():
                raise StepError("could not open file")
            return Result(words, 0, Path(words[1], "control").read_text(), "")
        if program in {"initdb", "pg_basebackup"}:
            self._create(program, words)
            return Result(words, 0, "", "")
        return Result(words, 0, self.outputs[program], self.errors.get(program, ""))

    def _create(self, program, words):
        write_database(Path(parse_options(words)["pgdata"]), program)
        for mapping in (word for word in words if word.startswith("-T")):
            (space := Path(mapping.partition("=")[2], "PG_15_1")).mkdir(parents=True)
            (space / "rows").write_text(program)
        self.tell(f"{program} has ended")

    def _run_pgbackrest(self, words):
        if words[3] == "restore":
            options = parse_options(words)
            self._refuse_bad_pages(options)
            write_database(Path(options["pg1-path"]), options["set"])
        return self.repository.run(words, None)

    def _refuse_bad_pages(self, options):
        """As pgBackRest does since 2.60."""
        config = ConfigParser(interpolation=None)
        config.read(options["config"])
        is_strict = config.get("global:restore", "checksum-page-error", fallback="y") == "y"
        [backup] = (each for each in self.repository.backups if each["label"] == options["set"])
        if is_strict and backup.get("error"):
            raise StepError("ERROR: [026]: invalid page checksum found in file base/1/9")

    def _download(self, real, archive, segment, target):
        if target.is_relative_to(self.data):
            return real(archive, segment, target)
        self.tell(f"<download {segment}>")
        if segment in self.unreadable:
            raise ArchiveError("HTTP request failed with 503")
        write_segment(
            target, number := number_segment(segment, SIZE), self.commits.get(number, 1e9)
        )
        return segment in self.repository.segments

    def _run_copy(self, data, settings):
        if self.replays:
            status, log = self.replays.pop(0)
            return status, "", log
        if (data / "recovery.signal").exists():
            (data / "recovery.signal").unlink()
            wal, parent = data / "pg_wal", int(settings["recovery_target_timeline"])
            timeline = next(x for x in count(parent + 1) if not (wal / name_history(x)).exists())
            if lsn := settings.get("recovery_target_lsn"):
                end = parse_lsn(lsn) + 40 * (settings["recovery_target_inclusive"] == "on")
            else:  # the label has the backup's segment
                end = int((data / "rows").read_text().split("-")[2]) * SIZE + 1
            history = f"{parent}\t{format_lsn(end + self.overshoot)}\treason\n"
            (wal / name_history(timeline)).write_text(history)
            for number in (6, 7):
                (wal / name(timeline, number)).touch()
            set_control(data, {"Latest checkpoint location": "0/7000028"})
            set_control(data, {"Latest checkpoint's REDO WAL file": name(timeline, 7)})
        assert data not in self.running, "nobody has shut the promoted copy down"
        self.running.add(data)
        self.tell("promoted copy")
        return 0, "", ""
