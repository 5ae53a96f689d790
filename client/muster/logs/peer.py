"""Asks another member's supervisor for a log."""

import secrets
import time
from xml.etree.ElementTree import Element

from muster.errors import UnreachableError
from muster.logs.subject import Subject
from muster_common.host.channel import Channel
from muster_common.model import log_exchange
from muster_common.model.log_exchange import LogRequest, LogResponse

_JOIN = 10.0  # seconds; a change of membership delays it
_TRANSIT = 10.0  # seconds
_POLL = 0.2  # seconds


def fetch(cib: Element, node: str, subject: Subject, count: int, since: int) -> LogResponse:
    """Return the result of `muster logs` on a member. Raises UnreachableError."""
    ids = {one.get("uname"): one.get("id", "") for one in cib.iterfind("configuration/nodes/node")}
    name = cib.find("configuration/crm_config//nvpair[@name='cluster-name']")
    cluster = "NAME" if name is None else name.get("value")
    why = "it is a remote node"
    if ids.get(node, "").isdecimal():
        try:
            return _ask(LogRequest(secrets.token_hex(8), int(ids[node]), subject.id, count, since))
        except OSError as error:
            why = str(error)
    raise UnreachableError(
        f"cannot get the log of {subject.id} from {node}",
        why=why,
        fix=f"while that instance runs: muster logs --cluster {cluster} --node {node} {subject.id}",
    )


def _ask(request: LogRequest) -> LogResponse:
    channel, deadline = Channel(log_exchange.GROUP), time.monotonic() + _JOIN
    while not (channel.members and _send(channel, request)):
        channel.receive(_POLL)
        if not channel.own_id or time.monotonic() >= deadline:
            raise OSError("Corosync does not respond on this node")
    deadline = time.monotonic() + log_exchange.PATIENCE + _TRANSIT
    while request.node_id in channel.members and time.monotonic() < deadline:
        for sender, message in channel.receive(_POLL):
            response = log_exchange.decode(message or b"") if sender == request.node_id else None
            if isinstance(response, LogResponse) and response.tag == request.tag:
                return response
    raise OSError("its muster-supervisor has not responded")


def _send(channel: Channel, request: LogRequest) -> bool:
    if request.node_id not in channel.members:
        raise OSError("it is offline, or its muster-supervisor is stopped")
    return channel.send(log_exchange.encode(request))
