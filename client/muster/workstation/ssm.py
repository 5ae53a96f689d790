"""Fetches a report through the document `muster-inspect-NAME` of Systems Manager.

The document (packaging/aws/inspect-document.json) prints a header and one page of the gzipped,
base64-encoded JSON: an invocation shows at most 24,000 characters.
"""

import base64
import binascii
import re
import time
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from muster.aws import Aws, NoResponseError, RefusedByAwsError
from muster.errors import ClientError, UnreachableError
from muster_api.constants import Exit
from muster_api.json_fields import Document, decode, flag, part, rows, text
from muster_api.transport import ANSWER_LIMIT

POLICY = "inspect-policy.json"
POLL = 0.5  # seconds
DELIVERY = 30  # seconds for an agent to accept a command; Systems Manager's minimum
# Seconds until further nodes are queried too. Systems Manager needs minutes to notice a dead agent.
HEDGE = {"status": 5.0, "history": 5.0, "doctor": 15.0}
PATIENCE = {"status": 45.0, "history": 45.0, "doctor": 75.0}  # seconds for one page
_HEADER = re.compile(r"muster-inspect 1 (\d{1,3}) ([A-Za-z0-9]{8}) (\d{1,8})")
ENDED = {"Success", "Failed", "Cancelled", "TimedOut"}
_TRANSIENT = re.compile(r"Throttl|RequestLimit|Internal|Unavailable|^5\d\d$")  # AWS's error codes
NOT_FOUND = {126, 127}  # exit statuses of the shell
LATE = "no answer in time"
NO_AGENT = (
    "Systems Manager has no connection to it (is amazon-ssm-agent running, and does the role have"
    " AmazonSSMManagedInstanceCore?)"
)


@dataclass(frozen=True)
class Outcome:
    """The result of querying a cluster.

    Attributes:
        document: the best response, None if there is none.
        instance_id: the instance that returned it.
        failures: instance id -> why it did not respond.
        refusal: why Systems Manager rejected the request for all nodes.
        unstarted: the instances that have no muster, or no running musterd.
    """

    document: Document | None = None
    instance_id: str = ""
    failures: Mapping[str, str] = field(default_factory=dict)
    refusal: ClientError | None = None
    unstarted: frozenset[str] = frozenset()


@dataclass
class _Request:
    """The pages that one node has sent, and the command for the next."""

    instance_id: str
    command: str = ""
    sent: float = 0.0
    received: str = ""


def document_name(cluster: str) -> str:
    """Return the name of a cluster's document."""
    return f"muster-inspect-{cluster}"


def send(
    aws: Aws, document: str, instance_id: str, parameters: Mapping[str, str], comment: str
) -> str | None:
    """Send a command; return its id, None if the instance has no agent. Raises ClientError."""
    try:
        sent = aws.call(
            "ssm",
            "send_command",
            InstanceIds=[instance_id],
            DocumentName=document,
            TimeoutSeconds=DELIVERY,
            Comment=comment,
            Parameters={name: [value] for name, value in parameters.items()},
        )
    except RefusedByAwsError as refused:
        if refused.code != "InvalidInstanceId":
            raise
        return None
    return str(sent["Command"]["CommandId"])


def invocation(aws: Aws, command: str, instance_id: str) -> Document:
    """Return a command's state and output; empty right after it was sent. Raises ClientError."""
    try:
        return aws.call("ssm", "get_command_invocation", CommandId=command, InstanceId=instance_id)
    except RefusedByAwsError as refused:
        if refused.code != "InvocationDoesNotExist":
            raise
        return {}


def errors_of(found: Document) -> str:
    """Return the start of an invocation's standard error, as one line."""
    return " ".join(str(found.get("StandardErrorContent", "")).split())[:300]


def is_transient(error: ClientError) -> bool:
    """Return True if the network, AWS or a node may recover from this error by itself."""
    if isinstance(error, RefusedByAwsError):
        return _TRANSIENT.search(error.code) is not None
    return isinstance(error, NoResponseError | UnreachableError)


def _quality(status: Document) -> tuple[bool, bool, bool, int]:
    """Rank statuses: a node that is cut off or starting knows little about the cluster."""
    online = sum(flag(node, "online") for node in rows(status, "nodes"))
    quorate = flag(part(status, "cluster"), "quorate")
    return not flag(status, "stale"), quorate, text(status, "phase") == "formed", online


class Inquiry:
    """One request for a report, sent to further nodes until one returns a usable response.

    Args:
        aws: the account.
        cluster: its name.
        parameters: of the document; `report` is status, history or doctor.
        clock: monotonic seconds.
        sleep: waits for seconds.
    """

    def __init__(
        self,
        aws: Aws,
        cluster: str,
        parameters: Mapping[str, str],
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._aws, self._cluster, self._parameters = aws, cluster, parameters
        self._report = parameters["report"]
        self._clock, self._sleep = clock, sleep
        self._pending: list[_Request] = []
        self._answers: dict[str, Document] = {}
        self._failures: dict[str, str] = {}
        self._unstarted: frozenset[str] = frozenset()

    def ask(self, instance_ids: Sequence[str]) -> Outcome:
        """Query the instances in this order, and return the best response."""
        refusal = None
        try:
            self._run(list(instance_ids))
        except ClientError as error:
            refusal = self._explained(error)
        self._failures |= {one.instance_id: LATE for one in self._pending}
        if not self._answers:
            return Outcome(failures=self._failures, refusal=refusal, unstarted=self._unstarted)
        best = max(self._answers, key=lambda name: _quality(self._answers[name]))
        return Outcome(self._answers[best], best, self._failures)

    def _run(self, waiting: list[str]) -> None:
        hedge, batch, last = HEDGE[self._report], 1, self._clock()
        while (waiting or self._pending) and not self._is_answered():
            overdue = self._clock() - last >= hedge
            if waiting and (overdue or not self._pending):
                batch *= 2 if self._pending else 1
                for instance_id in waiting[:batch]:
                    self._send(_Request(instance_id), {})
                del waiting[:batch]
                last = self._clock()
                continue
            if overdue and self._answers and not any(one.received for one in self._pending):
                return  # prefer a poor response now to waiting for dead nodes
            self._sleep(POLL)
            self._answers |= self._poll()

    def _is_answered(self) -> bool:
        answers = self._answers.values()
        return any(self._report != "status" or all(_quality(one)) for one in answers)

    def _send(self, request: _Request, page: Mapping[str, str]) -> None:
        name, parameters = document_name(self._cluster), {**self._parameters, **page}
        command = send(self._aws, name, request.instance_id, parameters, f"muster {self._report}")
        if command is None:
            self._failures[request.instance_id] = NO_AGENT
            return
        request.command, request.sent = command, self._clock()
        self._pending.append(request)

    def _poll(self) -> Iterator[tuple[str, Document]]:
        """Yield the responses that are now complete."""
        for request in self._pending.copy():
            found = invocation(self._aws, request.command, request.instance_id)
            ended = text(found, "Status") in ENDED
            if not ended and self._clock() - request.sent < PATIENCE[self._report]:
                continue
            self._pending.remove(request)
            if not ended:
                self._failures[request.instance_id] = LATE
                continue
            try:
                if (document := self._take(request, found)) is not None:
                    yield request.instance_id, document
            except ValueError as error:
                self._failures[request.instance_id] = str(error)

    def _take(self, request: _Request, found: Document) -> Document | None:
        """Add a page; return the document after the last one. Raises ValueError with the reason."""
        errors = errors_of(found)
        if text(found, "Status") != "Success":
            raise ValueError(errors or f"the command ended as {text(found, 'StatusDetails')}")
        first, _, page = str(found.get("StandardOutputContent", "")).partition("\n")
        header = _HEADER.fullmatch(first)
        if header is None or not page.strip() or int(header[3]) > ANSWER_LIMIT:
            raise ValueError(f"{document_name(self._cluster)} is not muster's document")
        request.received += page.strip()
        if len(request.received) < int(header[3]):
            self._send(request, {"answer": header[2], "offset": str(len(request.received))})
            return None
        try:
            packed = base64.b64decode(request.received, validate=True)
            document = decode(zlib.decompressobj(wbits=31).decompress(packed, ANSWER_LIMIT))
        except (binascii.Error, zlib.error):
            document = None
        if document is None:
            if int(header[1]) in {*NOT_FOUND, Exit.UNREACHABLE}:
                self._unstarted |= {request.instance_id}
            raise ValueError(errors or f"the answer is not JSON (exit code {header[1]})")
        return document

    def _explained(self, error: ClientError) -> ClientError:
        if not isinstance(error, RefusedByAwsError) or error.code != "InvalidDocument":
            return error
        name = document_name(self._cluster)
        return RefusedByAwsError(
            f"Systems Manager has no document {name} in {self._aws.region}",
            code=error.code,
            why="muster's Terraform module and CloudFormation template create it",
            fix=f"aws ssm create-document --name {name} --document-type Command"
            " --content file://packaging/aws/inspect-document.json",
        )
