"""The facts that the root helper reports about its node."""

from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated

from pydantic import BeforeValidator, Field, PlainSerializer, WithJsonSchema

from muster_common.messages.message import Problem
from muster_common.model.cluster import NO_DEVICE, DeviceVote, Member
from muster_common.spec.bounds import SENTENCE, ByWord, Many, Sentence, Word


class CorosyncConfig(StrEnum):
    """The classification of a node's corosync.conf."""

    ABSENT = "absent"
    STUB = "stub"  # the distribution's one-node example, recognised exactly
    OURS = "ours"  # carries the uuid asked about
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
    missing: Many[Reported]  # what must be installed, or corrected in the spec
    corosync: CorosyncConfig
    corosync_detail: Sentence  # for FOREIGN and BROKEN: what was found, in words
    corosync_digest: Word  # sha256 of the file, "" when absent
    keys_digest: Word  # sha256 over both authkeys, "" unless both are whole
    cib: bool  # a CIB on disk (backups count) that is neither the stub's nor the seed
    prepared: bool  # nothing left for `prepare` to do
    laid: bool  # corosync.conf is ours, both authkeys are whole
    trusted: bool  # pcsd accepts a token and knows every member
    enabled: bool  # corosync and pacemaker start at boot
    running: bool  # corosync and pacemaker are active
    built: bool  # the CIB for this identity is ready to be pushed
    boot_id: Word = ""  # names this boot, and no other
    map_faults: Many[Reported] = ()  # what is wrong with the running stonith device's map
    unprepared: Many[Reported] = ()  # what `prepare` still has to do
    offered: bool = False  # pcsd lets the cluster's conductor in, for this node to join
    # who belongs to the running cluster, by its own files: corosync.conf and the fencing map
    members: Many[Member] = ()
    # instances that only the fencing map knows: their admission or departure was cut off
    lingering: Many[Word] = ()
    moves: Many[Reported] = ()  # constraints that `pcs resource move` has left
    leaving: Many[Word] = ()  # names of members that root has marked with `LEAVES`
    interface: Word = ""  # kernel's name of the interface to which the default route leads
    feature_set: Word = ""  # of Pacemaker: what its nodes compare when one joins, as "3.16.1"
    device: DeviceVote = NO_DEVICE
    held: Many[HeldState] = ()  # what somebody does to the cluster for a while
    start_owed: bool = False  # from here the whole cluster was stopped, and not started since
    # the cluster's nodes of Pacemaker Remote; without an instance where muster did not add one
    remotes: Many[Member] = ()
    # whether the installed fence_aws has `skip_os_shutdown`; None if another agent fences
    skips_shutdown: bool | None = None
    is_remote: bool = False  # this node runs resources for the cluster, and is no member
    edition: Annotated[int, Field(ge=0, le=9_999)] = 0  # that its CIB stores; 0 without resources
    terminated: Many[Word] = ()  # instance ids of the cluster's nodes that root has seen terminated
    spec_rewritten: bool = False  # cloud-init has replaced the muster.toml that the cluster gave it
    workloads: Many[Reported] = ()  # unmet safety prerequisites in the workloads' configuration
    drbd_ports: Many[Annotated[int, Field(ge=1, le=65_535)]] = ()  # of the spec's DRBD resources
    blocked: Many[Reported] = ()  # a required unit that keeps Corosync or Pacemaker from starting
    guard: Many[Reported] = ()  # the state of muster-imds-guard's rules; empty while it is off
    host: Many[Reported] = ()  # checks of time synchronization, the journal and kdump
    monitor: Many[Reported] = ()  # the state of muster-monitor; empty if the spec does not use it
    alerts: bool = False  # muster-monitor sends this node's findings, and they arrive
