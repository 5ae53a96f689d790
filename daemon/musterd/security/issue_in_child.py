"""Issues certificates in a child process: the daemon never has to load `cryptography`."""

import asyncio
import json
import sys
from collections.abc import Iterable
from dataclasses import dataclass, field

from muster_common.errors import PeerError
from muster_common.messages.peers import CERTIFICATE_NOT_MADE
from musterd.security.cluster_token import Token

# With -I the child would search only the interpreter's own directories; ours are passed as
# arguments.
_PROGRAM = """\
import sys
sys.path[:] = sys.argv[1:]
from musterd.security.certificates import main
main()
"""
_TIMEOUT = 30.0  # seconds; it takes 0.2


@dataclass(frozen=True)
class Minted:
    """The trusted authorities and this node's leaf as PEM, and the name of the leaf's authority."""

    authority: str
    authorities: str
    leaf: str = field(repr=False)


async def mint(
    issue: Token, trusted: Iterable[Token], cluster: str, own_id: str, now: float
) -> Minted:
    """Issue this node a certificate with a new key.

    Args:
        issue: the token whose authority signs.
        trusted: those whose authorities are trusted.
        cluster: the cluster's name.
        own_id: this node's instance id.
        now: seconds since 1970.

    Raises:
        PeerError: the child failed.
    """
    order = {
        "issue": issue.text(),
        "trust": [token.text() for token in trusted],
        "cluster": cluster,
        "own_id": own_id,
        "now": now,
    }
    try:
        child = await asyncio.create_subprocess_exec(
            sys.executable,
            *("-IS", "-c", _PROGRAM, *sys.path),
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
            env={},
        )
    except OSError as error:
        raise _failed(error.strerror or str(error)) from error
    try:
        async with asyncio.timeout(_TIMEOUT):
            made, complaint = await child.communicate(json.dumps(order).encode("ascii"))
    except TimeoutError as error:
        raise _failed(f"no response within {_TIMEOUT:.0f} s") from error
    finally:
        if child.returncode is None:
            child.kill()
    if child.returncode != 0:
        # Report only the last line: a traceback shows no values, but there is no need to risk it.
        lines = complaint.decode("utf-8", "replace").strip().splitlines()
        raise _failed(lines[-1] if lines else f"exit status {child.returncode}")
    return Minted(**json.loads(made))


def _failed(why: str) -> PeerError:
    return PeerError(CERTIFICATE_NOT_MADE(why=why), rejected=False)
