"""Sample model values, for tests of the pure stages."""

from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from fake_host import Disk
from identities import member
from muster_common.messages.message import Problems
from muster_common.model.cloud import Instance, InstanceState, Node
from muster_common.model.cluster import ClusterState, Phase, Read
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.model.steps import NextStep, Verb
from muster_spec.protocol.helper_protocol import Identity, WireMember
from muster_spec.protocol.members import FoundingDecision
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Tags
from musterd.election import machine
from musterd.election.messages import Durable
from musterd.interfaces.peer_protocol import Hello
from musterd.lifecycle import discovery
from musterd.state.moment import Moment
from musterd.state.node_state import Limits, NodeState, ReceivedHello, Token

_ALL = tuple(member(number) for number in range(1, 5))
IDS = tuple(one.instance_id for one in _ALL)
NAMES = tuple(one.name for one in _ALL)
ADDRESSES = tuple(one.address for one in _ALL)
MEMBERS = _ALL[:3]
ROSTER = IDS[:3]
IDENTITY = Identity("web", "ab" * 16, tuple(WireMember.of(one) for one in MEMBERS), 3_000)
NOWHERE = Path("/nonexistent")
NOW = 100.0


@cache
def settings() -> Settings:
    """Return the spec that results from two tags."""
    return load(Tags(cluster="web", size=3), NOWHERE, NOWHERE)


def node() -> Node:
    """Return the first founder."""
    return Node(
        IDS[0], NAMES[0], ADDRESSES[0], "eu-west-1a", "eu-west-1", "vpc-1", "s-1", "10.0.0.0/24", 0
    )


def instances() -> tuple[Instance, ...]:
    """Return four tagged instances, the first three of which are the founders."""
    return tuple(
        Instance(own, InstanceState.RUNNING, float(at), address, (address,), "", "s-1", "vpc-1")
        for at, (own, address) in enumerate(zip(IDS, ADDRESSES, strict=True))
    )


def decision() -> FoundingDecision:
    """Return the founding of the three."""
    return FoundingDecision(IDENTITY.uuid, MEMBERS, settings().digest, "cd" * 32)


def facts(number: int = 1, *, laid: bool = False, running: bool = False) -> NodeFacts:
    """Return the facts of a prepared node, with the given progress."""
    uuid = decision().uuid if laid else ""
    disk = Disk(prepared=True, uuid=uuid, keys=uuid, enabled=running)
    return disk.facts(IDS[number - 1], NAMES[number - 1], IDENTITY, running=running)


def hello(number: int, phase: Phase = Phase.WAITING, uuid: str = "") -> Hello:
    """Return the hello of another founder that agrees with this node."""
    return Hello(
        instance_id=IDS[number - 1],
        name=NAMES[number - 1],
        address=ADDRESSES[number - 1],
        zone="eu-west-1a",
        phase=phase,
        reason="",
        roster=ROSTER,
        roster_age=5.0,
        spec_digest=settings().digest,
        spec_keys=settings().keys,
        spec_sources=settings().sources,
        uuid=uuid,
        facts=facts(number),
        online=(),
        proofs={},
        holds=(),
        reaches=(),
    )


def cluster(*online: str, started: bool = True) -> ClusterState:
    """Return a quorate cluster of these members with one fencing device."""
    state = ResourceState.STARTED if started else ResourceState.STOPPED
    return ClusterState(
        dc=online[0],
        quorate=True,
        online=online,
        offline=tuple(name for name in NAMES[:3] if name not in online),
        resources=(ClusterResource("fence-web", "stonith:fence_aws", "", state, online[0]),),
        failures=(),
    )


def founder(durable: Durable = Durable()) -> NodeState:  # noqa: B008 -- frozen
    """Return the state of the first founder when all three agree."""
    found, decided = settings(), durable.decided
    return NodeState(
        election=machine.start(IDS[0], durable),
        moment=Moment(NOW),
        node=node(),
        settings=found,
        token=Token("secret", 0.0),
        candidates=discovery.candidates(instances(), found.spec, IDS[0]),
        reads=(Read(ROSTER, NOW - 5.0), Read(ROSTER, NOW)),
        confirmed_roster=ROSTER,
        limits=Limits(frozenset(IDS)),
        hellos={IDS[n - 1]: ReceivedHello(hello(n), NOW) for n in (2, 3)},
        facts=facts(),
        facts_stale=False,
        membership=decided.membership if decided is not None else None,
    )


def heard(state: NodeState, number: int, at: float = NOW, **changes: Any) -> NodeState:
    """Return the state after another founder has sent `hello` with these changes."""
    said = replace(hello(number), **changes)
    return replace(state, hellos={**state.hellos, said.instance_id: ReceivedHello(said, at)})


def unheard(state: NodeState, *peers: str) -> NodeState:
    """Return the state of a node that has never heard from these peers."""
    others = {peer: one for peer, one in state.hellos.items() if peer not in peers}
    return replace(state, hellos=others)


def codes(problems: Problems) -> tuple[str, ...]:
    """Return the codes of a node's problems."""
    return tuple(problem.code for problem in problems)


def task(found: NextStep) -> tuple[Verb, str] | None:
    """Return the verb of a next step, and its target instance."""
    return (found.step.verb, found.step.target) if found.step is not None else None


def verb(found: NextStep) -> Verb | None:
    """Return the verb of a next step."""
    return found.step.verb if found.step is not None else None


def terminated(state: NodeState, *instances: str) -> NodeState:
    """Return the state of a node for which EC2 reports exactly these instances as terminated."""
    return replace(state, candidates=replace(state.candidates, gone=frozenset(instances)))


def wanting(state: NodeState, **parts: Any) -> NodeState:
    """Return the state of a node whose spec differs in these parts."""
    assert state.settings is not None
    spec = replace(state.settings.spec, **parts)
    return replace(state, settings=replace(state.settings, spec=spec))
