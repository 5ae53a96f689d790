"""Actions that take something from the CIB: a late write of pcs, and the loss of the status."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

import held_pcs
from fake_ec2.ports import MachineError
from muster_chaos.actions.action import (
    HOLDER,
    INSTANT,
    Action,
    work,
)
from muster_chaos.actions.machines import power_on
from muster_chaos.target import RefusedError, Target
from muster_chaos.witnesses import existing
from muster_lab.views import Node
from stack_ends import KILL_DAEMONS, KILL_UNIT, PENDING, RESUME, SUSPEND

# Most of these replace the whole configuration. A fault may fail any of them, but not all.
_PCS_COMMANDS = """end=$(($(date +%s) + ${LENGTH%.*})); worked=false
while n=$(date +%s); [ $n -le $end ]; do
    for words in "resource update $SERVICE meta chaos=$n" "node utilization $NODE held=$n" \\
        "resource meta $SERVICE chaos=" "property set last-lrm-refresh=$n --force"
    do if timeout 60 pcs $words; then worked=true; fi; done
done; $worked"""
_UNDO = """cibadmin --delete-all --force --xpath '//nvpair[@name="chaos" or @name="held"]'"""
# pcs would take back another administrator's `unstandby`, or end of maintenance. With a restore of
# a disk, it meets two known faults: `target-role` reverts, and so can a record that one node has.
_REVERTS = "standby vote restore"
_PROMOTION = 20  # seconds in which a standby would be promoted beside a pending holder


def _undo_pcs(t: Target) -> None:
    """Remove what the pcs commands have set."""
    t.ask(f"crm_node --quorum | grep -qx 1; {_UNDO}")


def _write_across_failover(t: Target) -> None:
    """Let a pcs command read before the holder's power cut, and write after the takeover."""
    peer = _find_peer(t)

    def run(_node: object, *words: str) -> None:
        if t.lab.run(peer.instance_id, *words, check=False).returncode:
            raise RefusedError("pcs did not start")

    cluster = SimpleNamespace(lab=SimpleNamespace(run=run), run=lambda n, s: t.run(s, node=n))
    held_pcs.hold(cluster, peer)
    try:
        t.lab.kill(t.id)
        t.until(lambda: t.witnesses.holder != t.node.hostname, "another node takes over")
    finally:
        t.run(held_pcs.RELEASE, node=t.lab.node(peer.instance_id))


def _end_pacemaker(t: Target, on_holder: str = KILL_UNIT) -> None:
    """End Pacemaker on all nodes, before any of them notices."""

    def run(node: Node, script: str) -> None:
        with suppress(RefusedError, MachineError):  # another step may have taken the node
            t.run(script, node=node)

    nodes = existing(t.lab)
    ends = [on_holder if node.instance_id == t.id else KILL_UNIT for node in nodes]
    with ThreadPoolExecutor() as pool:
        for scripts in ([SUSPEND] * len(nodes), ends):
            list(pool.map(run, nodes, scripts))


def _cut_pending_holder(t: Target) -> None:
    """End Pacemaker on all nodes, keep the holder from joining, and then cut it off."""
    _end_pacemaker(t, KILL_DAEMONS)

    def is_decided() -> bool:
        return t.now.leader != t.node.leader or bool(t.run(PENDING, node=_find_peer(t)))

    t.until(is_decided, "the new DC waits for the holder")
    time.sleep(_PROMOTION)
    t.lab.partition(t.id)


def _release_holder(t: Target) -> None:
    """Undo `_cut_pending_holder`."""
    t.lab.heal()
    if t.now.machine != "down":
        t.run(RESUME)


def _find_peer(t: Target) -> Node:
    for node in existing(t.lab):
        if node.machine == "up" and node.instance_id != t.id:
            return node
    raise RefusedError("no other node runs")


ACTIONS = {
    "pcs-commands": work(_PCS_COMMANDS, _undo_pcs, lasts=(20, 45), claims=_REVERTS),
    "pcs-across-failover": Action(
        "power",
        _write_across_failover,
        lambda t: (power_on(t), _undo_pcs(t)),
        HOLDER,
        claims=f"member {_REVERTS}",
    ),
    "end-pacemaker-all": Action(
        "common", _end_pacemaker, roles=HOLDER, lasts=INSTANT, claims="member vote"
    ),
    "cut-pending-holder": Action(
        "network",
        _cut_pending_holder,
        _release_holder,
        HOLDER,
        (20, 40),
        "member network vote",
    ),
}
