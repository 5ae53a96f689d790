"""Clusters that tests share. A test names a `Kind`, and gets a `Cluster` from `lab_plugin`."""

import itertools
import json
import re
import time
import tomllib
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from xml.etree import ElementTree

import spec_changes
from muster.cluster.cluster_change import deletion
from muster_bench.visits import Visits, visited
from muster_common.messages.cluster.running import SPEC_NOT_APPLIED
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_demo.cluster import PRIVATE, with_spec
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from muster_lab.views import Node
from observe import PACES, PATIENCE, ids, own_lab, status, tags, wait_for, wait_until

SCALED = {"/etc/muster/time-scale": "0.2\n"}  # for `Lab.launch(files=...)`
MODPROBE = {"/usr/sbin/modprobe": "#!/bin/sh\n"}  # the Filesystem agent wants to load a module
OUTAGE = 1.5  # seconds without an answer; a busy machine delays single visits by one
_BOOT_ID = "cat /proc/sys/kernel/random/boot_id"


@dataclass(frozen=True, eq=False)
class Kind:
    """How a cluster is founded.

    Attributes:
        name: also names its part of the release gate.
        packages: further Debian packages in the image.
        files: executable files on every node, by path.
        boot: a shell script that cloud-init runs early in every boot.
        pace: at which EC2 stops and starts instances; a key of `observe.PACES`.
        scaled: whether muster's pauses are shortened.
        address: where a client polls a page on port 80; None for no client.
        launch: replaces the plain launch, and passes `options` to `Lab.launch` itself.
        restore: the kind's own clean-up, once the nodes run and before the health check.
        errors: codes that its spec causes on purpose, so that it is never healthy.
    """

    name: str
    spec: str = field(default="", repr=False)
    size: int = 3
    suite: str | None = "bookworm"
    packages: Sequence[str] = ()
    files: Mapping[str, str] = field(default_factory=dict, repr=False)
    boot: str = ""
    data_disk: bool = False
    volume_gib: int = 0
    pace: str = "quick"
    scaled: bool = True
    address: str | None = PRIVATE
    launch: Callable[[Lab], object] | None = None
    restore: Callable[["Cluster"], object] | None = None
    errors: frozenset[str] = frozenset()

    @property
    def options(self) -> dict:
        """The arguments of `Lab.launch` for a node of this kind."""
        name = tomllib.loads(self.spec).get("cluster", {}).get("name", self.name)
        boot = f"bootcmd:\n  - {json.dumps(self.boot)}\n" if self.boot else ""
        return {
            "tags": tags(name, self.size),
            "user_data": (with_spec(self.spec, self.files) + boot).encode(),
            "data_disk": self.data_disk,
            "volume_gib": self.volume_gib,
            "files": SCALED if self.scaled else {},
        }


@dataclass(frozen=True)
class Mark:
    """A moment, and the boot id that each running node had then."""

    at: float
    boots: Mapping[str, str]


@dataclass(repr=False)
class Cluster:
    """A formed cluster and its client. Times are seconds since 1970."""

    lab: Lab
    nodes: list[Node]
    uuid: str = ""
    kind: Kind | None = None
    visits: Visits | None = None
    deferred: ExitStack = field(default_factory=ExitStack)
    written: dict[str, str | None] = field(default_factory=dict)  # path -> its former content
    deadline: float = float("inf")  # of all commands, by `time.monotonic`

    # --- acting ---------------------------------------------------------------------------------

    def run(self, node: Node | str, script: str, stdin: str | None = None) -> str:
        """Return the output of a shell script that must succeed."""
        done = self.lab.run(_id(node), "sh", "-euc", script, stdin=stdin, timeout=self.patience())
        return done.stdout.strip()

    def everywhere(self, script: str, stdin: str | None = None) -> list[str]:
        """Run a shell script on all `nodes` at once."""
        with ThreadPoolExecutor() as pool:
            return list(pool.map(lambda node: self.run(node, script, stdin), self.nodes))

    def write(self, files: Mapping[str, str]) -> None:
        """Write files on all nodes until the test ends, and reload systemd."""
        for path, text in files.items():
            old = self.lab.run(self.nodes[0].instance_id, "cat", path, check=False)
            self.written.setdefault(path, None if old.returncode else old.stdout)
            mode = "755" if text.startswith("#!") else "644"
            create = f"[ -e '{path}' ] || install -Dm {mode} /dev/null '{path}'"
            self.everywhere(f"{create}; cat > '{path}'", text)
        self.everywhere("systemctl daemon-reload")
        self.lab.sync()

    def configure(self, spec: str) -> None:
        """Apply a whole spec until the test ends, delete what it lacks, and wait for Pacemaker."""
        dc = self.dc()
        spec_changes.authorize(self.lab, _id(dc), spec)
        self.run(dc, f"cat > {spec_changes.FILE}; muster spec push", spec)
        self.until(lambda: status(self.lab, _id(dc))["self"]["conductor"], "the DC conducts", 30)
        shown = self._try(dc, "muster", "plan", "--json")
        assert '"commands"' in shown.stdout, shown.stdout + shown.stderr
        plan = json.loads(shown.stdout)
        if plan["commands"]:
            done = self._try(dc, "muster", "apply", "--allow-restart", "--plan", plan["plan"])
            # The deletions below may be the missing step.
            assert not done.returncode or SPEC_NOT_APPLIED(keys="").why in done.stderr, done.stderr
        # As `--prune` would, without its second comparison of several seconds.
        for kind, name in dict.fromkeys((one["kind"], one["id"]) for one in plan["differences"]):
            if (command := deletion(kind, name)) and (done := self._try(dc, *command)).returncode:
                left = self.run(dc, "cibadmin --query --scope configuration")
                assert f' id="{name}"' not in left, done.stderr  # it may have gone with another
        self.settle()
        self.lab.sync()

    def launch(self, count: int = 1, **options: object) -> list[Node]:
        """Launch instances like the founders, with the newest package, into `nodes`."""
        package = newest_package(CHECKOUT, self.lab.suite)
        built = self.lab.prepare(package=package, extra=self.kind.packages)
        launched = self.lab.launch(count, **{**self.kind.options, "built": built, **options})
        self.nodes = [*self.nodes, *launched]
        return launched

    def defer(self, undo: Callable[..., object], *arguments: object, **options: object) -> None:
        """Call `undo` after the test, once the lab's faults have ended; the last one first."""
        self.deferred.callback(undo, *arguments, **options)

    # --- waiting --------------------------------------------------------------------------------

    def patience(self, seconds: float = PATIENCE) -> float:
        """Return a timeout that ends by the deadline."""
        return max(1.0, min(seconds, self.deadline - time.monotonic()))

    def until(self, wanted: Callable[[], object], what: str, timeout: float = 120) -> float:
        """Wait until `wanted` returns something true; return the seconds that took."""
        return wait_until(self.lab, wanted, what, self.patience(timeout))

    def settle(self) -> None:
        """Wait until Pacemaker has nothing left to do."""
        self.run(self.dc(), f"crm_resource --wait --timeout={self.patience(150):.0f}s")

    def healthy(self, timeout: float = PATIENCE) -> float:
        """Wait until all `nodes` call the cluster healthy; return the seconds that took."""
        began = time.monotonic()
        wait_for(self.lab, "healthy", ids(self.nodes), self.patience(timeout))
        return time.monotonic() - began

    def ready(self) -> None:
        """Wait until the cluster is healthy, apart from the `errors` of its kind."""
        if not self.kind.errors:
            self.healthy()
            return
        wait_for(self.lab, "formed", ids(self.nodes), self.patience())
        self.settle()
        self.until(
            lambda: all(self.codes(node, "error") <= self.kind.errors for node in self.nodes),
            "no other error is left",
        )

    def outage(self, since: float, timeout: float = PATIENCE) -> float:
        """Wait for the end of the first outage after a moment, and return its seconds."""

        def gaps() -> list[float]:
            return [
                round(after - before, 1)
                for (before, was), (after, now) in itertools.pairwise(self.visits.answers())
                if after > since and (after - before > OUTAGE or now != was)
            ]

        self.until(gaps, "the service is back", timeout)
        return gaps()[0]

    # --- looking --------------------------------------------------------------------------------

    def holder(self) -> Node:
        """Return the node that answers at the address, once it does."""
        now = time.time()
        self.until(lambda: any(at > now for at, _ in self.visits.answers()), "the address answers")
        return self.named(self.visits.answers()[-1][1])

    def dc(self) -> Node:
        """Return the DC of the partition with quorum."""
        return self.named(self.state().find("summary/current_dc").get("name"))

    def state(self) -> ElementTree.Element:
        """Return the output of crm_mon, once a node has quorum and a DC."""
        states = []

        def read(node: Node) -> bool:
            done = self._try(node, "timeout", "5", "crm_mon", "--inactive", "--output-as=xml")
            states.append(ElementTree.fromstring("<none/>" if done.returncode else done.stdout))
            return states[-1].find("summary/current_dc[@with_quorum='true']") is not None

        self.until(lambda: any(map(read, self.running())), "a node has quorum and a DC")
        return states[-1]

    def named(self, hostname: str) -> Node:
        """Return the node with this host name."""
        known = (node for node in reversed(self.nodes) if node.hostname == hostname)
        return next(known, None) or self.lab.node(hostname)

    def others(self, *nodes: Node) -> list[Node]:
        """Return all nodes but these."""
        return [node for node in self.nodes if node.instance_id not in ids(nodes)]

    def running(self) -> list[Node]:
        """Return the nodes whose machines run now."""
        up = ids([node for node in self.lab.nodes() if node.machine == "up"])
        return [node for node in self.nodes if node.instance_id in up]

    def codes(self, node: Node | str, severity: str | None = None) -> set[str]:
        """Return the codes of a node's findings."""
        findings = status(self.lab, _id(node)).get("findings", ())
        return {one["code"] for one in findings if severity in {None, one["severity"]}}

    def mark(self) -> Mark:
        """Return the present moment, for `disturbances`."""
        return Mark(time.time(), {_id(node): self.run(node, _BOOT_ID) for node in self.running()})

    def disturbances(self, mark: Mark) -> list[str]:
        """Return `NODE: went down` and `NODE: stop RESOURCE` for what happened since the mark.

        Fence devices do not count: Pacemaker moves them freely, and they serve no client.
        Nor do placeholders, which name no real resource.
        """
        seen, boots = [], self.mark().boots
        for node in (node for node in self.nodes if _id(node) in mark.boots):
            if boots.get(_id(node)) != mark.boots[_id(node)]:
                seen.append(f"{node.hostname}: went down")
                continue
            log = self.run(node, f"journalctl -qt pacemaker-controld -o cat -S @{mark.at:.6f}")
            stops = re.findall(r"Requesting local execution of stop \w+ for (\S+) on (\S+)", log)
            ignored = ("fence-", PLACEHOLDER)
            seen += [f"{host}: stop {name}" for name, host in stops if not name.startswith(ignored)]
        return seen

    def _try(self, node: Node, *command: str):
        return self.lab.run(_id(node), *command, check=False, timeout=self.patience())


def _id(node: Node | str) -> str:
    return node if isinstance(node, str) else node.instance_id


@contextmanager
def found(kind: Kind, **options: object) -> Iterator[Cluster]:
    """Found a cluster in its own lab, and yield it once it is healthy and its service answers.

    `options` override those of `own_lab`, such as `package=` for the last release.
    """
    suffix = re.sub(r"[^a-z0-9]", "", kind.name)[:8]
    options = {"suite": kind.suite, "extra": kind.packages, "pace": PACES[kind.pace], **options}
    with own_lab(suffix, **options) as lab, ExitStack() as stack:
        if kind.launch:
            kind.launch(lab)
        else:
            lab.launch(kind.size, **kind.options)
        lab.wait_boot()
        cluster = Cluster(lab, [node for node in lab.nodes() if node.machine == "up"], kind=kind)
        cluster.ready()
        cluster.uuid = status(lab, _id(cluster.nodes[0]))["cluster"]["uuid"]
        if kind.address:
            cluster.visits = stack.enter_context(visited(lab, kind.address))
            cluster.holder()
        lab.sync()
        with cluster.deferred:
            yield cluster
