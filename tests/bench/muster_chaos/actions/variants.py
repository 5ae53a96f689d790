"""Faults of one node as faults of several at once, or with a fence that EC2 holds back."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from functools import partial

from fake_ec2.ports import MachineError
from muster_chaos.actions import machines, processes
from muster_chaos.actions.action import HOLDER, Action, Effect
from muster_chaos.target import RefusedError, Target
from muster_chaos.witnesses import existing
from muster_lab.views import Node

_SINGLE = machines.ACTIONS | processes.ACTIONS
# All nodes come from one image and run the same jobs, so they often fall ill together.
_ON_ALL = (
    *("fill-shm", "fill-root", "stall-root", "kill-corosync", "kill-pacemaker", "kill-musterd"),
    "freeze-pacemaker",
)
_ON_STANDBYS = ("fill-shm", "stall-root", "kill-corosync", "freeze-corosync")


def _together(action: Action, *, with_holder: bool, **more: object) -> Action:
    """Return a fault of one node as one of all nodes, or of all but the holder, in one second."""

    def spread(effect: Effect, t: Target, *, is_undo: bool = False) -> None:
        def apply(node: Node) -> None:
            target = replace(t, node=node)
            # Another step may have taken the node. Only an undo is repeated for that.
            with suppress(*(() if is_undo else (RefusedError, MachineError))):
                _ = target.run(effect) if isinstance(effect, str) else effect(target)

        nodes = [node for node in existing(t.lab) if with_holder or node.instance_id != t.id]
        with ThreadPoolExecutor() as pool:
            list(pool.map(apply, nodes))

    begin, end = partial(spread, action.begin), partial(spread, action.end, is_undo=True)
    defaults = {"kind": "common", "claims": "member vote", "survivable": False, "roles": HOLDER}
    return replace(action, begin=begin, end=end if action.end else None, **(defaults | more))


def _with_held_stop(action: Action) -> Action:
    """Return a fault whose fence EC2 accepts, but carries out only some time after its end."""

    def apply(effect: Effect, t: Target) -> None:
        _ = t.run(effect) if isinstance(effect, str) else effect(t)

    def begin(t: Target) -> None:
        t.lab.hold_stops(t.id)
        try:
            apply(action.begin, t)
        except (RefusedError, MachineError):
            t.lab.land_stops(t.id)
            raise

    def end(t: Target) -> None:
        try:
            apply(action.end, t)
            time.sleep(t.seconds / 2)  # a node that lives may rejoin first
        finally:
            t.lab.land_stops(t.id)

    claims = f"{action.claims} stop"
    return replace(action, kind="held", begin=begin, end=end, claims=claims, needs="commit-fence")


ACTIONS = {f"{name}-all": _together(_SINGLE[name], with_holder=True) for name in _ON_ALL}
ACTIONS |= {
    f"{name}-standbys": _together(_SINGLE[name], with_holder=False) for name in _ON_STANDBYS
}
ACTIONS |= {
    f"{name}-held": _with_held_stop(_SINGLE[name])
    for name in ("power-cut", "hang", "partition", "freeze-corosync")
}
ACTIONS["no-dns-all"] = _together(_SINGLE["no-dns"], with_holder=True, claims="")
ACTIONS["fill-root-standbys"] = _together(_SINGLE["fill-root"], with_holder=False, claims="")
