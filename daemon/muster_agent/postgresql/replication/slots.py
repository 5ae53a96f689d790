"""Replication slots. Every node keeps the WAL that the other members still need (ADR 69).

No standby attaches to its slot: the agent advances them. So a slot never holds back vacuum, and a
missing or invalid one never keeps a standby from streaming.
"""

import re
import shutil
import zlib
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass

from muster_agent.postgresql.programs import log
from muster_agent.postgresql.rules import format_lsn
from muster_agent.postgresql.server import Server
from muster_common import atomic_files

PREFIX = "muster_member_"
SETTINGS = "slots.conf"  # postgresql.conf includes it before the user's settings
_SLOTS = """SELECT slot_name, coalesce(restart_lsn - '0/0', 0), coalesce(wal_status, ''), active,
coalesce(to_jsonb(s) ->> 'synced', 'false') FROM pg_replication_slots s WHERE NOT temporary"""
_POSITIONS = f"""SELECT slot_name, restart_lsn - '0/0' FROM pg_replication_slots
WHERE starts_with(slot_name, '{PREFIX}') AND restart_lsn IS NOT NULL;
SELECT application_name, coalesce(flush_lsn, write_lsn) - '0/0' FROM pg_stat_replication
WHERE state IN ('streaming', 'catchup') AND write_lsn IS NOT NULL ORDER BY backend_start
"""  # noqa: S608 - a constant
_LOCAL = """SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
ELSE pg_current_wal_flush_lsn() END - '0/0', (SELECT redo_lsn - '0/0' FROM pg_control_checkpoint()),
(SELECT sum(size) FROM pg_ls_waldir()), source <> 'default'
FROM pg_settings WHERE name = 'max_slot_wal_keep_size'"""
_OVERRUN = 4  # times the free space that a member's slot may hold, whatever the settings say


@dataclass(frozen=True)
class Slot:
    """A row of `pg_replication_slots`; `lsn` is 0 if it holds no WAL."""

    lsn: int
    status: str = "reserved"
    is_active: bool = False
    is_synced: bool = False  # PostgreSQL 17 copies it from the primary


@dataclass(frozen=True)
class Local:
    """This server's WAL and slots. Positions and sizes are in bytes."""

    end: int
    redo: int
    size: int
    free: int
    is_bounded: bool  # max_slot_wal_keep_size has been set
    slots: Mapping[str, Slot]


def name(node: str) -> str:
    """Return the name of a member's slot."""
    plain = re.sub("[^a-z0-9]", "_", node.lower())
    if re.fullmatch("[a-z0-9-]{1,49}", node):
        return PREFIX + plain
    return f"{PREFIX}{plain[:40]}_{zlib.crc32(node.encode()):08x}"


def read(server: Server) -> Local:
    """Return the local state. Raises StepError or OSError."""
    (end, redo, size, is_set), *rows = server.query(f"{_LOCAL}; {_SLOTS}")
    slots = {
        slot: Slot(int(lsn), status, active == "t", synced == "true")
        for slot, lsn, status, active, synced in rows
    }
    free = shutil.disk_usage(server.data / "pg_wal").free
    return Local(int(end), int(redo), int(size), free, is_set == "t", slots)


def positions(server: Server, primary: str, members: Collection[str]) -> dict[str, int]:
    """Return from where on each member needs WAL, as far as the primary knows. Raises StepError."""
    # pg_basebackup connects under the slot's name, because under the node's it would be a voter.
    nodes = {key: node for node in members for key in (node[:63], name(node))}
    found: dict[str, int] = {}
    for key, lsn in (row for row in server.query(_POSITIONS, primary) if row[0] in nodes):
        found[nodes[key]] = max(int(lsn), found.get(nodes[key], 0))
    return found


def bound(server: Server, local: Local) -> None:
    """Let slots hold at most half of the space that WAL could take. Raises OSError."""
    wanted, path = max(1, (local.size + local.free) >> 21), server.run / SETTINGS
    with suppress(FileNotFoundError, ValueError):
        written = int(path.read_text("ascii").partition("=")[2])
        if local.is_bounded and abs(written - wanted) <= wanted // 10:
            return
    atomic_files.replace(path, f"max_slot_wal_keep_size = {wanted}\n".encode(), 0o644)
    server.reload()


def changes(
    local: Local, others: Collection[str], present: Collection[str], needed: Mapping[str, int]
) -> Iterator[str]:
    """Yield the calls that bring the members' slots up to date. Pure.

    Args:
        local: this server's state.
        others: the other members, online or not. Only they keep a slot.
        present: those that get a slot if they have none.
        needed: the result of `positions`.
    """
    nodes = {name(node): node for node in others}
    own = {slot: each for slot, each in local.slots.items() if slot.startswith(PREFIX)}
    for slot, each in sorted(own.items()):
        target = min(needed.get(nodes.get(slot, ""), 0), local.end)
        is_overrun = local.end - max(each.lsn, target) > max(local.free * _OVERRUN, local.size // 2)
        if each.is_active:
            continue
        if slot not in nodes or not each.lsn or each.status == "lost" or is_overrun:
            del own[slot]
            yield f"pg_drop_replication_slot('{slot}')"
        elif target > each.lsn:
            yield f"pg_replication_slot_advance('{slot}', '{format_lsn(target)}')"
    for slot, node in sorted(nodes.items()):
        if slot not in own and node in present and local.is_bounded:
            yield f"pg_create_physical_replication_slot('{slot}', true)"


def apply(server: Server, calls: Collection[str]) -> None:
    """Make the calls. Raises StepError."""
    for call in calls:
        if "advance" not in call.partition("(")[0]:
            log(f"{server.resource}: {call}")
    if calls:
        server.query("".join(f"SELECT {call};\n" for call in calls), timeout=60)


def drop_left_over(server: Server, local: Local) -> None:
    """On a former primary, drop the users' slots: their readers have followed the address."""
    left = [slot for slot, each in _unused(local).items() if not each.is_synced]
    apply(server, [f"pg_drop_replication_slot('{slot}')" for slot in left])


def stale(local: Local) -> str:
    """Describe the users' slots that nobody reads and that hold more than max_wal_size, or did."""
    return ", ".join(
        f"{slot} ({'invalidated' if each.status == 'lost' else 'holds WAL'})"
        for slot, each in _unused(local).items()
        if each.status in {"extended", "unreserved", "lost"}
    )


def _unused(local: Local) -> dict[str, Slot]:
    return {
        slot: each
        for slot, each in sorted(local.slots.items())
        if not slot.startswith(PREFIX) and not each.is_active
    }
