"""Whether a standby can copy a restored database. Until one has, nothing commits."""

import re
import shlex
from collections.abc import Mapping
from pathlib import Path

from muster_agent.postgresql.directory.replaced import format_size
from muster_agent.postgresql.pacemaker import REPLICA
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore.copies import measure_reserve
from muster_agent.postgresql.restore.examination import Findings
from muster_agent.postgresql.server import Server
from muster_common.messages.stores import postgresql as messages

HEADROOM = 1.1  # a standby asks for as much
# SQL has no function for free space, and a standby can return only a program's exit status.
_TEST = "free=$(stat -f -c '%a * %S' -- {}) || exit 1; test $(($free)) -ge {} || exit 28"
_SIZE = "SELECT sum(pg_tablespace_size(oid)), count(*) > 2 FROM pg_tablespace"
_UNABLE = {messages.UNMOUNTED.code, messages.VERSION_MISSING.code, messages.PORT_TAKEN.code}


class NoStandbyError(StepError):
    """No standby could copy the restored database."""


def has_room(server: Server, node: str, sizes: Mapping[Path, float]) -> bool | None:
    """Ask a member's server if these folders have so many free bytes; None if it cannot tell."""
    tests = (
        _TEST.format("." if path == server.directory else shlex.quote(str(path)), int(size))
        for path, size in sizes.items()
    )
    program = "; ".join(tests).replace("'", "''")
    try:
        server.query(f"COPY (SELECT WHERE false) TO PROGRAM '{program}'", node)
    except StepError as failed:
        return False if re.search(r"DETAIL:.*\b28\b", str(failed)) else None
    return True


def examine_standbys(server: Server, sizes: Mapping[Path, float], findings: Findings) -> None:
    """Note which standbys can copy a database of these sizes, beside the data that they keep."""
    pacemaker, view = server.pacemaker, server.pacemaker.read()
    needed = {path: size * HEADROOM for path, size in sizes.items()}
    names = [name for name in view.online if name != server.node]
    answers = server.runtime.map(lambda name: has_room(server, name, needed), names)
    able, obstacles = [], []
    for name, answer in zip(names, answers, strict=True):
        report = pacemaker.attribute(view, name, REPLICA) or ""
        if answer:
            able.append(f"{name} has room for its copy")
        elif answer is not None:
            obstacles.append(f"{name} has no room for {format_size(sum(needed.values()))}")
        elif (report and _UNABLE.isdisjoint(report.split(";"))) or has_room(server, name, {}):
            able.append(f"the room on {name} is unknown")
        else:
            obstacles.append(f"{name} does not run the database")
    if able or server.options.min_copies == 1:
        findings.checks += [*able, *obstacles]
    else:
        why = ", and ".join(obstacles) or "none is online"
        findings.defects.append(f"nothing would commit, because no standby can copy it: {why}")


def fits_undo(server: Server, primary: str | None, restored: float) -> bool | None:
    """Return True if a restored copy and another one of the present data fit; None if unknown."""
    if primary is None:
        return None
    try:
        [[present, has_tablespaces]] = server.query(_SIZE, primary, 60)
    except (StepError, ValueError):
        return None
    both, online = restored + int(present), server.pacemaker.read().online
    fits = has_room(server, primary, {server.directory: both + measure_reserve(server)})
    if fits and server.options.min_copies > 1:
        needed = {server.directory: both * HEADROOM}
        answers = {has_room(server, name, needed) for name in online if name != primary}
        fits = any(answers) or (False if answers == {False} else None)
    return None if has_tablespaces == "t" else fits  # those may be on other volumes
