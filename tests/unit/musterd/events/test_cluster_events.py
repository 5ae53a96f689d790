"""Journal events about the running cluster: address moves, and lost or fenced nodes."""

from dataclasses import replace
from ipaddress import IPv4Address
from typing import Any

import pytest

from muster_common.messages.cluster.running import ADDRESS_FAILED_OVER, ADDRESS_MOVED
from muster_common.model.cluster import ClusterState, PastFence
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_spec.spec.sections.addresses import Address
from musterd.events.cluster_events import ClusterEvent, derive_events
from musterd.events.peers import ClusterSeen
from musterd.state.node_state import FloatingIp, NodeState
from samples import NAMES, NOW, cluster, founder, settings

ADDRESS = Address(IPv4Address("10.0.0.100"))
VIP = ClusterResource("vip-10-0-0-100", "IPaddr2", "g", ResourceState.STARTED, NAMES[0])
DB = ClusterResource("db", "Stateful", "", ResourceState.STARTED, "", promotable=True)
NOWHERE = replace(VIP, state=ResourceState.STOPPED, node="")


def with_address() -> NodeState:
    """A node whose spec has the address."""
    found = settings()
    wanted = replace(found, spec=replace(found.spec, address=(ADDRESS,)))
    known = {"10.0.0.100": FloatingIp.of(ADDRESS)}
    return replace(founder(), settings=wanted, floating_ips=known)


def told(*steps: tuple[ClusterState | None, float]) -> list[ClusterEvent]:
    """What is reported while the cluster goes through these states, each at so many seconds."""
    state = with_address()
    happened: list[ClusterEvent] = []
    for seen, seconds in steps:
        after = ClusterSeen(seen, frozenset()).reduce(state, NOW + seconds)
        happened += derive_events(state, after, 0.0)
        state = after
    return happened


def on(number: int, *online: int) -> ClusterState:
    """The cluster of these nodes, with the address on one of them; 0 for on none."""
    vip = replace(VIP, node=NAMES[number - 1]) if number else NOWHERE
    return replace(cluster(*(NAMES[one - 1] for one in online)), resources=(vip,))


def test_first_observation_emits_no_event() -> None:
    assert told((on(1, 1, 2, 3), 0.0), (on(1, 1, 2, 3), 1.0)) == []


def test_moved_address_emits_one_event_with_both_nodes() -> None:
    [moved] = told((on(1, 1, 2, 3), 0.0), (on(0, 1, 2, 3), 1.0), (on(2, 1, 2, 3), 3.5))
    assert (moved.kind, moved.problem.code) == ("moved", ADDRESS_MOVED.code)
    assert moved.fields == {
        "address": "10.0.0.100",
        "from": NAMES[0],
        "to": NAMES[1],
        "seconds": "2.5",
        "cause": "",
    }


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"nodes": (ClusterNode(NAMES[0], NodeCondition.ONLINE, standby=True),)}, "standby"),
        ({"leaving": (NAMES[0],)}, "leave"),
        ({"reboots": {NAMES[0]: RebootMark(Stage.ASKED, 0, "anna")}}, "reboot"),
        ({"banned": (("g", NAMES[0]),)}, "ban"),
        ({"unreachable": frozenset({("g", NAMES[0])})}, "unreachable"),
        ({"failed": frozenset({("other", NAMES[0])})}, "failure"),
        ({"failed": frozenset({("other", NAMES[1])})}, ""),
        ({"failed": frozenset({("alone", NAMES[0])})}, ""),
    ],
)
def test_move_event_has_its_cause(change: dict[str, Any], cause: str) -> None:
    """The cause may end with the move: what the cluster showed just before counts as well."""
    beside = tuple(
        replace(VIP, id=name, group=group) for name, group in (("other", "g"), ("alone", ""))
    )
    between = on(0, 1, 2, 3)
    between = replace(between, resources=(*between.resources, *beside), **change)
    [moved] = told((on(1, 1, 2, 3), 0.0), (between, 1.0), (on(2, 1, 2, 3), 2.0))
    assert moved.fields["cause"] == cause


def test_an_address_whose_node_was_lost_has_failed_over_even_if_that_is_back_already() -> None:
    steps = ((on(1, 1, 2, 3), 0.0), (on(1, 2, 3), 5.0), (on(0, 1, 2, 3), 20.0))
    lost, first, second = told(*steps, (on(2, 1, 2, 3), 25.0))
    assert (lost.kind, lost.fields) == ("lost", {"node": NAMES[0], "state": "offline"})
    assert (first.kind, first.fields) == ("recovered", {"node": NAMES[0]})
    assert (second.kind, second.problem.code) == ("failover", ADDRESS_FAILED_OVER.code)
    assert second.fields["seconds"] == "20.0"


@pytest.mark.parametrize(
    ("fence_seen", "kinds"),
    [
        (None, {"failover", "outage"}),  # with the takeover
        (598.0, {"failover", "outage"}),  # before the CIB shows the node as offline
        (1.0, {"moved"}),  # an old fence, so the node has now stopped cleanly
    ],
)
def test_takeover_between_two_views_is_a_failover_after_a_fence(fence_seen, kinds) -> None:
    fences, before = (PastFence(NAMES[0], "now"),), on(1, 1, 2, 3)
    between = [(replace(before, fences=fences), fence_seen)] if fence_seen else []
    events = told((before, 0.0), *between, (replace(on(2, 2, 3), fences=fences), 600.0))
    assert {event.kind for event in events} == {"fenced", "lost", *kinds}


def test_an_address_that_returns_to_its_node_has_not_moved() -> None:
    assert told((on(1, 1, 2, 3), 0.0), (on(0, 1, 2, 3), 1.0), (on(1, 1, 2, 3), 2.0)) == []


def test_changes_during_a_local_pacemaker_outage_are_emitted_afterwards() -> None:
    [moved] = told((on(1, 1, 2, 3), 0.0), (None, 1.0), (on(2, 1, 2, 3), 90.0))
    assert (moved.kind, moved.fields["to"]) == ("moved", NAMES[1])


def test_fence_emits_one_event() -> None:
    before = replace(on(1, 1, 2), fences=(PastFence(NAMES[2], "yesterday"),))
    now = PastFence(NAMES[2], "now", "pacemaker-controld")
    after = replace(before, fences=(*before.fences, now))
    [fenced] = told((before, 0.0), (after, 1.0), (after, 2.0))
    assert (fenced.kind, fenced.fields) == (
        "fenced",
        {"node": NAMES[2], "completed": "now", "by": "pacemaker-controld"},
    )


def test_promotion_event_has_both_nodes() -> None:
    def promoted(number: int) -> ClusterState:
        roles = (
            replace(DB, node=name, role="Promoted" if name == NAMES[number - 1] else "Unpromoted")
            for name in NAMES[:2]
        )
        return replace(on(1, 1, 2, 3), resources=(VIP, *roles))

    [one] = told((promoted(1), 0.0), (promoted(2), 1.0))
    assert one.kind == "promoted"
    assert one.fields == {"resource": "db", "from": NAMES[0], "to": NAMES[1]}


def test_address_records_when_it_started_on_its_node() -> None:
    state, since = with_address(), []
    for seconds, number in enumerate((1, 1, 0, 2, 2)):
        state = ClusterSeen(on(number, 1, 2, 3), frozenset()).reduce(state, NOW + seconds)
        since.append(state.floating_ips["10.0.0.100"].runs_since)
    assert since == [NOW, NOW, NOW, NOW + 3, NOW + 3]
