"""Findings from the supervisor's report on unreachable addresses."""

from collections.abc import Iterator

from muster_common.messages.cluster import address_moves as messages
from muster_common.messages.message import Problem
from muster_common.model.reports.address_watch import AddressHold, AddressReport
from muster_common.pacemaker.attributes import BAN_PREFIX

_HOLDS = {
    AddressHold.CLIENTS_SERVED: messages.STAYS_CLIENTS_SERVED,
    AddressHold.UNCONFIRMED: messages.STAYS_UNCONFIRMED,
    AddressHold.UNMANAGED: messages.STAYS_UNMANAGED,
    AddressHold.BUSY: messages.STAYS_BUSY,
    AddressHold.NO_SUCCESSOR: messages.STAYS_NO_SUCCESSOR,
    AddressHold.EC2_UNAVAILABLE: messages.STAYS_EC2_UNAVAILABLE,
    AddressHold.PAUSED: messages.STAYS_PAUSED,
}


def findings(report: AddressReport) -> Iterator[Problem]:
    """Yield why addresses are not moved, and the bans that remain from moves."""
    for one in report.held:
        yield _HOLDS[one.hold](address=one.address, node=one.node)
    for ban in report.bans:
        nodes, constraint = ", ".join(ban.nodes), BAN_PREFIX + ban.group
        yield messages.BAN_KEPT(group=ban.group, nodes=nodes, constraint=constraint)
