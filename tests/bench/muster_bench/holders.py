"""Checks that a floating address is never on two nodes, while a client writes to it.

The nodes' kernels are polled from outside several times a second, along with EC2's own list. The
client writes numbers, and a node stores each on its disk before it responds. So if two nodes serve
the address, it shows in the kernels or in the order of the responses.
"""

import itertools
import re
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import Popen
from tempfile import TemporaryDirectory

from muster_lab.client import Lab
from muster_lab.views import Node

EVERY = 0.1  # seconds between two polls of all kernels
WRITTEN = "/var/lib/who/writes"

# The service behind the address. It answers with the node's name once the number is on the disk.
SERVER = f"""\
#!/usr/bin/python3
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Writes(BaseHTTPRequestHandler):
    def do_GET(self):
        number = self.path.rpartition("/")[2]
        if number:
            with open("{WRITTEN}", "a") as file:
                file.write(number + "\\n")
                file.flush()
                os.fsync(file.fileno())
        name = os.uname().nodename.encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(name)))
        self.end_headers()
        self.wfile.write(name)

    def log_message(self, *_):
        pass

os.makedirs(os.path.dirname("{WRITTEN}"), exist_ok=True)
ThreadingHTTPServer(("", 80), Writes).serve_forever()
"""

FILES = {
    "/usr/local/sbin/who": SERVER,
    "/etc/systemd/system/who.service.d/writes.conf": (
        "[Service]\nExecStartPre=\nExecStart=\nExecStart=/usr/local/sbin/who\n"
    ),
}

# Runs in the bastion, with the image's Python: prints each acknowledged number, and its node.
_CLIENT = """
import http.client, itertools, sys, time
for number in itertools.count(1):
    began = time.monotonic()
    try:
        asked = http.client.HTTPConnection(sys.argv[1], timeout=1.0)
        asked.request("GET", f"/{number}")
        answer = asked.getresponse()
        if answer.status == 200:
            print(number, answer.read().decode(), flush=True)
        asked.close()
    except (OSError, http.client.HTTPException):
        pass
    time.sleep(max(0.0, began + 0.1 - time.monotonic()))
"""


@dataclass
class Watch:
    """The observations so far.

    Attributes:
        looks: the number of polls of all kernels.
        doubles: descriptions of the moments at which two nodes had the address.
    """

    lab: Lab
    address: str
    looks: int = 0
    doubles: list[str] = field(default_factory=list)
    over: threading.Event = field(default_factory=threading.Event)

    def run(self) -> None:
        """Poll until stopped."""
        while not self.over.wait(EVERY):
            nodes = [node for node in self.lab.nodes() if node.state != "terminated"]
            self.looks += 1
            if double := _double(nodes, self.address):
                self.doubles.append(f"{time.time():.2f}: {double}")


def _double(nodes: Sequence[Node], address: str) -> str:
    """Return who has the address beside another one, "" if nobody does.

    The kernels are read one after another, so the first is read again after the last: an address
    that moved in between is gone from it.
    """
    listed = [node.hostname for node in nodes if address in node.addresses]
    if len(listed) > 1:
        return f"EC2 lists {address} on {', '.join(listed)}"
    having = [node for node in nodes if _has(node, address)]
    if len(having) > 1 and all(_has(node, address) for node in having):
        return f"{address} is in the kernels of {', '.join(node.hostname for node in having)}"
    return ""


def _has(node: Node, address: str) -> bool:
    """Return True if a node's kernel has an address (/proc/net/fib_trie, its local table)."""
    if node.leader is None:
        return False
    try:
        text = Path(f"/proc/{node.leader}/net/fib_trie").read_text(encoding="ascii")
    except OSError:  # it is just exiting
        return False
    return re.search(rf"-- {re.escape(address)}\n\s+/32 host LOCAL", text) is not None


@contextmanager
def watched(lab: Lab, address: str) -> Iterator[Watch]:
    """Watch an address while the block runs."""
    watch = Watch(lab, address)
    thread = threading.Thread(target=watch.run, daemon=True)
    thread.start()
    try:
        yield watch
    finally:
        watch.over.set()
        thread.join()


class Writes:
    """The acknowledged writes so far: each number, and the node that acknowledged it."""

    def __init__(self, output: Path) -> None:
        self._output = output

    def answered(self) -> list[tuple[int, str]]:
        """Return them in order."""
        lines = self._output.read_text(encoding="ascii").split("\n")[:-1]
        return [(int(number), name) for number, name in (line.split() for line in lines)]


@contextmanager
def written(lab: Lab, address: str) -> Iterator[Writes]:
    """Write to an address from the bastion while the block runs."""
    command = lab.place_command("bastion", ("python3", "-c", _CLIENT, address))
    with TemporaryDirectory() as folder:
        output = Path(folder, "answers")
        with output.open("w") as file, Popen(command, stdout=file) as client:
            try:
                yield Writes(output)
            finally:
                client.terminate()


def faults(lab: Lab, nodes: Sequence[Node], answered: Sequence[tuple[int, str]]) -> Iterator[str]:
    """Yield the errors in one failure's acknowledged writes: split brain or lost writes."""
    turns = [name for name, _ in itertools.groupby(name for _, name in answered)]
    if len(turns) > len(set(turns)):
        yield f"the answers came in turns from {', '.join(turns)}"
    for node in nodes:
        file = lab.layout.disks / node.instance_id / "upper" / WRITTEN.lstrip("/")
        there = set(file.read_text(encoding="ascii").split()) if file.exists() else set()
        lost = [n for n, name in answered if name == node.hostname and str(n) not in there]
        if lost:
            yield f"{node.hostname} has answered {len(lost)} writes that are not on its disk"
