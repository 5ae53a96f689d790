"""A Network Load Balancer in the lab, created by the commands of docs/reference/clients.md."""

import json
from dataclasses import dataclass

from muster_lab.client import Lab
from muster_lab.views import Node


@dataclass(frozen=True)
class Balancer:
    """A load balancer in all zones, with one target group."""

    lab: Lab
    dns_name: str
    target_group_arn: str

    def targets(self) -> dict[str, str]:
        """Return the state of each target, by address or instance id."""
        group = f"--target-group-arn={self.target_group_arn}"
        found = _aws(self.lab, "elbv2", "describe-target-health", group)["TargetHealthDescriptions"]
        return {each["Target"]["Id"]: each["TargetHealth"]["State"] for each in found}

    def state(self, node: Node) -> str:
        """Return a node's state, "" if it is no target."""
        found = self.targets()
        return found.get(node.instance_id) or found.get(node.address, "")


def _aws(lab: Lab, *words: str):
    return json.loads(lab.aws(*words).stdout or "{}")


def create(lab: Lab, cluster: str, port: int, target_type: str = "ip") -> None:
    """Create a balancer for a cluster's default target group, with AWS's fastest checks."""
    found = _aws(lab, "ec2", "describe-subnets")["Subnets"]
    [group] = _aws(
        lab,
        *("elbv2", "create-target-group", f"--name=muster-{cluster}-{port}", "--protocol=TCP"),
        *(f"--port={port + 10_000}", f"--vpc-id={found[0]['VpcId']}"),
        *(f"--target-type={target_type}", "--health-check-interval-seconds=5"),
        *("--health-check-timeout-seconds=2", "--healthy-threshold-count=2"),
        "--unhealthy-threshold-count=2",
    )["TargetGroups"]
    [made] = _aws(
        lab,
        *("elbv2", "create-load-balancer", f"--name={cluster}", "--type=network"),
        *("--scheme=internal", "--subnets", *(each["SubnetId"] for each in found)),
    )["LoadBalancers"]
    own, arn = f"--load-balancer-arn={made['LoadBalancerArn']}", group["TargetGroupArn"]
    cross_zone = "--attributes=Key=load_balancing.cross_zone.enabled,Value=true"
    _aws(lab, "elbv2", "modify-load-balancer-attributes", own, cross_zone)
    action = f"--default-actions=Type=forward,TargetGroupArn={arn}"
    _aws(lab, "elbv2", "create-listener", own, "--protocol=TCP", f"--port={port}", action)


def find(lab: Lab) -> Balancer:
    """Return the lab's only balancer."""
    [made] = _aws(lab, "elbv2", "describe-load-balancers")["LoadBalancers"]
    [group] = _aws(lab, "elbv2", "describe-target-groups")["TargetGroups"]
    return Balancer(lab, made["DNSName"], group["TargetGroupArn"])


def subnets(lab: Lab) -> dict[str, str]:
    """Return the subnet of each zone."""
    found = _aws(lab, "ec2", "describe-subnets")["Subnets"]
    return {each["AvailabilityZone"]: each["SubnetId"] for each in found}
