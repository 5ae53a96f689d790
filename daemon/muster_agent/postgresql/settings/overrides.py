"""Keeps ALTER SYSTEM from working, and its file from outranking the agent's guarantees.

The command writes a draft, and fails if that is read-only. pg_basebackup, pg_rewind and pgBackRest
skip the draft; with a read-only postgresql.auto.conf, the last two would fail.
"""

import json
import re
from collections.abc import Collection
from contextlib import suppress

from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import report
from muster_agent.postgresql.programs import StepError, as_postgres, log, output
from muster_agent.postgresql.server import OVERRIDES, OVERRIDES_DRAFT, Server
from muster_agent.postgresql.settings import configuration
from muster_common.messages.stores import postgresql_settings as messages
from muster_common.postgresql.settings import Settings, defeats_guarantee, of_file

LOCAL_TOPIC, REMOVED_TOPIC = "overrides", "removed"
_RECHECK, _DAY = 20.0, 86400.0  # seconds
_PASSING_COMMITS = {"primary_conninfo", "synchronous_commit", "synchronous_standby_names"}
_NAME = re.compile(r"\s*([A-Za-z_][\w.]*)", re.ASCII)


def enforce(server: Server) -> None:
    """Prepare data that is about to start. Raises StepError if an unsafe setting stays."""
    _remove_unsafe(server)
    with suppress(StepError):  # a full volume must not prevent the start; `run` tries again
        _block_command(server)


def run(server: Server, applied: Settings) -> float:
    """Do the same for a running server, and return the seconds until that is due again.

    Args:
        server: the instance.
        applied: the settings of the spec that it runs with. Their duplicates are removed.

    Raises:
        StepError, OSError: the next monitor tries again.
    """
    removed = _remove_unsafe(server)
    local = dict(_read(server))
    if duplicates := [name for name, value in local.items() if applied.get(name) == value]:
        _remove(server, duplicates)
    has_changed = configuration.write_file(server, OVERRIDES, server.read_overrides_version())
    configuration.load(server, OVERRIDES, has_changed=has_changed)
    if server.markers.read_mode().is_promoted and any("synchronous" in name for name in removed):
        server.markers.write_memo(Memo.UNREPLICATED, "true")
        (server.run / Task.UPDATE_VOTERS.stamp).unlink(missing_ok=True)
    _block_command(server)
    kept, recent = sorted(local.keys() - {*duplicates}), sorted(_list_removed(server))
    view = server.pacemaker.read()
    for topic, message, names in (
        (LOCAL_TOPIC, messages.SETTINGS_LOCAL, kept),
        (REMOVED_TOPIC, messages.SETTINGS_REMOVED, recent),
    ):
        detail = f"in {server.data / OVERRIDES}: {', '.join(names)}"
        server.pacemaker.note(view, topic, report("current", message, detail) if names else None)
    return _RECHECK if kept or recent else float("inf")


def may_have_passed_commits(server: Server) -> bool:
    """Return True if a present or recent setting acknowledges commits that a successor can lack."""
    return not _PASSING_COMMITS.isdisjoint([*_list_unsafe(server), *_list_removed(server)])


def _block_command(server: Server) -> None:
    draft = server.data / OVERRIDES_DRAFT
    if not draft.exists() or draft.stat().st_mode & 0o200:
        output(as_postgres(["install", "--mode=400", "/dev/null", draft], 30))


def _remove_unsafe(server: Server) -> list[str]:
    """Return the names of the settings that it has removed."""
    if names := _list_unsafe(server):
        _remove(server, names)
        log(f"{server.resource}: removed {', '.join(names)} from {OVERRIDES}")
        removed = _list_removed(server) | dict.fromkeys(names, server.runtime.monotonic())
        with suppress(OSError):
            server.markers.write_memo(Memo.REMOVED, json.dumps(removed))
    return names


def _list_unsafe(server: Server) -> list[str]:
    return sorted({name for name, value in _read(server) if defeats_guarantee(name, value)})


def _list_removed(server: Server) -> dict[str, float]:
    """Return when settings were removed during the last day."""
    now = server.runtime.monotonic()
    with suppress(ValueError):
        removed = json.loads(server.markers.read_memo(Memo.REMOVED))
        return {name: time for name, time in removed.items() if now < time + _DAY}
    return {}


def _read(server: Server) -> list[tuple[str, str]]:
    """Return the file's names and values. A value that is not understood is its whole line."""
    if not (path := server.data / OVERRIDES).exists():
        return []
    entries = []
    for line in output(as_postgres(["cat", path], 30)).split("\n"):  # it could be a link
        if start := _NAME.match(line):
            name, value = start[1].lower(), line
            with suppress(ValueError, KeyError):
                value = of_file(line)[name]
            entries.append((name, value))
    return entries


def _remove(server: Server, names: Collection[str]) -> None:
    pattern = rf"/^\s*({'|'.join(map(re.escape, names))})([^A-Za-z0-9_.]|$)/Id"
    output(as_postgres(["sed", "-E", "--in-place", pattern, server.data / OVERRIDES], 30))
    output(as_postgres(["sync", server.data / OVERRIDES, server.data], 30))
