"""The action that watches the free space of this node's file systems."""

from collections.abc import Iterator

from muster_common import patience
from muster_spec.protocol import disk_space
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events.node import DiskSpaceRead
from musterd.state.node_state import NodeState


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if state.formed:
        yield "", patience.DISK_SPACE_READ.seconds


async def _read(tools: Tools, _state: NodeState, _target: str, _: Progress) -> DiskSpaceRead:
    found = tools.ports.filesystems()
    return DiskSpaceRead(tuple(alarm for one in found for alarm in disk_space.alarms(one)))


DISK_SPACE = ActionSpec("disk-space", _due, _read)
