"""The fuzz target, in its own process so that its memory is measured without the generator's.

Each JSON line of input gets one line of output. `{"input": ...}` gives
`{"outcome": ..., "complaints": [...]}`, and `{"measure": true}` gives
`{"resident": MiB, "written": bytes of journal, "complaints": [...]}`.
"""

import asyncio
import base64
import json
import shutil
import sys
import tempfile
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

from muster_fuzz import root_side, tokens
from muster_fuzz.daemon import (
    FIRST,
    OWN,
    SECOND,
    Daemon,
    Founder,
    hello_of,
    mint_here,
    whole_daemon,
)
from muster_fuzz.report import Tracebacks, listen_to_log, resident
from muster_fuzz.wire import Wire, exchange
from musterd.api.control import control_applications
from musterd.api.peer import peer_application
from musterd.api.refusal_log import CALL, Call, Refusals
from musterd.api.server import _runner, serve_control
from musterd.security import cluster_token, tls
from unix_listener import unix_listener

Answer = tuple[str, list[str]]  # outcome, complaints
Judge = Callable[[Any], Awaitable[Answer]]
SERVER_ERROR = 500
TOKEN = cluster_token.make_token(bytes(range(32)))


async def founder(stack: AsyncExitStack, folder: Path) -> Daemon:
    """Run a daemon that agrees with its peers, so that every election message has an effect."""
    around = Founder(cluster_token.secret_text(TOKEN))
    daemon = await stack.enter_async_context(whole_daemon(folder, around))
    await daemon.until(lambda _: daemon.engine.member_addresses(FIRST) is not None)
    for peer in (FIRST, SECOND):
        await daemon.engine.hello(hello_of(peer))
    await daemon.until(lambda status: status.phase == "electing")
    return daemon


async def peer(stack: AsyncExitStack, folder: Path) -> Judge:
    """Check requests on the peer port from the HTTP parser up, with any given certificate."""
    daemon = await founder(stack, folder)
    runner = _runner(peer_application(daemon.engine, Refusals()))
    await runner.setup()
    stack.push_async_callback(runner.cleanup)
    server = runner.server
    assert server is not None

    async def judge(given: Any) -> Answer:
        names = tuple((kind, name) for kind, name in given["names"])
        address = (given["address"], 40_000) if given["address"] else None
        wire = Wire({"subjectAltName": names}, address)
        CALL.set(Call(given["address"], lambda: True, asyncio.get_running_loop().time()))
        chunks = [base64.b64decode(chunk) for chunk in given["chunks"]]
        statuses = await exchange(server, wire, chunks)
        wrong = [f"{status} to {chunks!r}"[:600] for status in statuses if status >= SERVER_ERROR]
        return (str(statuses[0]) if statuses else "no answer"), wrong

    return judge


async def peer_tls(stack: AsyncExitStack, folder: Path) -> Judge:
    """Report the port's address; the generator sends the inputs and checks the results."""
    daemon = await founder(stack, folder)

    async def judge(_given: Any) -> Answer:
        made = await mint_here(TOKEN, (TOKEN,), "db", FIRST, daemon.clock.wall())
        return json.dumps([daemon.port, OWN, made.authorities, made.leaf]), []

    return judge


async def control(stack: AsyncExitStack, folder: Path) -> Judge:
    """Serve the admin socket, and report its path."""
    daemon = await founder(stack, folder)
    path = folder / "admin.sock"
    _, admin = control_applications(daemon.engine)
    runner = await serve_control(admin, unix_listener(path))
    stack.push_async_callback(runner.cleanup)

    async def judge(_given: Any) -> Answer:
        return str(path), []

    return judge


async def helper(_stack: AsyncExitStack, folder: Path) -> Judge:
    """Check requests to muster-helper, up to the verb itself."""
    ask = root_side.prepared(folder)

    async def judge(given: Any) -> Answer:
        return ask(base64.b64decode(given))

    return judge


async def token(_stack: AsyncExitStack, _folder: Path) -> Judge:
    """Check texts that may be tokens or secrets."""

    async def judge(given: Any) -> Answer:
        return tokens.judge(given)

    return judge


TARGETS = {"peer": peer, "peer-tls": peer_tls, "control": control, "helper": helper, "token": token}


async def serve(name: str) -> None:
    """Respond to the lines on standard input until EOF."""
    watching: Tracebacks = listen_to_log()
    setattr(tls, "mint", mint_here)  # noqa: B010 mypy forbids the assignment
    loop = asyncio.get_running_loop()
    folder = Path(tempfile.mkdtemp(dir="/dev/shm"))
    try:
        async with AsyncExitStack() as stack:
            judge = await TARGETS[name](stack, folder)
            while line := await loop.run_in_executor(None, sys.stdin.readline):
                request = json.loads(line)
                if "measure" in request:
                    answer: dict[str, object] = {"resident": resident()}
                    answer["written"] = watching.written
                    complaints: list[str] = []
                else:
                    outcome, complaints = await judge(request["input"])
                    answer = {"outcome": outcome}
                answer["complaints"] = complaints + watching.found
                watching.found = []
                print(json.dumps(answer), flush=True)
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1]))
