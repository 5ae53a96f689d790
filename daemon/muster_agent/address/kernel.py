"""Manages kernel addresses over rtnetlink(7): no subprocess, and a call takes 0.1 ms."""

import errno
import fcntl
import socket
import struct
from collections.abc import Iterator

_HEADER = struct.Struct("=IHHII")  # nlmsghdr: length, type, flags, sequence, port
_ADDRESS = struct.Struct("=BBBBI")  # ifaddrmsg: family, prefix length, flags, scope, interface
_ATTRIBUTE = struct.Struct("=HH")  # rtattr: length, type
_ERROR, _DONE = 2, 3
_NEW, _DELETE, _GET = 20, 21, 22  # RTM_*ADDR
_REQUEST, _ACK, _INTERRUPTED, _DUMP = 0x1, 0x4, 0x10, 0x300
_EXCLUSIVE, _CREATE = 0x200, 0x400
_IFA_ADDRESS, _IFA_LOCAL = 1, 2
_SIOCGIFHWADDR, _REQUEST_ABOUT = 0x8927, struct.Struct("40s")  # netdevice(7): struct ifreq
_HOST = 32  # prefix length: the address alone, without a route to its subnet

_ARP = 0x0806
_ARP_PACKET = struct.Struct("!HHBBH6s4s6s4s")  # RFC 826, Ethernet and IPv4
_EVERYBODY = b"\xff" * 6

Held = tuple[int, int]
"""The location of an address: the interface's index, and the address's prefix length."""


def holding(ip: str) -> list[Held]:
    """Return the locations of an address in the kernel; empty if it is not configured."""
    wanted = socket.inet_aton(ip)
    while True:
        held, whole = [], True
        for kind, flags, body in _send_request(
            _GET, _DUMP, _ADDRESS.pack(socket.AF_INET, 0, 0, 0, 0)
        ):
            whole = whole and not flags & _INTERRUPTED
            if kind == _NEW and dict(_attributes(body)).get(_IFA_LOCAL) == wanted:
                _, prefix, _, _, index = _ADDRESS.unpack_from(body)
                held.append((index, prefix))
        if whole:  # otherwise the addresses changed meanwhile, and one may be missing
            return held


def add(ip: str, interface: str) -> None:
    """Add an address to an interface. Raises OSError, but not if it is already there."""
    try:
        _change(_NEW, _CREATE | _EXCLUSIVE, ip, (socket.if_nametoindex(interface), _HOST))
    except FileExistsError:
        return


def delete(ip: str, held: Held) -> None:
    """Remove an address. Raises OSError, but not if it is already absent."""
    try:
        _change(_DELETE, 0, ip, held)
    except OSError as failed:
        if failed.errno != errno.EADDRNOTAVAIL:
            raise


def name_of(held: Held) -> str:
    """Return the name of the interface that an address is on."""
    return socket.if_indextoname(held[0])


def mac_of(interface: str) -> str:
    """Return the MAC address of an interface, by which instance metadata knows it."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        answer = fcntl.ioctl(any_socket, _SIOCGIFHWADDR, _REQUEST_ABOUT.pack(interface.encode()))
    return answer[18:24].hex(":")  # netdevice(7): after the name and the address's family


def interface_with(mac: str) -> str:
    """Return the first interface with a MAC address. Raises OSError if there is none."""
    for _, name in socket.if_nameindex():
        if mac_of(name) == mac:
            return name
    raise OSError(errno.ENODEV, f"no interface has the address {mac}")


def announce(ip: str, interface: str) -> None:
    """Announce the address to the subnet with a gratuitous ARP request and reply."""
    own, packed = bytes.fromhex(mac_of(interface).replace(":", "")), socket.inet_aton(ip)
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(_ARP)) as link:
        for operation in (1, 2):  # some hosts learn from the request, others from the reply
            words = (1, 0x0800, 6, 4, operation, own, packed, _EVERYBODY, packed)
            link.sendto(_ARP_PACKET.pack(*words), (interface, _ARP, 0, 0, _EVERYBODY))


def _change(kind: int, flags: int, ip: str, held: Held) -> None:
    index, prefix = held
    value = socket.inet_aton(ip)
    attributes = b"".join(
        _ATTRIBUTE.pack(_ATTRIBUTE.size + len(value), name) + value
        for name in (_IFA_LOCAL, _IFA_ADDRESS)
    )
    head = _ADDRESS.pack(socket.AF_INET, prefix, 0, 0, index)
    for _ in _send_request(kind, flags | _ACK, head + attributes):
        pass


def _send_request(kind: int, flags: int, body: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Send one message and yield the type, flags and body of each response. Raises OSError."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as link:
        link.send(_HEADER.pack(_HEADER.size + len(body), kind, flags | _REQUEST, 1, 0) + body)
        while True:
            data = link.recv(65_536)
            while data:
                length, answer, marks, _, _ = _HEADER.unpack_from(data)
                content, data = data[_HEADER.size : length], data[_aligned(length) :]
                if answer == _ERROR:
                    [number] = struct.unpack_from("=i", content)
                    if number:
                        raise OSError(-number, f"the kernel refused: {errno.errorcode[-number]}")
                if answer in {_ERROR, _DONE}:
                    return
                yield answer, marks, content


def _attributes(body: bytes) -> Iterator[tuple[int, bytes]]:
    at = _ADDRESS.size
    while at + _ATTRIBUTE.size <= len(body):
        length, name = _ATTRIBUTE.unpack_from(body, at)
        yield name, body[at + _ATTRIBUTE.size : at + length]
        at += _aligned(length)


def _aligned(length: int) -> int:
    return (length + 3) & ~3
