"""The observations of preflight, and the type of the checks derived from them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from muster_common.messages.message import Problem, Problems
from muster_common.model.balancer import TargetGroup
from muster_common.model.cloud import Contact, GroupRule, Instance
from muster_common.model.reports.backup import BackupReport
from muster_common.model.scaling_group import ScalingGroup
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import Balancer
from muster_spec.zone_loss import Verdict

DEVICE_PORTS = {2224: "pcsd", 5403: "corosync-qnetd"}  # of a quorum device


@dataclass(frozen=True)
class Check:
    """The result of one check.

    Attributes:
        name: the group it belongs to, such as `ports`.
        problem: the finding; its severity is OK where nothing is wrong.
    """

    name: str
    problem: Problem


@dataclass(frozen=True)
class Examination:
    """All checks, and for a formed cluster whether it survives the loss of each zone or a host."""

    checks: tuple[Check, ...]
    zones: tuple[Verdict, ...] = ()
    failed_host: Problem | None = None


@dataclass(frozen=True)
class Connectivity:
    """The network between this node and one peer.

    Attributes:
        instance_id: the peer's.
        name: the peer's.
        address: the peer's.
        trouble: why the peer did not probe its side, "" when it did.
        there: TCP port -> result of this node's attempt.
        back: TCP port -> result of the peer's attempt; empty with `trouble`.
        udp_there: whether the peer heard this node; None when its port was taken.
        udp_back: whether this node heard the peer; None when the own port was taken.
        offset: seconds by which the peer's clock is ahead, None when unknown.
        online: whether Pacemaker counts the peer as online.
        stale: whether the peer's facts may be older than this examination.
    """

    instance_id: str
    name: str
    address: str
    trouble: str = ""
    there: Mapping[int, Contact] = field(default_factory=dict)
    back: Mapping[int, Contact] = field(default_factory=dict)
    udp_there: bool | None = None
    udp_back: bool | None = None
    offset: float | None = None
    online: bool = False
    stale: bool = False


@dataclass(frozen=True)
class Observations:
    """Everything that preflight observed; None where a probe was not possible.

    Attributes:
        own_id: this node's instance id.
        own_name: its name.
        spec: the wanted cluster, None while it cannot be read.
        troubles: musterd's own problems.
        facts: the node's latest survey.
        peer_facts: name -> a peer's latest survey.
        members: the names of the formed cluster's members; empty before it is formed.
        configured: floating addresses that this node's kernel has although no cluster runs here.
        instances: the founders, this node among them, as EC2 describes them.
        cloud: why EC2 did not respond, None when it did.
        rules: of the founders' security groups.
        groups: why EC2 did not return them, None when it did.
        secrets: why the token's source did not respond, None when it did.
        permissions: API action and its resource -> why it is refused, None when it is allowed.
        connectivity: to each other founder.
        device: port of the quorum device -> result of this node's attempt; empty without one.
        mount_targets: name of an EFS file system -> result of this node's attempt; None if the
            name does not resolve.
        limits: the founders' EC2 limits, which apply regardless of their IAM role.
        unread: why EC2 did not return these limits, None when it did.
        backup: the supervisor's report on backups; None where no supervisor runs.
        scaling_group: the one that this node works with, as musterd last read it.
        target_groups: that of each balancer of the spec, or why there is none to check.
        units: what the members report about the units of resources.
        guards: what the nodes report about their metadata guards.
    """

    own_id: str
    own_name: str
    spec: Spec | None
    troubles: tuple[Problem, ...] = ()
    facts: NodeFacts | None = None
    peer_facts: Mapping[str, NodeFacts] = field(default_factory=dict)
    members: tuple[str, ...] = ()
    configured: tuple[str, ...] = ()
    instances: tuple[Instance, ...] = ()
    cloud: Problem | None = None
    rules: Mapping[str, tuple[GroupRule, ...]] = field(default_factory=dict)
    groups: Problem | None = None
    secrets: Problem | None = None
    permissions: Mapping[str, Problem | None] = field(default_factory=dict)
    connectivity: tuple[Connectivity, ...] = ()
    device: Mapping[int, Contact] = field(default_factory=dict)
    mount_targets: Mapping[str, Contact | None] = field(default_factory=dict)
    limits: Problems = ()
    unread: Problem | None = None
    backup: BackupReport | None = None
    scaling_group: ScalingGroup | None = None
    target_groups: Mapping[Balancer, TargetGroup | Problem] = field(default_factory=dict)
    units: Problems = ()
    guards: Problems = ()
