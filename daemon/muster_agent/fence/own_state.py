"""muster-own-state: prints the state of this instance, or an empty line if EC2 does not answer."""

import time

from muster_agent.ec2 import Ec2
from muster_agent.fence.power import Instances
from muster_common import fence_options
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError

_BRIEF = 4.0  # seconds; the supervisor asks again


def main() -> None:
    """Ask once."""
    print(read(_BRIEF))


def read(seconds: float = 12.0) -> str:
    """Return the state of this instance, "" if EC2 does not answer in time."""
    metadata, options = Metadata(), fence_options.validate({"action": "monitor"})
    try:
        own = metadata.need("instance-id")
        with Ec2(metadata, time.monotonic() + seconds) as ec2:
            return Instances(ec2, options).states(own).get(own, "")
    except (AgentError, OSError):
        return ""
