"""Which actions suit a round with held stops, and whose health each one takes away."""

from typing import Literal

from muster_chaos.actions import ACTIONS

# These wait for a stop themselves, or destroy a copy, which the rule requires.
UNSUITED = frozenset({"drill", "drill-move", "power-cut-patch", "lose-wal"})

_ON_ALL_KINDS = frozenset({"aws", "common", "overload"})  # an address moves by a call to EC2
_ON_ALL = frozenset({"power-cut-all", "cut-pending-holder", "maintenance", "pcs-stop-all"})
# A failover needs no musterd. The witnesses see for how long a reboot takes a node away.
_HARMLESS = frozenset({"kill-musterd", "freeze-musterd", "stuck-apply"})
_WORK_ON_NODE = frozenset({"standby", "pcs-standby", "pcs-stop"})


def find_reach(name: str) -> Literal["all", "node", "none"]:
    """Return which members do not count as healthy while an action lasts."""
    kind = ACTIONS[name].kind
    if kind in _ON_ALL_KINDS or name in _ON_ALL:
        return "all"
    if name in _HARMLESS or (kind == "work" and name not in _WORK_ON_NODE):
        return "none"
    return "node"


def is_loss(name: str) -> bool:
    """Return True if an action breaks one node, so that the others must go on without it."""
    return ACTIONS[name].survivable and find_reach(name) == "node"
