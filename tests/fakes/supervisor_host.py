"""A host for one duty of the supervisor: scripted tools, the test's clock, and no threads."""

import threading
import time
from pathlib import Path
from types import SimpleNamespace

from muster_common.host.paths import Paths
from muster_supervisor.host import Host


class ScriptedHost(Host):
    def __init__(self, run, clock=time.monotonic, paths=None):
        self.lines, self.announcers = [], []
        self.monotonic = self.wall = clock
        super().__init__(paths or Paths(Path("/nonexistent")), run)

    def sleep(self, seconds):
        pass

    def spawn(self, function):
        function()

    def log(self, line):
        self.lines.append(line)

    def processes(self, _unit, _programs):
        return []  # /proc also has those of a lab that runs beside the tests

    def signal(self, unit, _programs, signal):
        raise AssertionError(f"signal {signal} for {unit}, which has no processes here")

    def file_watch(self, *_files):
        return None

    def announcer(self):
        fields = {"group": "", "is_joined": False, "changed_at": 0.0}
        self.announcers.append(SimpleNamespace(changed=threading.Event(), **fields))
        return self.announcers[-1]
