"""Observes a cluster from the host: processes, mounts, addresses, boots, EC2's calls, statuses."""

import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import application
from muster.errors import ClientError
from muster_api import goals
from muster_api.transport import Transport
from muster_chaos.checker import RECONNECT, Event, Status
from muster_chaos.workloads import Workload
from muster_common.host import cluster_mark, mounts
from muster_common.host.paths import Paths
from muster_demo.cluster import PRIVATE
from muster_lab.client import Lab
from muster_lab.disks import DATA_DIRECTORY
from muster_lab.loop_mounts import is_lab_device
from muster_lab.views import Node
from observe import moments
from postgresql import DIRECTORY
from writers import Process, Writers

_BOOT_ID = "/proc/sys/kernel/random/boot_id"
_CONTROLLER = r"(\S*/)?pacemaker-controld$"


def existing(lab: Lab) -> list[Node]:
    """Return the instances that are not terminated."""
    return [node for node in lab.nodes() if node.state not in {"shutting-down", "terminated"}]


class Witnesses:
    """What has been seen so far.

    Attributes:
        holder: the last known host name of the service's node; `dc` likewise.
        initialized: the instances on which cloud-init has finished once.
        joined: those that have begun to join the cluster.
        members: beside a second service, those that run Pacemaker now.
    """

    def __init__(self, lab: Lab, workload: Workload) -> None:
        self.lab, self._workload = lab, workload
        self.events: list[Event] = []
        self.statuses: list[Status] = []
        self.last_seen: dict[str, float] = {}
        self.holder = self.dc = ""
        self.initialized: set[str] = set()
        self.joined: set[str] = set()
        self.members: set[str] = set()
        self._values: dict[tuple[str, str], str] = {}
        self._since: dict[str, dict[str, float]] = {}  # by kind, then by the node that has it
        self._servers: set[Process] = set()
        self._oom_kills = len(lab.oom_kills())
        self._pool = ThreadPoolExecutor(16)
        self._tasks: dict[object, Future] = {}

    def note(self, kind: str, node: str = "", text: str = "", at: float = 0.0) -> None:
        """Add an event to the timeline."""
        self.events.append(Event(at or time.time(), kind, node, text))

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Observe while the block runs."""
        over = threading.Event()

        def repeat(look: Callable[[], None], seconds: float) -> None:
            while not over.wait(seconds):
                look()

        with self._pool:
            for look, seconds in (self._addresses, 0.1), (self._processes, 0.2), (self._nodes, 2):
                self._tasks[look] = self._pool.submit(repeat, look, seconds)
            try:
                yield
            finally:
                over.set()

    def verify(self) -> None:
        """Raise the exception that has ended an observer, if any."""
        for task in list(self._tasks.values()):
            if task.done():
                task.result()

    def collect(self, since: float) -> None:
        """Add the fences, resets and kills since a moment, which are in logs."""
        calls = self.lab.calls(action="StopInstances")
        for at, call in zip(moments(calls), calls, strict=True):
            if at > since and call.outcome == "ok" and call.caller != "admin":
                self.note("fence", re.search(r"i-\w+", call.detail)[0], f"by {call.caller}", at)
        for node in self.lab.nodes():
            for at in self.lab.resets(node.instance_id):
                if at > since:
                    self.note("reset", node.instance_id, "by its watchdog", at)
        for event in [one for one in self.events if one.kind == "exit" and one.at > since]:
            if self._was_killed(event):
                self.note("kill", event.node, f"process {event.text} did not shut down", event.at)
        for text in self.lab.oom_kills()[self._oom_kills :]:
            self._oom_kills += 1
            self.note("kill", text=f"out of memory: {text}")

    def _was_killed(self, end: Event) -> bool:
        which = self._workload.log_of(end.text)
        command = [*self.lab.journalctl(end.node), "--output=short-unix", "--quiet", *which]
        journal = subprocess.run(command, capture_output=True, text=True, check=False).stdout
        return lacks_shutdown(journal, end.at)

    def _change(self, kind: str, node: str, value: str) -> None:
        if value:
            self.last_seen[kind] = time.time()
        if self._values.get((kind, node)) != value:
            self._values[kind, node] = value
            self.note(kind, node, value or "none")

    def _drop_refused(self, kind: str, names: list[str]) -> list[str]:
        """Leave out a primary that all other nodes have refused since it got this role."""
        known = self._since.get(kind, {})
        since = self._since[kind] = {name: known.get(name, time.time()) for name in names}
        if len(names) < 2:
            return names
        nodes = existing(self.lab)
        for name in names:
            others = (node for node in nodes if node.hostname != name and node.machine == "up")
            if since[name] and all(_read_refusal_time(x, name) > since[name] for x in others):
                since[name] = 0  # for good: a node that has refused may reboot
        return [name for name in names if since[name]]

    def _addresses(self) -> None:
        nodes = existing(self.lab)
        having = [node for node in nodes if _has_address(node)]
        # Read twice: an address that moved between two reads is gone from the first node.
        having = [node.hostname for node in having if _has_address(node)]
        listed = [node.hostname for node in nodes if PRIVATE in node.addresses]
        self._change("address", "", " ".join(having))
        if len(names := max(self._drop_refused("address", having), listed, key=len)) > 1:
            self.note("overlap", text=f"the address is on {' and '.join(names)}")

    def _processes(self) -> None:
        patterns = {"writer": self._workload.writer, "server": self._workload.server}
        if self._workload.second:
            patterns |= {"application": self._workload.second, "member": _CONTROLLER}
        writers = Writers(self.lab, patterns)
        processes = writers.processes()
        nodes = sorted({each.node for each in processes["writer"]})
        self._change("writer", "", " ".join(nodes))
        nodes = self._drop_refused("writer", nodes)
        self.holder = nodes[0] if nodes else self.holder
        if len(nodes) > 1:
            writers.sample()
            if overlap := writers.overlaps.get("writer"):
                self.note("overlap", text=f"writers at {overlap}")
        if self._workload.is_shared:
            self._mounts(processes["writer"], self._workload.data)
        if self._workload.second:
            self._application(writers, processes["application"])
            self._members({each.node for each in processes["member"]})
        # A new child has the server's command line for a moment.
        servers = {
            one for one in processes["server"] if "PPid:\t1\n" in _read(f"{one.entry}/status")
        }
        for gone in self._servers - servers:
            self.note("exit", self.lab.node(gone.node).instance_id, str(gone.pid))
        self._servers = servers

    def _application(self, writers: Writers, processes: set[Process]) -> None:
        nodes = sorted({each.node for each in processes})
        self._change("application", "", " ".join(nodes))
        if len(nodes) > 1:
            writers.sample()
            if overlap := writers.overlaps.get("application"):
                self.note("overlap", text=f"the application runs at {overlap}")
        self._mounts(processes, application.DIRECTORY)

    def _members(self, names: set[str]) -> None:
        nodes = existing(self.lab)
        self.members = {node.instance_id for node in nodes if node.hostname in names}
        for node in nodes:
            self._change("member", node.instance_id, "Pacemaker runs" * (node.hostname in names))

    def _mounts(self, writers: set[Process], directory: str) -> None:
        """The nodes share a kernel, so the data would not show that two have mounted the volume."""
        having = [node for node in existing(self.lab) if self._volume_at(f"/proc/{node.leader}")]
        having = [node.hostname for node in having if self._volume_at(f"/proc/{node.leader}")]
        self._change("mount", "", " ".join(having))
        if len(having) > 1:
            self.note("two-mounts", text=f"the volume is mounted on {' and '.join(having)}")
        for each in writers:
            points = self._volume_at(each.entry)
            # Last: a process that has exited has no mounts.
            if Path(directory) not in points and _read(f"{each.entry}/cmdline"):
                self.note("no-mount", text=f"the service runs on {each.node} without its directory")

    def _volume_at(self, process: Path | str) -> set[Path]:
        """Return where a process has a shared volume, but for a restore's look at a new one."""
        table = _read(f"{process}/mountinfo").splitlines()
        others = (" /run/muster-restore/", f" {DATA_DIRECTORY}")  # the second is a node's own
        table = [line for line in table if not any(each in line for each in others)]
        ours = "\n".join(line for line in table if re.search(r" - \w+ /dev/(nvme|disk/)", line))
        # Early in a boot, the leader still has the host's mounts.
        return {
            one.point for one in mounts.parse(ours) if is_lab_device(self.lab.layout, one.device)
        }

    def _nodes(self) -> None:
        for node in self.lab.nodes():
            name = node.instance_id
            self._change("machine", name, f"{node.machine}, {node.state}")
            boot = _read(f"/proc/{node.leader}/root{_BOOT_ID}")
            # Early in a boot, the leader still has the host's root.
            if node.machine != "up" or boot in {"", _read(_BOOT_ID)}:
                self.statuses.append(Status(time.time(), name, "it does not run"))
                continue
            if self._values.get(("boot", name), boot) != boot:
                self.note("reboot", name)
            self._change("boot", name, boot)
            self._follow_first_boot(node)
            # A node that does not answer must not delay the others.
            if (task := self._tasks.get(name)) is None or (task.done() and not task.exception()):
                self._tasks[name] = self._pool.submit(self._status, node)

    def _follow_first_boot(self, node: Node) -> None:
        paths = Paths(Path(f"/proc/{node.leader}/root"))
        if _read(f"{paths.root}/run/cloud-init/result.json"):
            self.initialized.add(node.instance_id)
        if cluster_mark.read(paths):
            self.joined.add(node.instance_id)

    def _status(self, node: Node) -> None:
        at, problems = time.time(), "musterd does not answer"
        socket = f"/proc/{node.leader}/root/run/muster/status.sock"
        with suppress(ClientError):
            document = Transport(socket, socket).status()
            problems = "; ".join(goals.missing("healthy", document))
            if (cluster := document.get("cluster") or {}).get("quorate"):
                self.dc = cluster.get("dc") or self.dc
        if time.time() > at + RECONNECT:  # the service may have returned since the request
            problems = problems or "musterd answers late"
        self.statuses.append(Status(at, node.instance_id, problems))
        self._change("status", node.instance_id, problems or "healthy")


def lacks_shutdown(journal: str, ended: float) -> bool:
    """Return True if a process last logged that it was ready, as all services do.

    After a power cut journalctl interleaves the boots, so neither its order nor `--until` holds.
    """
    texts = "system is ready|ready for connections|system is shut down|Shutdown complete"
    lines = re.findall(rf"(?m)^(\d+\.\d+) .*({texts})", journal)
    states = [(float(at), state) for at, state in lines if float(at) < ended + 5]
    return bool(states) and "ready" in max(states)[1]


def _read_refusal_time(node: Node, primary: str) -> float:
    with suppress(OSError):
        files = Path(f"/proc/{node.leader}/root{DIRECTORY}/refused").glob(f"*-{primary}.conf")
        return max((each.stat().st_mtime for each in files), default=0)
    return 0


def _has_address(node: Node) -> bool:
    table = _read(f"/proc/{node.leader}/net/fib_trie")
    return re.search(rf"-- {re.escape(PRIVATE)}\n\s+/32 host LOCAL", table) is not None


def _read(path: str) -> str:
    try:
        return Path(path).read_text(encoding="ascii", errors="replace").strip()
    except OSError:  # the node is off
        return ""
