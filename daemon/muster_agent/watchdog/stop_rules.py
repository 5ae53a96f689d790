"""Which members must withdraw their promise before a planned stop of Pacemaker (ADR 60). Pure."""

from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster_common import lease
from muster_common.pacemaker import crm_mon, fallback
from muster_common.pacemaker.attributes import STOPPING, UNARMED

# Reasons in `UNARMED`.
UNMANAGED = "Pacemaker is stopping, and may leave unmanaged resources running"
NO_MAJORITY = "Pacemaker is stopping on too many members to leave a majority"


@dataclass(frozen=True)
class Stops:
    """The members' planned stops, as sets of node ids. The last three are subsets of `running`.

    Attributes:
        members: those in corosync.conf.
        running: those in this ring that run Pacemaker. Any other may leave without notice.
        announced: those that are about to stop it.
        shutting_down: those whose Pacemaker has begun to stop.
        armed: those that have not confirmed that they are disarmed.
    """

    members: frozenset[int] = frozenset()
    running: frozenset[int] = frozenset()
    announced: frozenset[int] = frozenset()
    shutting_down: frozenset[int] = frozenset()
    armed: frozenset[int] = frozenset()

    @property
    def can_withdraw(self) -> bool:
        """Whether enough members run Pacemaker for a record to be withdrawn."""
        return lease.is_majority(self.running, self.members)

    @property
    def leave_majority(self) -> bool:
        """Whether a majority will run Pacemaker after these stops."""
        return lease.is_majority(self.running - self.announced - self.shutting_down, self.members)

    @property
    def end_majority(self) -> bool:
        """Whether this is the last opportunity to withdraw."""
        return self.can_withdraw and not self.leave_majority

    @property
    def awaited(self) -> frozenset[int]:
        """The members that must disarm before another stop begins."""
        return self.armed if self.end_majority else frozenset()


def read(
    cib: Element, members: frozenset[int], running: frozenset[int], feeders: frozenset[int]
) -> Stops:
    """Return the stops in a CIB. `feeders` are the members that run muster-watchdog."""

    def having(name: str) -> frozenset[int]:
        return frozenset(n for n in running if fallback.transient(cib, n).get(name, "0") != "0")

    # A missing record is no confirmation: the member needs its majority for a moment longer.
    disarmed = {node for node in having(UNARMED) if fallback.record(cib, node) is None}
    armed = (running & feeders) - disarmed
    return Stops(members, running, having(STOPPING), having("shutdown"), armed)


def stops_everything(status: Element, name: str, *, inherited: bool) -> bool:
    """Return True if Pacemaker manages all that is active on a node, by crm_mon's output.

    Args:
        status: that output.
        name: of the node.
        inherited: resources of an earlier run of Pacemaker may still be active there.
    """
    online = {node.name for node in crm_mon.nodes(status) if node.online and not node.pending}
    if name not in online:  # it has not even looked for active resources
        return not inherited
    here = (each for each in crm_mon.resources(status) if name in each.nodes)
    return all(each.is_fence_device or (each.managed and not each.blocked) for each in here)


def has_unmanaged(status: Element, name: str) -> bool:
    """Return True if a node is in maintenance, or a resource is unmanaged on any node.

    Such a resource may have been started here by hand, or block the stop of one that it depends
    on. Pacemaker also reports an unmanaged fence device as active at its shutdown.
    """
    in_maintenance = any(node.name == name and node.maintenance for node in crm_mon.nodes(status))
    return in_maintenance or not all(each.managed for each in crm_mon.resources(status))
