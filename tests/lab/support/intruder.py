"""Acts as an intruder; runs on the system's Python on a node or the bastion (`python3 -c`).

Reads the cluster token, if it has one, from standard input, and prints the outcome as one line of
JSON.
"""

import json
import selectors
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable

sys.path[:0] = ["/usr/lib/muster/app", "/usr/lib/muster/lib"]

PORT = 7224
SILENT = 400
QUIET = 1.0  # seconds after which a call is over; its connection stays open for the next one


def _context(token: str, cluster: str, name: str) -> ssl.SSLContext:
    """Return what a holder of the token can make itself: a certificate of any name."""
    from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1, generate_private_key

    from musterd.security import certificates, cluster_token
    from musterd.security.tls import _present

    authority = certificates.authority(cluster_token.parse_token(token), cluster)
    key = generate_private_key(SECP256R1())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=authority.pem())
    _present(context, certificates.leaf(authority, name, key, time.time()).pem())
    return context


def call(cluster: str, name: str, target: str, target_id: str) -> object:
    """Send a hello as `name`; return the response's status and body, or the TLS error."""
    token = sys.stdin.read().strip()
    from muster_common.model.cluster import Phase
    from musterd.interfaces import peer_protocol

    context = _context(token, cluster, name)
    hello = peer_protocol.Hello(
        name, "rogue", "10.0.0.1", "a", Phase.FORMED, "", (), 0.0, "", {}, "ee" * 16, None, (), {},
        (), (),
    )  # fmt: skip
    body = peer_protocol.encode(
        peer_protocol.Envelope(
            1, cluster, name, target_id, 0, "0" * 32, "hello", peer_protocol.hello_body(hello)
        )
    )
    head = f"POST /peer/v1/hello HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n"
    try:
        with (
            socket.create_connection((target, PORT), timeout=5) as plain,
            context.wrap_socket(plain, server_hostname=target_id) as secure,
        ):
            secure.sendall(head.encode() + b"Connection: close\r\n\r\n" + body)
            answer = b""
            while part := secure.recv(65_536):
                answer += part
    except OSError as error:
        return {"error": str(error)}
    _, _, content = answer.partition(b"\r\n\r\n")
    return {"status": int(answer.split()[1]), "body": content.decode()}


def record(target: str, seconds: str) -> object:
    """Make this node's musterd reconnect; return the bytes of its first call to the target."""
    found = bytearray()
    port = None
    now = time.monotonic()
    until, last = now + float(seconds), now
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800)) as wire:
        wire.bind(("eth0", 0x0003))  # ETH_P_ALL: only such sockets see outgoing packets
        wire.settimeout(QUIET)
        subprocess.run(["systemctl", "restart", "musterd"], check=True)
        while now < until and (len(found) < 1000 or now < last + QUIET):
            try:
                packet = wire.recv(65_536)
            except TimeoutError:
                packet = b""
            now = time.monotonic()
            if packet[:1] != b"\x45" or packet[9] != socket.IPPROTO_TCP:
                continue
            source, to = (int.from_bytes(packet[at : at + 2], "big") for at in (20, 22))
            if socket.inet_ntoa(packet[16:20]) != target or to != PORT:
                continue
            flags, offset = packet[33], (packet[32] >> 4) * 4
            if flags & 0x02 and not found:  # SYN: the start of a connection
                port = source
            length = int.from_bytes(packet[2:4], "big")
            if port == source and length > 20 + offset:
                found += packet[20 + offset : length]
                last = now
    return {"hex": found.hex()}


def replay(target: str) -> object:
    """Replay the recording to the target on a new connection; return the response."""
    data = bytes.fromhex(sys.stdin.read().strip())
    with socket.create_connection((target, PORT), timeout=5) as plain:
        plain.sendall(data)
        answer = b""
        try:
            while part := plain.recv(65_536):
                answer += part
        except OSError:
            pass
    # 0x17 is an application data record; it cannot be read without the keys.
    return {"bytes": len(answer), "http": answer.startswith(b"HTTP")}


def crowd(*targets: str) -> object:
    """Hold idle connections to each target, reopening them as they close, until killed."""
    selector = selectors.DefaultSelector()
    counts = dict.fromkeys(targets, 0)
    while True:
        for target in targets:
            for _ in range(counts[target], SILENT):
                connection = socket.socket()
                connection.setblocking(False)
                connection.connect_ex((target, PORT))
                selector.register(connection, selectors.EVENT_READ, target)
                counts[target] += 1
        for key, _ in selector.select(1.0):
            selector.unregister(key.fileobj)
            key.fileobj.close()  # type: ignore[union-attr]
            counts[key.data] -= 1
        time.sleep(0.2)  # a crowd, not a flood


if __name__ == "__main__":
    verbs: dict[str, Callable[..., object]] = {
        "call": call, "record": record, "replay": replay, "crowd": crowd
    }  # fmt: skip
    print(json.dumps(verbs[sys.argv[1]](*sys.argv[2:])))
