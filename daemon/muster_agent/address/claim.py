"""`awsaddress claim`: has EC2 move a database's addresses while Pacemaker promotes this node.

packaging/ocf/postgresql starts this job on the candidate, with its lock file as standard input. It
writes to that file when the promotion begins, and deletes it at a demotion or a stop. Until then
the job only connects to EC2. It never adds an address to the kernel: Pacemaker's start does that.

A claim could cut clients off from a node that still serves them, or take an address that the
cluster has given up. So it needs the scheduler's word that the address is stopped, and starts here.
"""

import os
import socket
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, suppress
from threading import Thread
from xml.etree.ElementTree import Element

from muster_agent import ocf
from muster_agent.address import actions, claimed
from muster_agent.ec2 import Ec2
from muster_agent.postgresql.pacemaker import TOOLS
from muster_agent.postgresql.programs import StepError, log
from muster_common import address_options, polling
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.transition import Action
from muster_common.pacemaker.values import normalize_role

# All in seconds.
_PROMOTION = 90.0  # for the promotion to begin; a checkpoint or a fence precedes it
_START = 30.0  # for Pacemaker to start the address afterwards
_IDLE = 4.0  # after which a connection is replaced, because EC2 may have closed it
_POLL = 0.01


def run(lock: int) -> None:
    """Claim the addresses of the resource in the environment; `lock` is a file descriptor."""
    database, node = ocf.resource().partition(":")[0], ocf.parameter("CRM_meta_on_node")
    try:
        with ExitStack() as stack:
            followers = dict(find_followers(TOOLS.cib(), database))
            claims = {name: _Claim(each, lock, stack) for name, each in followers.items()}
            if not claims or not _await_promotion(lock, [*claims.values()]):
                return
            for each in claims.values():
                each.listen()
            cib = TOOLS.cib()
            planned, current = TOOLS.pending(cib), dict(find_followers(cib, database))
            threads = []
            for name, each in claims.items():
                is_due = _starts_here(planned, name, node) and current.get(name) == followers[name]
                threads.append(Thread(target=each.take if is_due else each.close))
                threads[-1].start()
            for thread in threads:
                thread.join()
    except (AgentError, StepError, OSError) as failed:
        log(f"{database}: its addresses move after the promotion: {failed}")


def find_followers(cib: Element, database: str) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the addresses that can run only with a database's primary, each with its options.

    Pacemaker starts those elsewhere only after a demotion, which waits for this job's calls.
    """
    clone = cib.find(f"configuration/resources/clone/primitive[@id='{database}']/..")
    bound = {
        each.get("rsc")
        for each in cib.iterfind("configuration/constraints/rsc_colocation")
        if clone is not None
        and each.get("with-rsc") == clone.get("id")
        and normalize_role(each.get("with-rsc-role", "")) == "Promoted"
        and each.get("score", "").lstrip("+") == "INFINITY"
        and each.get("node-attribute", "#uname") == "#uname"
    }
    for top in cib.iterfind("configuration/resources/*"):
        for each in top.iter("primitive"):
            is_own = (each.get("provider"), each.get("type")) == ("muster", "awsaddress")
            is_bound = not bound.isdisjoint({top.get("id"), each.get("id")})
            if is_own and is_bound and each.find("instance_attributes/rule") is None:
                yield each.get("id", ""), cib_reader.pairs(each, "instance_attributes")


def _starts_here(planned: tuple[Action, ...], address: str, node: str) -> bool:
    """The scheduler calls it a move or a restart while the address may be active anywhere."""
    own = [(each.action, each.node) for each in planned if each.resource == address]
    return own == [("start", node)]


def _await_promotion(lock: int, claims: list["_Claim"]) -> bool:
    """Keep the connections fresh; return False if the job is no longer wanted."""
    renew_at = 0.0
    for _ in polling.attempts(time.monotonic() + _PROMOTION, _POLL):
        status = os.fstat(lock)
        if not status.st_nlink or status.st_size:
            return status.st_nlink > 0
        if time.monotonic() >= renew_at:
            for each in claims:
                each.connect()
            renew_at = time.monotonic() + _IDLE
    return False


class _Claim:
    """One address. Creating it raises AgentError if its options or instance metadata fail."""

    def __init__(self, options: Mapping[str, str], lock: int, stack: ExitStack) -> None:
        self._address = address_options.parse(lambda name: options.get(name, ""))
        actions.check(self._address)
        metadata, self._lock = Metadata(), lock
        until = time.monotonic() + claimed.CALL
        interface, self._eni = actions.find_interface(metadata, self._address, until)
        values = (options.get(name, "").strip() for name in claimed.OPTIONS)
        self._confirmation = "\0".join((interface, *values)).encode()
        self._ec2 = stack.enter_context(Ec2(metadata, until))
        self._listener = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET))

    def connect(self) -> None:
        with suppress(OSError):  # the call tries again
            self._ec2.connect()

    def listen(self) -> None:
        """From now on, a start waits for the outcome."""
        path = claimed.socket_path(self._address.ip)
        os.makedirs(ocf.STATE, exist_ok=True)
        with suppress(FileNotFoundError):
            os.unlink(path)
        self._listener.bind(path)
        os.chmod(path, 0o600)
        self._listener.listen()
        self._listener.settimeout(_POLL * 5)

    def take(self) -> None:
        """Make the calls, and confirm them to one start."""
        try:
            if self._is_wanted():
                self._ec2.until = time.monotonic() + claimed.CALL
                actions.direct_traffic(self._ec2, self._address, self._eni)
                self._confirm()
        except (AgentError, OSError) as failed:
            log(f"{self._address.ip} moves after the promotion: {failed}")
        finally:
            self.close()

    def close(self) -> None:
        self._listener.close()

    def _confirm(self) -> None:
        until = time.monotonic() + _START
        while self._is_wanted() and time.monotonic() < until:
            with suppress(TimeoutError), self._listener.accept()[0] as start:
                if self._is_wanted():
                    start.send(self._confirmation)
                return

    def _is_wanted(self) -> bool:
        return os.fstat(self._lock).st_nlink > 0
