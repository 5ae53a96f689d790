"""Identifies callers: local ones by SO_PEERCRED, peers by certificate, membership and address.

A certificate proves knowledge of the token, which every member has. EC2 must also list the instance
that it names as a member, at the address from which the connection comes. So a leaked token is of
no use on any other machine.
"""

import socket
import struct
from dataclasses import dataclass
from enum import StrEnum

from aiohttp import web

from muster_common.errors import PeerError
from muster_common.messages import peers as messages
from musterd.interfaces.engine_api import PeerDoor
from musterd.interfaces.peer_protocol import Envelope
from musterd.security import cluster_token

_PEER_CREDENTIALS = struct.Struct("3i")  # struct ucred: pid, uid, gid (unix(7))


class Access(StrEnum):
    """The sockets that serve a route: both for `read`, only the admin socket for `admin`."""

    READ = "read"
    ADMIN = "admin"


@dataclass(frozen=True)
class Caller:
    """A local process at the time it connected. Never authorize by pid: pids are reused."""

    pid: int
    uid: int
    gid: int


def caller_of(request: web.Request) -> Caller:
    """Return the process on the other end of a unix socket."""
    transport = request.transport
    if transport is None:
        raise ConnectionResetError("the caller has disconnected")
    return credentials(transport.get_extra_info("socket"))


def credentials(connection: socket.socket) -> Caller:
    """Return the process that connected to a unix socket (SO_PEERCRED)."""
    raw = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _PEER_CREDENTIALS.size)
    return Caller(*_PEER_CREDENTIALS.unpack(raw))


async def admit(request: web.Request, door: PeerDoor) -> str:
    """Return the instance id of the calling member.

    Raises:
        PeerError: the certificate names no member, or the connection comes from elsewhere.
    """
    transport = request.transport
    if transport is None:
        raise ConnectionResetError("the peer has disconnected")
    certificate = transport.get_extra_info("peercert") or {}
    peer = cluster_token.peer_id(certificate.get("subjectAltName", ()), door.cluster_name())
    address = (transport.get_extra_info("peername") or ("an unknown address",))[0]
    if peer == door.own_id():
        raise PeerError(messages.CALLER_HAS_OWN_ID(address=address), rejected=True)
    addresses = door.member_addresses(peer)
    if addresses is None:
        await door.refresh_members(peer)
        addresses = door.member_addresses(peer)
    if addresses is None:
        raise PeerError(messages.CALLER_NOT_MEMBER(peer=peer), rejected=True)
    if address not in addresses:
        foreign = messages.CALLER_AT_FOREIGN_ADDRESS(peer=peer, address=address)
        raise PeerError(foreign, rejected=True)
    return peer


def check_envelope(envelope: Envelope, peer: str, door: PeerDoor) -> None:
    """Validate an envelope against the connection on which it arrived.

    Raises:
        PeerError: it names another sender, receiver or cluster.
    """
    for part, named, real in (
        ("sender", envelope.sender, peer),
        ("receiver", envelope.to, door.own_id()),
        ("cluster", envelope.cluster, door.cluster_name()),
    ):
        if named != real:
            raise contradiction(peer, part)


def contradiction(peer: str, part: str) -> PeerError:
    """Return the error for a request in which a part contradicts the caller's identity."""
    return PeerError(messages.REQUEST_CONTRADICTS_CALLER(peer=peer, part=part), rejected=True)
