"""Reads the target groups of `[[address]]`, and changes their targets."""

from collections.abc import Iterable, Mapping
from typing import Any

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common.model.balancer import TRAFFIC_PORT, LoadBalancer, Target, TargetGroup
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import TargetGroups

_CROSS_ZONE = "load_balancing.cross_zone.enabled"


class LoadBalancing(TargetGroups):
    """The API of Elastic Load Balancing, version 2."""

    def __init__(self, aws: Aws) -> None:
        self._aws = aws

    @override
    async def describe(self, name: str) -> TargetGroup | None:
        def read() -> TargetGroup | None:
            try:
                answer = self._aws.load_balancing().describe_target_groups(Names=[name])
            except ClientError as error:
                if error_code(error) == "TargetGroupNotFound":
                    return None
                raise
            [found] = answer["TargetGroups"]
            return TargetGroup(
                arn=found["TargetGroupArn"],
                name=name,
                vpc_id=found.get("VpcId", ""),
                protocol=found.get("Protocol", ""),
                target_type=found["TargetType"],
                address_type=found.get("IpAddressType", "ipv4"),
                check_port=found.get("HealthCheckPort", TRAFFIC_PORT),
                interval=found["HealthCheckIntervalSeconds"],
                threshold=max(found["HealthyThresholdCount"], found["UnhealthyThresholdCount"]),
                balancers=tuple(self._balancers(found)),
            )

        return await self._aws.run(read, "elasticloadbalancing:DescribeTargetGroups")

    def _balancers(self, group: Mapping[str, Any]) -> Iterable[LoadBalancer]:
        if not (arns := group.get("LoadBalancerArns")):
            return
        client = self._aws.load_balancing()
        own = client.describe_target_group_attributes(TargetGroupArn=group["TargetGroupArn"])
        for each in client.describe_load_balancers(LoadBalancerArns=arns)["LoadBalancers"]:
            arn, setting = each["LoadBalancerArn"], _cross_zone(own)
            if setting not in {"true", "false"}:  # the group leaves it to the balancer
                setting = _cross_zone(client.describe_load_balancer_attributes(LoadBalancerArn=arn))
            zones = frozenset(zone["ZoneName"] for zone in each["AvailabilityZones"])
            yield LoadBalancer(arn, each["DNSName"], zones, is_cross_zone=setting == "true")

    @override
    async def targets(self, group: TargetGroup) -> tuple[Target, ...]:
        def read() -> tuple[Target, ...]:
            answer = self._aws.load_balancing().describe_target_health(TargetGroupArn=group.arn)
            return tuple(
                Target(each["Target"]["Id"], each["Target"]["Port"], each["TargetHealth"]["State"])
                for each in answer["TargetHealthDescriptions"]
            )

        return await self._aws.run(read, "elasticloadbalancing:DescribeTargetHealth")

    @override
    async def register(self, group: TargetGroup, target: Target) -> None:
        await self._aws.run(
            lambda: self._aws.load_balancing().register_targets(**_request(group, target)),
            "elasticloadbalancing:RegisterTargets",
        )

    @override
    async def deregister(self, group: TargetGroup, target: Target) -> None:
        await self._aws.run(
            lambda: self._aws.load_balancing().deregister_targets(**_request(group, target)),
            "elasticloadbalancing:DeregisterTargets",
        )


def _request(group: TargetGroup, target: Target) -> dict[str, Any]:
    return {"TargetGroupArn": group.arn, "Targets": [{"Id": target.id, "Port": target.port}]}


def _cross_zone(answer: Mapping[str, Any]) -> str:
    return next(
        (str(one["Value"]) for one in answer["Attributes"] if one["Key"] == _CROSS_ZONE), ""
    )
