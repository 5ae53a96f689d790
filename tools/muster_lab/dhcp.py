"""The VPC's DHCP server (RFC 2131), which gives each interface its primary address."""

import asyncio
import socket
from typing import cast

from fake_ec2.estate import Estate

LEASE = 3600  # seconds, as on EC2

_SERVER_PORT, _CLIENT_PORT = 67, 68
_SO_NO_CHECK = 11  # <asm/socket.h>
_CLIENT_ADDRESS, _YOUR_ADDRESS, _MAC, _OPTIONS = slice(12, 16), slice(16, 20), slice(28, 34), 240
_MASK, _ROUTER, _RESOLVER, _HOST, _DOMAIN, _LEASE, _TYPE, _SERVER = 1, 3, 6, 12, 15, 51, 53, 54
_REPLY_TYPES = {b"\1": b"\2", b"\3": b"\5"}  # discover -> offer, request -> acknowledgement


async def start(estate: Estate) -> asyncio.BaseTransport:
    """Listen on the router's interface, in the caller's network namespace."""
    listener = socket.socket(type=socket.SOCK_DGRAM)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"vpc")
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    listener.setsockopt(socket.SOL_SOCKET, _SO_NO_CHECK, 1)  # a veth leaves checksums incomplete
    listener.bind(("", _SERVER_PORT))
    loop = asyncio.get_running_loop()
    transport, _ = await loop.create_datagram_endpoint(lambda: _Server(estate), sock=listener)
    return transport


class _Server(asyncio.DatagramProtocol):
    def __init__(self, estate: Estate) -> None:
        self._estate = estate

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.DatagramTransport", transport)

    def datagram_received(self, data: bytes, _sender: object) -> None:
        if reply := _make_reply(self._estate, data):
            known = data[_CLIENT_ADDRESS]
            target = socket.inet_ntoa(known) if any(known) else "<broadcast>"
            self._transport.sendto(reply, (target, _CLIENT_PORT))


def _make_reply(estate: Estate, request: bytes) -> bytes | None:
    kind = _REPLY_TYPES.get(_read_type(request[_OPTIONS:]))
    for instance, interface in estate.interfaces():
        if kind and interface.mac == request[_MAC].hex(":"):
            subnet = estate.subnets[interface.subnet_id]
            host, _, domain = instance.private_dns.encode().partition(b".")
            options = {
                _TYPE: kind,
                _SERVER: subnet.gateway.packed,
                _LEASE: LEASE.to_bytes(4),
                _MASK: subnet.block.netmask.packed,
                _ROUTER: subnet.gateway.packed,
                _RESOLVER: estate.layout.api.packed,
                _HOST: host,
                _DOMAIN: domain,
            }
            reply = bytearray(b"\2" + request[1:_OPTIONS])
            reply[_YOUR_ADDRESS] = interface.primary.packed
            for code, value in options.items():
                reply += bytes((code, len(value))) + value
            return bytes(reply) + b"\xff"
    return None


def _read_type(options: bytes) -> bytes:
    while len(options := options.lstrip(b"\0")) > 1 and options[0] != _TYPE:
        options = options[2 + options[1] :]
    return options[2:3]
