"""A target group of Elastic Load Balancing, its targets and its load balancers."""

from dataclasses import dataclass

# Values of TargetHealth.State (Elastic Load Balancing API reference).
HEALTHY, UNHEALTHY, INITIAL, DRAINING = "healthy", "unhealthy", "initial", "draining"
UNREGISTERED = "not registered"  # not of AWS
TRAFFIC_PORT = "traffic-port"


@dataclass(frozen=True)
class Target:
    """A registered address or instance id, and the balancer's verdict on it."""

    id: str
    port: int
    state: str = ""


@dataclass(frozen=True)
class LoadBalancer:
    """A load balancer that forwards to a target group."""

    arn: str
    dns_name: str
    zones: frozenset[str]
    is_cross_zone: bool  # for that group


@dataclass(frozen=True)
class TargetGroup:
    """The settings of a target group."""

    arn: str
    name: str
    vpc_id: str
    protocol: str = "TCP"
    target_type: str = "ip"
    address_type: str = "ipv4"
    check_port: str = TRAFFIC_PORT
    interval: int = 5  # seconds
    threshold: int = 2  # results in a row that change a verdict; the larger of both
    balancers: tuple[LoadBalancer, ...] = ()

    def target_id(self, instance_id: str, address: str) -> str:
        """Return the id by which this group knows a node."""
        return instance_id if self.target_type == "instance" else address
