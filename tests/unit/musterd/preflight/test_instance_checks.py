"""EC2's restrictions on an instance: each case changes one attribute of a healthy instance."""

from dataclasses import replace
from ipaddress import IPv4Address

import pytest

from muster_common.messages.cloud import aws
from muster_common.messages.cloud.aws import PUBLIC_IP_NOT_RENEWED
from muster_common.messages.cloud.fence_agent import SHUTDOWN_NOT_SKIPPED, SHUTDOWN_SKIP_REFUSED
from muster_common.messages.message import Message
from muster_common.messages.spec import ADDRESSES_TOO_MANY
from muster_common.model.cloud import Attributes, Instance, InstanceType
from muster_spec.spec.sections.addresses import Address, AddressKind
from muster_spec.spec.sections.fencing import Fencing, Proof
from musterd.preflight.instance_checks import errors, limits, shutdowns
from samples import instances, settings

WELL = replace(instances()[0], kind="t3.micro", held=(instances()[0].address,))
SPEC = settings().spec
TYPES = {"t3.micro": InstanceType(addresses=2)}
FIRST, SECOND = Address(IPv4Address("10.0.0.68")), Address(IPv4Address("10.0.0.69"))


@pytest.mark.parametrize(
    ("one", "attributes", "message"),
    [
        (WELL, Attributes(stop_disabled=True), aws.STOP_PROTECTED),
        (replace(WELL, root_device="instance-store"), Attributes(), aws.ROOT_NOT_ON_EBS),
        (
            replace(WELL, spot_request="sir-1"),
            Attributes(spot_persistent=False),
            aws.SPOT_ONE_TIME,
        ),
        (replace(WELL, spot_request="sir-1"), Attributes(), aws.SPOT_INTERRUPTED),
        (replace(WELL, hibernates=True), Attributes(), aws.MAY_HIBERNATE),
        (replace(WELL, host_bound=True), Attributes(), aws.BOUND_TO_HOST),
    ],
)
def test_obstacle_to_stopping_an_instance_is_named(
    one: Instance, attributes: Attributes, message: Message
) -> None:
    [problem] = limits(SPEC, (one,), {}, {one.instance_id: attributes})
    assert (problem.code, problem.params["instance"]) == (message.code, one.instance_id)
    for fencing in (Fencing(prove=Proof.NONE), Fencing(agent="fence_ipmilan")):
        spec = replace(SPEC, fencing=fencing)
        assert limits(spec, (one,), {}, {one.instance_id: attributes}) == ()


def test_one_interface_must_have_room_for_every_floating_address() -> None:
    assert limits(replace(SPEC, address=(FIRST,)), (WELL,), TYPES, {}) == ()
    [problem] = errors(limits(replace(SPEC, address=(FIRST, SECOND)), (WELL,), TYPES, {}))
    assert (problem.code, problem.params["count"]) == (ADDRESSES_TOO_MANY.code, "3")
    holder = replace(WELL, held=(WELL.address, "10.0.0.68"))
    assert limits(replace(SPEC, address=(FIRST,)), (holder,), TYPES, {}) == ()
    overlay = Address(IPv4Address("192.168.1.1"), kind=AddressKind.OVERLAY)
    assert limits(replace(SPEC, address=(FIRST, overlay)), (WELL,), TYPES, {}) == ()


@pytest.mark.parametrize(
    ("agent_skips", "kinds", "options", "message"),
    [
        (None, "nitro", {}, None),
        (True, "nitro", {}, None),
        (False, "nitro", {}, SHUTDOWN_NOT_SKIPPED),
        (None, "nitro", {"skip_os_shutdown": False}, SHUTDOWN_NOT_SKIPPED),
        (None, "xen", {}, SHUTDOWN_NOT_SKIPPED),
        (True, "xen", {}, SHUTDOWN_NOT_SKIPPED),
        (True, "xen", {"skip_os_shutdown": False}, SHUTDOWN_NOT_SKIPPED),
        (True, "xen", {"skip_os_shutdown": True}, SHUTDOWN_SKIP_REFUSED),
        (True, "xen nitro", {}, SHUTDOWN_SKIP_REFUSED),
    ],
)
def test_a_fence_that_cannot_skip_the_shutdown_is_a_warning(agent_skips, kinds, options, message):
    spec = replace(SPEC, fencing=Fencing(options=options))
    nodes = [replace(WELL, kind=kind) for kind in kinds.split()]
    found = shutdowns(spec, nodes, {"xen": InstanceType(nitro=False)}, agent_skips=agent_skips)
    assert [one.code for one in found] == ([message.code] if message else [])
    assert errors(found) == ()


@pytest.mark.parametrize(
    ("public", "elastic_ip", "interfaces", "warned"),
    [
        (True, "allocate", 1, True),
        (True, IPv4Address("203.0.113.10"), 1, True),
        (True, None, 2, True),
        (True, None, 1, False),
        (False, "allocate", 2, False),
    ],
)
def test_public_address_that_a_stop_loses_is_a_warning(public, elastic_ip, interfaces, warned):
    spec = replace(SPEC, address=(replace(FIRST, elastic_ip=elastic_ip),))
    one = replace(WELL, has_automatic_public_ip=public, interfaces=interfaces)
    found = limits(spec, (one,), TYPES, {})
    assert [each.code for each in found] == [PUBLIC_IP_NOT_RENEWED.code] * warned
    assert errors(found) == ()
