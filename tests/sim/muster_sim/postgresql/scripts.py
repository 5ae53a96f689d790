"""Steps for tests that script a halted `Scene`."""

import inspect
from dataclasses import replace

from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.standby import Standby
from muster_sim.postgresql import faults
from muster_sim.postgresql.database import SIZE
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.scene import Scene


def halted(script):
    """Make a test of a function whose first argument is a halted scene."""

    def test(**arguments):
        def run(scene):
            scene.halt()
            script(scene, **arguments)

        Scene().play(run)

    test.__signature__ = inspect.Signature([*inspect.signature(script).parameters.values()][1:])
    return test


def once(scene, condition, call):
    """Make a call after the first step of any agent at which a condition holds."""

    def observe(_group):
        if is_due := condition():
            call()
        return is_due

    scene.world.traps.append(observe)


def set_record(scene, record):
    """Replace the record at once, as another node might."""
    scene.cluster.cib.record = record
    scene.cluster.prefer(None)


def leave_behind(scene, name):
    """Have the other standby acknowledge a commit that this one lacks."""
    configuration.write_replication(scene[name])
    scene.kernel.sleep(1)
    scene.commit()


def crash(scene, name):
    """Cut a node's power, and fence it."""
    scene.world.nodes[name].power_off()
    seat = scene.cluster.seats[name]
    seat.is_online = seat.is_expected = False
    scene.cluster.prefer(None)


def publish(scene, name, attribute, value):
    scene[name].pacemaker.publish(attribute, value)
    scene.kernel.sleep(1)


def change_record(scene, **changes):
    scene["a"].pacemaker.amend(replace(scene.record, **changes), scene.record)


def change_view(scene, **changes):
    """Return a context in which every read of the CIB has these changes."""
    read = scene.cluster.read
    return patched([(scene.cluster, "read", lambda node: replace(read(node), **changes))])


def begin_batch(scene):
    faults.run_batch(scene.world, scene.a)
    scene.kernel.sleep(1)


def restart_closed(scene, names):
    for name in names:
        scene[name].kill()
        configuration.write_replication(scene[name])
        scene[name].start()
        assert scene[name].is_closed


def take_steps(scene, name, count=3):
    job = Standby(scene[name])
    for _ in range(count):
        job.step()
        scene.kernel.sleep(1)


def copy_on_a_full_volume(scene, name):
    """Return True if the node has deleted its data."""
    node = scene.world.nodes[name]
    data, node.capacity = node.database, int(1.6 * SIZE)
    scene.world.check_copy = scene.world.check_deletion = lambda *_: None
    Rebuild(scene[name], lambda _: None).copy(scene.record)
    return data not in node.list_databases()
