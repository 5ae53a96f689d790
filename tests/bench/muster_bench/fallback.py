"""Failures of the holder while EC2 cannot stop it, so that the watchdog fallback must fence it."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import inf

from fake_ec2.ports import MachineError
from muster_bench import tenures
from muster_bench.failures import CASES as ALL_CASES
from muster_bench.failures import fenced_at
from muster_bench.rounds import LIMIT
from muster_bench.tenures import Tenure
from muster_lab.client import Lab
from muster_lab.views import Node

SPEC = '\n[fencing]\nfallback = "watchdog"\n'
RECORD = "muster-watchdog"  # the node attribute of an armed member

_FEED = "while sleep 1; do echo; done > /dev/watchdog"
_POLL = 0.5  # seconds


class NoSuccessorError(MachineError):
    """No other node has started the resource."""


def _cut_in(lab: Lab, holder: Node) -> None:
    lab.partition(holder.instance_id, direction="in")


def _cut_out(lab: Lab, holder: Node) -> None:
    lab.partition(holder.instance_id, direction="out")


def _fail_stop(lab: Lab, holder: Node) -> None:
    """Have Pacemaker recover the resource, which begins with a stop."""
    fail = ("--fail", "--resource", tenures.RESOURCE, "--node", holder.hostname)
    lab.run(holder.instance_id, "crm_resource", *fail, check=False)


CASES: dict[str, Callable[[Lab, Node], None]] = {
    "crash": ALL_CASES["crash"],
    "cut": ALL_CASES["cut"],
    "cut-in": _cut_in,
    "cut-out": _cut_out,
    "failed-stop": _fail_stop,
}

EC2: dict[str, Callable[[Lab, Node], object]] = {
    "refusing": lambda lab, _: lab.fault("StopInstances", status=503, code="Unavailable"),
    "silent": lambda lab, _: lab.fault("StopInstances", hang=True),
    "never-stopping": lambda lab, holder: lab.hold_stops(holder.instance_id),
}


@dataclass(frozen=True)
class Takeover:
    """What the nodes' logs show of one failure.

    Attributes:
        began: the time of the failure.
        released: when the successor could have started: at the end of the fence, unless it has
            started earlier. On a busy machine the start is later, which would flatter the margin.
        margin: seconds from the holder's reset until then; None if its watchdog did not fire.
    """

    began: float
    released: float
    margin: float | None


def is_armed(lab: Lab, node: Node) -> bool:
    """Return True if the watchdog's last event is its arming."""
    return [each.kind for each in lab.watchdog_events(node.instance_id)][-1:] == ["armed"]


def await_armed(lab: Lab, nodes: Sequence[Node]) -> None:
    """Wait until the CIB records all nodes as armed. Raises MachineError if it does not in time."""
    query = ("cibadmin", "--query", "--scope", "nodes")
    deadline = time.monotonic() + LIMIT
    while lab.run(nodes[0].instance_id, *query).stdout.count(f'name="{RECORD}"') < len(nodes):
        if time.monotonic() > deadline:
            raise MachineError(f"not every node is armed after {LIMIT} s")
        time.sleep(1.0)


def force_feeding(lab: Lab, node: Node) -> None:
    """Feed the node's watchdog whatever happens, until it reboots."""
    lab.run(node.instance_id, "systemd-run", "--unit=forced-feeding", "sh", "-c", _FEED)


def fail(
    lab: Lab, nodes: Sequence[Node], holder: Node, case: str, ec2: str, heal_after: float = inf
) -> Takeover:
    """Inject a failure, and wait for the successor. The holder cannot stop its resource.

    A cut heals after `heal_after` seconds, if that is before the successor's start.

    Raises:
        NoSuccessorError: no successor starts.
    """
    await_armed(lab, nodes)
    lab.run(holder.instance_id, "crm_resource", "--wait", f"--timeout={LIMIT}", timeout=2 * LIMIT)
    lab.run(holder.instance_id, "touch", tenures.STUCK)
    EC2[ec2](lab, holder)
    began = time.time()
    CASES[case](lab, holder)
    successor = await_successor(lab, nodes, began, began + heal_after)
    time.sleep(2 * _POLL)  # a holder that still runs writes ten more lines
    resets = _resets(lab, holder, began)
    fenced = fenced_at(lab, [node for node in nodes if node != holder], holder, began)
    released = min(successor.began, fenced or inf)
    return Takeover(began, released, released - resets[0] if resets else None)


def faults(lab: Lab, nodes: Sequence[Node], holder: Node, takeover: Takeover) -> list[str]:
    """Describe what went wrong since a failure: two holders, an early fence, needless resets."""
    found = tenures.overlaps(tenures.read(lab, nodes), takeover.began)
    if any(one.began < takeover.released <= one.ended for one in tenures.read(lab, [holder])):
        found.append(f"{holder.hostname} still ran the resource when its fence ended")
    for node in nodes:
        if len(_resets(lab, node, takeover.began)) > (1 if node == holder else 0):
            found.append(f"{node.hostname} was reset needlessly")
    return found


def _resets(lab: Lab, node: Node, since: float) -> list[float]:
    return [at for at in lab.resets(node.instance_id) if at > since]


def await_successor(lab: Lab, nodes: Sequence[Node], since: float, heal_at: float = inf) -> Tenure:
    """Return the first tenure that begins after `since`. Raises NoSuccessorError if none does."""
    while not (later := [each for each in tenures.read(lab, nodes) if each.began > since]):
        if time.time() > since + LIMIT:
            raise NoSuccessorError(f"no successor has started after {LIMIT} s")
        if time.time() > heal_at:
            lab.heal()
            heal_at = inf
        time.sleep(_POLL)
    return later[0]
