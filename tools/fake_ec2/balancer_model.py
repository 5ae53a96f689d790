"""Network Load Balancers, their listeners and target groups, as plain data."""

from dataclasses import dataclass, field
from typing import Any

from .model import Subnet

CROSS_ZONE = "load_balancing.cross_zone.enabled"
RESETS = "target_health_state.unhealthy.connection_termination.enabled"
DRAIN_SECONDS = "deregistration_delay.timeout_seconds"


@dataclass
class Described:
    """A resource with its settings in the shape in which the API describes them."""

    arn: str
    settings: dict[str, Any]
    attributes: dict[str, str] = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)


@dataclass(eq=False)
class Target:
    """A registered target.

    Attributes:
        id: an address or an instance id.
        port: for clients, and for checks of the traffic port.
        state: the verdict by which the balancer routes.
        drained_at: when it vanishes after its deregistration (the loop's time).
    """

    id: str
    port: int
    state: str = "initial"
    drained_at: float | None = None


@dataclass
class TargetGroup(Described):
    """A target group; its targets are keyed by id and port."""

    targets: dict[tuple[str, int], Target] = field(default_factory=dict)


@dataclass
class LoadBalancer(Described):
    """A load balancer, which has one node in each of its subnets."""

    subnets: list[Subnet] = field(default_factory=list)


@dataclass
class Listener(Described):
    """A port of a load balancer."""

    @property
    def group_arn(self) -> str:
        """The target group that it forwards to."""
        [action] = self.settings["DefaultActions"]
        return str((action if "TargetGroupArn" in action else _forwarded(action))["TargetGroupArn"])


def _forwarded(action: dict[str, Any]) -> Any:
    return action["ForwardConfig"]["TargetGroups"][0]
