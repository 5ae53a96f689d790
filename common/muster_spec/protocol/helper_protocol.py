"""The protocol between musterd and muster-helper: one JSON line in, JSON lines out.

The request is `{"verb": ..., "params": {...}}`; the helper validates it a second time with these
same shapes, on the root side. It returns any number of `{"progress": "sentence"}` lines and then
one `{"ok": true, "result": {...}}` or `{"ok": false, "refused": bool, "code", "what", "why",
"cure", "params"}`: a message of the catalogue.
No parameter is a path, a command or free configuration: the helper reads privileged settings
(resources, fencing) from the root-owned spec, and regions, volumes and elastic addresses from EC2.
"""

from dataclasses import dataclass, field
from ipaddress import IPv4Address
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_common.messages.message import Problem
from muster_spec.protocol.members import Member
from muster_spec.spec.agent_sets import MUSTER
from muster_spec.spec.schema import CLUSTER_NAME, INSTANCE_ID, AgentSet, Tags
from muster_spec.spec.sections.values import HOST_NAME, STRICT

LINE_LIMIT = 65_536  # bytes of a request
# Bytes of a response line. A comparison needs about 400 for each value that differs.
ANSWER_LIMIT = 6 * 1024 * 1024

SHARED_SPEC_LIMIT = 58_000  # characters; a request and a message between nodes have room for it

Digest = Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]
Key = Annotated[str, Field(pattern=r"^[0-9a-f]{512}$")]  # 256 bytes, pcs's own size
BASE64 = r"^([A-Za-z0-9+/]{4})*[A-Za-z0-9+/]{2}[A-Za-z0-9+/=]{2}$"
PcsdToken = Annotated[str, Field(pattern=r"^[A-Za-z0-9_-]{64,200}$")]


@dataclass(frozen=True)
class WireMember:
    """A member as the helper accepts it."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    instance_id: Annotated[str, Field(pattern=INSTANCE_ID)]
    name: Annotated[str, Field(pattern=HOST_NAME)]
    address: IPv4Address

    @classmethod
    def of(cls, member: Member) -> "WireMember":
        """Return a member as it is sent."""
        return cls(member.instance_id, member.name, IPv4Address(member.address))


@dataclass(frozen=True)
class Identity:
    """The identity of the request's cluster; the helper compares it with the node's files."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    name: Annotated[str, Field(pattern=CLUSTER_NAME)]
    uuid: Annotated[str, Field(pattern=r"^[0-9a-f]{32}$")]
    # One only while the other of two is being replaced; seventeen includes a joining node.
    members: Annotated[tuple[WireMember, ...], Field(min_length=1, max_length=17)]
    token_ms: Annotated[int, Field(ge=1_000, le=300_000)]


@dataclass(frozen=True)
class SurveyParams:
    """`survey`: inspect this node, and compare it with the identity if one is given.

    `agent_set` selects the agents that a node without a CIB is checked for. Root looks up the
    instances in `terminated` in EC2, and records those that are terminated.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity | None = None
    tags: Tags = field(default_factory=Tags)
    agent_set: AgentSet = MUSTER
    terminated: Annotated[
        tuple[Annotated[str, Field(pattern=INSTANCE_ID)], ...], Field(max_length=200)
    ] = ()


@dataclass(frozen=True)
class PrepareParams:
    """`prepare`: stub cluster cleared, pcsd running, AWS profile, nm-cloud-setup, firewall.

    `tags` and `agent_set` are those of `survey`: the profile depends on the spec's fence agent.
    With `is_formed`, it only does what the spec can require later: the profile, a database's port.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    tags: Tags = field(default_factory=Tags)
    agent_set: AgentSet = MUSTER
    is_formed: bool = False


@dataclass(frozen=True)
class ValidateParams:
    """`validate`: have pcs build the root-owned spec's CIB in a temporary file, and discard it."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    tags: Tags
    spec_digest: Digest


@dataclass(frozen=True)
class LayParams:
    """`lay`: both authkeys, the seed CIB, host entries, and last corosync.conf."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    corosync_key: Key = field(repr=False)
    pacemaker_key: Key = field(repr=False)


@dataclass(frozen=True)
class TrustParams:
    """`trust`: pcs usable from any node, without a hacluster password. Root knows the token."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity


@dataclass(frozen=True)
class StartParams:
    """`start`: corosync and pacemaker enabled and started."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags = field(default_factory=Tags)


@dataclass(frozen=True)
class ConfigureParams:
    """`build` and `configure`: the root-owned spec's CIB; `adopt` and `migrate`: an existing one.

    `build` generates it offline with `pcs -f`, verifies it and stores it in a root-owned file.
    `configure` builds it if needed and pushes it in one change; a second run changes nothing.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags
    spec_digest: Digest


@dataclass(frozen=True)
class ProbeParams:
    """`probe-fencing`: query each member's status through the fence agent on this node."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags


@dataclass(frozen=True)
class FenceParams:
    """`fence`: test fencing by having Pacemaker fence another member."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    target: Annotated[str, Field(pattern=INSTANCE_ID)]


@dataclass(frozen=True)
class OfferParams:
    """`offer`: authorize the conductor in this node's pcsd for one admission.

    `identity` is the cluster as its members report it, including this node.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    pcsd_token: PcsdToken = field(repr=False)


@dataclass(frozen=True)
class AdmitParams:
    """`admit`: the conductor adds a node to the running cluster.

    `identity` lists the members with the newcomer; the token is the one it has offered, None for a
    member that missed a change.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    newcomer: Annotated[str, Field(pattern=INSTANCE_ID)]
    pcsd_token: PcsdToken | None = field(repr=False)
    tags: Tags
    spec_digest: Digest


@dataclass(frozen=True)
class AddRemoteParams:
    """`add-remote`: the conductor adds a non-voting node to the running cluster.

    `identity` lists the members; the token is the one that the node has offered.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    remote: WireMember
    pcsd_token: PcsdToken = field(repr=False)
    tags: Tags
    spec_digest: Digest


@dataclass(frozen=True)
class ExpelParams:
    """`expel` and `remove-remote`: the conductor removes a node from the running cluster.

    `identity` still lists the member; a node found only in the fencing device's host map is removed
    from that map. A node that is not terminated in EC2 must have requested to leave. With `stays`
    nothing is removed, and only the fencing of a terminated node is confirmed.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    leaving: Annotated[str, Field(pattern=INSTANCE_ID)]
    asked: bool
    tags: Tags
    spec_digest: Digest
    stays: bool


@dataclass(frozen=True)
class WithdrawParams:
    """`withdraw`: undo an admission that the cluster does not know of."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity


_SPEC_KEY = r"^[a-z][a-z0-9_-]{0,63}(\.[A-Za-z_][A-Za-z0-9_-]{0,99}){0,9}$"
SpecKey = Annotated[str, Field(pattern=_SPEC_KEY)]
_KeyHash = tuple[SpecKey, Annotated[str, Field(pattern=r"^[0-9a-f]{0,64}$")]]


@dataclass(frozen=True)
class CompareParams:
    """`compare`: diff the running cluster against the root-owned spec. Read-only.

    `changed` are the dotted keys of the spec that changed since it was applied last, and
    `applied` their former hashes. These can only reduce what a plan writes.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    configure: ConfigureParams
    changed: Annotated[tuple[SpecKey, ...], Field(max_length=1000)]
    applied: Annotated[tuple[_KeyHash, ...], Field(max_length=1000)] = ()


@dataclass(frozen=True)
class ApplyParams:
    """`apply`: run exactly the commands that a comparison has named, or none."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    compare: CompareParams
    plan: Digest
    restart: bool  # whether the whole cluster may be stopped for it


@dataclass(frozen=True)
class RebootParams:
    """`drain`, `reboot`, `resume`: the steps of a reboot that root has requested in the CIB.

    The conductor runs `drain`, which names the node; the node itself runs the other two.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    node: Annotated[str, Field(pattern=HOST_NAME)]


@dataclass(frozen=True)
class TakeSpecParams:
    """`take-spec`: this node's spec becomes the one that root has offered to all members."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity


@dataclass(frozen=True)
class ShareSpecParams:
    """`share-spec`: the conductor's spec, signed for one boot of a newcomer."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    challenge: Digest


@dataclass(frozen=True)
class SharedSpec:
    """The result of `share-spec` or `share-files`. musterd relays it; it may hold a token."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    packed: Annotated[str, Field(pattern=BASE64, max_length=SHARED_SPEC_LIMIT)] = field(repr=False)
    signature: Annotated[str, Field(pattern=BASE64, max_length=2_800)]


@dataclass(frozen=True)
class InheritSpecParams:
    """`inherit-spec`: a node that joins takes the spec that root on a member has signed."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    member: WireMember
    spec: SharedSpec


@dataclass(frozen=True)
class ShareFilesParams:
    """`share-files`: this member's cluster files, encrypted for root on another member."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    member: WireMember
    challenge: Digest


@dataclass(frozen=True)
class RestoreFilesParams:
    """`restore-files`: replace damaged cluster files; without a member, only those of this node."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    member: WireMember | None = None
    files: SharedSpec | None = None

    def __post_init__(self) -> None:
        """Refuse files without their sender, and the reverse."""
        if (self.member is None) != (self.files is None):
            raise ValueError("member and files belong together")


@dataclass(frozen=True)
class ExportParams:
    """`export`: a running cluster, also a manually built one, as a spec. Read-only.

    With `adoption` root also reports the obstacles to adopting the cluster.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    adoption: bool


@dataclass(frozen=True)
class AvoidParams:
    """`avoid`: have the conductor drain this node before EC2 interrupts it."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags
    spec_digest: Digest


@dataclass(frozen=True)
class DepartParams:
    """`depart`: mark this node as leaving, because its Auto Scaling group is to terminate it."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags
    spec_digest: Digest


@dataclass(frozen=True)
class TakeOverParams:
    """`take-over`: in a roll, move the services of the member `source` to the new one, `node`."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags
    spec_digest: Digest
    node: Annotated[str, Field(pattern=HOST_NAME)]
    source: Annotated[str, Field(pattern=HOST_NAME)]


MOST_OFFERS = 16


@dataclass(frozen=True)
class Offer:
    """The token with which this cluster authenticates to a newcomer's pcsd."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    instance_id: Annotated[str, Field(pattern=INSTANCE_ID)]
    pcsd_token: PcsdToken = field(repr=False)


@dataclass(frozen=True)
class RepairParams:
    """`repair`: root applies the repair rules to facts that it reads itself.

    With the offers it can query newcomers for existing cluster files.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    identity: Identity
    tags: Tags
    offers: Annotated[tuple[Offer, ...], Field(max_length=MOST_OFFERS)] = ()


Params = (
    SurveyParams
    | PrepareParams
    | ValidateParams
    | LayParams
    | TrustParams
    | StartParams
    | ConfigureParams
    | ProbeParams
    | FenceParams
    | OfferParams
    | AdmitParams
    | AddRemoteParams
    | ExpelParams
    | WithdrawParams
    | CompareParams
    | ApplyParams
    | RebootParams
    | ExportParams
    | TakeSpecParams
    | ShareSpecParams
    | InheritSpecParams
    | ShareFilesParams
    | RestoreFilesParams
    | AvoidParams
    | DepartParams
    | TakeOverParams
    | RepairParams
)


@dataclass(frozen=True)
class Done:
    """The result of a modifying verb: one sentence per change; empty if nothing changed."""

    changed: tuple[str, ...] = ()


@dataclass(frozen=True)
class ValidateResult:
    """The result of `validate`: the errors from pcs or Pacemaker; empty for a valid spec."""

    problems: tuple[Problem, ...] = ()


@dataclass(frozen=True)
class ProbeResult:
    """The result of `probe-fencing`.

    `statuses` maps each member name to "on", "off", "listed" (if the agent lists no states), or the
    reason why there is no status. `map_faults` lists the errors in the running device's host map.
    """

    statuses: dict[str, str]
    map_faults: tuple[Problem, ...] = ()


def members_of(identity: Identity) -> tuple[Member, ...]:
    """Return a cluster's members as the stages know them."""
    return tuple(
        Member(each.instance_id, each.name, str(each.address)) for each in identity.members
    )
