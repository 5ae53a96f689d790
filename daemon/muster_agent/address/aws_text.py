"""`muster-aws-text`: the `aws` command for aws-vpc-route53, which reads text output.

That agent reports success although Route 53 has refused its change. During a start, this command
therefore repeats the change, and finally ends the agent, so that the start fails.

Where Pacemaker is told to ignore the agent's probes, it takes a failed one for "running", and does
not call off a start on another node. This command corrects both.
"""

import os
import signal
import sys
import syslog
import time
from contextlib import suppress

from muster_agent import cluster, ocf
from muster_agent.address import aws_cli
from muster_common import process
from muster_common.address_options import NOBODY

AWS = "aws"
_AGENT = b"/aws-vpc-route53"
_TRIES, _PAUSE = 3, 5.0  # the pause is in seconds
_DEADLINE = 25.0  # seconds for one command
_PROBE_DEADLINE = 15.0  # seconds; the probe has 30


def main() -> int:
    """Run the aws command and return its exit status."""
    command = [AWS, "--output", "text", *sys.argv[1:]]
    is_probe = ocf.parameter("CRM_meta_name") == "monitor" and ocf.seconds("interval", 0) == 0
    if is_probe and "list-resource-record-sets" in command:
        with cluster.rescheduling():
            print(_read_record(command))
        return 0
    if "change-resource-record-sets" not in command or ocf.parameter("CRM_meta_name") != "start":
        return aws_cli.run(command, None)[0]
    for pause in (0.0, *[_PAUSE] * (_TRIES - 1)):
        time.sleep(pause)
        status, error = aws_cli.run(command, _DEADLINE, quiet=True)
        if status == 0:
            return 0
    print(error, file=sys.stderr)
    # The failed start of a critical member would move its working group.
    if ocf.parameter("CRM_meta_critical") == "false":
        syslog.syslog(syslog.LOG_ERR, f"{ocf.resource()} cannot start: {' '.join(error.split())}")
        _end_agent()
    return status


def _read_record(command: list[str]) -> str:
    """Return the record, or one with no member's address if it is missing or cannot be read.

    Without a record, each node's probe would create one. The start then reports any error.
    """
    with suppress(OSError):
        done = process.run(command, timeout=_PROBE_DEADLINE)
        if done.returncode == 0 and "RESOURCERECORDS" in done.stdout:
            return done.stdout
    return f"name 0 A\nRESOURCERECORDS {NOBODY}"  # the agent reads the fifth word


def _end_agent() -> None:
    """End the calling agent, which Pacemaker makes the leader of its process group."""
    leader = os.getpgrp()
    with suppress(OSError), open(f"/proc/{leader}/cmdline", "rb") as file:
        if any(word.endswith(_AGENT) for word in file.read().split(b"\0")[:2]):
            os.kill(leader, signal.SIGTERM)
