"""Runs a command on a node through the document `muster-operate-NAME` of Systems Manager.

The steps are described in `muster.jobs.protocol`. Once started, the command does not depend on
this process.
"""

import secrets
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from muster.aws import Aws, RefusedByAwsError
from muster.errors import ClientError, UnreachableError
from muster.jobs import protocol
from muster.jobs.protocol import Request
from muster.workstation import ssm
from muster_api.json_fields import Document, decode, text

PATIENCE = 45.0  # seconds for one step
OUTAGE = 300.0  # seconds

Show = Callable[[str], object]


class _SilenceError(UnreachableError):
    """The node's agent does not respond; the step may or may not have run."""


class _StepError(ClientError):
    """A step has failed on the node."""


@dataclass
class Result:
    """A command's exit code and output, and the file that it was to return."""

    code: int = 0
    out: str = ""
    err: str = ""
    file: bytes = b""


def document_name(cluster: str) -> str:
    """Return the name of a cluster's document."""
    return f"muster-operate-{cluster}"


class Job:
    """One command, on the first of some instances that responds. Nothing runs before `run`.

    Attributes:
        instance_id: that instance.
        outage: seconds for which a step is repeated without a response.

    Raises:
        UnreachableError: none responds.
        ClientError: AWS rejects the request.
    """

    def __init__(self, aws: Aws, cluster: str, instance_ids: Sequence[str]) -> None:
        self._aws, self._cluster = aws, cluster
        self._name, self._verb = secrets.token_hex(16), ""
        self.outage = OUTAGE
        own, failures = protocol.KeyPair(), []
        for instance_id in instance_ids:
            self.instance_id = instance_id
            try:
                self._key = own.derive_key(self._step("open", 0, own.public), self._name)
            except (_SilenceError, _StepError, ValueError) as error:
                failures.append(f"{instance_id}: {error}")
            else:
                return
        raise UnreachableError(
            f"no suitable node of {cluster} takes the command; nothing was changed",
            why="; ".join(failures) or "no instance is running",
            fix=f"muster status --cluster {cluster}",
        )

    def run(self, request: Request, out: Show | None = None, err: Show | None = None) -> Result:
        """Run the command to its end; `out` and `err` get its output as it arrives.

        Raises:
            UnreachableError: the result is unknown.
        """
        self._verb, result = request.words[0], Result()
        try:
            for line in self._lines(request):
                match decode(line):
                    case {"out": str(printed)}:
                        result.out += printed
                        (out or str)(printed)
                    case {"err": str(printed)}:
                        result.err += printed
                        (err or str)(printed)
                    case {"file": str(content)}:
                        result.file = protocol.decode(content)
                    case {"exit": int(code)}:
                        result.code = code
                        break
        except (ClientError, ValueError) as error:
            reasons = (str(error), getattr(error, "why", ""))
            raise UnreachableError(
                f"the result of {self._verb} on {self.instance_id} is unknown; it may continue",
                why=": ".join(filter(None, reasons)),
                fix=f"muster status --cluster {self._cluster}, then this command again",
            ) from error
        return result

    def _lines(self, request: Request) -> Iterator[bytes]:
        """Start the command, and yield the lines of its output without end."""
        sealed = protocol.encrypt(self._key, request.pack())
        *earlier, last = range(0, len(sealed), protocol.PART)
        for start in earlier:
            self._repeat("send", start, sealed[start : start + protocol.PART])
        page, offset, rest = self._repeat("start", last, sealed[last:]), 0, b""
        while True:
            content = protocol.decrypt(self._key, page, offset)
            offset += len(content)
            *lines, rest = (rest + content).split(b"\n")
            yield from lines
            page = self._repeat("read", offset, "")

    def _repeat(self, step: str, offset: int, data: str) -> str:
        """Perform a step, also across an outage of the network, the API or the agent."""
        deadline = time.monotonic() + self.outage
        while True:
            try:
                return self._step(step, offset, data)
            except ClientError as error:
                if not ssm.is_transient(error) or time.monotonic() >= deadline:
                    raise
            time.sleep(ssm.POLL * 4)

    def _step(self, step: str, offset: int, data: str) -> str:
        found = self._await(self._send(step, offset, data))
        if found.get("ResponseCode") in ssm.NOT_FOUND:
            raise _StepError("it lacks muster-operate; install muster there")
        if text(found, "Status") == "Failed":
            raise _StepError(ssm.errors_of(found) or "muster-operate has failed")
        if text(found, "Status") != "Success":
            raise _SilenceError(ssm.LATE)
        header, _, response = str(found.get("StandardOutputContent", "")).partition("\n")
        if header != protocol.HEADER:
            raise _StepError(f"{document_name(self._cluster)} is not muster's document")
        return response.strip()

    def _send(self, step: str, offset: int, data: str) -> str:
        name = document_name(self._cluster)
        parameters = {"step": step, "job": self._name, "offset": str(offset)}
        parameters |= {"data": data} if data else {}
        try:
            comment = f"muster {self._verb}".strip()  # for the audit; the request is encrypted
            command = ssm.send(self._aws, name, self.instance_id, parameters, comment)
        except RefusedByAwsError as refused:
            if refused.code != "InvalidDocument":
                raise
            raise RefusedByAwsError(
                f"Systems Manager has no document {name} in {self._aws.region}",
                code=refused.code,
                why="remote operations are not turned on; they equal root on the nodes",
                fix="set remote_operations = true in the Terraform module, or: aws ssm"
                f" create-document --name {name} --document-type Command"
                " --content file://packaging/aws/operate-document.json",
            ) from None
        if command is None:
            raise _SilenceError(ssm.NO_AGENT)
        return command

    def _await(self, command: str) -> Document:
        deadline = time.monotonic() + PATIENCE
        while True:
            time.sleep(ssm.POLL)
            found = ssm.invocation(self._aws, command, self.instance_id)
            if text(found, "Status") in ssm.ENDED or time.monotonic() >= deadline:
                return found
