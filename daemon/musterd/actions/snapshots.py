"""The action that reads the snapshots of the shared disks."""

from collections.abc import Iterator

from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events.cloud import SnapshotsRead
from musterd.state import required, restore_points
from musterd.state.node_state import NodeState, Topic

_INTERVAL = 60.0  # seconds


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if state.formed and (watched := restore_points.list_watched(state)):
        # Status omits a new or restored volume until its snapshots have been read.
        unread = any(volume.volume_id not in state.snapshots for _, volume in watched)
        yield "", 0.0 if unread and Topic("snapshots") not in state.troubles else _INTERVAL


async def _read(tools: Tools, state: NodeState, _target: str, _: Progress) -> SnapshotsRead:
    port = tools.ports.provision(required.node(state))
    watched = restore_points.list_watched(state)
    return SnapshotsRead({volume.volume_id: await port.snapshots(volume) for _, volume in watched})


SNAPSHOTS = ActionSpec("snapshots", _due, _read)
