"""`validate-all` at OCF_CHECK_LEVEL 10, which asks whether this host can run the resource."""

import os
import time

from muster_agent import ocf
from muster_agent.ec2 import Ec2
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError
from muster_common.messages.cluster.running import AGENT_METADATA_UNUSABLE

_TIMEOUT = 6.0  # seconds


def check() -> None:
    """Raise AgentError at that level unless EC2 responds, and accepts the instance's role.

    EC2 has no dry run for the assignment of an address, so this is the read that every policy has.
    """
    if os.environ.get("OCF_CHECK_LEVEL") != "10":
        return
    metadata = Metadata()
    try:
        instance = metadata.need("instance-id")
    except OSError as failed:
        raise AgentError(
            AGENT_METADATA_UNUSABLE(resource=ocf.resource(), why=failed),
            ocf.ERR_GENERIC,
        ) from None
    with Ec2(metadata, time.monotonic() + _TIMEOUT) as ec2:
        ec2.call("DescribeInstances", {"InstanceId.1": instance})
