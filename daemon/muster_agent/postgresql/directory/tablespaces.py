"""Tablespaces: the parts of a database that lie outside its directory.

A location is a path that the database names, so only user postgres writes or deletes there.
"""

from collections.abc import Mapping
from pathlib import Path

from muster_agent.postgresql.programs import as_postgres, output
from muster_agent.postgresql.server import Server

Locations = Mapping[str, Path]  # by OID
_WORKSPACE = "muster-staging"
# Not from the catalog: the commit of a new one may be waiting for this standby.
_LOCATIONS = """SELECT name, pg_tablespace_location(name::oid)
FROM pg_ls_dir('pg_tblspc', true, false) name WHERE name ~ '^[0-9]+$'"""


def of_member(server: Server, host: str) -> Locations:
    """Return the tablespaces of a member's server. Raises StepError."""
    rows = server.query(_LOCATIONS, host)
    return {row[0]: Path("\t".join(row[1:])) for row in rows if row[-1].startswith("/")}


def of_directory(data: Path) -> Locations:
    """Return the tablespaces that a data directory links to."""
    return {each.name: each.readlink() for each in data.glob("pg_tblspc/*") if each.is_symlink()}


def contents(data: Path, location: Path) -> list[Path]:
    """Return what belongs to a database in a location; other major versions may share it."""
    version = int((data / "PG_VERSION").read_bytes())
    return [*location.glob(f"PG_{version}_*")]


def workspace(server: Server, oid: str, location: Path) -> Path:
    """Return where a new copy of a tablespace is built: on the volume where it will stay."""
    if location.is_relative_to(server.data):
        return server.directory / "staging-tablespaces" / oid
    return location / _WORKSPACE


def move(paths: list[Path], target: Path) -> None:
    """Move files into a directory, which is created. Raises StepError."""
    run("mkdir", "--parents", "--mode=700", "--", target)
    if paths:
        run("mv", f"--target-directory={target}", "--", *paths)
        run("sync", "--", target, *{each.parent for each in paths})


def link(data: Path, oid: str, location: Path) -> None:
    """Point a data directory at a location. Raises StepError."""
    run("mkdir", "--parents", data / "pg_tblspc")
    run("ln", "-sfn", "--", location, data / "pg_tblspc" / oid)
    run("sync", data / "pg_tblspc")


def run(*argv: str | Path) -> None:
    """Run a program as user postgres. Raises StepError."""
    output(as_postgres(argv))
