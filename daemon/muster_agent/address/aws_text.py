"""`muster-aws-text`: the `aws` command for aws-vpc-route53, which reads text output.

That agent reports success although Route 53 has refused its change. During a start, this command
therefore repeats the change, and finally ends the agent, so that the start fails.
"""

import os
import signal
import sys
import syslog
import time
from contextlib import suppress

from muster_agent import ocf
from muster_agent.address import aws_cli

AWS = "aws"
_AGENT = b"/aws-vpc-route53"
_TRIES, _PAUSE = 3, 5.0  # the pause is in seconds
_DEADLINE = 25.0  # seconds for one command


def main() -> int:
    """Run the aws command and return its exit status."""
    command = [AWS, "--output", "text", *sys.argv[1:]]
    if "change-resource-record-sets" not in command or ocf.parameter("CRM_meta_name") != "start":
        return aws_cli.run(command, None)[0]
    for pause in (0.0, *[_PAUSE] * (_TRIES - 1)):
        time.sleep(pause)
        status, error = aws_cli.run(command, _DEADLINE, quiet=True)
        if status == 0:
            return 0
    print(error, file=sys.stderr)
    # The failed start of a critical member, as in edition 1, would move its working group.
    if ocf.parameter("CRM_meta_critical") == "false":
        syslog.syslog(syslog.LOG_ERR, f"{ocf.resource()} cannot start: {' '.join(error.split())}")
        _end_agent()
    return status


def _end_agent() -> None:
    """End the calling agent, which Pacemaker makes the leader of its process group."""
    leader = os.getpgrp()
    with suppress(OSError), open(f"/proc/{leader}/cmdline", "rb") as file:
        if any(word.endswith(_AGENT) for word in file.read().split(b"\0")[:2]):
            os.kill(leader, signal.SIGTERM)
