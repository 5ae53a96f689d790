"""Inspects, creates and replaces the data directory. Data in place is moved aside.

New data is built in a staging directory and renamed, so an interruption leaves the old or the new.
"""

import os
import pwd
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from muster_agent.postgresql import programs, selinux
from muster_agent.postgresql.directory import replaced, tablespaces
from muster_agent.postgresql.directory.tablespaces import Locations
from muster_agent.postgresql.programs import StepError, as_postgres, log, output
from muster_agent.postgresql.replication import wal_records
from muster_agent.postgresql.rules import NO_DATA, OTHER_DATA, Record
from muster_agent.postgresql.server import Server, system_id
from muster_common import atomic_files
from muster_common.postgresql.options import DATA_ROOT

ROOT = Path("/")
REWINDING = "rewinding"  # in place of a generation: the data is unusable
DAMAGE_ACCEPTED = "muster-damage-accepted-"  # a file in restored data; the generation follows
_DIVERGED = "diverged"  # a file in the resource's directory
_DISTRIBUTION = ("var/lib/postgresql/*/*", "var/lib/pgsql/data", "var/lib/pgsql/*/data")
_FIRST_USER_OID = 16_384
_VOLUMES = (DATA_ROOT, "/mnt", "/srv")  # where root creates the location of a tablespace


class LocationError(StepError):
    """The location of a tablespace cannot be used."""


def unmounted(server: Server) -> str:
    """Return a mount point of /etc/fstab that should hold the data and is not mounted, or ""."""
    return _unmounted(server.data)


def _unmounted(path: Path) -> str:
    with suppress(FileNotFoundError):
        for words in map(
            str.split, (ROOT / "etc/fstab").read_text("utf-8", "replace").splitlines()
        ):
            if len(words) > 1 and not words[0].startswith("#") and words[1].startswith("/"):
                holds_data = path.resolve().is_relative_to(words[1])
                if holds_data and not os.path.ismount(words[1]):
                    return words[1]
    return ""


def own_system_id(server: Server) -> str | None:
    """Return the system identifier; None without data, "unreadable" for anything else."""
    if not server.data.exists() or not any(server.data.iterdir()):
        return None
    try:
        return system_id(server.data)
    except OSError:
        return "unreadable"


def describe_unknown_version(data: Path) -> str:
    """Return why no restore could read the WAL of a data directory's major version, or ""."""
    version = (data / "PG_VERSION").read_text("ascii", "replace").strip()
    return wal_records.describe_unreadable(version)


def has_lost_control_file(server: Server) -> bool:
    """Return True if the agent has run the data in place, but pg_control is missing or corrupt."""
    if not last_generation(server) or own_system_id(server) is None:
        return False
    shown = as_postgres([server.program("pg_controldata"), server.data], 30)
    if "CRC checksum does not match" in shown.stdout + shown.stderr:
        return True
    return not (server.data / "global/pg_control").exists() or system_id(server.data) == "0"


def holding(server: Server) -> str | None:
    """Return what this node holds, for `rules.origin`."""
    if unmounted(server):
        return None
    is_used = any(not _is_pristine(each) for each in _distribution_databases(server))
    return own_system_id(server) or (OTHER_DATA if is_used else NO_DATA)


def generation(server: Server) -> str:
    """Return the generation of the record that the data was last known to belong to."""
    with suppress(FileNotFoundError):
        return (server.directory / "generation").read_text("ascii", "replace")
    return ""


def set_generation(server: Server, value: str) -> None:
    """Store the generation durably. That ends a mark of divergence."""
    _write_generation(server, value)
    if (mark := server.directory / _DIVERGED).exists():
        mark.unlink()
        atomic_files.sync_folder(server.directory)


def _write_generation(server: Server, value: str) -> None:
    if generation(server) != value:
        atomic_files.replace(server.directory / "generation", value.encode(), 0o644)


def mark_diverged(server: Server) -> None:
    """Mark intact data that cannot follow the primary. Only a forced promotion starts it."""
    atomic_files.replace(server.directory / _DIVERGED, b"", 0o644)  # it needs no free block
    _write_generation(server, last_generation(server))


def is_diverged(server: Server) -> bool:
    """Return True if the data has that mark."""
    return (server.directory / _DIVERGED).exists()


def invalidate(server: Server) -> None:
    """Mark the data as unusable, before a change that must not be interrupted."""
    if (own := generation(server)) != REWINDING:
        atomic_files.replace(server.directory / "last-generation", own.encode(), 0o644)
        set_generation(server, REWINDING)


def last_generation(server: Server) -> str:
    """Return the generation of the data, even if that is unusable now; "" if it is unknown."""
    if (own := generation(server)) != REWINDING:
        return own
    with suppress(FileNotFoundError):
        return (server.directory / "last-generation").read_text("ascii", "replace")
    return ""


def is_usable(server: Server, record: Record) -> bool:
    """Return True if the data may be started, and rewound if need be."""
    if is_diverged(server):
        return False
    own = generation(server)
    if own == record.generation:
        return True
    is_holder = server.node in record.holders and own != REWINDING
    return is_holder and record.generation not in _list_superseded(server)


def mark_superseded(server: Server, former: str) -> None:
    """Remember that a restore has left a generation: a power cut may bring its record back."""
    text = "\n".join(sorted({*_list_superseded(server), former}))
    atomic_files.replace(server.directory / "superseded", text.encode(), 0o644)


def _list_superseded(server: Server) -> list[str]:
    with suppress(FileNotFoundError):
        return (server.directory / "superseded").read_text("ascii", "replace").split()
    return []


def free_port(server: Server) -> None:
    """Stop the empty database that Debian's package starts. Raises StepError for any other."""
    for data in _distribution_databases(server):
        if not _listens(data, server.options.port):
            continue
        if not _is_pristine(data):
            raise StepError(f"the database in {data} has port {server.options.port}")
        version, name = data.parts[-2:]
        log(f"stopping the distribution's empty database in {data}")
        output(
            as_postgres(
                ["tee", ROOT / f"etc/postgresql/{version}/{name}/start.conf"], 30, "manual\n"
            )
        )
        output(programs.run(["pg_ctlcluster", version, name, "stop"], 60))


def prepare_locations(server: Server, locations: Locations) -> None:
    """Create the locations of tablespaces that this node lacks. Raises LocationError."""
    for location in locations.values():
        if location.is_relative_to(server.data) and own_system_id(server) is None:
            continue
        if point := _unmounted(location):
            raise LocationError(f"{location} is on {point}, which is not mounted")
        if not os.path.lexists(location) and _is_for_data(server, location):
            make_directory(location)
        for argv in (("mkdir", "--parents", "--mode=700", location), ("test", "-O", location)):
            if as_postgres(argv, 30).returncode:
                raise LocationError(f"{location} is not a directory of user {programs.USER}")


def stage(
    server: Server, fill: Callable[[Path], object], locations: Locations | None = None
) -> Path:
    """Return a staging directory that `fill` has put a database in, with these tablespaces."""
    staging, locations = server.directory / "staging", locations or {}
    prepare_locations(server, locations)
    clear_staging(server, locations)
    make_directory(staging)
    for oid, location in locations.items():
        if location.is_relative_to(server.data):
            make_directory(tablespaces.workspace(server, oid, location).parent)
    fill(staging)
    return staging


def clear_staging(server: Server, locations: Locations) -> None:
    """Delete what an interrupted copy has left."""
    for each in (server.directory / "staging", server.directory / "staging-tablespaces"):
        if each.exists():
            shutil.rmtree(each)
    for oid, location in locations.items():
        tablespaces.run("rm", "-rf", "--", tablespaces.workspace(server, oid, location))


def set_aside(server: Server) -> Path:
    """Stop the server, and move its data to a path that is returned."""
    server.stop(60)
    own = last_generation(server)
    if tablespaces.of_directory(server.data):  # that takes several renames
        invalidate(server)
    return replaced.set_aside(server, own)


def install(
    server: Server,
    staging: Path,
    record: Record,
    locations: Locations | None = None,
    workspaces: Locations | None = None,
) -> None:
    """Make the staged database the node's. After an interruption, this can be repeated."""
    if own_system_id(server) is not None:
        set_aside(server)
    for oid, location in (locations or {}).items():
        built = workspaces[oid] if workspaces else tablespaces.workspace(server, oid, location)
        files, target = [*built.glob("*")], location
        if location.is_relative_to(server.data):
            target = staging / location.relative_to(server.data)
        elif files and (left := tablespaces.contents(staging, location)):
            _keep_unowned(server, oid, location, left)
        tablespaces.move(files, target)
        tablespaces.link(staging, oid, location)
        tablespaces.run("rm", "-df", "--", built)
    set_generation(server, record.generation)
    staging.rename(server.data)
    atomic_files.sync_folder(server.directory)


def initialize(server: Server, target: Path) -> None:
    """Create an empty database."""
    # Only the collation C is the same with every C library, and nodes may differ in theirs.
    locale = ("--encoding=UTF8", "--locale=C.UTF-8", "--lc-collate=C")
    options = (*locale, "--data-checksums", "--auth=peer")
    with selinux.explained(initdb := server.program("initdb"), target):
        output(as_postgres([initdb, f"--pgdata={target}", *options]))


def keep_last_wal(server: Server) -> Path:
    """Copy the last WAL segments that were written, and return where to."""
    first = server.control()["Latest checkpoint's REDO WAL file"]
    found = sorted(  # recycled segments have old times
        (server.data / "pg_wal").glob("[0-9A-F]" * 24), key=lambda each: each.stat().st_mtime
    )
    last = (each for each in found[-4:] if each.name[8:] >= first[8:] or each is found[-1])
    aside = replaced.create(server)
    output(as_postgres(["cp", f"--target-directory={aside}", *last]))
    return aside


def _keep_unowned(server: Server, oid: str, location: Path, left: list[Path]) -> None:
    """Move a tablespace aside whose data directory is gone, as on a new data volume."""
    for data in _distribution_databases(server):
        if location in tablespaces.of_directory(data).values():
            raise LocationError(f"{location} belongs to the database in {data}")
    aside = replaced.create(server)
    log(f"keeping the former tablespace in {location / aside.name}")
    tablespaces.link(aside, oid, location / aside.name)
    tablespaces.move(left, location / aside.name)


def _is_for_data(server: Server, location: Path) -> bool:
    """Return True if root may give a new directory there to user postgres."""
    roots = (server.directory, *(ROOT / each.lstrip("/") for each in _VOLUMES))
    parents = (each.lstat() for each in location.parents if os.path.lexists(each))
    return (
        location == location.resolve()
        and any(root in location.parents for root in roots)
        and all(each.st_uid == 0 and not each.st_mode & 0o022 for each in parents)
    )


def make_directory(path: Path) -> None:
    """Create a directory of user postgres."""
    parents = [each for each in reversed(path.parents) if not each.exists()]
    for each in parents:
        each.mkdir(exist_ok=True)
        each.chmod(0o755)  # Pacemaker's umask would keep postgres out
    path.mkdir(0o700, exist_ok=True)
    # SELinux labels them as Pacemaker's, where the server may not write. Without it, this fails.
    programs.run(["restorecon", *parents, path], 30)
    os.chown(path, *pwd.getpwnam(programs.USER)[2:4])


def _distribution_databases(server: Server) -> list[Path]:
    found = (each for form in _DISTRIBUTION for each in ROOT.glob(f"{form}/PG_VERSION"))
    return [each.parent for each in found if server.directory not in each.parents]


def _is_pristine(data: Path) -> bool:
    """Return True if nobody has created a database, a table or a tablespace there."""
    files = (*data.glob("base/*"), *data.glob("base/*/*"), *data.glob("pg_tblspc/*"))
    return not any(each.name.isdecimal() and int(each.name) >= _FIRST_USER_OID for each in files)


def _listens(data: Path, port: int) -> bool:
    with suppress(OSError, ValueError):
        pid, _, _, given, *_ = (data / "postmaster.pid").read_text("utf-8").split("\n")
        return given == str(port) and Path(f"/proc/{int(pid)}/cwd").samefile(data)
    return False
