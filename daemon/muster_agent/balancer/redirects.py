"""The nftables rules that redirect a load balancer's target port to a service.

Nothing listens on a target port, so a node without rules refuses clients and health checks. A file
in /run lists the redirects, and the whole table is made from it.
"""

import fcntl
import json
import os
import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from muster_common import atomic_files, process

FOLDER = Path("/run/muster-balancer")
TABLE = "ip muster_balancer"
_FILE = "redirects.json"
_SEARCH = "/usr/sbin:/usr/bin:/sbin:/bin"
_TIMEOUT = 10.0  # seconds


class Redirect(NamedTuple):
    """The resource that has opened a target port, and the service's port."""

    resource: str
    port: int


Redirects = Mapping[int, Redirect | None]
"""By target port; None for one that was open earlier in this boot."""


@contextmanager
def locked() -> Iterator[Redirects]:
    """Yield the redirects that this node should have, and keep other processes waiting."""
    FOLDER.mkdir(mode=0o700, exist_ok=True)
    descriptor = os.open(FOLDER, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        file = FOLDER / _FILE
        saved = json.loads(file.read_bytes()) if file.exists() else {}
        yield {int(port): Redirect(*each) if each else None for port, each in saved.items()}
    finally:
        os.close(descriptor)


def change(redirects: Redirects) -> None:
    """Install the redirects, then save them. Raises OSError."""
    install(redirects)
    atomic_files.replace(FOLDER / _FILE, json.dumps(redirects).encode(), 0o600)


def install(redirects: Redirects) -> None:
    """Replace the kernel's table in one transaction. Raises OSError."""
    done = _run_nft("--file", "-", stdin=_script(redirects))
    if done.returncode != 0:
        raise OSError(process.describe_failure(done).splitlines()[0])


def is_loaded(redirects: Redirects) -> bool:
    """Return True if the kernel redirects exactly the open ports. Raises OSError."""
    listed = _run_nft("--numeric", "list", "chain", *TABLE.split(), "prerouting").stdout
    wanted = [_redirect(target, each.port) for target, each in redirects.items() if each]
    return listed.count("redirect") == len(wanted) and all(f"{each}\n" in listed for each in wanted)


def _redirect(target_port: int, port: int) -> str:
    return f"tcp dport {target_port} redirect to :{port}"


def _script(redirects: Redirects) -> str:
    lines = [f"add table {TABLE}", f"delete table {TABLE}"]
    if not redirects:
        return "\n".join(lines)
    lines.append(f"add table {TABLE}")
    # Before the chains of firewalls and container engines. The nat chain stays after a stop: it
    # translates the resets back.
    for hook, kind, base in (
        ("prerouting", "nat", "dstnat"),
        ("input", "filter", "filter"),
        ("output", "filter", "filter"),
    ):
        lines.append(
            f"add chain {TABLE} {hook} {{ type {kind} hook {hook} priority {base} - 10; }}"
        )
    for target_port, each in redirects.items():
        if each is not None:
            rule = f"fib daddr type local {_redirect(target_port, each.port)}"
            lines.append(f"add rule {TABLE} prerouting {rule}")
            continue
        # Connection tracking would go on translating the connections that exist.
        old = f"meta l4proto tcp ct status dnat ct original proto-dst {target_port}"
        for hook, direction in (("input", "original"), ("output", "reply")):
            rule = f"{old} ct direction {direction} tcp flags & rst == 0 reject with tcp reset"
            lines.append(f"add rule {TABLE} {hook} {rule}")
    return "\n".join(lines)


def _run_nft(*arguments: str, stdin: str = "") -> process.Result:
    program = shutil.which("nft", path=_SEARCH)
    if program is None:
        raise FileNotFoundError("nft is not installed")
    return process.run((program, *arguments), timeout=_TIMEOUT, stdin=f"{stdin}\n")
