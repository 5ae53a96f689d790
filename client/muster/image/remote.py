"""Runs commands on a cluster's nodes from a workstation, through AWS Systems Manager.

Source: Systems Manager API reference, SendCommand and GetCommandInvocation.
"""

import base64
import binascii
import time
import zlib
from collections.abc import Callable, Sequence

from muster.aws import Answer, Aws, RefusedByAwsError
from muster.errors import ClientError
from muster_api.json_fields import Document, decode

POLL = 1.0  # seconds between polls for a command's completion
DELIVERY = 60  # seconds for the agent to accept a command
LONGEST = 300.0  # seconds a command may take; musterd answers within seconds
_ENDED = {"Success", "Failed", "Cancelled", "TimedOut"}
# An invocation shows 24,000 characters, and a large cluster's status has more.
_STATUS = 'found=$(muster status --json) || exit $?; printf %s "$found" | gzip -9 | base64 -w0'


class Nodes:
    """Some instances of one cluster; each request goes to the first one that accepts it.

    Args:
        aws: the account.
        sleep: sleeps for a number of seconds.
    """

    def __init__(self, aws: Aws, sleep: Callable[[float], None] = time.sleep) -> None:
        self._aws = aws
        self._sleep = sleep

    def status(self, instance_ids: Sequence[str], first: str = "") -> Document:
        """Return the cluster's status, after running the script `first`. Raises ClientError."""
        packed = self.run(instance_ids, first + _STATUS)
        try:
            content = zlib.decompress(base64.b64decode(packed, validate=True), wbits=31)
        except (binascii.Error, zlib.error):
            content = b""
        document = decode(content)
        if document is None:
            raise ClientError(
                "a node's answer is not the status of musterd",
                why=packed[:100],
                fix="muster status --json, on one of the nodes",
            )
        return document

    def run(self, instance_ids: Sequence[str], script: str) -> str:
        """Run a shell script as root on one of the instances; return its output.

        Raises:
            ClientError: no instance accepts commands, or the script failed.
        """
        why = "no instance of the cluster is running"
        for instance_id in instance_ids:
            try:
                return self._run(instance_id, script)
            except RefusedByAwsError as refused:
                if refused.code != "InvalidInstanceId":
                    raise
                why = refused.why
        raise ClientError(
            "Systems Manager reaches no node of the cluster",
            why=why,
            fix="install amazon-ssm-agent in the image, and attach the policy"
            " AmazonSSMManagedInstanceCore to the role of the nodes",
        )

    def _run(self, instance_id: str, script: str) -> str:
        sent = self._aws.call(
            "ssm",
            "send_command",
            InstanceIds=[instance_id],
            DocumentName="AWS-RunShellScript",
            TimeoutSeconds=DELIVERY,
            Parameters={"commands": [script], "executionTimeout": [f"{LONGEST:.0f}"]},
        )
        done = self._ended(str(sent["Command"]["CommandId"]), instance_id)
        if done["Status"] != "Success":
            said = str(done["StandardErrorContent"]).strip()
            raise ClientError(
                f"a command failed on {instance_id}",
                why=said or f"its status is {done['Status']}",
                fix=f"aws ssm get-command-invocation --instance-id {instance_id} --command-id"
                f" {done['CommandId']}",
            )
        return str(done["StandardOutputContent"])

    def _ended(self, command: str, instance_id: str) -> Answer:
        """Wait until a command has ended; Systems Manager itself ends those that take too long."""
        while True:
            self._sleep(POLL)
            try:
                found = self._aws.call(
                    "ssm", "get_command_invocation", CommandId=command, InstanceId=instance_id
                )
            except RefusedByAwsError as refused:
                if refused.code != "InvocationDoesNotExist":  # not yet
                    raise
                continue
            if found["Status"] in _ENDED:
                return found
