"""An external client that opens a new connection to the address ten times a second.

A ping is not enough: the kernel of a hung node still answers it.
"""

import itertools
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_lab.client import Lab
from muster_lab.priority import REAL_TIME

SHORTEST = 0.35  # longest gap in seconds that is not an outage: two requests may be lost

# Runs in the bastion, with the image's Python: prints the time and the node of each answer.
_CLIENT = """
import asyncio, sys, time

async def visit(address):
    try:
        async with asyncio.timeout(1.0):
            reader, writer = await asyncio.open_connection(address, 80)
            writer.write(b"GET / HTTP/1.0\\r\\n\\r\\n")
            page = (await reader.read()).decode()
            writer.close()
    except (OSError, TimeoutError):
        return
    words = page.rpartition("\\n\\r\\n")[2].split()  # none if the server stopped after the headers
    if words and " 200 " in page.partition("\\n")[0]:
        print(time.time(), words[-1], flush=True)

async def main():
    visits = set()
    while True:
        visits.add(task := asyncio.create_task(visit(sys.argv[1])))
        task.add_done_callback(visits.discard)
        await asyncio.sleep(0.1)

asyncio.run(main())
"""


class Visits:
    """The responses so far, each with its Unix time and node."""

    def __init__(self, output: Path) -> None:
        self._output = output

    def answers(self) -> list[tuple[float, str]]:
        """Return them in order."""
        lines = self._output.read_text(encoding="ascii").split("\n")[:-1]
        return sorted((float(at), node) for at, node in (line.split() for line in lines))

    def away(self, since: float) -> tuple[float, float] | None:
        """Return the first outage that ended after a given time, or None if there is none yet.

        It lasts from the last response before it to the first one after it.
        """
        return first_gap(self.answers(), since)


def first_gap(answers: list[tuple[float, str]], since: float) -> tuple[float, float] | None:
    """Return the first gap between responses that ended after a given time and is an outage.

    A gap after which another node responds is an outage, however short it is.
    """
    for (before, was), (after, node) in itertools.pairwise(answers):
        if after > since and (after - before > SHORTEST or node != was):
            return before, after
    return None


@contextmanager
def visited(lab: Lab, address: str) -> Iterator[Visits]:
    """Poll an address from the bastion while the block runs."""
    command = lab.place_command("bastion", (*REAL_TIME, "python3", "-c", _CLIENT, address))
    with TemporaryDirectory() as folder:
        output = Path(folder, "answers")
        with output.open("w") as file, subprocess.Popen(command, stdout=file) as client:
            try:
                yield Visits(output)
            finally:
                client.terminate()
