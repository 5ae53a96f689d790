"""One unit under systemd with its processes and check, for the service agent in virtual time."""

import signal
import subprocess
import sys
import time
from dataclasses import dataclass, field

from muster_agent import cluster, ocf
from muster_agent.service import __main__ as agent
from muster_common import process
from muster_common.health import probes as health_probes
from muster_common.host import package_locks, processes, unit_state
from muster_common.model.reports import unit_reports

HANGS = health_probes.CheckError("silent", timed_out=True)
REFUSES = health_probes.CheckError("status 503")


def command(line, code="(null)"):
    """Return an `Exec*` property."""
    return f"{{ path={line.split()[0]} ; argv[]={line} ; ignore_errors=no ; code={code} }}"


@dataclass
class Process:
    pid: int
    started: float
    unit: str
    parent: int = 1
    name: str = "worker"
    listens: bool = False
    is_suspended: bool = False
    is_login: bool = False
    is_killable: bool = True
    variable: str = ""
    write_rate: int = 0
    ends_at: float = float("inf")
    signals: list = field(default_factory=list)

    key = property(lambda self: str(self.pid))
    cgroup = property(lambda self: self.unit)

    def is_of_login(self):
        return self.is_login

    def has_variable(self, assignment):
        return assignment == self.variable

    def bytes_written(self):
        return int(self.write_rate * time.monotonic())


class Node:
    """`shown` has further properties of the unit, and `ends_as` those after a stop."""

    def __init__(self, monkeypatch, folder):
        self.patch, self.now, self.calls = monkeypatch, 1000.0, []
        self.state, self.result, self.since = "inactive", "success", 0.0
        self.silent_until = self.healthy_at = self.upgrades_until = self.answer_takes = 0.0
        self.returns_at, self.failure, self.stop_takes = None, None, 0.0
        self.stopped_at, self.killed_at = None, None
        self.shutdown_at, self.loaded_drop_ins = float("inf"), ""
        self.shown = {"ExecStart": command("web"), "TimeoutStopUSec": "1min 30s"}
        self.ends_as, self.repeated_stop = {}, lambda: "success"
        self.processes, self.main, self.listens, self.attributes = [], None, True, {}
        for owner, name, value in (
            (time, "monotonic", lambda: self.now),
            (time, "sleep", self.sleep),
            (process, "run", self.systemctl),
            (health_probes, "run", self.check),
            (
                processes,
                "table",
                lambda: {p.pid: p for p in self.processes if p.ends_at > self.now},
            ),
            (processes, "listeners", lambda among, _port=0: [p for p in among if p.listens]),
            (processes, "send", self.send),
            (cluster, "publish", self.attributes.__setitem__),
            (package_locks, "is_upgrading", lambda: self.now < self.upgrades_until),
            (ocf, "STATE", str(folder / "state")),
            (unit_state, "RUNTIME", folder / "system"),
            (unit_state, "RESTART_FILE", str(folder / "restart")),
            (unit_state, "KILLS_FILE", str(folder / "kills")),
        ):
            monkeypatch.setattr(owner, name, value)
        self.set(unit="web", health="http://localhost/", CRM_meta_timeout="100000")
        monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "web")

    @property
    def kills(self):
        return [each.kind for each in unit_reports.parse_values(self.attributes)]

    def set(self, **options):
        for name, value in options.items():
            self.patch.setenv(f"OCF_RESKEY_{name}", value)

    def sleep(self, seconds):
        self.now += seconds

    def check(self, _target, timeout):
        if self.now < self.healthy_at or self.state != "active":
            raise REFUSES
        self.now += min(self.answer_takes, timeout)
        if self.failure or self.answer_takes > timeout:
            raise self.failure or HANGS

    def spawn(self, unit, **traits):
        self.processes.append(Process(100 + len(self.processes), self.now, unit, **traits))
        return self.processes[-1]

    def activate(self):
        if self.main:
            self.main.ends_at = self.now
        self.state, self.since, self.returns_at = "active", self.now, None
        self.main = self.spawn("web.service", listens=self.listens)

    def end(self, Result="success", **shown):  # noqa: N803 - systemd's name
        self.state, self.result = "inactive" if Result == "success" else "failed", Result
        self.shown |= shown
        if self.main.is_killable:
            self.main.ends_at = self.now

    def crash(self):
        self.end("signal", ExecMainCode="2", ExecMainStatus="9")

    def send(self, targets, number):
        for each in targets:
            each.signals.append(number)
            if number == signal.SIGKILL and each.is_killable:
                each.ends_at = self.killed_at = self.now
                if each is self.main:
                    self.crash()

    def show(self):
        shown = {
            "Id": "web.service",
            "LoadState": "loaded",
            "ActiveState": self.state,
            "Result": self.result,
            "Restart": "no",
            "InvocationID": "abc",
            "MainPID": self.main.pid if self.state == "active" else 0,
            "InactiveExitTimestampMonotonic": int(self.since * 1e6),
            "ActiveEnterTimestampMonotonic": int(self.since * 1e6),
            "Job": "7" * (self.now >= self.shutdown_at and self.state == "active"),
            "DropInPaths": self.loaded_drop_ins,
            **self.shown,
            **({"ExecStart": ""} if "-stop-muster" in self.loaded_drop_ins else {}),
        }
        return "".join(f"{name}={value}\n" for name, value in shown.items())

    def systemctl(self, words, timeout, **_):
        if words[-1] == "/cib/status/tickets":
            return subprocess.CompletedProcess(words, 105, "", "No such device or address")
        verb = " ".join(words[1:]).partition(" -- ")[0]
        if self.now < self.silent_until:
            return subprocess.CompletedProcess(words, 1, "", "Connection reset by peer")
        if self.returns_at is not None and self.now >= self.returns_at:
            self.activate()
        if verb.startswith("show"):
            return subprocess.CompletedProcess(words, 0, self.show(), "")
        self.calls.append(verb)
        if verb in {"start", "daemon-reload"}:
            self.loaded_drop_ins = " ".join(map(str, unit_state.RUNTIME.glob("*/*.conf")))
        if verb == "start":
            self.activate()
        elif verb.startswith("start"):
            self.state = "active"
        elif verb == "stop" and self.state != "failed":
            self.stop(timeout)
        return subprocess.CompletedProcess(words, 0, "", "")

    def stop(self, timeout):
        if "-stop-muster" in self.loaded_drop_ins:
            self.shown["ExecStop"] = self.shown["ExecStop"].replace("killed", "exited")
            self.end(self.repeated_stop())
            return
        if self.loaded_drop_ins and self.now + 0.01 >= self.shutdown_at:
            self.now += timeout  # the job waits for Pacemaker's
            raise TimeoutError
        self.state, self.stopped_at = "deactivating", self.stopped_at or self.now
        self.now += min(timeout, self.stop_takes)
        if self.now < self.stopped_at + self.stop_takes:
            raise TimeoutError
        self.end(**self.ends_as)

    def run(self, action, name="muster-service"):
        self.set(CRM_meta_interval="2000" if action == "monitor" else "0")
        self.patch.setattr(sys, "argv", [name, action.replace("probe", "monitor")])
        self.now += 2
        return agent.main()

    def monitors(self, count, name="muster-service"):
        return [self.run("monitor", name) for _ in range(count)]
