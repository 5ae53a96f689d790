"""Injects failures on the node that holds the address, and measures a client's outage."""

import re
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from math import inf
from xml.etree import ElementTree

from fake_ec2.ports import MachineError
from muster_bench.rounds import LIMIT, PRIVATE, everywhere
from muster_bench.services import SERVICE
from muster_bench.visits import Visits
from muster_lab.client import Lab
from muster_lab.views import Node

# Ids and agents that must be started: with the distribution's agents, or with muster's.
RUNNING = ({SERVICE, "IPaddr2", "awsvip", "awseip"}, {SERVICE, "awsaddress"})
LEAST_WATCH = 3.0  # seconds of responses before a failure is injected
GIVEN_UP = 120.0  # outage timeout in seconds; the longest, of a killed service, lasts about 60


@dataclass(frozen=True)
class Outage:
    """One failure.

    Attributes:
        side: the kind of cluster.
        pace: how fast EC2 stops and starts instances.
        case: the kind of failure.
        seconds: duration of the outage; infinite if it exceeded the timeout.
        parts: seconds until the fence began, until it was done, and until the address responded.
        load: the load average at the time.
    """

    side: str
    pace: str
    case: str
    seconds: float
    parts: dict[str, float] = field(default_factory=dict)
    load: float = 0.0


def _crash(lab: Lab, holder: Node) -> None:
    lab.kill(holder.instance_id)


def _hang(lab: Lab, holder: Node) -> None:
    lab.freeze(holder.instance_id)


def _cut(lab: Lab, holder: Node) -> None:
    lab.partition(holder.instance_id, cut="all")


def _move(lab: Lab, holder: Node) -> None:
    lab.run(holder.instance_id, "pcs", "node", "standby", holder.hostname, timeout=LIMIT)


def _service(lab: Lab, holder: Node) -> None:
    lab.run(holder.instance_id, "systemctl", "kill", "--signal=KILL", SERVICE)


def _freeze(lab: Lab, holder: Node) -> None:
    lab.run(holder.instance_id, "systemctl", "kill", "--signal=STOP", SERVICE)


def _terminate(lab: Lab, holder: Node) -> None:
    lab.terminate(holder.instance_id, wait=False)


# The last one costs the cluster a node: it comes last.
CASES: dict[str, Callable[[Lab, Node], None]] = {
    "move": _move,
    "service": _service,
    "frozen": _freeze,
    "crash": _crash,
    "hang": _hang,
    "cut": _cut,
    "terminate": _terminate,
}
UNFENCED = {"move", "service", "frozen"}  # EC2 stops no instance, so its pace does not count


def happen(
    lab: Lab, nodes: Sequence[Node], visits: Visits, case: str
) -> tuple[float, dict[str, float]]:
    """Inject a failure on the address's holder; return the outage in seconds, and its parts."""
    holder = _holder(visits, nodes)
    # A service that dies before Pacemaker has confirmed its start counts as a failed start.
    lab.run(holder.instance_id, "crm_resource", "--wait", f"--timeout={LIMIT}", timeout=2 * LIMIT)
    began = time.time()
    CASES[case](lab, holder)
    deadline = time.monotonic() + GIVEN_UP
    while (gap := visits.away(began)) is None:
        if time.monotonic() > deadline:
            return inf, {}
        time.sleep(0.5)
    others = [node for node in nodes if node != holder]
    parts = {} if case in UNFENCED else recovery_parts(lab, others, holder, began, gap[1])
    return gap[1] - gap[0], parts


def mend(lab: Lab, nodes: Sequence[Node], case: str) -> None:
    """Undo the failure, and wait until all nodes are online and run their resources."""
    if case == "cut":
        lab.heal()
    if case == "frozen":  # without a health check it still is
        everywhere(lab, nodes, f"systemctl kill --signal=CONT {SERVICE} || true")
    if case == "move":
        lab.run(nodes[0].instance_id, "pcs", "node", "unstandby", "--all")
    if case != "terminate":
        await_whole(lab, nodes)


def await_whole(lab: Lab, nodes: Sequence[Node]) -> None:
    """Wait until every node shows all others online, and every resource started."""
    deadline = time.monotonic() + LIMIT
    while not all(_is_whole(lab, node, len(nodes)) for node in nodes):
        if time.monotonic() > deadline:
            raise MachineError(f"the cluster is not healthy after {LIMIT} s")
        time.sleep(1.0)


def _is_whole(lab: Lab, node: Node, size: int) -> bool:
    try:
        command = ("crm_mon", "--one-shot", "--output-as=xml")
        root = ElementTree.fromstring(lab.run(node.instance_id, *command).stdout)
    except (MachineError, ElementTree.ParseError):
        return False  # it boots
    online = root.findall("nodes/node[@online='true'][@pending='false'][@standby='false']")
    started = {
        word
        for each in root.iterfind(".//resource[@role='Started']")
        for word in (each.get("id", ""), each.get("resource_agent", "").rpartition(":")[2])
    }
    return len(online) == size and any(started >= wanted for wanted in RUNNING)


def _holder(visits: Visits, nodes: Sequence[Node]) -> Node:
    """Return the node that answers at the address, once it has for a while."""
    deadline = time.monotonic() + LIMIT
    while time.monotonic() < deadline:
        since = time.time() - LEAST_WATCH
        latest = [name for at, name in visits.answers() if at > since]
        if len(latest) > LEAST_WATCH / 0.2 and len(set(latest)) == 1:
            return next(node for node in nodes if node.hostname == latest[0])
        time.sleep(0.5)
    raise MachineError(f"{PRIVATE} does not answer")


def recovery_parts(
    lab: Lab, others: Sequence[Node], holder: Node, began: float, answered: float
) -> dict[str, float]:
    """Return how long each part took, by the others' Pacemaker."""
    said = read_journals(lab, others, began)
    lost = _earliest(said, rf"Node {holder.hostname} state is now lost")
    fenced = _fence_end(said, holder)
    if lost is None or fenced is None:
        return {}
    return {"detection": lost - began, "fence": fenced - lost, "agents": answered - fenced}


def fenced_at(lab: Lab, others: Sequence[Node], holder: Node, since: float) -> float | None:
    """Return when the others' Pacemaker first called the holder's fence done, if it has."""
    return _fence_end(read_journals(lab, others, since), holder)


def _fence_end(said: str, holder: Node) -> float | None:
    return _earliest(said, rf"targeting {holder.hostname} by .*: OK|{holder.hostname} .*a human")


def read_journals(lab: Lab, nodes: Sequence[Node], since: float) -> str:
    """Return Pacemaker's lines on these nodes, each after its Unix time."""
    command = ("journalctl", "-u", "pacemaker", "-o", "short-unix", f"--since=@{int(since)}")
    return "\n".join(lab.run(each.instance_id, *command).stdout for each in nodes)


def _earliest(said: str, pattern: str) -> float | None:
    found = re.findall(rf"^(\d+\.\d+) .*(?:{pattern})", said, re.MULTILINE)
    return min(map(float, found), default=None)
