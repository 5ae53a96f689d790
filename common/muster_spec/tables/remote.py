"""`[remote]`: Pacemaker Remote nodes.

Each is an `ocf:pacemaker:remote` resource, which has the node's name and maintains the connection
(pcs(8), `cluster node add-remote`).
"""

import re
from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.tables import remote as messages
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.values import CIB_ID
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing.fence_agents import OWN_AGENT, stops_instances
from muster_spec.tables.fencing.stonith import MAP
from muster_spec.tables.table import Table

LARGEST = 16  # members; beyond it Corosync is not supported
# Pacemaker monitors a remote node at this interval. With pcs's default of 60 s and a 30 s timeout,
# a dead one went unnoticed for 84 s in the lab.
_OPERATIONS = ("op", "start", "timeout=20s", "monitor", "interval=10s", "timeout=15s")
# Pacemaker reconnects to a lost node after this interval. Without it, the first failed attempt,
# made while the fenced instance is still booting, would be the last. It must be longer than an
# attempt: Pacemaker 2.1.5 forgets the failure of an older one, and reports the node online.
_RECONNECT = "reconnect_interval=30s"


def adding(name: str, address: str) -> tuple[str, ...]:
    """Return the arguments of `pcs cluster` that add a remote node."""
    return ("node", "add-remote", name, address, _RECONNECT, *_OPERATIONS)


def members_before(spec: Spec) -> int:
    """Return the number of members beyond which new instances become remote nodes."""
    return spec.remote.members if spec.remote.max else LARGEST


def can_be(name: str) -> bool:
    """Return True if a remote node can have this name, which is also its resource's id."""
    return re.fullmatch(CIB_ID, name) is not None


class RemoteNodes(Table):
    """The limits for remote nodes; the nodes themselves are added as they appear."""

    keys = ("remote",)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        if not spec.remote.max:
            return
        size, members = spec.cluster.size, spec.remote.members
        if members < size:
            problem = messages.REMOTES_BEFORE_FOUNDERS(members=members, size=size)
            yield from at("remote.members", problem)
        if not stops_instances(spec) or MAP in spec.fencing.options:
            yield from at("remote.max", messages.REMOTES_NOT_MAPPED(agent=OWN_AGENT, option=MAP))
        if spec.shared_disk:
            yield from at("remote.max", messages.REMOTES_WITHOUT_DISKS())
