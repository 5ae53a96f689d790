"""`musterd --probe-tokens`: finds out by TLS handshakes which tokens the nodes use and accept.

`muster token rotate` runs it as root, so that no step is confirmed on the daemon's word. One JSON
object comes in on standard input, one goes out on standard output.
"""

import asyncio
import json
import ssl
import sys
import time
from typing import Any

from musterd.security.cluster_token import parse_secret
from musterd.security.tls import Tls

ACCEPTED, REFUSED, UNKNOWN = "accepted", "refused", "unknown"
_SECONDS = 20.0  # longer than a listener's own limit for a handshake
_CALLER = "i-00000000000000000"  # no node: the request has no route, and needs no membership
_REQUEST = b"HEAD / HTTP/1.0\r\n\r\n"


async def answer(order: dict[str, Any], port: int) -> dict[str, str]:
    """Return address -> the result of one handshake.

    The result is UNKNOWN unless the node has a certificate of a trusted token.

    Args:
        order: `cluster`, `addresses`, and `secret`: a value whose `issue` signs the caller's
            certificate, and whose `trust` verifies the node's.
        port: of the nodes.
    """
    tokens, tls = parse_secret(order["secret"]), Tls()
    tls.hear(tokens)
    credentials, _ = await tls.load(tokens.issue, order["cluster"], _CALLER, time.time())
    # The authority is still verified. Root knows each node by its address, not by its instance id.
    credentials.client.check_hostname = False
    addresses = order["addresses"]
    found = await asyncio.gather(*(_call(at, port, credentials.client) for at in addresses))
    return dict(zip(addresses, found, strict=True))


async def _call(address: str, port: int, context: ssl.SSLContext) -> str:
    try:
        async with asyncio.timeout(_SECONDS):
            reader, writer = await asyncio.open_connection(
                address, port, ssl=context, server_hostname=""
            )
            # In TLS 1.3 a caller learns only from the first read that its certificate was refused.
            try:
                writer.write(_REQUEST)
                return ACCEPTED if await reader.read(1) else REFUSED
            except (ssl.SSLError, ConnectionError):
                return REFUSED
            finally:
                writer.transport.abort()
    except OSError:  # also a timeout, and a certificate of another token
        return UNKNOWN


def main(port: int) -> None:
    """Answer the order on standard input. Raises MusterError."""
    json.dump(asyncio.run(answer(json.load(sys.stdin), port)), sys.stdout)
