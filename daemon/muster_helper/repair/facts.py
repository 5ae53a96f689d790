"""The input of the repair rules: facts that root reads from Corosync, Pacemaker, EC2 and pcsd."""

from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass, field, replace
from functools import cached_property

from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import ClusterState
from muster_common.model.reports.local_data import LocalData
from muster_common.replicas.count import count
from muster_common.replicas.model import Configuration, ReplicaSet
from muster_common.safety import activity, holds
from muster_common.safety.activity import Activity, Kind
from muster_common.safety.holds import Action
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Replace, ReplaceMode

PAIR = 2  # members for which Corosync has its own rules (votequorum(5), two_node)


@dataclass(frozen=True)
class Votes:
    """Corosync's view on this node.

    Attributes:
        quorate: whether this partition has quorum.
        ring: the ring's sequence number, which Corosync keeps across restarts.
        present: names of the members in the ring.
        loaded: names in the node list that Corosync has loaded.
        is_plain: only a majority, or two members that have met, can get quorum. False with a quorum
            device, a tie breaker, or `wait_for_all` switched off.
    """

    quorate: bool
    ring: int
    present: frozenset[str]
    loaded: frozenset[str]
    is_plain: bool = True


def named(members: Iterable[Member]) -> str:
    """Return the names and instance ids of members, for a message."""
    return ", ".join(f"{member.name} ({member.instance_id})" for member in members)


@dataclass(frozen=True)
class StatusCheck:
    """EC2's instance status check, which tests whether the guest's kernel answers ARP.

    Attributes:
        status: such as `ok`, `impaired` or `initializing`; "" if EC2 reports none.
        failed_at: since when it is `impaired` (EC2's clock, seconds since 1970), otherwise None.
        failed_for: the seconds from then until EC2's response, by the same clock.
        error: why it could not be read.
    """

    status: str = ""
    failed_at: float | None = None
    failed_for: float = 0.0
    error: str = ""


@dataclass(frozen=True)
class Machine:
    """An instance as EC2 describes it. The description may be minutes old."""

    state: InstanceState = InstanceState.UNKNOWN
    launched: float = 0.0  # LaunchTime, updated at every start (seconds since 1970)
    reason_code: str = ""  # StateReason.Code
    # The rest is read only by the DC of a partition without quorum.
    check: StatusCheck = StatusCheck()
    answers: bool = False  # its pcsd completes a TLS handshake although the check has failed
    may_have_instance_store: bool = True


@dataclass(frozen=True)
class Facts:
    """One observation of the cluster.

    Attributes:
        now: seconds since boot.
        boot: identifies this boot.
        run: identifies this uninterrupted run of Corosync and Pacemaker; "" if a fence could leave
            them running.
        own: this node's name.
        members: those in corosync.conf, with the instance ids of the fencing map.
        votes: Corosync's view.
        cluster: Pacemaker's view.
        policy: `[replace]` of the spec.
        leaving: names of members that `muster leave` has marked.
        retiring: names of members that are marked for replacement.
        promotable: ids of the resources that can be promoted.
        local_data: the supervisors' reports, also those of absent members.
        histories: node name -> the last operation of each promotable resource there.
        machines: instance id -> description, of the absent members.
        others: instance id -> whether its pcsd reports no cluster files, for each instance with the
            cluster's tag that is neither terminated nor a node. None if EC2 returned no usable
                list.
        wall: this node's clock (seconds since 1970).
        runs_without_quorum: the configuration lets a node start resources without quorum, or
            without fencing the others first.
    """

    now: float
    boot: str
    run: str
    own: str
    members: tuple[Member, ...]
    votes: Votes
    cluster: ClusterState
    policy: Replace
    leaving: Set[str] = frozenset()
    retiring: Set[str] = frozenset()
    promotable: Set[str] = frozenset()
    local_data: tuple[LocalData, ...] = ()
    histories: Mapping[str, str] = field(default_factory=dict)
    machines: Mapping[str, Machine] = field(default_factory=dict)
    others: Mapping[str, bool] | None = None
    wall: float = 0.0
    runs_without_quorum: bool = False

    @cached_property
    def absent(self) -> tuple[Member, ...]:
        """The members outside this node's ring."""
        return tuple(one for one in self.members if one.name not in self.votes.present)

    @cached_property
    def replicas(self) -> tuple[ReplicaSet, ...]:
        """The promotable resources with their copies."""
        cluster = self.cluster
        placement = replace(cluster.placement, nodes=cluster.nodes, resources=cluster.resources)
        return count(placement, Configuration(promotable=self.promotable))

    @property
    def is_dc(self) -> bool:
        """Whether this node is Pacemaker's DC, with or without quorum."""
        return self.cluster.dc == self.own

    @cached_property
    def held_by(self) -> frozenset[Kind]:
        """What the repairs wait for, by the table of holds."""
        manual = [Activity(Kind.MANUAL_MODE)] if self.policy.mode is not ReplaceMode.AUTO else []
        under_way = (*activity.of_cluster(self.cluster, self.wall), *manual)
        return frozenset(one.kind for one in holds.reasons(Action.RESTORE_QUORUM, under_way))

    @property
    def is_half_of_pair(self) -> bool:
        """Whether the cluster has two members, and the other one is absent."""
        return len(self.members) == PAIR and len(self.absent) == 1

    @property
    def unexplained(self) -> tuple[str, ...]:
        """The other instances that may have cluster files."""
        return tuple(sorted(one for one, blank in (self.others or {}).items() if not blank))

    def machine(self, member: Member) -> Machine:
        """Return EC2's description of an absent member; its state is unknown without one."""
        return self.machines.get(member.instance_id, Machine())

    def is_terminated(self, member: Member) -> bool:
        """Return True if a member can never return."""
        return self.machine(member).state is InstanceState.TERMINATED
