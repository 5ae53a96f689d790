"""The real keeper of the record, on the modelled CIB and root disks."""

from greenlet import getcurrent

from muster_agent.postgresql.programs import log
from muster_common.pacemaker.attributes import REPLICATION, REVISIONS
from muster_common.patience import SUPERVISOR_TURN
from muster_common.records.keeper import Keeper

NAME = f"{REPLICATION}db"


class SimCopies:
    def __init__(self):
        self.stored = {}

    def load(self):
        return self.stored

    def store(self, revision):
        getcurrent().node.take_step()
        if revision.number >= self.stored.get(NAME, revision).number:
            self.stored = {NAME: revision}


class SimKeeper(Keeper):
    """Its `cib` is a view."""

    def __init__(self, node):
        super().__init__(node.name, None, log)
        self._node, self._world, self.copies = node, node.world, node.copies

    def now(self):
        return self._world.kernel.wall + self._node.clock_error

    def _query(self):
        self.cib = self._world.cluster.read(self._node)
        self._world.kernel.sleep(self._world.random.uniform(0.01, 0.05))
        return self.cib.copies

    def _put(self, found, revision):
        def modify(cib):
            if is_unchanged := cib.revision.stamp == found.stamp:
                cib.merge(revision)
            return is_unchanged

        return self._world.cluster.change(f"puts revision {revision.stamp}", modify)

    def _publish(self, value):
        self._world.cluster.publish(REVISIONS, value)


def supervise(node):
    """Do what the supervisor's duty does."""
    while True:
        node.world.kernel.sleep(SUPERVISOR_TURN.seconds)
        SimKeeper(node).read()
