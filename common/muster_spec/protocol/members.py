"""A cluster's members and votes, with the bounds that apply when nodes exchange them."""

from dataclasses import dataclass, field
from functools import cached_property

from muster_spec.spec.bounds import Many, Word


@dataclass(frozen=True)
class Member:
    """A member: its instance, its node name, its address."""

    instance_id: Word
    name: Word
    address: Word


@dataclass(frozen=True)
class Membership:
    """A cluster and its members, as of one moment; administrators and EC2 change them."""

    uuid: str
    members: tuple[Member, ...]
    spec_digest: str

    @cached_property
    def roster(self) -> tuple[str, ...]:
        """Return the members' instance ids, founders first."""
        return tuple(member.instance_id for member in self.members)


@dataclass(frozen=True)
class FoundingDecision:
    """The one-time founding decision: the cluster's identity, its members, the spec they share.

    `seed` (64 hexadecimal digits) is mixed into the cluster's keys, so that every conductor of
    this cluster derives the same ones and nobody else can; it is erased once the cluster is formed.
    """

    uuid: Word
    members: Many[Member]
    spec_digest: Word
    seed: Word = field(repr=False)

    @property
    def roster(self) -> tuple[str, ...]:
        """Return the instance ids, in roster order."""
        return tuple(member.instance_id for member in self.members)

    @property
    def membership(self) -> Membership:
        """Return the cluster that begins with this decision."""
        return Membership(self.uuid, self.members, self.spec_digest)


@dataclass(frozen=True)
class DeviceVote:
    """Whether the running cluster has a quorum device, and whether that votes now.

    Attributes:
        algorithm: `ffsplit` gives one half of a cluster that has split one vote, `lms` gives each
            part that it sees one vote less than there are nodes (corosync-qdevice(8)); "" where
            there is no device.
        votes: False while its host or its program does not respond.
    """

    algorithm: Word = ""
    votes: bool = False

    def keeps_quorum(self, online: int, members: int) -> bool:
        """Return True if that many online members of a cluster have a majority of all votes."""
        own = {"": 0, "ffsplit": 1}.get(self.algorithm, max(1, members - 1))
        return (online + (own if self.votes else 0)) * 2 > members + own

    def lets_one_go(self, members: int) -> bool:
        """Return True if one member may go offline temporarily while the others are online.

        Always True without a quorum device: two-node clusters have their own quorum rule.
        """
        return not self.algorithm or self.keeps_quorum(members - 1, members)


NO_DEVICE = DeviceVote()
