"""The public status is derived only from what the node knows."""

from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

import pytest

import samples
from muster_common.messages.cloud.aws import REFUSED
from muster_common.messages.cluster.running import ADDRESS_SETTLES, NODE_ON_STANDBY, STATE_BEGUN
from muster_common.messages.peers import PEER_UNREACHABLE, PORT_NOT_SERVED
from muster_common.messages.phases import (
    ADDRESS_VIEWS_DIFFER,
    PEER_LOST,
    PEER_TERMINATED,
)
from muster_common.messages.tables.addresses import SOURCE_DEST_CHECK_ON
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_spec.protocol.members import FoundingDecision, Member
from muster_spec.protocol.node_facts import HeldState
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from muster_spec.spec.sections.addresses import Address, AddressAgent
from musterd.election import machine
from musterd.election.messages import Durable
from musterd.events.work import troubled
from musterd.interfaces.peer_protocol import Hello
from musterd.preflight.observations import Check
from musterd.state import fences
from musterd.state.moment import Moment
from musterd.state.node_state import (
    Fence,
    FencingProof,
    FloatingIp,
    NodeState,
    Outlook,
    ReceivedHello,
    Topic,
    Trouble,
)
from musterd.status.hello import hello_of
from musterd.status.public_status import status_of
from samples import terminated

OWN, PEER = "i-00000000000000001", "i-00000000000000002"
NOW, WALL = 100.0, 1_767_225_600.0
NODE = samples.node()
VIP = "10.0.0.100"
ADDRESS = Address(private_ip=IPv4Address(VIP), agent=AddressAgent.MUSTER)
DECISION = FoundingDecision(
    uuid="ab" * 16,
    members=(Member(OWN, "ip-10-0-0-11", "10.0.0.11"), Member(PEER, "ip-10-0-0-12", "10.0.0.12")),
    spec_digest="d",
    seed="00" * 32,
)


@pytest.fixture
def known(tmp_path: Path) -> NodeState:
    """A founder that knows the decision and its peer, with one floating address wanted."""
    spec = tmp_path / "muster.toml"
    spec.write_text(f'[[address]]\nprivate_ip = "{VIP}"\n')
    settings = load(Tags(cluster="web", size=2), tmp_path / "absent", spec)
    assert settings.spec.address == (ADDRESS,)
    return NodeState(
        election=machine.start(OWN, Durable(term=3, decided=DECISION)),
        moment=Moment(NOW),
        node=NODE,
        settings=settings,
        membership=DECISION.membership,
    )


def cluster(holder: str) -> ClusterState:
    return ClusterState(
        dc="ip-10-0-0-12",
        quorate=True,
        online=("ip-10-0-0-11", "ip-10-0-0-12"),
        offline=(),
        resources=(
            ClusterResource(
                "vip-10-0-0-100", "ocf:heartbeat:IPaddr2", "g", ResourceState.STARTED, holder
            ),
        ),
        failures=(),
    )


def said(state: NodeState, **changes: Any) -> Hello:
    """What the peer says that knows as much as this node."""
    own = hello_of(state)
    assert own is not None
    peer = replace(own, instance_id=PEER, name="ip-10-0-0-12", address="10.0.0.12", holds=())
    return replace(peer, **changes)


def heard(state: NodeState, at: float = NOW, **changes: Any) -> NodeState:
    return replace(state, hellos={PEER: ReceivedHello(said(state, **changes), at)})


def held(state: NodeState, **known: Any) -> NodeState:
    """The state in which this is known of the floating address."""
    return replace(state, floating_ips={VIP: FloatingIp(ADDRESS, **known)})


def test_empty_state_gives_an_empty_status() -> None:
    blank = NodeState(election=machine.start("", Durable()))
    status = status_of(blank, WALL)
    assert (status.phase, status.cluster.name, status.nodes) == (Phase.STARTING, "", ())
    assert hello_of(blank) is None


@pytest.mark.parametrize(
    ("here", "there", "holder", "kernel", "agrees"),
    [
        (False, (VIP,), PEER, "ip-10-0-0-12", True),
        (False, (VIP,), OWN, "ip-10-0-0-12", False),
        (False, (), PEER, "", False),
        (True, (VIP,), PEER, "ip-10-0-0-11, ip-10-0-0-12", False),
    ],
    ids=["all the same", "EC2 differs", "in no kernel", "in two kernels"],
)
def test_address_agrees_only_when_pacemaker_ec2_and_kernel_match(
    known: NodeState, here: bool, there: tuple[str, ...], holder: str, kernel: str, agrees: bool
) -> None:
    state = heard(replace(known, cluster=cluster("ip-10-0-0-12")), holds=there)
    [address] = status_of(held(state, here=here, holder=holder), WALL).addresses
    assert (address.node, address.views["kernel"]) == ("ip-10-0-0-12", kernel)
    assert address.views["ec2"] == {OWN: "ip-10-0-0-11", PEER: "ip-10-0-0-12"}[holder]
    assert address.agrees == agrees


def test_views_of_an_address_that_differ_are_one_finding_that_names_each(known: NodeState) -> None:
    state = replace(known, cluster=cluster("ip-10-0-0-12"), formed=True)
    odd = held(heard(state), holder=OWN)
    [found] = [f for f in status_of(odd, WALL).findings if f.code == ADDRESS_VIEWS_DIFFER.code]
    assert "pacemaker: ip-10-0-0-12, kernel: nobody, ec2: ip-10-0-0-11" in found.what
    same = held(heard(state, holds=(VIP,)), holder=PEER)
    assert ADDRESS_VIEWS_DIFFER.code not in findings(same)


def test_a_holder_that_has_never_responded_is_no_disagreement(known: NodeState) -> None:
    """After a restart of this daemon, while the holder's is stopped or the token is unreadable."""
    state = replace(known, cluster=cluster("ip-10-0-0-12"), formed=True, hellos={})
    codes = findings(held(state, holder=PEER))
    assert "address-unconfirmed" in codes
    assert ADDRESS_VIEWS_DIFFER.code not in codes
    assert ADDRESS_VIEWS_DIFFER.code in findings(held(state, holder=OWN))
    assert ADDRESS_VIEWS_DIFFER.code in findings(held(state, holder=PEER, here=True))
    assert ADDRESS_VIEWS_DIFFER.code in findings(held(heard(state), holder=PEER))


def test_an_address_that_has_just_moved_is_no_error(known: NodeState) -> None:
    state = replace(known, cluster=cluster("ip-10-0-0-12"), formed=True)
    moved = held(heard(state), holder=OWN, runs_on="ip-10-0-0-12", runs_since=NOW - 5.0)
    assert {ADDRESS_SETTLES.code, ADDRESS_VIEWS_DIFFER.code} & findings(moved).keys() == {
        ADDRESS_SETTLES.code
    }
    later = replace(moved, moment=Moment(NOW + 60.0))
    assert ADDRESS_VIEWS_DIFFER.code in findings(later)


def test_having_reached_an_address_once_hides_no_later_loss(known: NodeState) -> None:
    state = heard(replace(known, cluster=cluster("ip-10-0-0-12")))
    [address] = status_of(held(state, reached=True), WALL).addresses
    assert address.views["kernel"] == ""
    assert not address.agrees


@pytest.mark.parametrize("offline", [("ip-10-0-0-12",), ()], ids=["offline", "taken out"])
def test_dead_nodes_last_hello_does_not_hold_an_address_forever(
    known: NodeState, offline: tuple[str, ...]
) -> None:
    found = replace(cluster("ip-10-0-0-11"), online=("ip-10-0-0-11",), offline=offline)
    state = held(heard(replace(known, cluster=found), holds=(VIP,)), here=True)
    for later, told in ((NOW + 10, "ip-10-0-0-11, ip-10-0-0-12"), (NOW + 60, "ip-10-0-0-11")):
        [address] = status_of(state.at(later), WALL).addresses
        assert address.views["kernel"] == told


def test_the_namesake_of_a_terminated_node_does_not_hold_its_address(known: NodeState) -> None:
    state = held(heard(replace(known, cluster=cluster("ip-10-0-0-11")), holds=(VIP,)), here=True)
    state = replace(state, candidates=replace(state.candidates, gone=frozenset({PEER})))
    [address] = status_of(state.at(NOW + 60), WALL).addresses
    assert address.views["kernel"] == "ip-10-0-0-11"


def test_latest_proof_from_any_node_is_shown_for_each_member(known: NodeState) -> None:
    state = replace(known, proofs={PEER: FencingProof(rehearsed_at=WALL - 60)})
    state = heard(state, proofs={OWN: ("permissions", WALL - 30)})
    proved = {proof.node: proof.at for proof in status_of(state, WALL).fencing.proved}
    assert proved == {
        "ip-10-0-0-11": "2025-12-31T23:59:30Z",
        "ip-10-0-0-12": "2025-12-31T23:59:00Z",
    }


def test_silent_peer_is_shown_with_reason_and_last_contact(
    known: NodeState,
) -> None:
    silent = PEER_UNREACHABLE(peer=PEER, address=VIP, why="timeout")
    state = troubled(heard(known, at=NOW - 40), Topic("greet", PEER), Trouble(silent))
    peer = status_of(state, WALL).nodes[1]
    assert (peer.reason, peer.code) == (silent.sentence, silent.code)
    assert peer.last_heard == "2025-12-31T23:59:20Z"


def test_lost_member_does_not_keep_its_previous_phase(known: NodeState) -> None:
    """Its last words are older than its loss, unless they tell of it."""
    lost = replace(cluster(""), online=("ip-10-0-0-11",), offline=("ip-10-0-0-12",))
    state = replace(known, cluster=cluster("ip-10-0-0-12"))
    state = heard(state, reason="every member is online")
    assert status_of(state, WALL).nodes[1].reason == "every member is online"
    state = replace(state, cluster=lost)
    assert status_of(state, WALL).nodes[1].code == PEER_LOST.code
    state = heard(state, online=(), reason="Pacemaker does not respond on this node")
    assert status_of(state, WALL).nodes[1].reason == "Pacemaker does not respond on this node"


def test_terminated_member_is_shown_as_such_despite_its_last_hello(known: NodeState) -> None:
    peer = status_of(terminated(heard(known), PEER), WALL).nodes[1]
    assert (peer.instance_id, peer.phase, peer.code) == (PEER, "", PEER_TERMINATED.code)


def test_hello_never_contains_the_seed(known: NodeState) -> None:
    assert DECISION.seed not in repr(hello_of(known))


def findings(state: NodeState) -> dict[str, str]:
    """Code of what was found -> severity."""
    return {found.code: found.severity for found in status_of(state, WALL).findings}


def test_a_service_that_has_started_since_its_port_was_tried_is_no_error(known: NodeState) -> None:
    closed = PORT_NOT_SERVED(service="pcsd", port=2224, target="ip-10-0-0-12")
    tried = replace(known, preflight=(Check("ports", closed),))
    assert PORT_NOT_SERVED.code in findings(
        heard(tried, facts=replace(samples.facts(2), prepared=False))
    )
    assert PORT_NOT_SERVED.code not in findings(heard(tried, facts=samples.facts(2)))


def test_every_obstacle_has_its_fix(
    known: NodeState,
) -> None:
    first, second = (
        SOURCE_DEST_CHECK_ON(instance=one, address=VIP, interface=f"eni-{one}") for one in "ab"
    )
    both = (first, second)
    hindered = replace(known, formed=False, outlook=Outlook(Phase.WAITING, both))
    told = status_of(replace(hindered, preflight=(Check("source-dest-check", second),)), WALL)
    assert told.next == first.fix
    assert [finding.cure for finding in told.findings] == [second.fix]


@pytest.fixture
def healthy(known: NodeState) -> NodeState:
    """A member of a formed cluster in which nothing is wrong."""
    device = ClusterResource("fence-web", "stonith:fence_aws", "", ResourceState.STARTED, "x")
    vip = replace(device, id="vip-10-0-0-100", node="ip-10-0-0-12")
    whole = replace(cluster(""), resources=(device, vip, replace(vip, id="privip-10-0-0-100")))
    proofs = {member: FencingProof(rehearsed_at=WALL) for member in (OWN, PEER)}
    state = replace(known, formed=True, cluster=whole, proofs=proofs)
    return held(heard(state, holds=(VIP,)), holder=PEER)


def test_nothing_is_wrong_with_a_healthy_cluster(healthy: NodeState) -> None:
    assert findings(healthy) == {}


@pytest.mark.parametrize(
    ("changes", "found"),
    [
        ({"unfenced": True}, {"fencing-off": "error"}),
        ({"maintained": True}, {"maintenance-mode": "warning"}),
        (
            {"online": ("ip-10-0-0-11",), "offline": ("ip-10-0-0-12",)},
            {"member-offline": "error"},
        ),
        (
            {"resources": ()},
            {"fencing-device-missing": "error", "resource-missing": "error"},
        ),
        ({"failures": ("vip: start failed",)}, {"resource-failed": "warning"}),
        ({"hindered": (NODE_ON_STANDBY(node="ip-10-0-0-11"),)}, {"node-on-standby": "warning"}),
        # Without quorum nothing runs: that is one problem, not one for each resource.
        ({"quorate": False, "unfenced": True, "resources": ()}, {"cluster-not-quorate": "error"}),
    ],
    ids=["no fencing", "maintenance", "offline", "no resources", "failure", "standby", "no quorum"],
)
def test_pacemakers_problems_are_findings(
    healthy: NodeState, changes: dict[str, Any], found: dict[str, str]
) -> None:
    assert healthy.cluster is not None
    assert findings(replace(healthy, cluster=replace(healthy.cluster, **changes))) == found


STOPPED = ClusterResource("web", "systemd:web", "g", ResourceState.STOPPED, "", "Stopped")
UNPROMOTED = replace(
    STOPPED, state=ResourceState.STARTED, node="ip-10-0-0-11", role="Unpromoted", promotable=True
)


@pytest.mark.parametrize(
    ("resources", "found"),
    [
        ((STOPPED,), {"resource-not-running": "error"}),
        ((replace(STOPPED, disabled="g"),), {"resource-disabled": "warning"}),
        ((replace(STOPPED, unmanaged="web"),), {"resource-unmanaged": "warning"}),
        ((UNPROMOTED,), {"resource-not-promoted": "error"}),
        ((UNPROMOTED, replace(UNPROMOTED, role="Promoted")), {}),
    ],
    ids=["stopped", "disabled", "unmanaged", "none promoted", "promoted"],
)
def test_each_resource_state_is_reported_correctly(
    healthy: NodeState, resources: tuple[ClusterResource, ...], found: dict[str, str]
) -> None:
    assert healthy.cluster is not None
    seen = replace(healthy.cluster, resources=(*healthy.cluster.resources, *resources))
    assert findings(replace(healthy, cluster=seen)) == found


def test_a_disabled_address_is_one_finding(healthy: NodeState) -> None:
    assert healthy.cluster is not None
    device, vip, privip = healthy.cluster.resources
    stopped = {"state": ResourceState.STOPPED, "node": "", "disabled": "networking-group"}
    both = (replace(vip, **stopped), replace(privip, **stopped))  # type: ignore[arg-type]
    seen = replace(healthy.cluster, resources=(device, *both))
    assert findings(replace(healthy, cluster=seen)) == {"resource-disabled": "warning"}


def test_pacemakers_view_of_each_node_and_resource_is_in_the_status(healthy: NodeState) -> None:
    assert healthy.cluster is not None
    lost = ClusterNode("ip-10-0-0-12", NodeCondition.UNCLEAN)
    resting = ClusterNode("ip-10-0-0-11", NodeCondition.ONLINE, standby=True)
    seen = replace(
        healthy.cluster,
        online=("ip-10-0-0-11",),
        offline=("ip-10-0-0-12",),
        nodes=(resting, lost),
        resources=(replace(UNPROMOTED, unmanaged="web"),),
    )
    status = status_of(replace(healthy, cluster=seen), WALL)
    assert [(node.state, node.standby) for node in status.nodes] == [
        ("online", True),
        ("unclean", False),
    ]
    assert [(one.role, one.managed) for one in status.resources] == [("Unpromoted", False)]
    assert findings(replace(healthy, cluster=seen))["member-unclean"] == "error"


def test_standby_names_its_originator(healthy: NodeState) -> None:
    assert healthy.cluster is not None
    node, since = "ip-10-0-0-11", "2026-01-01T00:00:00Z"
    resting = ClusterNode(node, NodeCondition.ONLINE, standby=True)
    seen = replace(healthy.cluster, nodes=(resting,), hindered=(NODE_ON_STANDBY(node=node),))
    held = (
        HeldState("standby", node, since, "anna", "ip-10-0-0-12"),
        HeldState("disabled", "web", since, "ben", node),  # it has been enabled since
    )
    facts = replace(samples.facts(running=True), held=held)
    status = status_of(replace(healthy, cluster=seen, facts=facts), WALL)
    [found] = [each.what for each in status.findings if each.code == NODE_ON_STANDBY.code]
    assert found.endswith(STATE_BEGUN(since=since, user="anna", node="ip-10-0-0-12").what)
    assert [(one.kind, one.name, one.user) for one in status.held] == [("standby", node, "anna")]


@pytest.mark.parametrize("node", ["", "ip-10-0-0-12"], ids=["cluster", "node"])
def test_maintenance_neither_adds_nor_hides_an_unmanaged_resource(healthy, node):
    resources = tuple(replace(one, unmanaged="group") for one in healthy.cluster.resources)
    nodes = (ClusterNode(node, NodeCondition.ONLINE, maintenance=True),) if node else ()
    seen = replace(healthy.cluster, resources=resources, nodes=nodes, maintained=not node)
    held = (HeldState("unmanaged", "web", "2026-01-01T00:00:00Z", "anna", "ip-10-0-0-12"),)
    facts = replace(samples.facts(running=True), held=held)
    status = status_of(replace(healthy, cluster=seen, facts=facts), WALL)
    shown = [(one.kind, one.name, one.user) for one in status.held]
    assert shown == [("maintenance", node, ""), ("unmanaged", "web", "anna")]


def test_reason_for_not_starting_a_fenced_member_is_a_finding_while_it_lasts(
    healthy: NodeState,
) -> None:
    trouble = Trouble(REFUSED(action="ec2:StartInstances", why="InsufficientInstanceCapacity"))
    state = replace(
        healthy,
        fences={PEER: Fence(WALL, float("-inf"))},
        troubles={Topic(fences.START, PEER): trouble},
    )
    assert findings(state) == {REFUSED.code: "warning"}
    assert findings(terminated(state, PEER)) == {}


def test_an_address_whose_resource_is_stopped_is_one_finding(healthy: NodeState) -> None:
    assert healthy.cluster is not None
    device, vip, privip = healthy.cluster.resources
    stopped = replace(vip, state=ResourceState.STOPPED, node="")
    state = replace(healthy.cluster, resources=(device, stopped, privip))
    assert findings(replace(healthy, cluster=state)) == {"resource-not-running": "error"}


def test_member_without_a_fencing_proof_is_a_finding(healthy: NodeState) -> None:
    assert findings(replace(healthy, proofs={}, hellos={})).get("fencing-unproven") == "warning"


def test_a_formed_cluster_without_pacemaker_is_not_healthy(healthy: NodeState) -> None:
    assert findings(replace(healthy, cluster=None)) == {"pacemaker-not-answering": "error"}
