"""The disk check's probes and its channel, answered from the world."""

from disk_ports import DATA, ROOT, STALLED, Disks
from muster_common.postgresql.options import DATA_ROOT

MOUNTS = {"/": ROOT, DATA_ROOT: DATA}


class Prober(Disks):
    def __init__(self, clock, node):
        super().__init__(lambda: clock.now)
        self._node = node

    def read(self, device):
        self.states = {MOUNTS[mount]: STALLED for mount in self._node.stalled}
        return super().read(device)


class Channel:
    """Corosync's process group. A call blocks while Corosync is suspended."""

    def __init__(self, world, node):
        self._world, self._node, self.own_id = world, node, node.number
        self.inbox, self._members = [], set()

    def _peers(self):
        self._world.clock.wait(lambda: not self._node.corosync_stopped)
        hosts = (each.host for each in self._world.ring() if each is not self._node)
        return [channel for host in hosts for channel in host.channels]

    def receive(self):
        before, self._members = self._members, set(self._peers())
        left = sorted((each.own_id, None) for each in before - self._members)
        received, self.inbox = self.inbox, []
        return [*received, *left]

    def send(self, message):
        for each in self._peers():
            each.inbox.append((self.own_id, message))
        return True
