"""Tries settings on a scratch server, beside the real one and without its data.

`postgres -C` alone would accept a missing library or a bad cipher list. The scratch server has few
buffers, so that it takes no memory from the real one; the need for memory is calculated instead.
"""

import os
import pwd
import re
import shutil
import signal
import time
from collections.abc import Collection, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import mkdtemp

from muster_agent.postgresql import processes, programs, selinux
from muster_agent.postgresql.programs import StepError, as_postgres, output
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common.postgresql import settings as postgresql_settings
from muster_common.process import Result

SCRATCH, MEMORY = Path("/var/tmp"), Path("/proc/meminfo")  # noqa: S108 - with mkdtemp
_SURPLUS_PAGES = Path("/proc/sys/vm/nr_overcommit_hugepages")
_PREFIX = "muster-postgresql-trial-"
_TIMEOUT = 60  # seconds for each program
# The server still validates the values that these replace.
_ISOLATED = ("listen_addresses=", "external_pid_file=", "port=5432", "fsync=off")
_TITLE = "cluster_name=muster-trial"  # tells its processes from the real server's
_LOGGED = ("logging_collector=off", "log_destination=stderr", "log_min_messages=warning")
_SMALL = ("shared_buffers=16MB", "huge_pages=off")
_PROBLEM = re.compile(r"\b(LOG|ERROR|FATAL|HINT|DETAIL):  (?:[0-9A-Z]{5}: )?(.*)")
_SUMMARY = re.compile(r'configuration file ".*" contains errors|database system is shut down')


class RefusedError(Exception):
    """The server cannot run with these settings; `names` are the ones to blame."""

    def __init__(self, names: Collection[str], why: str) -> None:
        super().__init__(f"{', '.join(sorted(names))}: {why}")
        self.names = frozenset(names)


@dataclass(frozen=True)
class Trial:
    """A scratch data directory in `folder`, configured with `settings`."""

    server: Server
    folder: Path
    settings: Mapping[str, str]
    suspects: Collection[str]

    def value(self, name: str, *overrides: str) -> str:
        """Return a setting's value in its base unit. Raises RefusedError."""
        ran = as_postgres([*self._postgres(*overrides), "-C", name], _TIMEOUT)
        if ran.returncode:
            raise self._refusal(ran)
        return ran.stdout.strip()

    def run(self, extensions: Collection[str] = ()) -> frozenset[str]:
        """Start the server, and return the settings that only a restart changes.

        Raises:
            RefusedError: it does not start, admit a session or create the extensions.
            StepError: the trial proves nothing.
        """
        self._require_memory()
        # If this process is killed, `timeout` still ends the server.
        bounded = ("timeout", "--foreground", "--signal=QUIT", str(3 * _TIMEOUT))
        with ThreadPoolExecutor(1) as pool:
            ended = pool.submit(as_postgres, [*bounded, *self._postgres(*_SMALL)])
            try:
                while self._lock_file()[7:8] != ["ready"]:
                    if ended.done():
                        raise self._refusal(ended.result())
                    time.sleep(0.05)
                return self._use(extensions)
            finally:
                processes.send(map(int, self._lock_file()[:1]), signal.SIGQUIT)

    def _use(self, extensions: Collection[str]) -> frozenset[str]:
        psql = (self.server.program("psql"), "-XqAt", f"--host={self.folder}/data", "--port=5432")
        sql = "SELECT lower(name) FROM pg_catalog.pg_settings WHERE context = 'postmaster'"
        timeless = "--dbname=dbname=postgres options='-c statement_timeout=0'"
        ran = as_postgres([*psql, timeless, "-c", sql], _TIMEOUT)
        if ran.returncode:
            raise self._refusal(ran)
        for name in extensions:
            available = f"SELECT FROM pg_available_extensions WHERE name = '{name}'"
            count = f"SELECT count(*) FROM ({available}) AS found"  # noqa: S608 - a valid name
            if output(as_postgres([*psql, timeless, "-c", count], _TIMEOUT)).strip() == "0":
                raise RefusedError([name], "this extension is not installed")
        return frozenset(ran.stdout.split())

    def _require_memory(self) -> None:
        kib = re.findall(r"(\w+): +(\d+)", MEMORY.read_text("ascii"))
        memory = {name: int(number) for name, number in kib}
        needed, total = self._shared_memory(), memory["MemTotal"] >> 10
        sizing = {"shared_buffers", "wal_buffers", *configuration.LIMITS} & self.settings.keys()
        if needed > total:
            why = f"the server needs {needed} MB of shared memory, and this node has {total} MB"
            raise RefusedError(sizing & set(self.suspects) or sizing or self.suspects, why)
        if self.value("huge_pages") == "on" and "huge_page_size" not in self.settings:
            surplus = int(_SURPLUS_PAGES.read_bytes()) if _SURPLUS_PAGES.exists() else 0
            pages = memory.get("HugePages_Total", 0) + surplus
            if needed > (reserved := pages * memory.get("Hugepagesize", 0) >> 10):
                why = f"the server needs {needed} MB, and vm.nr_hugepages reserves {reserved} MB"
                raise RefusedError(["huge_pages"], why)
        if self._shared_memory(*_SMALL) > memory["MemAvailable"] >> 11:
            raise StepError("too little memory is free for a scratch server")

    def _shared_memory(self, *overrides: str) -> int:
        """Return the need in MB. Before PostgreSQL 15, only the buffers are known."""
        buffers = int(self.value("shared_buffers", *overrides)) >> 7
        with suppress(RefusedError):  # the start reports a missing library
            return int(self.value("shared_memory_size", *overrides))
        return buffers

    def _postgres(self, *overrides: str) -> tuple[str | Path, ...]:
        data = self.folder / "data"
        given = (f"config_file={self.folder}/postgresql.conf", f"unix_socket_directories={data}")
        options = (f"--{each}" for each in (*given, *_ISOLATED, _TITLE, *_LOGGED, *overrides))
        return (self.server.program("postgres"), "-D", data, *options)

    def _lock_file(self) -> list[str]:
        with suppress(FileNotFoundError):
            text = (self.folder / "data/postmaster.pid").read_text("utf-8")
            return [*map(str.strip, text.splitlines())]
        return []

    def _refusal(self, ran: Result) -> Exception:
        lines = [
            re.sub(rf' in file "{re.escape(str(self.folder))}[^"]*" line \d+', "", text)
            for _, text in _PROBLEM.findall(ran.stderr)
            if not (_SUMMARY.match(text) or text.startswith(("starting ", "listening ")))
        ]
        why = "; ".join(dict.fromkeys(lines))
        if not why or "No space left" in why:
            return StepError(f"the scratch server failed: {why or ran.stderr or ran.returncode}")
        return RefusedError(blamed(self.settings, self.suspects, why), why)


def blamed(settings: Mapping[str, str], suspects: Collection[str], why: str) -> Collection[str]:
    """Return the settings that an error names, or whose value it quotes; else all suspects."""
    quoted = {Path(each).name for each in re.findall(r'"([^"]+)"', why)}
    named = [name for name in settings if re.search(rf"(?i)(?<![\w.]){re.escape(name)}\b", why)]
    by_value = [
        name
        for name, value in settings.items()
        if any(Path(item.strip(' "')).name in quoted for item in value.split(","))
    ]
    by_word = [
        name for name in suspects if any(len(w) > 5 and w[:-1] in why for w in name.split("_"))
    ]
    return (
        named or [name for name in by_value if name in suspects] or by_value or by_word or suspects
    )


@contextmanager
def prepared(
    server: Server, settings: Mapping[str, str], former: Mapping[str, str]
) -> Iterator[Trial]:
    """Yield a trial of `settings`; an unclear failure is blamed on what differs from `former`.

    Raises:
        RefusedError: no standby could work with them.
        StepError, OSError: there is no scratch server.
    """
    for name, value in settings.items():
        for why in postgresql_settings.mistakes({name: value}):
            raise RefusedError([name], why)
    _remove_leftovers()
    folder = Path(mkdtemp(prefix=_PREFIX, dir=SCRATCH))
    try:
        folder.chmod(0o755)
        selinux.label_scratch(folder)
        (folder / "data").mkdir(0o700)
        os.chown(folder / "data", *pwd.getpwnam(programs.USER)[2:4])
        options = ("--no-sync", "--auth=peer", "--encoding=UTF8", "--locale=C")
        output(as_postgres([server.program("initdb"), *options, folder / "data"], _TIMEOUT))
        (folder / "postgresql.conf").write_text(_configuration(server, folder, settings), "utf-8")
        (folder / "postgresql.conf").chmod(0o644)
        suspects = postgresql_settings.changed(former, settings) or [*settings]
        yield Trial(server, folder, settings, suspects)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _configuration(server: Server, folder: Path, settings: Mapping[str, str]) -> str:
    files = {  # a relative path begins at the real data directory
        name: str(server.data / value)
        for name, value in settings.items()
        if value and re.fullmatch(r"ssl_\w+_(file|dir)", name)
    }
    tls = configuration.tls(server) if (server.run / "tls.key").exists() else {}
    first = {"include": f"{folder}/data/postgresql.conf"}
    return configuration.lines(first | configuration.DEFAULTS | dict(settings) | files | tls)


def _remove_leftovers() -> None:
    """Remove the directories of trials that were killed."""
    for each in SCRATCH.glob(f"{_PREFIX}*"):
        with suppress(OSError):
            status = each.lstat()
            if status.st_uid == os.getuid() and status.st_mtime < time.time() - 10 * _TIMEOUT:
                shutil.rmtree(each)
