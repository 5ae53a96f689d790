"""Findings on the file systems of this node and of the others."""

from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.remedies import with_remedy
from muster_common.messages.stores import disk_space as messages
from muster_common.model.reports.disks import Alarm, DiskHold, Trouble
from musterd.state import cluster_peers
from musterd.state.node_state import GREET_FORMED, NodeState

HEARD_WITHIN = 4 * GREET_FORMED  # seconds; a node that is off may have been repaired since

# (trouble, whether it is critical) -> its message
_MESSAGES = {
    (Trouble.SPACE.value, False): messages.DISK_FILLING,
    (Trouble.SPACE.value, True): messages.DISK_FULL,
    (Trouble.INODES.value, False): messages.INODES_LOW,
    (Trouble.INODES.value, True): messages.INODES_EXHAUSTED,
    (Trouble.READ_ONLY.value, True): messages.DISK_READ_ONLY,
    (Trouble.STALLED.value, True): messages.DISK_STALLED,
    (Trouble.FAILING.value, True): messages.DISK_FAILING,
    (Trouble.SLOW.value, True): messages.DISK_SLOW,
    (Trouble.UNCHECKED.value, False): messages.DISK_UNCHECKED,
    (Trouble.UNGROWN.value, False): messages.DISK_UNGROWN,
}
_HOLDS = {
    DiskHold.OFF.value: messages.DISK_HELD_OFF,
    DiskHold.MAINTENANCE.value: messages.DISK_HELD_MAINTENANCE,
    DiskHold.FENCING.value: messages.DISK_HELD_FENCING,
    DiskHold.NO_HEALTHY_PEER.value: messages.DISK_HELD_NO_HEALTHY_PEER,
    DiskHold.QUORUM.value: messages.DISK_HELD_QUORUM,
    DiskHold.NO_SUCCESSOR.value: messages.DISK_HELD_NO_SUCCESSOR,
    DiskHold.LAST_COPY.value: messages.DISK_HELD_LAST_COPY,
    DiskHold.SINCE_BOOT.value: messages.DISK_HELD_SINCE_BOOT,
}


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield the troubles on every node of the cluster, and what is done about them."""
    shown = set()
    for node, alarm in _alarms(state):
        message = _MESSAGES.get((alarm.trouble, alarm.is_critical))
        if message is not None and (node, alarm.mount, alarm.trouble) not in shown:
            shown.add((node, alarm.mount, alarm.trouble))
            yield with_remedy(message(node=node, mount=alarm.mount, percent=alarm.percent))
    for one in state.supervision.disks if state.supervision is not None else ():
        if one.is_on_standby:
            yield messages.DISK_STANDBY(node=one.node)
        elif one.hold in _HOLDS:
            yield _HOLDS[one.hold](node=one.node)


def _alarms(state: NodeState) -> Iterator[tuple[str, Alarm]]:
    """Yield the supervisors' alarms, and then musterd's own, which are older.

    Those also cover /run and /dev/shm, and nodes without a supervisor.
    """
    for one in state.supervision.disks if state.supervision is not None else ():
        yield from ((one.node, alarm) for alarm in one.alarms)
    reports = [(state.own_name, state.disk_alarms)]
    for node in cluster_peers.everybody(state):
        heard = state.hellos.get(node.instance_id)
        if heard and heard.hello.disk_alarms and not state.moment.passed(heard.at, HEARD_WITHIN):
            reports.append((node.name, heard.hello.disk_alarms))
    for name, alarms in reports:
        yield from ((name, Alarm(a.mount, a.shortage, a.percent, a.is_critical)) for a in alarms)
