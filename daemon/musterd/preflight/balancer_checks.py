"""Checks that each balancer's target group can follow the holder to every node."""

from collections.abc import Iterator

from muster_common.messages.cloud import balancers as messages
from muster_common.messages.message import Problem
from muster_common.model.balancer import TRAFFIC_PORT, TargetGroup
from muster_common.model.security_groups import covers
from muster_spec.spec.sections.addresses import Balancer
from musterd.preflight.observations import Observations

_SLOWEST = 20  # seconds of checks; AWS's defaults take 150


def balancers(seen: Observations) -> Iterator[Problem]:
    """Yield a verdict on each target group."""
    for address, found in seen.target_groups.items():
        if isinstance(found, Problem):
            yield found
        elif faults := [*_settings(seen, address, found), *_reach(seen, address, found)]:
            yield from faults
        else:
            name = found.balancers[0].dns_name
            yield messages.BALANCER_FIT(group=found.name, interval=found.interval, name=name)


def _settings(seen: Observations, address: Balancer, group: TargetGroup) -> Iterator[Problem]:
    name, arn = group.name, group.arn
    for setting, value, usable in (
        ("protocol", group.protocol, {"TCP", "TLS", "TCP_UDP"}),
        ("target type", group.target_type, {"ip", "instance"}),
        ("address type", group.address_type, {"ipv4"}),
        ("VPC", group.vpc_id, {one.vpc_id for one in seen.instances}),
    ):
        if usable and value not in usable:
            yield messages.TARGET_GROUP_UNFIT(group=name, setting=setting, value=value)
    if group.check_port not in {TRAFFIC_PORT, str(address.redirected_port)}:
        yield messages.CHECK_PORT_WRONG(group=name, checked=group.check_port, arn=arn)
    if (seconds := group.interval * group.threshold) > _SLOWEST:
        yield messages.CHECKS_SLOW(group=name, seconds=seconds, arn=arn)


def _reach(seen: Observations, address: Balancer, group: TargetGroup) -> Iterator[Problem]:
    if not group.balancers:
        yield messages.TARGET_GROUP_UNUSED(group=group.name, port=address.port, arn=group.arn)
    zones, port = {one.zone for one in seen.instances}, address.redirected_port
    for each in group.balancers:
        if missing := ", ".join(sorted(zones - each.zones)):
            yield messages.BALANCER_ZONE_MISSING(name=each.dns_name, zones=missing, arn=each.arn)
        if not each.is_cross_zone and len(each.zones) > 1:
            yield messages.CROSS_ZONE_OFF(group=group.name, arn=group.arn)
    for one in seen.instances if seen.groups is None else ():
        rules = (rule for name in one.groups for rule in seen.rules.get(name, ()))
        is_open = any(not r.egress and covers(r, "tcp", port) for r in rules)
        if one.groups and not is_open:
            yield messages.TARGET_PORT_CLOSED(
                instance=one.instance_id, port=port, security_group=one.groups[0]
            )
