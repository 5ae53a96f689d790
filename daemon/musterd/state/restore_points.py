"""Which volumes and file systems need backups."""

from muster_common.model.cloud import Instance, Volume
from muster_spec.spec.sections.efs import Efs
from muster_spec.spec.sections.shared_disks import SharedDisk
from muster_spec.tables import efs
from muster_spec.tables.data import stores
from musterd.state import cluster_peers
from musterd.state.node_state import NodeState, Topic

# The reads. Only status needs them, and an older role may not allow them.
DISKS, VOLUMES, FILE_SYSTEMS = READS = (
    Topic("snapshots"),
    Topic("volume-snapshots"),
    Topic("efs-backups"),
)


def list_watched(state: NodeState) -> list[tuple[SharedDisk, Volume]]:
    """Return the disks with `data`, as far as their volumes are known."""
    if state.settings is None or not state.disks.volumes:
        return []
    spec, volumes = state.settings.spec, state.disks.volumes
    names = {store.name for store in stores.of(spec)} & volumes.keys()
    return [(disk, volumes[disk.name]) for disk in spec.shared_disk if disk.name in names]


def list_file_systems(state: NodeState) -> list[tuple[Efs, str]]:
    """Return the file systems with `data` whose backups are watched, each with its id."""
    if state.settings is None or not (spec := state.settings.spec).efs:
        return []
    entries = (store.efs for store in stores.of(spec) if store.efs and store.efs.backup_limit)
    return [(entry, found) for entry in entries if (found := efs.id_of(spec, entry))]


def list_instances(state: NodeState) -> list[Instance]:
    """Return the cluster's nodes as EC2 describes them."""
    nodes = {node.instance_id for node in cluster_peers.everybody(state)}
    return [one for one in state.candidates.known if one.instance_id in nodes]


def has_data_volumes(state: NodeState) -> bool:
    """Return True if an instance has a volume besides its root and the shared disks."""
    shared = len(state.settings.spec.shared_disk) if state.settings is not None else 0
    return any(len(one.volumes) > 1 + shared for one in state.candidates.known)
