"""The private, versioned protocol between nodes: hellos and election messages.

No node commands another. The founders agree on one decision and nothing else; each member derives
its own steps from it, and reports its progress in its hello.
"""

from dataclasses import dataclass, field, fields
from typing import Annotated, ClassVar, Literal, TypeVar, cast

from pydantic import ConfigDict, Field, ValidationError
from pydantic_core import from_json

from muster_api.models import Status
from muster_common.model.cloud import Contact
from muster_common.model.cluster import Phase
from muster_spec.protocol.aws_fault import AwsFault
from muster_spec.protocol.disk_space import DiskAlarm
from muster_spec.protocol.fence_cause import FenceCause
from muster_spec.protocol.helper_protocol import Digest, PcsdToken, SharedSpec, WireMember
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.shapes import adapter
from muster_spec.spec.bounds import (
    ByWord,
    Hexadecimal32,
    HostName,
    InstanceId,
    Many,
    Seconds,
    Sentence,
    Term,
    Uuid,
    VolumeId,
    WallTime,
    Word,
)
from muster_spec.spec.schema import CLUSTER_NAME
from muster_spec.spec.sections.values import STRICT
from musterd.election.messages import (
    DECISION_KEY,
    Decided,
    Lead,
    Message,
    Propose,
    ProposeReply,
    VoteReply,
    VoteRequest,
)

VERSION: Literal[1] = 1
BODY_LIMIT = 65_536  # bytes
PEER_SURVEY_WITHIN = 2.5  # seconds that a member's probe response waits for its survey
PORT = 7224  # TCP
MISDIRECTED = 421  # RFC 9110: retry on a new connection; this one uses an earlier token

Kind = Literal["hello", "message", "probe", "offer", "status", "spec", "files"]
Shape = TypeVar("Shape")


@dataclass(frozen=True)
class Hello:
    """A node's report on itself; the response to a hello is the peer's hello.

    `roster` and `roster_age` (seconds) are the sender's latest read of EC2, so that two nodes'
    reads confirm each other; `spec_keys` maps each key of the spec to a short hash, so that a
    difference can be named without showing values.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    instance_id: InstanceId
    name: HostName
    address: Word
    zone: Word
    phase: Phase
    reason: Sentence
    roster: Many[InstanceId]
    roster_age: Seconds
    spec_digest: Word
    spec_keys: ByWord[Word]
    uuid: Uuid  # of the decided cluster, "" until this node knows it
    facts: NodeFacts | None  # None until the first survey
    online: Many[Word]  # names this node's Pacemaker counts as online
    # fencing proven from here: member's instance id -> how, and when
    proofs: ByWord[tuple[Word, WallTime]]
    holds: Many[Word]  # floating addresses this node's kernel has
    reaches: Many[Word]  # floating addresses it has reached on another node, over mutual TLS
    real: ByWord[WallTime] = field(default_factory=dict)  # id -> when really fenced
    real_for: Word = ""  # the fingerprint of the fencing these prove
    disks: Many[VolumeId] = ()  # shared disks visible to its kernel
    fence_me: bool = False  # it has seen all others fenced, and requests its own fence
    awaits: Many[InstanceId] = ()  # nodes that it has fenced for a proof and not seen back yet
    # the members of the formed cluster, as this node knows them; empty until then
    members: Many[WireMember] = ()
    conductor: bool = False  # whether this node acts for the cluster
    # The spec that the cluster follows (as spec_keys), if the sender has read another one. Only the
    # conductor's is trusted.
    applied: ByWord[Word] = field(default_factory=dict)
    # instances that the leader must still hear from before it may propose
    unheard: Many[InstanceId] = ()
    step: Word = ""  # the verb that `reason` is about, "" for none
    code: Word = ""  # of the message that matters most in `reason`
    tokens: Many[Word] = ()  # names of the cluster tokens that it trusts, the issuing one first
    remotes: Many[WireMember] = ()  # the cluster's remote nodes; only members send them
    misses: Many[Word] = ()  # floating addresses it cannot reach, although their node responds
    spec_sources: Word = ""  # `Settings.sources`
    disk_alarms: Many[DiskAlarm] = ()
    fence_causes: Many[FenceCause] = ()
    # starts whose record Pacemaker has lost: resource -> its node, and when it began
    starting: ByWord[tuple[Word, WallTime]] = field(default_factory=dict)
    aws_faults: Many[AwsFault] = ()
    # A digest of the nodes' instance profiles; "" from a node that takes no share of `aws_checks`.
    profiles: Word = ""
    # When the sender started, and when it had this state, by its monotonic clock.
    started: Seconds = field(default=0.0, compare=False)
    as_of: Seconds = field(default=0.0, compare=False)

    def precedes(self, other: "Hello") -> bool:
        """Return True if one run of the sender has made this hello before the other."""
        return self.started == other.started and self.as_of < other.as_of


def differ(one: Hello, other: Hello, but: tuple[str, ...]) -> bool:
    """Return True if two hellos differ in other fields than these."""
    ignored = dict.fromkeys((*but, "as_of"))
    return vars(one) | ignored != vars(other) | ignored


@dataclass(frozen=True)
class Probe:
    """A request to probe the sender's ports; both nodes send it to each other's UDP 5405."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    nonce: Hexadecimal32


@dataclass(frozen=True)
class Probed:
    """The peer's results from probing the sender's ports, and its clock."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    tcp: ByWord[Contact]  # port -> result of the connection attempt
    heard: bool | None  # whether the datagram arrived; None if its port is in use
    asked_at: WallTime  # its wall clock when the request arrived
    answered_at: WallTime  # and when it responded

    @property
    def survey_timed_out(self) -> bool:
        """Whether the peer responded before its survey ended, so that its facts may be stale."""
        return self.answered_at - self.asked_at >= PEER_SURVEY_WITHIN - 0.05  # timers fire early


@dataclass(frozen=True)
class Offered:
    """The token by which a newcomer's pcsd accepts the conductor; the request has an empty body."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    pcsd_token: PcsdToken = field(repr=False)


@dataclass(frozen=True)
class SpecWanted:
    """A newcomer's request for the spec, signed for this boot (`spec_offer.challenge`)."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    challenge: Digest


@dataclass(frozen=True)
class Envelope:
    """One request: sender, receiver, cluster and term."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    v: Literal[1]
    cluster: Annotated[str, Field(pattern=CLUSTER_NAME)]
    sender: InstanceId
    to: InstanceId
    term: Term
    id: Hexadecimal32
    type: Kind
    body: dict[str, object]


MESSAGES: dict[str, type[Message]] = {
    "vote_request": VoteRequest,
    "vote_reply": VoteReply,
    "propose": Propose,
    "propose_reply": ProposeReply,
    "lead": Lead,
    "decided": Decided,
}


@dataclass(frozen=True)
class _WireDecision:
    """The bounds of a founding decision; `model.FoundingDecision` has the shape."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    uuid: Hexadecimal32
    members: Annotated[tuple[WireMember, ...], Field(min_length=2, max_length=16)]
    spec_digest: Annotated[str, Field(max_length=64)]
    seed: Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]


_WORDS_OF_HELLO = frozenset(each.name for each in fields(Hello))
_WORDS_OF_FACTS = frozenset(each.name for each in fields(NodeFacts))


def hello_body(hello: Hello) -> dict[str, object]:
    """Return the body of a hello's envelope."""
    return cast("dict[str, object]", adapter(Hello).dump_python(hello, mode="json"))


def probe_body(probe: Probe) -> dict[str, object]:
    """Return the body of a probe's envelope."""
    return cast("dict[str, object]", adapter(Probe).dump_python(probe, mode="json"))


def probed_body(probed: Probed) -> dict[str, object]:
    """Return the body of a probe response."""
    return cast("dict[str, object]", adapter(Probed).dump_python(probed, mode="json"))


def offered_body(offered: Offered) -> dict[str, object]:
    """Return the body of the response to the conductor's token request."""
    return cast("dict[str, object]", adapter(Offered).dump_python(offered, mode="json"))


def spec_body(said: SpecWanted | SharedSpec) -> dict[str, object]:
    """Return the body of a spec request or response."""
    return dict(vars(said))


def message_body(message: Message) -> dict[str, object]:
    """Return the body of a message's envelope: the message type as the only key, and its fields."""
    (word,) = (word for word, shape in MESSAGES.items() if type(message) is shape)
    return {word: adapter(type(message)).dump_python(message, mode="json", by_alias=True)}


def status_body(status: Status) -> dict[str, object]:
    """Return the body of a status response."""
    return cast("dict[str, object]", adapter(Status).dump_python(status, mode="json"))


def encode(envelope: Envelope) -> bytes:
    """Return the envelope as JSON."""
    return adapter(Envelope).dump_json(envelope)


def decode(data: bytes) -> Envelope:
    """Read an envelope.

    Raises:
        ValueError: it is malformed; the message gives the location but no values.
    """
    return _validated(Envelope, _plain(data))


def read_hello(body: dict[str, object]) -> Hello:
    """Read the body of a hello, of this version or another.

    Members are upgraded one after the other: unknown fields of a newer one are ignored, and missing
    fields of an older one take their defaults.

    Raises:
        ValueError: as `decode`.
    """
    known = {key: value for key, value in body.items() if key in _WORDS_OF_HELLO}
    facts = known.get("facts")
    if isinstance(facts, dict):
        known["facts"] = {key: value for key, value in facts.items() if key in _WORDS_OF_FACTS}
    hello = _shaped(Hello, known)
    said = hello_body(hello)
    if isinstance(said["facts"], dict) and isinstance(known.get("facts"), dict):
        said["facts"] = {
            key: said["facts"][key] for key in cast("dict[str, object]", known["facts"])
        }
    _unless_same({key: said[key] for key in known}, known)
    return hello


def read_probe(body: dict[str, object]) -> Probe:
    """Read the body of a probe. Raises ValueError as `decode`."""
    return _validated(Probe, body)


def read_probed(body: dict[str, object]) -> Probed:
    """Read a probe response. Raises ValueError as `decode`."""
    return _validated(Probed, body)


def read_offered(body: dict[str, object]) -> Offered:
    """Read the response to a token request. Raises ValueError as `decode`."""
    return _validated(Offered, body)


def read_spec_wanted(body: dict[str, object]) -> SpecWanted:
    """Read a spec request. Raises ValueError as `decode`."""
    return _validated(SpecWanted, body)


def read_shared_spec(body: dict[str, object]) -> SharedSpec:
    """Read a spec response. Raises ValueError as `decode`."""
    return _validated(SharedSpec, body)


def read_message(body: dict[str, object]) -> Message:
    """Read the body of a message. Raises ValueError as `decode`."""
    if len(body) != 1:
        raise ValueError("a message has exactly one word")
    ((word, said),) = body.items()
    if word not in MESSAGES:
        raise ValueError("the word is none of this version's")
    message = _validated(MESSAGES[word], said)
    _check_decisions(said)
    return message


def _check_decisions(said: object) -> None:
    """Check every founding decision of a message, wherever it is, against its bounds."""
    if not isinstance(said, dict):
        return
    for key, value in said.items():
        if key == DECISION_KEY:
            _validated(_WireDecision, value)
        else:
            _check_decisions(value)


def problem_detail(content: bytes) -> str:
    """Return the detail of a problem document, "" if there is none."""
    try:
        document = _plain(content)
    except ValueError:
        return ""
    detail = document.get("detail") if isinstance(document, dict) else None
    return detail if isinstance(detail, str) else ""


def _plain(data: bytes) -> object:
    try:
        # By default the parser keeps the last 16,384 strings, and each envelope has a new id.
        return from_json(data, allow_inf_nan=False, cache_strings="keys")
    except ValueError as error:
        raise ValueError("not JSON") from error


def _validated(shape: type[Shape], value: object) -> Shape:
    """Validate a value, and require its canonical form.

    The election's shapes are plain dataclasses, for which pydantic drops unknown keys and turns
    "1" into 1; a peer must send the exact form.
    """
    valid = _shaped(shape, value)
    _unless_same(adapter(shape).dump_python(valid, mode="json", by_alias=True), value)
    return valid


def _shaped(shape: type[Shape], value: object) -> Shape:
    try:
        return adapter(shape).validate_python(value)
    except ValidationError as error:
        first = error.errors(include_input=False, include_url=False)[0]
        where = ".".join(str(part) for part in first["loc"])
        # Without the cause: pydantic's message shows values, and the seed is one.
        raise ValueError(f"{where or 'the whole'}: {first['msg']}") from None


def _unless_same(ours: object, theirs: object) -> None:
    if ours != theirs:
        raise ValueError("unknown keys, missing keys, or values of another type")
