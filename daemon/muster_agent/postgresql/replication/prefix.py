"""Proves that the primary has all of a node's WAL, so that the node needs no copy.

Positions alone are no proof across generations: two histories may use one timeline number.
"""

import hashlib

from muster_agent.postgresql import rules
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication import wal, wal_end
from muster_agent.postgresql.server import Server

_DIGEST = "SELECT encode(sha256(pg_read_binary_file('pg_wal/{name}', 0, {length}, true)), 'hex')"


def is_prefix(server: Server, primary: str) -> bool:
    """Compare the stopped server's WAL. Raises StepError if the primary does not answer."""
    try:
        end = wal_end.read(server)
    except (StepError, OSError) as failed:
        log(f"{server.resource}: cannot read the end of its WAL: {failed}")
        return False
    if end is None or not end.is_consistent:
        return False
    if not (state := server.state(primary)).is_primary:
        raise StepError(f"{primary} is no longer the primary")
    source = wal.Source.read(server, primary, state.replayed)
    if rules.has_diverged(end.position, state.replayed, source.history):
        return False
    # The last segment has a record of the node's own timeline, and each names the one before.
    number, last = divmod(end.position.lsn - 1, source.size)
    digest = hash_segment(server, end.segment, last + 1)
    return has_digest(server, primary, source.name(number), last + 1, digest)


def has_digest(server: Server, member: str, name: str, length: int, digest: str) -> bool:
    """Return True if a member's segment has this `hash_segment`. Raises StepError."""
    return server.query(_DIGEST.format(name=name, length=length), member) == [[digest]]


def hash_segment(server: Server, name: str, length: int) -> str:
    """Return the SHA-256 of the first bytes of a file in pg_wal. Raises OSError."""
    with (server.data / "pg_wal" / name).open("rb") as file:
        return hashlib.sha256(file.read(length)).hexdigest()
