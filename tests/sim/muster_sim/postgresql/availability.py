"""The invariant that a healthy majority with the data commits, although no stop lands."""

from muster_agent.postgresql import rules
from muster_sim.postgresql.database import SEGMENT
from muster_sim.postgresql.kernel import ViolationError

OUTAGE = "a healthy majority has the data, and commits nothing"
LIMIT = 30.0  # seconds since the last commit or fault


def watch(world):
    since = world.kernel.now
    while True:
        world.kernel.sleep(1)
        now = world.kernel.now
        if now - world.committed_at > 4 and not _is_able(world):
            since = now
        if now > max(since, world.committed_at, world.disturbed_at) + LIMIT:
            raise ViolationError(OUTAGE)


def _is_able(world):
    """Return True if the connected and healthy members are a majority with every commit.

    They must be able to tell that from the record. A standby that has the last commit by chance
    cannot know that no absent one has acknowledged a later one.
    """
    cluster, record = world.cluster, world.cluster.cib.record
    healthy = [world.nodes[x] for x in sorted(cluster.list_present()) if _is_healthy(world, x)]
    if not healthy or record is None or not record.is_fenceable:
        return False
    newest = max((node.database for node in healthy), key=lambda data: data.end)
    healthy = [node for node in healthy if not _needs_copy(node.database, newest)]
    if 2 * len(healthy) <= len(world.nodes):
        return False
    ends = {node.name: node.database.end for node in healthy}
    return any(not rules.missing_holders(record, name, ends) for name in ends)


def _needs_copy(data, newest):
    """Return True if WAL is missing for its stream or its rewind. A copy takes any time."""
    if data is newest:
        return False
    if data.is_prefix_of(newest):
        return len(data.wal) // SEGMENT * SEGMENT < newest.oldest
    if data.checkpoint_timeline != data.end.timeline:  # pg_rewind 15 overlooks the newer one
        return True
    pairs = enumerate(zip(data.wal, newest.wal, strict=False))
    fork = next((lsn for lsn, (ours, theirs) in pairs if ours != theirs), len(newest.wal))
    return data.find_checkpoint(fork) <= max(data.oldest, newest.oldest)


def _is_healthy(world, name):
    node, server = world.nodes[name], world.nodes[name].postmaster
    if not node.is_on or node.is_isolated or node.is_paused or node.is_full or node.lag:
        return False
    if node.database is None or node.database.is_torn or world.cluster.is_barred(name):
        return False
    is_stuck = server is not None and (server.is_frozen or server.replay_delay)
    return not is_stuck and not any(name in pair for pair in world.cut)
