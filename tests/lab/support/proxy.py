"""An HTTPS proxy on the bastion, for nodes that cannot reach AWS directly."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from muster_lab.client import Lab

URL = "http://10.0.0.250:3128"  # BASTION_ADDRESS of muster_lab.network

# It prints a line once it listens, and then the destination of each connection.
_SCRIPT = """
import asyncio

async def pump(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
        await writer.drain()
    writer.close()

async def serve(reader, writer):
    request = await reader.readuntil(b"\\r\\n\\r\\n")
    method, target, _ = request.split(b" ", 2)
    if method != b"CONNECT":
        writer.close()
        return
    host, port = target.decode().split(":")
    print(host, flush=True)
    there, back = await asyncio.open_connection(host, int(port))
    writer.write(b"HTTP/1.1 200 Connection established\\r\\n\\r\\n")
    await asyncio.gather(pump(reader, back), pump(there, writer), return_exceptions=True)

async def main():
    server = await asyncio.start_server(serve, "0.0.0.0", 3128)
    print("listening", flush=True)
    await server.serve_forever()

asyncio.run(main())
"""


@contextmanager
def running(lab: Lab) -> Iterator[None]:
    """Run the proxy for the duration of the block."""
    command = lab.place_command("bastion", ("python3", "-c", _SCRIPT))
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as proxy:
        try:
            assert proxy.stdout is not None
            assert proxy.stdout.readline() == "listening\n"
            yield
        finally:
            proxy.kill()
