"""The facts that the root helper reports about its node."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Annotated

from pydantic import BeforeValidator, Field, PlainSerializer, WithJsonSchema

from muster_common.messages.message import Problem
from muster_spec.protocol.members import NO_DEVICE, DeviceVote, Member
from muster_spec.spec.bounds import SENTENCE, ByWord, Many, Sentence, Word


class CorosyncConfig(StrEnum):
    """The classification of a node's corosync.conf."""

    ABSENT = "absent"
    STUB = "stub"  # the distribution's one-node example, recognised exactly
    OURS = "ours"  # has the requested uuid
    FOREIGN = "foreign"
    BROKEN = "broken"  # empty or not parsable: a torn write


def _from_peer(value: object) -> object:
    short = isinstance(value, str) and len(value) <= SENTENCE
    return Problem("", str(value)) if short else value


# The root helper sends whole problems. Peers send each other one sentence, as all releases do.
Reported = Annotated[
    Problem,
    BeforeValidator(_from_peer),
    PlainSerializer(lambda problem: problem.sentence[:SENTENCE], return_type=str),
    WithJsonSchema({"type": "string", "maxLength": SENTENCE}),
]


@dataclass(frozen=True)
class HeldState:
    """A temporary state that an administrator has set.

    Attributes:
        kind: standby or maintenance (of a node or the cluster), disabled or unmanaged (a resource),
            or move (a constraint left by a move).
        name: the node, resource or constraint; "" for the cluster.
        since: its start (RFC 3339), "" if Pacemaker does not record it.
        user: the user who set it.
        node: the node on which it was set.
    """

    kind: Word
    name: Word
    since: Word
    user: Word
    node: Word


@dataclass(frozen=True)
class NodeFacts:
    """The result of the verb `survey`; it contains no secrets."""

    instance_id: Word
    name: Word  # `uname -n`
    versions: ByWord[Word]  # pacemaker, corosync, pcs -> version text, compared for equality
    missing: Many[Reported]  # missing software, and errors in the spec
    corosync: CorosyncConfig
    corosync_detail: Sentence  # for FOREIGN and BROKEN: a description
    corosync_digest: Word  # sha256 of the file, "" when absent
    keys_digest: Word  # sha256 over both authkeys, "" unless both are complete
    cib: bool  # a CIB on disk (backups count) that is neither the stub's nor the seed
    prepared: bool  # nothing left for `prepare` to do
    laid: bool  # corosync.conf is ours, both authkeys are complete
    trusted: bool  # pcsd accepts a token and knows every member
    enabled: bool  # corosync and pacemaker start at boot
    running: bool  # corosync and pacemaker are active
    built: bool  # the CIB for this identity is ready to be pushed
    boot_id: Word = ""  # unique to this boot
    map_faults: Many[Reported] = ()  # errors in the running stonith device's map
    unprepared: Many[Reported] = ()  # pending work of `prepare`
    offered: bool = False  # pcsd accepts the conductor's token, so that this node can join
    # the running cluster's members, according to corosync.conf and the fencing map
    members: Many[Member] = ()
    # instances that are only in the fencing map: their join or removal was interrupted
    lingering: Many[Word] = ()
    moves: Many[Reported] = ()  # constraints left by `pcs resource move`
    leaving: Many[Word] = ()  # names of members that root has marked with `LEAVES`
    interface: Word = ""  # kernel name of the default route's interface
    feature_set: Word = ""  # Pacemaker's, as "3.16.1"; compared when a node joins
    device: DeviceVote = NO_DEVICE
    held: Many[HeldState] = ()  # temporary states, such as standby or maintenance
    start_owed: bool = False  # this node stopped the whole cluster, and has not restarted it
    # the cluster's remote nodes; without an instance id if muster did not add them
    remotes: Many[Member] = ()
    # whether the installed fence_aws has `skip_os_shutdown`; None if another agent fences
    skips_shutdown: bool | None = None
    is_remote: bool = False  # runs resources for the cluster, but is not a member
    agent_set: Annotated[int, Field(ge=0, le=9_999)] = 0  # stored in its CIB; 0 without resources
    needs_migration: bool = False  # the running CIB has an earlier form
    terminated: Many[Word] = ()  # instance ids of the cluster's nodes that root has seen terminated
    spec_rewritten: bool = False  # cloud-init overwrote the muster.toml received from the cluster
    workloads: Many[Reported] = ()  # unmet safety prerequisites in the workloads' configuration
    drbd_ports: Many[Annotated[int, Field(ge=1, le=65_535)]] = ()  # of the spec's DRBD resources
    health_checks: ByWord[Word] = field(default_factory=dict)  # resource -> kind, from the CIB
    blocked: Many[Reported] = ()  # a required unit that keeps Corosync or Pacemaker from starting
    guard: Many[Reported] = ()  # the state of muster-imds-guard's rules; empty while it is off
    host: Many[Reported] = ()  # checks of time synchronization, the journal and kdump
    monitor: Many[Reported] = ()  # the state of muster-monitor; empty if the spec does not use it
    alerts: bool = False  # muster-monitor sends this node's findings, and they arrive
    damaged: Many[Word] = ()  # paths of the cluster files that `restore-files` would replace
    # each node's `LOCAL_DATA` attributes; crm_mon omits those of an offline node
    local_data: ByWord[ByWord[Sentence]] = field(default_factory=dict)
    commit_obstacles: Many[Sentence] = ()  # why the running CIB allows no fence of commits
    waiting: Many[Sentence] = ()  # some of its resources that wait for EC2 after such a fence
    challenge: Word = ""  # for `share-files`, while there are some
