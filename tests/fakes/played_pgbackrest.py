"""The answers of pgBackRest for a repository that a test describes."""

import json
import os
import time
from subprocess import CompletedProcess

from muster_agent.postgresql.archive.pgbackrest import Archive
from muster_agent.postgresql.rules import format_lsn
from muster_agent.postgresql.timelines import History, name_history

SIZE, DAY, FOLDER = 16 << 20, 86_400, "archive/muster/15-1"


def name(timeline, number):
    return History(timeline).name_segment(number, SIZE)


def fork(*ends):
    """Each end is an ancestor, and the segment in which it was left."""
    return "".join(f"{parent}\t{format_lsn(at * SIZE + 256)}\treason\n" for parent, at in ends)


class Repository:
    """A played pgBackRest, with a full backup that ends in segment 5 of timeline 1."""

    def __init__(self, data):
        self.wal = data / "pg_wal"
        (self.wal / "archive_status").mkdir(parents=True)
        self.stanzas, self.segments, self.histories = ["muster"], {name(1, 5)}, {}
        self.backups, self.calls, self.statuses = [], [], {}
        self.owner, self.lock_error = None, "Resource temporarily unavailable"
        self.arrival = int(time.time()) - 30  # of every object
        self.info = {"db": [{"id": 1, "system-id": 7}], "archive": [{"id": "15-1"}]}
        self.add_backup(1, 5)
        places = {"config": data / "pgbackrest.conf", "data": data, "socket_directory": data}
        places["config"].touch()
        self.archive = Archive("s3://data/db", retention=4, port=5432, run=self.run, **places)

    def add_backup(self, timeline, number, kind="full", days=0, database=1, first=None):
        first = first or number
        lsn, segment = format_lsn(number * SIZE + 1), name(timeline, number)
        self.backups.append(
            {
                "label": f"{kind}-{timeline}-{number}",
                "type": kind,
                "database": {"id": database},
                "archive": {"start": name(timeline, first), "stop": segment},
                "lsn": {"start": format_lsn(first * SIZE + 1), "stop": lsn},
                "timestamp": {"stop": int(time.time() - days * DAY)},
                "info": {"size": 1},
            }
        )

    def keep(self, file, state="", text=""):
        """Put a file into the server's pg_wal."""
        (self.wal / file).write_text(text)
        if state:
            (self.wal / f"archive_status/{file}.{state}").touch()

    def list_calls(self, verb):
        return [words[1:] for words in self.calls if words[0] == verb]

    def maintain(self):
        """Return the types of the backups that were taken, and the files that were pushed."""
        self.archive.maintain()
        kinds = [words[0].removeprefix("--type=") for words in self.list_calls("backup")]
        return kinds, [os.path.basename(words[0]) for words in self.list_calls("archive-push")]

    def run(self, command, _timeout):
        words = command[3:] if command[0] == "pgbackrest" else [*command]
        self.calls.append(words)
        if words[-1] == "muster-owner":
            status = self.statuses.get(words[0], 0 if self.owner else 1)
            return CompletedProcess(command, status, self.owner.dumps() if self.owner else "", "")
        status = self.statuses.get(words[0], 0)
        error = f"ERROR: [050]: unable to acquire lock: {self.lock_error}" if status == 50 else ""
        return CompletedProcess(command, status, self._answer(*words), error)

    def _answer(self, verb, *arguments):
        if verb == "info":
            status = [{"status": {"message": "corrupt"}}]
            named = [each for each in self.backups if f"--set={each['label']}" in arguments]
            return json.dumps([{**self.info, "backup": named or self.backups, "repo": status}])
        if verb == "backup" and not self.backups:
            self.add_backup(1, 5)
        if verb == "repo-get":
            return self.histories[int(os.path.basename(arguments[0])[:8], 16)]
        if verb != "repo-ls":
            return ""
        listed = {
            "archive": self.stanzas,
            "backup/muster": [backup["label"] for backup in self.backups],
            FOLDER: [*(each[:16] for each in self.segments), *map(name_history, self.histories)],
        }
        own = (each for each in self.segments if arguments[0].endswith(each[:16]))
        files = [f"{each}-0.zst" for each in own] + [f"{name(1, 99)}.partial-0.zst"]
        return json.dumps({x: {"time": self.arrival} for x in listed.get(arguments[0], files)})
