"""What a run creates, and its likely duration and cost. Neither has been measured on AWS."""

import math
from dataclasses import dataclass

from muster.init.cost import INSTANCE_HOUR

# On-demand list prices of us-east-1 in USD.
_EXTRAS = 0.04  # per instance and hour: RHEL's licence, the volume and a public address
_BALANCER = 0.03  # per hour begun, with one capacity unit
_DOWNLOAD = 0.03  # per instance that installs packages through a NAT gateway
_AT_ONCE = 5  # instances


@dataclass(frozen=True)
class Estimate:
    """The size of a run.

    Attributes:
        minutes: its likely duration.
        instances: the number that it launches in all.
        has_balancer: whether it creates a load balancer.
    """

    minutes: int
    instances: int
    has_balancer: bool

    def lines(self, instance_type: str) -> list[str]:
        """Return the duration and the cost as sentences."""
        hours = min(self.instances, _AT_ONCE) * self.minutes / 60
        cost = (
            hours * (INSTANCE_HOUR.get(instance_type, 0.0) + _EXTRAS) + self.instances * _DOWNLOAD
        )
        cost = math.ceil(10 * (cost + self.has_balancer * _BALANCER)) / 10
        rest = (
            "" if instance_type in INSTANCE_HOUR else f", plus {hours:.1f} hours of {instance_type}"
        )
        return [
            f"duration  about {self.minutes} minutes",
            f"cost      about {cost:.2f} USD at the list prices of us-east-1{rest}",
        ]


WITH_MODULE = Estimate(minutes=85, instances=8, has_balancer=True)
WITH_PROFILE = Estimate(minutes=15, instances=4, has_balancer=False)
