"""Ways in which a cluster looks healthy to Pacemaker on this node, and is not."""

from dataclasses import replace

import pytest
from tests.unit.musterd.status.test_public_status import (
    PEER,
    STOPPED,
    VIP,
    WALL,
    findings,
    healthy,
    heard,
    known,
)

from muster_common.model.cloud import Instance, InstanceState
from muster_common.model.cluster import Candidates, Phase
from muster_common.model.placement import ClusterNode, NodeCondition, ResourceState
from muster_common.model.reports.supervision import Fault, Hold, Supervision
from musterd.events.peers import AddressMissed, AddressReached
from musterd.state.node_state import ReceivedHello

__all__ = ["healthy", "known"]
OWN_NAME, PEER_NAME = "ip-10-0-0-11", "ip-10-0-0-12"

INSTANCE = Instance(PEER, InstanceState.RUNNING, 0.0, "10.0.0.12", (), "a", "subnet-1", "vpc-1")


def seeing(state, **changes):
    return replace(state, cluster=replace(state.cluster, **changes))


@pytest.mark.parametrize(
    ("report", "found"),
    [
        (Supervision(fault=Fault.PACEMAKER_HUNG), {"stack-hung": "error"}),
        (Supervision(fault=Fault.UNIT_FAILED), {"stack-failed": "error"}),
        (Supervision(fault=Fault.FENCED), {"node-fenced-while-running": "error"}),
        (Supervision(), {"cluster-view-missing": "error"}),
        (Supervision(running=False), {"pacemaker-not-answering": "error"}),
    ],
)
def test_node_without_a_view_reports_why(healthy, report, found):
    assert findings(replace(healthy, cluster=None, supervision=report)) == found


@pytest.mark.parametrize("hold", Hold)
def test_held_recovery_reports_why(healthy, hold):
    report = Supervision(fault=Fault.PACEMAKER_HUNG, hold=hold)
    found = findings(replace(healthy, cluster=None, supervision=report))
    assert [code.partition("-")[0] for code in found] == ["stack", "recovery"]


def test_an_unsaved_cib_is_a_warning(healthy):
    report = Supervision(is_cib_unsaved=True)
    assert findings(replace(healthy, supervision=report)) == {"cib-not-saved": "warning"}


def test_a_hung_peer_is_an_error_although_it_is_online(healthy):
    report = Supervision(hung_peers=(PEER_NAME,))
    assert findings(replace(healthy, supervision=report)) == {"member-hung": "error"}


def test_hung_peer_without_successor_is_explained_where_that_can_be_changed(healthy):
    report = Supervision(hung_peers=(PEER_NAME,), held_peers=(PEER_NAME,))
    found = findings(replace(healthy, supervision=report))
    assert found["member-hung-without-successor"] == "error"


def test_a_missing_supervisor_is_a_warning(healthy):
    found = findings(replace(healthy, supervision=Supervision(running=False)))
    assert found == {"supervisor-not-running": "warning"}


def test_an_address_that_does_not_answer_is_an_error_until_it_does(healthy):
    missed = AddressMissed(VIP, PEER_NAME, node_answers=True).reduce(healthy, healthy.now)
    assert findings(missed) == {"address-unreachable": "error"}
    reached = AddressReached(PEER, healthy.hellos[PEER].hello, VIP, PEER_NAME)
    assert findings(reached.reduce(missed, healthy.now)) == {}


def test_a_stopped_musterd_does_not_make_its_address_unreachable(healthy):
    missed = AddressMissed(VIP, PEER_NAME, node_answers=False)
    assert findings(missed.reduce(healthy, healthy.now)) == {}


def test_holder_learns_that_its_address_is_unreachable(healthy):
    here = seeing(
        healthy, resources=tuple(replace(r, node=OWN_NAME) for r in healthy.cluster.resources)
    )
    assert "address-unreachable" not in findings(here)
    assert findings(heard(here, misses=(VIP,)))["address-unreachable"] == "error"


def test_blocked_duplicate_and_abandoned_resources_are_errors(healthy):
    def with_more(*more):
        return findings(seeing(healthy, resources=(*healthy.cluster.resources, *more)))

    assert findings(seeing(healthy, blocked=frozenset({"web"}))) == {"resource-blocked": "error"}
    twice = (replace(STOPPED, state=ResourceState.STARTED, node=node) for node in "ab")
    assert with_more(*twice) == {"resource-multiple-active": "error"}
    failed = replace(STOPPED, state=ResourceState.FAILED, unmanaged="web")
    assert with_more(failed)["resource-unmanaged-down"] == "error"


def test_a_copy_on_an_unclean_node_is_no_duplicate(healthy):
    twice = tuple(replace(STOPPED, state=ResourceState.STARTED, node=node) for node in ("a", "old"))
    lost = seeing(healthy, resources=twice, nodes=(ClusterNode("old", NodeCondition.UNCLEAN),))
    assert "resource-multiple-active" not in findings(lost)


def test_an_unclean_node_that_is_no_member_is_an_error(healthy):
    nodes = (ClusterNode("old", NodeCondition.UNCLEAN),)
    assert findings(seeing(healthy, nodes=nodes)) == {"node-unknown-unsettled": "error"}


@pytest.mark.parametrize(
    ("in_ec2", "code"),
    [
        (InstanceState.STOPPING, "fence-awaits-ec2"),
        (InstanceState.SHUTTING_DOWN, "fence-awaits-ec2"),
        (InstanceState.RUNNING, "fence-failing"),
    ],
)
def test_pending_fence_reports_its_wait(healthy, in_ec2, code):
    state = seeing(
        replace(healthy, candidates=Candidates((replace(INSTANCE, state=in_ec2),))),
        online=(OWN_NAME,),
        offline=(PEER_NAME,),
        nodes=(ClusterNode(PEER_NAME, NodeCondition.UNCLEAN),),
        fence_failures={PEER_NAME: "EC2 does not answer"},
    )
    assert findings(state) == {"member-unclean": "error", code: "error"}


def with_outsiders(state, count, started, phase=None):
    more = [
        replace(INSTANCE, instance_id=f"i-{n:017x}", started=started) for n in range(90, 90 + count)
    ]
    said = replace(state.hellos[PEER].hello, phase=phase, holds=())
    hellos = {one.instance_id: ReceivedHello(said, state.now) for one in more if phase}
    candidates = replace(state.candidates, instances=tuple(more))
    return replace(state, candidates=candidates, hellos={**state.hellos, **hellos})


def test_too_few_members_are_an_error_unless_one_left_on_request(healthy):
    spec = healthy.settings.spec
    larger = replace(spec, cluster=replace(spec.cluster, size=3))
    short = replace(healthy, settings=replace(healthy.settings, spec=larger))
    assert findings(short) == {"cluster-below-size": "error"}
    assert findings(with_outsiders(short, 1, 1.0, Phase.LEAVING)) == {
        "cluster-below-size": "warning"
    }


def test_an_instance_that_cannot_join_is_a_finding(healthy):
    stuck = {"instance-cannot-join": "warning"}
    assert findings(with_outsiders(healthy, 1, WALL - 10, Phase.JOINING)) == {}
    assert findings(with_outsiders(healthy, 1, WALL - 10, Phase.FAILED)) == stuck
    assert findings(with_outsiders(healthy, 1, WALL - 600)) == stuck
    assert "instances-cannot-join" in findings(with_outsiders(healthy, 50, WALL - 600))
