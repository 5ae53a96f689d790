"""Nodes of Pacemaker Remote: `[remote]`, and how pcs creates one.

Each is a resource of agent `ocf:pacemaker:remote`, which keeps the connection to the node and has
its name (pcs(8), `cluster node add-remote`).
"""

import re
from collections.abc import Iterator

from muster_common.messages.cluster import remote_nodes as messages
from muster_common.messages.message import Problem
from muster_common.pacemaker_config.fence_agents import OWN_AGENT, stops_instances
from muster_common.pacemaker_config.stonith import MAP
from muster_common.spec.schema import CIB_ID, Spec

LARGEST = 16  # members; beyond it Corosync is not supported
# Pacemaker asks a remote node at this interval whether it is there. With pcs's default of 60 s, and
# 30 s for the answer, a dead one went unnoticed for 84 s in the lab.
_OPERATIONS = ("op", "start", "timeout=20s", "monitor", "interval=10s", "timeout=15s")
# After this time Pacemaker tries again to connect to a node that it has lost. Without it, the first
# attempt that fails, while a fenced instance still boots, would be the last one. It must be longer
# than an attempt: Pacemaker 2.1.5 forgets the failure of an older one, and calls the node online.
_RECONNECT = "reconnect_interval=30s"


def adding(name: str, address: str) -> tuple[str, ...]:
    """Return the words of `pcs cluster` that add a remote node."""
    return ("node", "add-remote", name, address, _RECONNECT, *_OPERATIONS)


def members_before(spec: Spec) -> int:
    """Return how many members a cluster has before the next instance becomes a remote node."""
    return spec.remote.members if spec.remote.max else LARGEST


def can_be(name: str) -> bool:
    """Return True if a node can be a remote one under this name: its resource has the same."""
    return re.fullmatch(CIB_ID, name) is not None


def refusals(spec: Spec) -> tuple[Problem, ...]:
    """Return why the cluster cannot have remote nodes; empty when it can, or has none."""
    return tuple(_refused(spec)) if spec.remote.max else ()


def _refused(spec: Spec) -> Iterator[Problem]:
    size, members = spec.cluster.size, spec.remote.members
    if members < size:
        yield messages.REMOTES_BEFORE_FOUNDERS(members=members, size=size)
    if not stops_instances(spec) or MAP in spec.fencing.options:
        yield messages.REMOTES_NOT_MAPPED(agent=OWN_AGENT, option=MAP)
    if spec.shared_disk:
        yield messages.REMOTES_WITHOUT_DISKS()
