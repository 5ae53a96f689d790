"""Fake Corosync and Pacemaker for several hosts, as seen by their daemons."""

from collections.abc import Callable

from fake_host import FakeHost
from fake_remotes import FakeRemotes
from muster_common.errors import HelperError
from muster_common.messages.message import Problem
from muster_common.messages.migration import MIGRATION_PENDING
from muster_common.model.cluster import ClusterState
from muster_common.model.migration import LEVEL
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_spec.protocol.helper_protocol import AdmitParams, ExpelParams
from planned_reboots import PlannedReboots

MEMBERSHIP = 3.0  # seconds from corosync's start until others see it
ELECTION = 2.0  # seconds from quorum until a DC
PAIR = 2  # members, for which Corosync has rules of their own (votequorum(5), two_node)
AGENTS = 6.0  # seconds until configured resources run


class FakeCluster:
    """Corosync and Pacemaker of all hosts: membership, the DC and the resources.

    A partition is quorate with more than half of the members in its corosync.conf. In a two-node
    cluster, one node continues alone once it has seen the other (wait_for_all) and the other is
    off. Fencing itself is not simulated: while the other node is running, neither is quorate alone.
    """

    def __init__(self, now: Callable[[], float], wanted: tuple[str, ...]) -> None:
        self.now = now
        self.wanted = wanted
        self.hosts: list[FakeHost] = []
        self.configured_at: dict[str, float] = {}  # by uuid
        self.connected: Callable[[str, str], bool] = lambda _a, _b: True
        self.terminated: Callable[[str], bool] = lambda _instance: False
        self.marked: set[str] = set()  # instances that root has marked as leaving
        self.fenced: dict[str, float] = {}  # Pacemaker's history: name -> when
        self.mark = 0  # of the CIB; with 0 the surveys report none
        self.unupgraded: set[str] = set()  # names of the members that hold the migration back
        self.planned = PlannedReboots()
        self.remotes = FakeRemotes(self)

    def configure(self, host: FakeHost) -> None:
        """Push the configuration; only a quorate partition accepts it."""
        state = self.state_of(host)
        if state is None or not state.quorate:
            raise HelperError(Problem("made-up", "the cluster is not quorate"), refused=False)
        self.configured_at.setdefault(host.disk.uuid, self.now())

    def migrate(self) -> None:
        """Raise the mark, once every member is upgraded."""
        if self.unupgraded:
            raise HelperError(MIGRATION_PENDING(why=min(self.unupgraded)), refused=False)
        self.mark = LEVEL

    def host(self, instance_id: str) -> FakeHost:
        """Return the host of an instance."""
        return next(host for host in self.hosts if host.instance_id == instance_id)

    def send_files(self, host: FakeHost, params: AdmitParams) -> None:
        """Give a newcomer the keys and corosync.conf, as `pcs cluster node add` does first."""
        newcomer = self.reachable(host, params.newcomer)
        if newcomer.instance_id in host.disk.members:
            return
        if newcomer.disk.uuid:
            raise HelperError(
                Problem("made-up", "the newcomer has a corosync.conf already"), refused=False
            )
        there = newcomer.disk.offered, newcomer.disk.offer
        if there != (host.disk.uuid, params.pcsd_token):
            raise HelperError(
                Problem("made-up", "the newcomer's pcsd lets nobody in"), refused=False
            )
        newcomer.disk.uuid, newcomer.disk.keys = host.disk.uuid, host.disk.keys
        newcomer.disk.members = (*host.disk.members, newcomer.instance_id)

    def admit(self, host: FakeHost, params: AdmitParams) -> None:
        """Write the new member list on every reachable member."""
        self.unless_quorate(host)
        newcomer = self.reachable(host, params.newcomer)
        listed = tuple(dict.fromkeys((*host.disk.members, newcomer.instance_id)))
        for member in (*self.partition_of(host), newcomer):
            member.disk.members = listed

    def expel(self, host: FakeHost, params: ExpelParams) -> None:
        """Remove a terminated member from every list, if the others keep quorum."""
        self.unless_quorate(host)
        if not params.asked and not self.terminated(params.leaving):
            raise HelperError(Problem("made-up", "EC2 does not call it terminated"), refused=True)
        leaver = self.host(params.leaving)
        if params.asked and leaver in self.partition_of(host) and params.leaving not in self.marked:
            raise HelperError(
                Problem("made-up", "nobody with root's rights has asked for it"), refused=True
            )
        listed = tuple(m for m in host.disk.members if m != params.leaving)
        there = [each for each in self.partition_of(host) if each.instance_id in listed]
        if len(there) * 2 <= len(listed):
            raise HelperError(Problem("made-up", "the rest would have no quorum"), refused=True)
        for member in there:
            member.disk.members = listed
        self.marked.discard(params.leaving)  # with its entry in the CIB
        if params.asked and leaver.started_at is not None:  # pcs skips offline nodes
            leaver.leave_cluster()

    def unless_quorate(self, host: FakeHost) -> None:
        """Fail unless the host may change the cluster."""
        if host.started_at is None or not self.quorate(host):
            raise HelperError(Problem("made-up", "the cluster is not quorate"), refused=False)

    def reachable(self, host: FakeHost, instance_id: str) -> FakeHost:
        """Return the host of an instance, which must be reachable from this one."""
        found = next((each for each in self.hosts if each.instance_id == instance_id), None)
        if found is None or not self.connected(host.instance_id, instance_id):
            raise HelperError(Problem("made-up", f"{instance_id} cannot be reached"), refused=False)
        return found

    def partition_of(self, host: FakeHost) -> list[FakeHost]:
        """Return the hosts whose corosync shares a membership with this one's."""
        return [
            other
            for other in self.hosts
            if other.started_at is not None
            and other.instance_id in host.disk.members
            and host.instance_id in other.disk.members  # Corosync ignores unlisted nodes
            and (other.disk.uuid, other.disk.keys) == (host.disk.uuid, host.disk.keys)
            and (other is host or self._settled(other, host))
        ]

    def quorate(self, host: FakeHost) -> bool:
        """Return True if the host's partition may act."""
        partition, members = self.partition_of(host), host.disk.members
        if len(members) != PAIR:
            return len(partition) * 2 > len(members)
        if len(partition) == PAIR:
            host.saw_other = True
        others_run = any(
            self.host(one).started_at is not None for one in members if one != host.instance_id
        )
        return len(partition) == PAIR or (host.saw_other and not others_run)

    def _settled(self, other: FakeHost, host: FakeHost) -> bool:
        together = max(other.started_at or 0.0, host.started_at or 0.0)
        return self.now() - together >= MEMBERSHIP and self.connected(
            host.instance_id, other.instance_id
        )

    def state_of(self, host: FakeHost) -> ClusterState | None:
        """Return what crm_mon on this host would show."""
        if host.disk.serves:
            return self.remotes.view(host)
        if host.started_at is None or self.now() - host.started_at < 1.0:
            return None
        members = [h for h in self.hosts if h.instance_id in host.disk.members]
        partition = self.partition_of(host)
        quorate = self.quorate(host)
        ready = self.now() - max(h.started_at or 0.0 for h in partition) >= MEMBERSHIP + ELECTION
        online = tuple(sorted(h.name for h in partition))
        remotes = self.remotes.of(host)
        leaving = [*partition, *(self.host(each.instance_id) for each in remotes)]
        names = [*(member.name for member in members), *(remote.name for remote in remotes)]
        return ClusterState(
            dc=online[0] if quorate and ready else "",
            quorate=quorate,
            online=online,
            offline=tuple(sorted(h.name for h in members if h not in partition)),
            resources=self._resources(host.disk.uuid, online[0], quorate=quorate),
            failures=(),
            changed_at=str(self.mark),
            leaving=tuple(sorted(h.name for h in leaving if h.instance_id in self.marked)),
            fenced={name: self.fenced[name] for name in names if name in self.fenced},
            reboots={n: mark for n, mark in self.planned.marks.items() if n in online},
            nodes=(
                *(
                    ClusterNode(name, NodeCondition.ONLINE, standby=True)
                    for name in sorted(self.planned.standby.intersection(online))
                ),
                *(self.remotes.shown(each) for each in remotes),
            ),
        )

    def _resources(self, uuid: str, node: str, *, quorate: bool) -> tuple[ClusterResource, ...]:
        configured = self.configured_at.get(uuid)
        if configured is None:
            return ()
        started = quorate and self.now() - configured >= AGENTS
        where = (ResourceState.STARTED, node) if started else (ResourceState.STOPPED, "")
        return tuple(ClusterResource(name, "agent", "", *where) for name in self.wanted)
