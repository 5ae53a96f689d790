"""The action that reads the snapshots of the shared disks."""

from collections.abc import Iterator

from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events.cloud import SnapshotsRead
from musterd.state import required, restore_points
from musterd.state.node_state import NodeState

_INTERVAL = 60.0  # seconds


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if state.formed and restore_points.list_watched(state):
        yield "", _INTERVAL


async def _read(tools: Tools, state: NodeState, _target: str, _: Progress) -> SnapshotsRead:
    port = tools.ports.provision(required.node(state))
    watched = restore_points.list_watched(state)
    return SnapshotsRead({volume.volume_id: await port.snapshots(volume) for _, volume in watched})


SNAPSHOTS = ActionSpec("snapshots", _due, _read)
