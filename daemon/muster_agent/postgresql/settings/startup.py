"""Starts the server with the wanted settings, or else with its former ones, and remembers both."""

import hashlib
import json
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from muster_agent.postgresql import selinux
from muster_agent.postgresql.directory import damage
from muster_agent.postgresql.programs import StepError, as_postgres, log, output
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration, overrides, trial
from muster_common import atomic_files
from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import STARTED, Options
from muster_common.postgresql.settings import Settings

MEMORY = "settings.json"  # in the resource's directory
_RETRY = 120.0  # seconds after which a trial is repeated: a library may have been installed
_UNTIL_NEXT_START = float("inf")  # for settings that pass the trial: a retry would be a restart
_MISSING_FILE = re.compile(r'directory "/.*" does not exist|requested WAL segment')


@dataclass(frozen=True)
class Memory:
    """What a node keeps about its settings across reboots.

    Attributes:
        options: the last valid options, as text. They stand in for invalid ones.
        good: the last settings with which the server has run; None before its first start.
        fingerprint: of the last options that it has seen.
        has_changed: they have changed since it first saw any, so restarts for them are wanted.
        limits: those that the settings have ever named. The others stay as the data has them.
    """

    options: Mapping[str, str] = field(default_factory=dict)
    good: Settings | None = None
    fingerprint: str = ""
    has_changed: bool = False
    limits: list[str] = field(default_factory=list)

    @classmethod
    def load(cls, directory: Path) -> "Memory":
        """Return what is stored; without a readable file, nothing."""
        stored = _read(directory / MEMORY)
        return cls(**{key: stored[key] for key in stored.keys() & cls.__dataclass_fields__})

    def save(self, directory: Path) -> None:
        """Store it durably, unless it is unchanged."""
        if self != self.load(directory):
            atomic_files.replace(directory / MEMORY, json.dumps(asdict(self)).encode(), 0o600)


def fingerprint(options: Options) -> str:
    """Return a short name for the options that can need a restart."""
    text = json.dumps([sorted(options.settings), options.archive])
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def refusal(server: Server, *, again: bool = False) -> trial.RefusedError | None:
    """Return why the server cannot run with the wanted settings.

    Args:
        server: with those settings.
        again: try them even if it has run with them.

    Raises:
        StepError, OSError: the trial proves nothing.
    """
    wanted, known = dict(server.options.settings), _read(server.run / "verdict.json")
    is_known = known.get("settings") == wanted
    if known and not is_known:  # so that the same settings get another chance later
        (server.run / "verdict.json").unlink(missing_ok=True)
    if is_known and known["names"] and server.runtime.monotonic() < known["until"]:
        return trial.RefusedError(known["names"], known["why"])
    good = Memory.load(server.directory).good
    has_passed = not known["names"] if is_known else wanted == good
    if not wanted or (has_passed and not again):
        return None
    try:
        with trial.prepared(server, wanted, good or {}) as scratch:
            scratch.run()
    except trial.RefusedError as refused:
        _record(server, refused, _RETRY)
        return refused
    _record(server, None, 0)
    return None


def start(server: Server, *, reads_archive: bool, as_primary: bool = False) -> None:
    """Write the configuration and start the server. Raises StepError or OSError."""
    wanted, memory = dict(server.options.settings), Memory.load(server.directory)
    if not memory.fingerprint:  # the options may have changed during a long copy
        with suppress(OSError):
            remember(server, fingerprint=fingerprint(server.options))
    configuration.write_access(server)
    overrides.enforce(server)

    def attempt(settings: Settings) -> StepError | None:
        given = configuration.effective(
            server,
            settings,
            memory.limits,
            reads_archive=reads_archive,
            is_primary=as_primary,
        )
        configuration.write_settings(server, given)
        _write(server.run / STARTED, given)
        try:
            with selinux.explained(server.program("pg_ctl"), server.data, server.options.port):
                server.start(as_primary=as_primary)
        except StepError as failed:
            return failed
        if settings == wanted and not server.is_opening:
            with suppress(OSError):
                remember(server, good=wanted)
        return None

    _forget_failed_start(server)
    refused, began, failure = _tried(server), server.runtime.wall(), None
    if refused is None:
        if (failure := attempt(wanted)) is None:
            return
        refused = _tried(server, again=True)
        if refused is None and (wanted == memory.good or not (wanted or memory.good)):
            raise failure
    why = _last_error(began) or str(failure)
    if failure and refused is None and _is_about_data(why):
        raise failure
    for settings in _alternatives(wanted, memory.good, refused):
        if (failure := attempt(settings)) is None:
            if refused := refused or _confirm(server, attempt, settings, why):
                log(f"{server.resource}: started without the wanted settings: {refused}")
            return
    raise failure or StepError(str(refused))


def _forget_failed_start(server: Server) -> None:
    if _read(server.run / "verdict.json").get("until") == _UNTIL_NEXT_START:
        (server.run / "verdict.json").unlink(missing_ok=True)


def _is_about_data(error: str) -> bool:
    """Return True for an error of the replay. A start succeeds whenever it is quicker than that."""
    return bool(damage.in_log(f"FATAL:  {error}") or _MISSING_FILE.match(error))


def _confirm(
    server: Server, attempt: Callable[[Settings], StepError | None], working: Settings, why: str
) -> trial.RefusedError | None:
    """Try the wanted settings again, now that others work: the cause may just have passed."""
    wanted = dict(server.options.settings)
    changed = postgresql_settings.changed(working, wanted)
    if not any(name in why for name in changed):
        server.stop(60)
        if attempt(wanted) is None:
            return None
        if failure := attempt(working):
            raise failure
    refused = trial.RefusedError(trial.blamed(wanted, changed, why), why)
    _record(server, refused, _UNTIL_NEXT_START)
    return refused


def started_with(server: Server) -> Settings:
    """Return the configuration that the running server has started with."""
    return _read(server.run / STARTED)


def is_below_limits(server: Server) -> bool:
    """Return True if a standby has replayed a limit above its own. That pauses its replay."""
    control, started = server.control(), started_with(server)
    return any(
        int(started[name]) < int(control[f"{limit.label} setting"])
        for name, limit in configuration.LIMITS.items()
        if started.get(name, "").isdecimal()
    )


def prepare_new_database(server: Server, data: Path) -> None:
    """Require TLS in a database that initdb has just created, and record the wanted limits.

    Its first start is that of a standby, which needs at least the recorded ones.
    """
    configuration.require_tls(data)
    wanted = configuration.wanted_limits(dict(server.options.settings), ())
    lower = (name for name in wanted if wanted[name] < configuration.default_limits(data)[name])
    if options := [f"--{name}={wanted[name]}" for name in lower]:
        single = [
            str(server.program("postgres")),
            "--single",
            "-D",
            str(data),
            *options,
            "postgres",
        ]
        with suppress(StepError):  # the trial names an invalid value
            output(as_postgres(single, 120))


def remember(server: Server, **changes: Any) -> Memory:
    """Update the node's memory, and return it."""
    memory = replace(Memory.load(server.directory), **changes)
    memory.save(server.directory)
    return memory


def _tried(server: Server, *, again: bool = False) -> trial.RefusedError | None:
    with suppress(StepError, OSError):  # then the real start decides
        return refusal(server, again=again)
    return None


def _alternatives(
    wanted: Settings, good: Settings | None, refused: trial.RefusedError | None
) -> Iterator[Settings]:
    """Yield other settings to start with, the closest first."""
    blamed = refused.names if refused else ()
    tried = [wanted]
    for each in (good, {name: wanted[name] for name in wanted if name not in blamed}, {}):
        if each is not None and each not in tried:
            tried.append(each)
            yield each


def _last_error(since: float) -> str:
    errors = re.findall(r"FATAL:  (.*)", damage.read_log_since(since))
    return next((each for each in errors if not each.startswith("the database system")), "")


def _record(server: Server, refused: trial.RefusedError | None, seconds: float) -> None:
    verdict = {
        "settings": dict(server.options.settings),
        "names": sorted(refused.names) if refused else [],
        "why": str(refused).partition(": ")[2],
        "until": server.runtime.monotonic() + seconds,
    }
    _write(server.run / "verdict.json", verdict)


def _read(path: Path) -> dict[str, Any]:
    with suppress(OSError, ValueError):
        return dict(json.loads(path.read_bytes()))
    return {}


def _write(path: Path, value: Mapping[str, Any]) -> None:
    atomic_files.replace(path, json.dumps(value).encode(), 0o600)
