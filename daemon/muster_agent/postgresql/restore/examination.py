"""Examines the databases and the pages of a restored copy (ADR 85)."""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from muster_agent.postgresql import sessions
from muster_agent.postgresql.archive.catalog import Backup
from muster_agent.postgresql.programs import USER, StepError, output
from muster_agent.postgresql.restore.copies import RestoredCopy
from muster_agent.postgresql.restore.points import Target
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.server import ROLE, Server
from muster_common.process import describe_failure

_TIMEOUT = 600.0  # seconds for a query
# DROP DATABASE first sets the limit -2, and DROP TABLESPACE first removes the link.
_DATABASES = """SELECT encode(convert_to(datname, getdatabaseencoding()), 'hex'), datallowconn,
datconnlimit = -2, session_user, current_setting('event_triggers', true) IS NOT NULL
FROM pg_database ORDER BY oid;
SELECT to_json(spcname) FROM pg_tablespace
WHERE oid >= 16384 AND (pg_stat_file('pg_tblspc/' || oid, true)).size IS NULL"""
_LOST_FILES = """SELECT oid::regclass FROM pg_class, pg_relation_filepath(oid) path
WHERE relpersistence = 'p' AND path IS NOT NULL AND (pg_stat_file(path, true)).size IS NULL
LIMIT 3"""
_BAD_PAGE = re.compile(r'checksum verification failed in file "(.*)", block')


@dataclass
class Findings:
    """What was observed of a copy. The texts are clauses for its owner.

    Attributes:
        backup: the one that was used.
        last_commit: the time of the last replayed commit, if there was one.
        checks: what was established, and what could not be.
        defects: reasons to refuse the copy.
        is_damaged: one of them is in its files, so another backup may do better.
    """

    backup: Backup
    last_commit: float | None = None
    checks: list[str] = field(default_factory=list)
    defects: list[str] = field(default_factory=list)
    is_damaged: bool = False

    def add_damage(self, defect: str) -> None:
        """Note a defect of the copy's files."""
        self.defects.append(defect)
        self.is_damaged = True


class DefectError(StepError):
    """Only an imperfect copy can be had. `alternative` is an earlier target worth trying."""

    def __init__(self, defects: Sequence[str], alternative: Target | None = None) -> None:
        super().__init__("; ".join(defects))
        self.alternative = alternative


class UnreadableError(DefectError):
    """A download has failed. That may pass, so the copy is never accepted without the file."""


def open_databases(server: Server, findings: Findings, progress: Progress) -> None:
    """Connect to each database of a running copy, and look for the files of its relations."""
    progress.begin("opening each database")
    psql, address = server.program("psql"), f"host={server.data} port={server.options.port}"
    logins = [f"{address} user={x} options='{sessions.LOCAL_OPTIONS}'" for x in (USER, ROLE)]
    try:
        rows = sessions.query(psql, logins, _DATABASES, _TIMEOUT, walsender=False)
    except StepError as failed:
        findings.add_damage(f"the databases cannot be listed: {failed}")
        return
    findings.defects += (_describe_drop(f"tablespace {row[0]}") for row in rows if len(row) == 1)
    databases, opened = [row for row in rows if len(row) > 1], 0
    for encoded, is_allowed, is_invalid, user, has_login_triggers in databases:
        progress.advance(partial(float, opened / len(databases)))
        name = bytes.fromhex(encoded)
        title = f'database "{name.decode(errors="replace")}"'
        if is_invalid == "t":
            findings.defects.append(_describe_drop(title))
        elif is_allowed == "t":
            quoted = re.sub(r"['\\]", r"\\\g<0>", os.fsdecode(name))
            options = sessions.LOCAL_OPTIONS + " -c event_triggers=off" * (
                has_login_triggers == "t"
            )
            login = f"--dbname={address} user={user} dbname='{quoted}' options='{options}'"
            try:
                lost = output(sessions.run_client([psql, "-XAtc", _LOST_FILES, login], _TIMEOUT))
            except StepError as failed:
                findings.add_damage(f"{title} does not open: {str(failed).split('FATAL: ')[-1]}")
                continue
            opened += 1
            if lost:
                findings.add_damage(f"{title} lacks the files of {', '.join(lost.splitlines())}")
    findings.checks.append("1 database opens" if opened == 1 else f"{opened} databases open")


def verify_pages(copy: RestoredCopy, findings: Findings, progress: Progress) -> None:
    """Run pg_checksums on a copy that has shut down."""
    server = copy.server
    if server.control().get("Data page checksum version") == "0":
        findings.checks.append("pages not verified, because this database has no checksums")
        return
    if not (program := server.program("pg_checksums")).exists():
        findings.defects.append(f"the pages cannot be verified, because {program} is not installed")
        return
    progress.begin("verifying the checksums of all pages")
    command = [str(program), "--check", f"--pgdata={server.data}"]
    measure = partial(_measure_reads, command, findings.backup.size)
    ran = copy.guard(partial(copy.open_sandbox().run, command), partial(progress.advance, measure))
    if files := _BAD_PAGE.findall(ran.stderr):
        names = sorted({each.removeprefix(f"{server.data}/") for each in files})
        pages = "1 page fails its" if len(files) == 1 else f"{len(files)} pages fail their"
        findings.add_damage(
            f"{pages} checksum, in {', '.join(names[:3])}{', ...' * (len(names) > 3)}"
        )
    elif ran.returncode or not (scanned := re.search(r"Blocks scanned: +(\d+)", ran.stdout)):
        findings.add_damage(
            f"the pages cannot be verified: {describe_failure(ran).splitlines()[0]}"
        )
    else:
        findings.checks.append(f"{int(scanned[1]):,} pages pass their checksums")


def _describe_drop(title: str) -> str:
    return f"{title} is unusable, because its DROP had begun before that time"


def _measure_reads(command: Sequence[str], size: int) -> float | None:
    """Return the share of so many bytes that a running command has read."""
    wanted = os.fsencode("\0".join([*command, ""]))
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (process / "cmdline").read_bytes() == wanted:
                return int((process / "io").read_bytes().split()[1]) / max(size, 1)
    return None
