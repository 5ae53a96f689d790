"""Faults that take the CIB's configuration back: the record, and the scores with it."""

from muster_common.records.revision import Revision
from muster_sim.postgresql import faults
from muster_sim.postgresql.records import NAME


def run_pcs(world, _node):
    """For a while, read the configuration and write it back a little later."""

    def repeat():
        until = world.kernel.now + 40
        while world.kernel.now < until:
            read = world.cluster.cib.copy()
            world.kernel.sleep(world.random.uniform(1, 2))
            world.cluster.revert(read)
            world.kernel.sleep(world.random.uniform(0, 3))

    world.kernel.later(0, repeat)


def hold_pcs(world, node):
    """Write back right after the next primary's first commit. That primary may then fail."""
    read, choose, until = world.cluster.cib.copy(), world.random.choice, world.kernel.now + 60

    def release(primary):
        if world.kernel.now < until:
            world.cluster.revert(read)
            if fault := choose((None, faults.cut_power, faults.kill_server, lose_cib_writes)):
                faults.inflict(world, fault, primary)

    def observe(server):
        if is_new := read.record is None or server.target > read.record.timeline:
            world.kernel.later(choose((0, 0.3, 3)), lambda: release(server.node))
        return is_new

    world.commit_traps.append(observe)
    faults.move(world, node)


def push_old_configuration(world, _node):
    world.cluster.revert(world.random.choice(world.cluster.history)[1])


def delete_record(world, _node):
    """Delete the property, or its whole set."""
    cib = world.cluster.cib.copy()
    cib.revision = world.random.choice((Revision(NAME), cib.revision._replace(entries=())))
    world.cluster.revert(cib)


def restore_configuration(world, node):
    """Restart all nodes with a backup, as `pcs config restore` does."""
    faults.cut_all_power(world, node)
    push_old_configuration(world, node)


def restore_unmigrated_configuration(world, _node):
    """Lower the mark under the running servers too, until the migration has run again."""
    push_old_configuration(world, None)
    world.is_migrated = False
    world.kernel.later(world.random.choice((1, 10, 60)), lambda: faults.migrate(world, None))


def return_with_old_cib(world, node):
    """Have a node's CIB win when it joins again, as if it had made more changes alone."""
    node.winning_cib = world.cluster.cib.copy()
    faults.cut_power(world, node)


def lose_cib_writes(world, node):
    """Cut all power before Pacemaker has saved its last changes."""
    saved_at = max(0, world.kernel.now - world.random.choice((1, 5, 30)))
    faults.cut_all_power(world, node)
    world.cluster.revert([cib for at, cib in world.cluster.history if at <= saved_at][-1])


REVERSIONS = (
    *(run_pcs, hold_pcs, hold_pcs, push_old_configuration, delete_record),
    *(restore_configuration, return_with_old_cib, lose_cib_writes),
)
