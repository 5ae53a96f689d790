"""The rules of security groups: EC2's format, and what they admit."""

from collections.abc import Iterable, Iterator, Mapping
from ipaddress import IPv4Network, collapse_addresses
from typing import Any

from muster_common.model.cloud import GroupRule

_ANYWHERE = IPv4Network("0.0.0.0/0")


def parse_rules(group: Mapping[str, Any]) -> tuple[GroupRule, ...]:
    """Return the rules of one entry of DescribeSecurityGroups."""
    return (
        *(_parse_rule(each, egress=False) for each in group.get("IpPermissions", [])),
        *(_parse_rule(each, egress=True) for each in group.get("IpPermissionsEgress", [])),
    )


def _parse_rule(permission: Mapping[str, Any], *, egress: bool) -> GroupRule:
    low, high = permission.get("FromPort", -1), permission.get("ToPort", -1)  # -1: every port
    return GroupRule(
        egress=egress,
        protocol=permission.get("IpProtocol", "-1"),
        ports=(max(low, 0), high if high >= 0 else 65_535),
        groups=tuple(pair.get("GroupId", "") for pair in permission.get("UserIdGroupPairs", [])),
        ranges=tuple(entry.get("CidrIp", "") for entry in permission.get("IpRanges", [])),
        lists=tuple(each.get("PrefixListId", "") for each in permission.get("PrefixListIds", [])),
    )


def covers(rule: GroupRule, protocol: str, port: int) -> bool:
    """Return True if a rule is about this port, whatever the other side."""
    if rule.protocol == "-1":
        return True
    return rule.protocol == protocol and rule.ports[0] <= port <= rule.ports[1]


def find_shut_out(rules: Iterable[GroupRule], old: int, new: int) -> Iterator[str]:
    """Yield the groups, prefix lists and networks that may reach one TCP port but not another."""
    ingress = [rule for rule in rules if not rule.egress]
    admitting = [rule for rule in ingress if covers(rule, "tcp", new)]
    names = {name for rule in admitting for name in (*rule.groups, *rule.lists)}
    blocks = (block for rule in admitting for block in rule.ranges if block)
    networks = [*collapse_addresses(IPv4Network(block, strict=False) for block in blocks)]
    if _ANYWHERE in networks:
        return
    for rule in ingress:
        if covers(rule, "tcp", old):
            yield from (name for name in (*rule.groups, *rule.lists) if name not in names)
            for block in filter(None, rule.ranges):
                if not any(map(IPv4Network(block, strict=False).subnet_of, networks)):
                    yield block
