"""The fence device's settings for each EC2 fence agent."""

import pytest

from generated_specs import agents
from generated_specs import commands as built
from muster_common import fence_options
from muster_common.messages.tables.fencing import SPEC_HOST_MAP_WRONG
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.fencing import Fencing
from muster_spec.tables.fencing import fence_agents, stonith

OWN = {each.name for each in fence_options.PARAMETERS}
AWS = {"region", "filter", "power_timeout", "disable_timeout", "skip_os_shutdown"}
MEMBERS = tuple(Member(f"i-{n}", f"node{n}", f"10.0.0.{n}") for n in (1, 2, 3))


def spec(agent, **options):
    return Spec(Cluster("web", 3), fencing=Fencing(agent, options=options))


def commands(wanted):
    known = OWN if wanted.fencing.agent == "fence_muster" else AWS
    made = built(
        wanted,
        "property",
        "resource-defaults",
        "fencing",
        members=MEMBERS,
        agents=agents({wanted.fencing.agent: known}),
    )
    return " ".join(made[0].argv), " ".join(made[-1].argv)


@pytest.mark.parametrize("agent", sorted(fence_agents.EC2_AGENTS))
def test_fence_is_never_queued_or_abandoned_and_the_device_recovers(agent):
    properties, device = commands(spec(agent))
    assert "stonith-max-attempts=1000000" in properties
    assert " pcmk_action_limit=-1 " in device
    assert " pcmk_reboot_action=off " in device
    assert " meta failure-timeout=" in device


@pytest.mark.parametrize(
    "options", [{}, {"power_timeout": 900}, {"power_timeout": "90s", "delay": 30}]
)
def test_fence_muster_fails_before_pacemakers_limit(options):
    wanted = spec("fence_muster", **options)
    device = {s.name: s.value for s in stonith.device_options(wanted, MEMBERS, "eu-west-1", OWN)}
    read = fence_options.validate({**device, "action": "off", "plug": "i-1"})
    for limit in ("pcmk_reboot_timeout", "pcmk_off_timeout"):
        assert int(device[limit]) == read.delay + read.power_timeout + 15


def test_fence_muster_is_given_instance_ids_and_a_wrong_map_is_refused():
    assert stonith.plug(spec("fence_muster"), MEMBERS[0]) == "i-1"
    swapped = spec("fence_muster", pcmk_host_map="node1:i-2;node2:i-1;node3:i-3")
    assert [one.code for one in stonith.validate(swapped, MEMBERS)] == [SPEC_HOST_MAP_WRONG.code]


def test_on_xen_fence_aws_does_not_skip_the_shutdown():
    assert "skip_os_shutdown=false" in commands(fence_agents.on_xen(spec("fence_aws"), AWS))[1]
    for kept, known in (
        (spec("fence_aws"), {"region"}),
        (spec("fence_aws", skip_os_shutdown=True), AWS),
        (spec("fence_muster"), OWN),
    ):
        assert fence_agents.on_xen(kept, known) == kept
