"""What a node concludes from a target group: findings, status, and changes of the targets."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

import samples
from muster.display import status_view
from muster.display.layout import Screen
from muster_api import goals
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud import balancers as messages
from muster_common.messages.cloud.aws import DENIED
from muster_common.messages.message import Severity
from muster_common.model.balancer import LoadBalancer, Target, TargetGroup
from muster_common.model.cloud import GroupRule
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import ClusterResource, ResourceState
from muster_spec.protocol.members import FoundingDecision, Member
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from muster_spec.spec.sections.addresses import Balancer
from musterd.actions.balancers import BALANCERS
from musterd.election import machine
from musterd.election.messages import Durable
from musterd.preflight import balancer_checks
from musterd.preflight.observations import Observations
from musterd.state import balancers
from musterd.state.moment import Moment
from musterd.state.node_state import BalancerView, NodeState, ReceivedHello, Topic, Trouble
from musterd.status.hello import hello_of
from musterd.status.metrics import metrics_of
from musterd.status.public_status import status_of
from musterd.status.subjects import balancers as shown

MEMBERS = tuple(Member(f"i-{n:017x}", f"ip-10-0-0-1{n}", f"10.0.0.1{n}") for n in (1, 2, 3))
NAMES = tuple(each.name for each in MEMBERS)
ADDRESS, PORT, NOW = Balancer("balancer", 80), 10_080, 1000.0
NLB = LoadBalancer("arn", "web.elb", frozenset({"eu-west-1a", "eu-west-1b"}), is_cross_zone=True)
GROUP = TargetGroup("arn", "muster-web-80", "vpc-1", balancers=(NLB,))
REFUSAL = DENIED(action="elasticloadbalancing:RegisterTargets", why="no")


def targets(*states):
    return tuple(Target(f"10.0.0.1{n}", PORT, one) for n, one in enumerate(states, 1) if one)


WELL = targets("healthy", "unhealthy", "unhealthy")


@pytest.fixture
def state(tmp_path):
    """The DC, which has held the port for a long time."""
    spec = tmp_path / "muster.toml"
    spec.write_text('[[address]]\nkind = "balancer"\nport = 80\n')
    decided = FoundingDecision("ab" * 16, MEMBERS, "d", "00" * 32)
    resource = ClusterResource("balancer-80", "balancer", "g", ResourceState.STARTED, NAMES[0])
    view = BalancerView(ADDRESS, NOW, GROUP, NOW, WELL, runs_on=NAMES[0], runs_since=0.0)
    return NodeState(
        election=machine.start(MEMBERS[0].instance_id, Durable(decided=decided)),
        moment=Moment(NOW),
        node=samples.node(),
        settings=load(Tags(cluster="web", size=3), tmp_path / "absent", spec),
        membership=decided.membership,
        formed=True,
        cluster=ClusterState(
            dc=NAMES[0], quorate=True, online=NAMES, offline=(), resources=(resource,), failures=()
        ),
        balancers={ADDRESS.label: view},
    )


def viewing(state, **changes):
    view = replace(state.balancers[ADDRESS.label], **changes)
    return replace(state, balancers={ADDRESS.label: view})


def unreadable(state):
    return replace(state, troubles={Topic(balancers.READ, ADDRESS.label): Trouble(REFUSAL)})


def document(state):
    return {"phase": "formed", "balancers": [vars(each) for each in shown.statuses(state)]}


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"group": None, "targets": ()}, messages.TARGET_GROUP_MISSING),
        ({"targets": targets(*["unhealthy"] * 3)}, messages.HOLDER_UNHEALTHY),
        ({"targets": targets("", "unhealthy", "unhealthy")}, messages.HOLDER_UNHEALTHY),
        ({"targets": targets("healthy", "healthy", "unhealthy")}, messages.STANDBY_HEALTHY),
        ({"targets": (*WELL, Target("10.0.0.12", 80, "healthy"))}, messages.STANDBY_HEALTHY),
        ({"targets": targets("healthy", "unused", "unhealthy")}, messages.TARGET_UNUSABLE),
        ({"targets": targets("initial", "unhealthy", "unhealthy")}, messages.BALANCER_SETTLES),
    ],
)
def test_difference_is_a_finding_unless_the_latest_read_failed(state, changes, message):
    state = viewing(state, **changes)
    assert [each.code for each in shown.findings(state)] == [message.code]
    assert not [*shown.findings(unreadable(state))]
    [status] = shown.statuses(unreadable(state))
    assert (status.agrees, status.views, status.settling) == (True, {"pacemaker": NAMES[0]}, False)


def test_read_from_around_a_move_is_no_error_however_old(state):
    moved = viewing(state, targets=targets("unhealthy", "healthy", "unhealthy"), runs_since=NOW - 5)
    [finding] = shown.findings(moved.at(NOW + 600))
    assert finding.severity is Severity.WARNING
    assert goals.missing("healthy", document(moved))
    assert not goals.missing("healthy", document(state))


def test_status_names_the_healthy_target(state):
    [status] = shown.statuses(state)
    assert status.views == {"pacemaker": NAMES[0], "balancer": NAMES[0]}
    assert (status.agrees, status.dns_name, status.targets[NAMES[1]]) == (
        True,
        "web.elb",
        "unhealthy",
    )
    for each, count in ((state, 2), (unreadable(state), 1)):
        lines = status_view.status(document(each), Screen(NOW, width=100))
        assert "\n".join(lines).count(NAMES[0]) == count


def test_metric_is_absent_while_the_balancer_cannot_be_read(state):
    known, unknown = (
        metrics_of(status_of(e, 0.0), 1, {}, 0, 0) for e in (state, unreadable(state))
    )
    assert 'muster_balancer_agrees{port="80"} 1' in known
    assert "muster_balancer_agrees{" not in unknown


def removed(state, *listed, group=GROUP):
    return [*balancers.to_deregister(state, group, PORT, listed)]


DEPARTED = Target("10.0.0.99", PORT, "unhealthy")


def test_dc_deregisters_departed_nodes_and_an_earlier_port(state):
    earlier = Target("10.0.0.12", 9999, "unhealthy")
    assert removed(state, *WELL, DEPARTED, earlier) == [DEPARTED, earlier]
    by_id = [Target(each, PORT, "unused") for each in (MEMBERS[1].instance_id, "i-0f")]
    assert removed(state, *by_id, group=replace(GROUP, target_type="instance")) == by_id[1:]


@pytest.mark.parametrize(
    "changes", [{"state": "healthy"}, {"state": "initial"}, {"state": "draining"}, {"port": 80}]
)
def test_target_that_may_have_clients_or_is_foreign_stays(state, changes):
    assert not removed(state, replace(DEPARTED, **changes))


@pytest.mark.parametrize("changes", [{"dc": NAMES[1]}, {"quorate": False}])
def test_only_the_dc_with_quorum_deregisters(state, changes):
    assert not removed(replace(state, cluster=replace(state.cluster, **changes)), DEPARTED)


def test_offline_member_remote_node_and_newcomer_stay(state):
    offline = replace(state.cluster, online=NAMES[:2], offline=NAMES[2:])
    assert not removed(replace(state, cluster=offline), *WELL)
    assert not removed(replace(state, remotes=(Member("i-0f", "r", DEPARTED.id),)), DEPARTED)
    hello = replace(hello_of(state), address=DEPARTED.id, phase=Phase.JOINING)
    assert not removed(replace(state, hellos={"i-0f": ReceivedHello(hello, NOW)}), DEPARTED)


def test_node_registers_itself_unless_it_was_removed(state):
    own = [Target("10.0.0.11", PORT)]
    for listed, wanted in ((WELL, []), (WELL[1:], own), (targets("draining"), own)):
        assert [*balancers.to_register(state, GROUP, PORT, listed)] == wanted
    assert not [*balancers.to_register(replace(state, removed=True), GROUP, PORT, ())]


def test_successor_is_awaited_until_the_balancer_checks_it(state):
    assert balancers.awaited(state, NAMES[1]) is None
    new = (viewing(state, targets=targets("healthy", each)) for each in ("", "initial"))
    for each in (*new, unreadable(state)):
        assert balancers.awaited(each, NAMES[1]).code == messages.TARGET_AWAITED.code


async def test_denied_registration_keeps_the_read_and_the_deregistration(state):
    gone = []

    class Api:
        async def targets(self, _group):
            return (*WELL[1:], DEPARTED)

        async def register(self, _group, _target):
            raise CloudError(CloudErrorKind.REFUSED, REFUSAL)

        async def deregister(self, _group, target):
            gone.append(target)

    clock = SimpleNamespace(monotonic=lambda: NOW)
    tools = SimpleNamespace(ports=SimpleNamespace(clock=clock, target_groups=lambda _: Api()))
    read = await BALANCERS.run(tools, state, ADDRESS.label, lambda _: None)
    assert gone == [DEPARTED]
    codes = [each.code for each in shown.findings(read.reduce(state, NOW))]
    assert codes == [DENIED.code, messages.HOLDER_UNHEALTHY.code]


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({}, messages.BALANCER_FIT),
        ({"protocol": "UDP"}, messages.TARGET_GROUP_UNFIT),
        ({"vpc_id": "vpc-2"}, messages.TARGET_GROUP_UNFIT),
        ({"check_port": "80"}, messages.CHECK_PORT_WRONG),
        ({"interval": 30}, messages.CHECKS_SLOW),
        ({"balancers": ()}, messages.TARGET_GROUP_UNUSED),
        ({"balancers": (replace(NLB, is_cross_zone=False),)}, messages.CROSS_ZONE_OFF),
        ({"balancers": (replace(NLB, zones=frozenset("c")),)}, messages.BALANCER_ZONE_MISSING),
        ({"open": 80}, messages.TARGET_PORT_CLOSED),
    ],
)
def test_doctor_checks_the_target_group(changes, message):
    port = changes.get("open", PORT)
    group = replace(GROUP, **{key: value for key, value in changes.items() if key != "open"})
    one = replace(samples.instances()[0], zone="eu-west-1a", vpc_id="vpc-1", groups=("sg-1",))
    rules = {"sg-1": (GroupRule(egress=False, protocol="tcp", ports=(port, port)),)}
    seen = Observations("", "", None, instances=(one,), rules=rules, target_groups={ADDRESS: group})
    assert [each.code for each in balancer_checks.balancers(seen)] == [message.code]
