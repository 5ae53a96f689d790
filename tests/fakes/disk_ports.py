"""The disks and the process group of the supervisor's disk check, in memory."""

from muster_common.model.reports.disks import Filesystem
from muster_supervisor.disks.health import Outcome, Reading, Result

ROOT, DATA = "8:1", "8:16"
TABLE = (
    f"1 1 {ROOT} / / rw - xfs /dev/sda1 rw\n"
    f"2 1 {DATA} / /var/lib/muster-data rw - xfs /dev/sdb rw\n"
)
STALLED, SLOW = "stalled", "slow"


class Disks:
    """A prober. `states` maps a device to an `Outcome`, `STALLED` or `SLOW`; others work."""

    def __init__(self, clock):
        self.states, self.table, self.used = {}, TABLE, {}
        self._clock, self._pending, self._results = clock, {}, {}

    def mount_table(self):
        return self.table

    def start(self, disk):
        self._pending.setdefault(disk.mount.device, (self._clock(), disk.name))
        self._finish(disk.mount.device)

    def read(self, device):
        self._finish(device)
        began, _ = self._pending.get(device, (None, ""))
        writes = int(self._clock()) if self.states.get(device) == SLOW else 0
        return Reading(self._results.pop(device, None), began, None if began is None else writes)

    def _finish(self, device):
        state = self.states.get(device, Outcome.WRITTEN)
        if device in self._pending and isinstance(state, Outcome):
            began, name = self._pending.pop(device)
            used = self.used.get(device, 10)
            usage = Filesystem(name, used * 2**27, (100 - used) * 2**27)
            self._results[device] = Result(state, began, self._clock(), usage)


class Channel:
    """A member of a process group; `group` is the list of all members."""

    def __init__(self, group, own_id):
        self.own_id, self.sent, self._inbox, self._group = own_id, [], [], group
        group.append(self)

    def receive(self):
        received, self._inbox = self._inbox, []
        return received

    def send(self, message):
        if self not in self._group:
            return False
        self.sent.append(message)
        self._deliver(message)
        return True

    def leave(self):
        self._group.remove(self)
        self._deliver(None)

    def _deliver(self, message):
        for member in self._group:
            if member is not self:
                member._inbox.append((self.own_id, message))
