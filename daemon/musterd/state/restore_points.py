"""Which shared disks need snapshots."""

from muster_common.model.cloud import Volume
from muster_spec.spec.shared_disks import SharedDisk
from muster_spec.tables.data import stores
from musterd.state.node_state import NodeState


def list_watched(state: NodeState) -> list[tuple[SharedDisk, Volume]]:
    """Return the disks with `data`, as far as their volumes are known."""
    if state.settings is None or not state.disks.volumes:
        return []
    spec, volumes = state.settings.spec, state.disks.volumes
    names = {store.name for store in stores.of(spec)} & volumes.keys()
    return [(disk, volumes[disk.name]) for disk in spec.shared_disk if disk.name in names]
