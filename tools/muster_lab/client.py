"""The lab as a Python object, for tests and for the `lab` command."""

import base64
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import fake_ec2  # loads a name at its first use, which most commands never reach
from fake_ec2.ports import MachineError
from muster_lab import cleanup, enter, image, recipe, requirements, role, watchdog
from muster_lab.disks import JOURNAL, Disks
from muster_lab.layout import CA_CERTIFICATE, DEFAULT_NAME, RUN, Layout
from muster_lab.socket_http import request
from muster_lab.views import Call, Node

CHECKOUT = Path(__file__).resolve().parents[2]

COCKPIT_PORT = 9090

END_TIMEOUT = 30.0
"""Seconds to wait for the server to exit before it is killed."""

# PID 1 runs before its socket and the bus are there. `running` and `degraded` both end the boot.
_BOOTED = """
until [ -S /run/systemd/private ] && [ -S /run/dbus/system_bus_socket ]; do sleep 0.1; done
until said=$(systemctl is-system-running --wait 2>/dev/null) || [ "$said" = degraded ]
do sleep 0.1; done
"""


def say_on_stderr(line: str) -> None:
    """Print a progress line on standard error."""
    print(f"lab: {line}", file=sys.stderr, flush=True)


class Lab:
    """One lab, up or down.

    Every mutating method blocks until the change is complete. Nodes are identified by instance id,
    host name or number (1 is the first ever launched). They run the Debian release that `suite`
    names (default: $MUSTER_SUITE, then bookworm).

    Raises:
        MachineError: from any method, with a message that describes the failure.
    """

    def __init__(self, name: str | None = None, suite: str | None = None) -> None:
        self.layout = Layout(name or os.environ.get("MUSTER_LAB") or DEFAULT_NAME)
        self.suite = recipe.suite(suite)
        self._process: subprocess.Popen[bytes] | None = None  # the server, if started from here

    # --- lifecycle ------------------------------------------------------------------------------

    def running(self) -> bool:
        """Return True if the lab server responds."""
        try:
            self._ask("GET", "/v1/lab")
        except MachineError:
            return False
        return True

    def prepare(
        self,
        *,
        package: Path | None,
        page: Path | None = None,
        extra: Sequence[str] = (),
        stock: bool = False,
    ) -> image.Image:
        """Build the missing layers of the image.

        Args:
            package: the .deb that nodes get, or None for nodes without it.
            page: the .deb with the page for Cockpit, for nodes that are to run Cockpit.
            extra: further Debian packages.
            stock: start from Debian's own EC2 image, which has no cluster software.
        """
        if reason := requirements.why_not():
            raise MachineError(reason)
        certificate = fake_ec2.ensure_ca(CA_CERTIFICATE.parent)
        return image.build(
            self.suite,
            package=package,
            page=page,
            extra=extra,
            stock=stock,
            ca_certificate=certificate,
            say=say_on_stderr,
        )

    def start(
        self,
        built: image.Image,
        *,
        region: str = "eu-west-1",
        stop: float = 2.0,
        start: float = 1.0,
    ) -> None:
        """Start the server, with its networks and no nodes, unless it is already running.

        Args:
            built: the image that nodes boot from.
            region: the region's name.
            stop: minimum seconds that EC2 takes to stop an instance.
            start: seconds until a started instance boots.
        """
        if self.running():
            return
        self.down()
        self.layout.run.mkdir(parents=True, exist_ok=True)
        enter.scratch(self.layout).mkdir()
        self._write_credentials()
        told, ready = os.pipe()
        with self.layout.server_log.open("ab") as log:
            server = self._process = subprocess.Popen(
                [
                    *(sys.executable, "-m", "muster_lab.server", self.layout.name),
                    *(f"--layer={each}" for each in built.layers),
                    f"--region={region}",
                    f"--stop={stop}",
                    f"--start={start}",
                    f"--ready={ready}",
                ],
                cwd="/",
                env={**os.environ, "PYTHONPATH": str(CHECKOUT / "tools")},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=[ready],
                start_new_session=True,
            )
        os.close(ready)
        with os.fdopen(told, "rb") as pipe:
            if pipe.readline() == b"ready\n":
                if reason := self._ask("GET", "/v1/lab")["without_disks"]:
                    say_on_stderr(
                        "nodes have no real disks here, so a crash loses no data and disks cannot "
                        f"fail. That needs loop devices, XFS and xfsprogs: {reason}"
                    )
                return
        server.wait()
        log_text = "nothing"
        if self.layout.server_log.exists():
            log_text = self.layout.server_log.read_text(errors="replace")[-2000:]
        self.down()
        raise MachineError(f"cannot start the lab server; it said: {log_text}")

    def up(
        self,
        count: int = 3,
        *,
        package: Path | None = None,
        page: Path | None = None,
        tags: Mapping[str, str] | None = None,
        user_data: bytes | None = None,
        stock: bool = False,
        data_disk: bool = False,
    ) -> list[Node]:
        """Start the lab if needed and launch `count` nodes; see `prepare` for the packages."""
        built = self.prepare(package=package, page=page)
        self.start(built)
        return self.launch(
            count, tags=tags, user_data=user_data, stock=stock, built=built, data_disk=data_disk
        )

    def down(self) -> None:
        """Tear down the lab, whatever state it is in; only the image is kept."""
        server = self._server()
        if server is not None:
            try:
                self._ask("POST", "/v1/shutdown")
                _wait_for_end(server, END_TIMEOUT)
            except MachineError:
                _kill(server)
        if self._process is not None:
            self._process.wait()
        cleanup.sweep(self.layout)
        if left := cleanup.leftovers(self.layout):
            raise MachineError(f"cannot remove {', '.join(left)}: look at what holds it")

    def purge(self) -> None:
        """Take the lab down and remove the cached image as well."""
        self.down()
        if others := sorted(each.name for each in RUN.glob("*")):
            raise MachineError(
                f"cannot remove the image: lab {others[0]} uses it; take that down first"
            )
        image.purge()

    # --- nodes ----------------------------------------------------------------------------------

    def launch(
        self,
        count: int = 1,
        *,
        tags: Mapping[str, str] | None = None,
        user_data: bytes | None = None,
        stock: bool = False,
        imds: bool = True,
        metadata_tags: bool = True,
        built: image.Image | None = None,
        subnet_id: str | None = None,
        instance_type: str | None = None,
        data_disk: bool = False,
        volume_gib: int = 0,
        files: Mapping[str, str] | None = None,
    ) -> list[Node]:
        """RunInstances; returns when the guests' first processes run.

        `data_disk` adds a disk at /var/lib/muster-data, and `files` (path -> text) are on the root
        disk before the first boot. Instances that the API launches afterwards get both too.
        `volume_gib` adds an empty EBS volume as /dev/sdf.
        Their role is authorized for the user data first.
        """
        named = tags or {}
        self.authorize(user_data, named.get("muster:cluster", ""), named.get("muster:size", ""))
        body = {
            "count": count,
            "tags": dict(tags or {}),
            "user_data": base64.b64encode(user_data).decode() if user_data else None,
            "stock": stock,
            "imds": imds,
            "metadata_tags": metadata_tags,
            "layers": [str(each) for each in built.layers] if built else None,
            "subnet_id": subnet_id,
            "instance_type": instance_type,
            "data_disk": data_disk,
            "volume_gib": volume_gib,
            "files": dict(files or {}),
        }
        return [Node.from_json(each) for each in self._ask("POST", "/v1/nodes", body)]

    def nodes(self) -> list[Node]:
        """Return all instances ever launched, including terminated ones."""
        return [Node.from_json(each) for each in self._ask("GET", "/v1/nodes")]

    def node(self, wanted: str) -> Node:
        """Return a node by instance id, host name (the newest with that name) or number."""
        everything = self.nodes()
        if wanted.isdecimal() and 1 <= int(wanted) <= len(everything):
            return everything[int(wanted) - 1]
        for each in reversed(everything):
            if wanted in (each.instance_id, each.hostname):
                return each
        raise MachineError(f"cannot find node {wanted}: `lab list` shows ids, names and numbers")

    def kill(self, node: str) -> Node:
        """Cut a node's power, which loses its unwritten data. EC2 still reports it as `running`."""
        return self._act(node, "kill")

    def boot(self, node: str) -> Node:
        """Boot a node that was killed, with its existing disk."""
        return self._act(node, "boot")

    def freeze(self, node: str) -> Node:
        """Freeze a node, like a hung kernel."""
        return self._act(node, "freeze")

    def thaw(self, node: str) -> Node:
        """Resume a frozen node."""
        return self._act(node, "thaw")

    def stop(self, node: str, *, force: bool = False, wait: bool = True) -> Node:
        """StopInstances."""
        return self._act(node, "stop", force=force, wait=wait)

    def retire(self, node: str) -> Node:
        """A scheduled stop by EC2: a clean shutdown with the reason `Server.ScheduledStop`."""
        return self._act(node, "retire")

    def start_node(self, node: str, *, wait: bool = True) -> Node:
        """StartInstances."""
        return self._act(node, "start", wait=wait)

    def reboot(self, node: str, *, wait: bool = True) -> Node:
        """RebootInstances."""
        return self._act(node, "reboot", wait=wait)

    def terminate(self, node: str, *, wait: bool = True) -> Node:
        """TerminateInstances."""
        return self._act(node, "terminate", wait=wait)

    def attach_interface(self, node: str) -> str:
        """Add an interface to an instance, and its address to the kernel; return the address.

        The machine itself has a single interface, which carries all addresses.
        """
        address = str(self._ask("POST", f"/v1/nodes/{node}/interface", {})["address"])
        device = "$(ip -o -4 route show default | sed 's/.* dev //; s/ .*//')"
        self.run(node, "sh", "-c", f"ip addr add {address}/32 dev {device}")
        return address

    def announce(self, node: str, items: Mapping[str, str]) -> Node:
        """Publish EC2 notices in a node's metadata: path -> content."""
        return self._act(node, "announce", items=dict(items))

    def snapshot(self, node: str, name: str) -> Path:
        """Copy a stopped node's root volume; return the copy, which is removed with the lab."""
        kept = self._disks(node).host / name
        subprocess.run(["cp", "-a", self._root_volume(node), kept], check=True)
        return kept

    def replace_root(self, node: str, snapshot: Path | None = None) -> None:
        """CreateReplaceRootVolumeTask of a stopped node: from a snapshot, or as it was launched."""
        volume = self._root_volume(node)
        shutil.rmtree(volume)
        if snapshot is not None:
            subprocess.run(["cp", "-a", snapshot, volume], check=True)

    def _root_volume(self, node: str) -> Path:
        found = self.node(node)
        if found.state != "stopped":
            raise MachineError(f"{node} is {found.state}: stop it before you touch its volume")
        return self._disks(node).upper

    def _disks(self, node: str) -> Disks:
        return Disks(self.layout, self.node(node).instance_id)

    def _act(self, node: str, action: str, **options: object) -> Node:
        return Node.from_json(self._ask("POST", f"/v1/nodes/{node}/{action}", options))

    # --- commands -------------------------------------------------------------------------------

    def node_command(self, node: str, command: Sequence[str]) -> list[str]:
        """Return the host command line that runs `command` in the node."""
        found = self.node(node)
        if found.leader is None:
            raise MachineError(
                f"cannot run anything on {node}: its machine is {found.machine} and EC2 says "
                f"{found.state}"
            )
        return enter.in_node(found.leader, command)

    def journal(self, node: str) -> Path:
        """Return the host path of the node's journal, whether or not the node is running."""
        folder = self._disks(node).upper / JOURNAL
        if not folder.exists():
            raise MachineError(f"cannot find the journal of {node}: its disk is gone")
        return folder

    def journalctl(self, node: str) -> list[str]:
        """Return the command that prints a node's journal, with what its power cuts have lost."""
        disks = self._disks(node)
        folders = (disks.saved_journals, disks.upper / JOURNAL)
        files = [file for each in folders for file in each.glob("*/*.journal")]
        if not files:
            raise MachineError(f"cannot find the journal of {node}: it has written none")
        return ["journalctl", "--no-pager", *(f"--file={file}" for file in files)]

    def save_logs(self, folder: Path) -> None:
        """Write the server's log, and each node's journal and detail logs, into a folder."""
        folder.mkdir(parents=True, exist_ok=True)
        shutil.copy(self.layout.server_log, folder)
        for node in self.nodes():
            name = f"{node.number}-{node.hostname}"
            with contextlib.suppress(MachineError), (folder / f"{name}.log").open("wb") as log:
                command = [*self.journalctl(node.instance_id), "--output=short-precise"]
                subprocess.run(command, stdout=log, stderr=log, check=False)
            for program in ("pacemaker", "pcsd"):
                with contextlib.suppress(OSError):
                    logs = self._disks(node.instance_id).upper / "var/log" / program
                    shutil.copy(logs / f"{program}.log", folder / f"{name}-{program}.log")

    def witness(self, node: str) -> Path:
        """Return the host path of the node's /var/log/lab, which no fault touches."""
        return self._disks(node).witness

    def oom_kills(self) -> list[str]:
        """Return the processes that exceeded a unit's `MemoryMax=` or their node's memory."""
        return list(self._ask("GET", "/v1/oom-kills"))

    def watchdog_events(self, node: str) -> list[watchdog.Event]:
        """Return what the node's watchdog did in all its boots, whether or not it is running."""
        return watchdog.events(self.witness(node) / watchdog.LOG.name)

    def resets(self, node: str) -> list[float]:
        """Return the times (`time.time()`) at which the node's watchdog has reset it."""
        return [each.at for each in self.watchdog_events(node) if each.kind == "reset"]

    def place_command(
        self, place: str, command: Sequence[str], built: image.Image | None = None
    ) -> list[str]:
        """Return the host command line that runs `command` in the `bastion` or the `internet`.

        The command comes from the image `built`, or from the one that the lab was started with.
        """
        known = self._ask("GET", "/v1/lab")
        layers = [str(each) for each in built.layers] if built else known["layers"]
        return enter.in_namespace(self.layout, place, layers, known["region"], command)

    def forward(self, node: str, port: int) -> int:
        """Return a host loopback port that forwards to the node's port, also after a reboot."""
        found: int = self._ask("POST", f"/v1/nodes/{node}/forward", {"port": port})["port"]
        return found

    def cockpit(self, node: str) -> str:
        """Return the address of the node's Cockpit for a browser on this machine."""
        return f"http://localhost:{self.forward(node, COCKPIT_PORT)}"

    def run(
        self,
        node: str,
        *command: str,
        stdin: str | None = None,
        check: bool = True,
        timeout: float = 300.0,
    ) -> subprocess.CompletedProcess[str]:
        """Run a command in a node and return the result."""
        return _run(self.node_command(node, command), command, stdin, check, timeout)

    def outside(
        self,
        *command: str,
        place: str = "bastion",
        stdin: str | None = None,
        check: bool = True,
        timeout: float = 120.0,
    ) -> subprocess.CompletedProcess[str]:
        """Run a command of the image in the bastion, or on the `internet`."""
        return _run(self.place_command(place, command), command, stdin, check, timeout)

    def aws(self, *arguments: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Run the real aws command as the account's administrator."""
        return self.outside("aws", *arguments, check=check)

    def wait_boot(self, *nodes: str, timeout: float = 180.0) -> None:
        """Wait until the nodes (default: all that run) have finished booting, cloud-init too."""
        chosen = nodes or [each.instance_id for each in self.nodes() if each.machine == "up"]
        deadline = time.monotonic() + timeout
        for each in chosen:
            left = max(deadline - time.monotonic(), 1.0)
            self.run(each, "sh", "-c", _BOOTED, timeout=left)

    # --- faults ---------------------------------------------------------------------------------

    def sync(self, *nodes: str) -> None:
        """Write out what the nodes (default: all) have written, so that a power cut keeps it."""
        self._act_on_disks(nodes, "sync")

    def stall_disk(self, node: str, path: str = "/") -> None:
        """Block all writes to the disk that is mounted at `path`, until a repair or power cut."""
        self._act_on_disks([node], "stall", path=path)

    def slow_disk(self, node: str, path: str = "/") -> None:
        """Throttle the node's units on the disk at `path`, until a repair or reboot."""
        self._act_on_disks([node], "slow", path=path)

    def fail_disk(self, node: str, path: str) -> None:
        """Make all I/O of the data disk or volume at `path` fail, until it is mounted again."""
        self._act_on_disks([node], "fail", path=path)

    def fill_disk(self, node: str, path: str = "/", leave: int = 0) -> None:
        """Take all but `leave` bytes of the disk at `path`, until a repair."""
        self._act_on_disks([node], "fill", path=path, leave=leave)

    def repair_disks(self, *nodes: str) -> None:
        """End the disk faults of the nodes (default: all)."""
        self._act_on_disks(nodes, "repair")

    def _act_on_disks(self, nodes: Sequence[str], action: str, **options: object) -> None:
        for node in nodes or [each.instance_id for each in self.nodes()]:
            self._ask("POST", f"/v1/nodes/{node}/disks/{action}", options)

    def partition(self, *nodes: str, cut: str = "peers", direction: str = "both") -> None:
        """Cut the nodes off from `cut` (peers, api, imds, all), on top of active partitions."""
        body = {"nodes": nodes, "cut": cut, "direction": direction}
        self._ask("POST", "/v1/partitions", body)

    def heal(self) -> None:
        """Remove all partitions but those of lost zones."""
        self._ask("DELETE", "/v1/partitions")

    def lose_zone(
        self, zone: str, *, nodes: str = "dead", calls: str = "accept", listings: bool = False
    ) -> None:
        """Begin the outage of a zone; the options are the fields of `fake_ec2.Outage`."""
        outage = {"nodes": nodes, "calls": calls, "listings": listings}
        self._ask("PUT", f"/v1/lost-zones/{zone}", outage)

    def restore_zone(self, zone: str, *, land: bool = True) -> None:
        """End the outage of a zone. Without `land`, its stops stay held until `land_stops`."""
        self._ask("DELETE", f"/v1/lost-zones/{zone}", {"land": land})

    def hold_stops(self, node: str) -> Node:
        """Let EC2 accept a stop or termination of the node, and not carry it out."""
        return Node.from_json(self._ask("PUT", f"/v1/held-stops/{node}"))

    def land_stops(self, node: str) -> Node:
        """Carry out the node's held stop or termination, if any, and hold no more."""
        return Node.from_json(self._ask("DELETE", f"/v1/held-stops/{node}"))

    def fault(self, action: str, **options: object) -> int:
        """Inject a fault; options are the fields of `fake_ec2.Fault`."""
        number: int = self._ask("POST", "/v1/faults", {"action": action, **options})["number"]
        return number

    def faults(self) -> list[dict[str, Any]]:
        """Return the active faults, with their hit counts."""
        found: list[dict[str, Any]] = self._ask("GET", "/v1/faults")
        return found

    def clear_faults(self) -> None:
        """Remove all faults."""
        self._ask("DELETE", "/v1/faults")

    def exhaust(self, *zones: str) -> None:
        """Let exactly these zones have no capacity to launch or start an instance."""
        self._ask("PUT", "/v1/exhausted-zones", list(zones))

    def pace(self, stop: float, start: float) -> None:
        """Change the seconds in which EC2 stops and starts an instance."""
        self._ask("PUT", "/v1/pace", {"stop": stop, "start": start})

    def differ(self, *assumptions: str) -> None:
        """Let the region contradict exactly these assumptions (`fake_ec2.deviations.NAMES`)."""
        self._ask("PUT", "/v1/deviations", list(assumptions))

    def make_strict(self, *, shares_vpc: bool = True) -> str:
        """Turn the account into a company's (`fake_ec2.company`). Return the ARN of its key."""
        return str(self._ask("PUT", "/v1/company", {"shares_vpc": shares_vpc})["key"])

    def broken_image(self, *units: str) -> str:
        """Return the id of a new image in which these systemd units cannot start."""
        return str(self._ask("POST", "/v1/images", {"masked": units})["image_id"])

    def authorize(self, spec: bytes | None, cluster: str = "", size: str = "") -> None:
        """Add what `muster policy` prints for a spec or user data to the nodes' role.

        It does nothing after `enforce`. All clusters of a lab share the role.
        """
        present = self.read_role()
        if not present["fixed"]:
            wanted = role.choose_statements(
                spec, self._ask("GET", "/v1/lab")["region"], cluster, size
            )
            present["statements"] += [each for each in wanted if each not in present["statements"]]
            self.write_role(present)

    def enforce(self, policy: Mapping[str, Any]) -> None:
        """Give the nodes' role exactly this policy document, whatever is launched later."""
        self.write_role({"statements": policy["Statement"], "fixed": True})

    def read_role(self) -> dict[str, Any]:
        """Return the state of the nodes' role, for `write_role`."""
        return dict(self._ask("GET", "/v1/policy"))

    def write_role(self, state: Mapping[str, Any]) -> None:
        """Put the nodes' role back into a state that `read_role` returned."""
        self._ask("PUT", "/v1/policy", dict(state))

    def allocate_address(self, cluster: str) -> str:
        """Return a new Elastic IP, with the tag that lets a cluster's nodes associate it."""
        tag = f"ResourceType=elastic-ip,Tags=[{{Key=muster:cluster,Value={cluster}}}]"
        options = ("--tag-specifications", tag, "--query", "PublicIp", "--output", "text")
        return self.aws("ec2", "allocate-address", *options).stdout.strip()

    def calls(
        self, *, action: str | None = None, caller: str | None = None, service: str | None = None
    ) -> list[Call]:
        """Return the API and IMDS calls so far, oldest first."""
        given = {"action": action, "caller": caller, "service": service}
        query = urlencode({key: value for key, value in given.items() if value})
        return [Call(**each) for each in self._ask("GET", f"/v1/calls?{query}")]

    # --- internals ------------------------------------------------------------------------------

    def _ask(self, method: str, target: str, body: object = None) -> Any:
        try:
            return request(self.layout.control_socket, method, target, body)
        except (ConnectionError, FileNotFoundError):
            raise MachineError(
                f"cannot reach lab {self.layout.name}: it is not up; run `lab up`"
            ) from None

    def _server(self) -> int | None:
        """The server's process id, if such a process exists and is a lab server of this name."""
        try:
            pid = int(self.layout.pid_file.read_text(encoding="ascii"))
            words = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
        except (FileNotFoundError, ValueError):
            return None
        ours = b"muster_lab.server" in words and self.layout.name.encode() in words
        return pid if ours else None

    def _write_credentials(self) -> None:
        path = enter.credentials(self.layout)
        path.touch(mode=0o600)
        path.write_text(
            f"[default]\naws_access_key_id = {fake_ec2.ADMIN_KEY}\n"
            f"aws_secret_access_key = {fake_ec2.ADMIN_SECRET}\n",
            encoding="ascii",
        )


def _run(
    line: Sequence[str], command: Sequence[str], stdin: str | None, check: bool, timeout: float
) -> subprocess.CompletedProcess[str]:
    try:
        done = subprocess.run(
            line, input=stdin or "", capture_output=True, text=True, timeout=timeout, check=False
        )
    except subprocess.TimeoutExpired:
        raise MachineError(f"`{' '.join(command)}` did not end within {timeout:.0f} s") from None
    if check and done.returncode != 0:
        said = (done.stderr or done.stdout).strip()[-2000:]
        raise MachineError(f"`{' '.join(command)}` ended with {done.returncode}: {said}")
    return done


def _wait_for_end(pid: int, timeout: float) -> None:
    deadline = time.monotonic() + timeout
    while Path(f"/proc/{pid}").exists():
        if time.monotonic() > deadline:
            _kill(pid)
        with contextlib.suppress(ChildProcessError):
            os.waitpid(pid, os.WNOHANG)  # it may be our own child: a zombie counts as exited
        time.sleep(0.02)


def _kill(pid: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    with contextlib.suppress(ChildProcessError):
        os.waitpid(pid, 0)
