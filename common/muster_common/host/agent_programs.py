"""The programs that muster's agents run, including those that only a recovery needs.

tests/unit/muster_agent/test_declared_programs.py compares this with the agents' source.
"""

import os
import re
import stat
from collections.abc import Iterator, Mapping
from enum import Enum, auto
from pathlib import Path
from typing import NamedTuple

_SYSTEM = ("usr/bin", "usr/sbin", "bin", "sbin")
_VERSIONED = ("usr/lib/postgresql/{}/bin", "usr/pgsql-{}/bin")  # Debian's and PGDG's


class Use(Enum):
    """When an agent needs a program."""

    ALWAYS = auto()
    SERVER = auto()  # always, from the directory of PostgreSQL's version
    ARCHIVE = auto()
    SELINUX = auto()
    OPTIONAL = auto()  # the agent works without it, or another check reports it


class Program(NamedTuple):
    """A program, with its package on Debian and on RHEL."""

    name: str
    use: Use
    debian: str
    rhel: str


def _declare(package: str, names: str, use: Use = Use.ALWAYS, rhel: str = "") -> list[Program]:
    return [Program(name, use, package, rhel or package) for name in names.split()]


# The agents share the code that calls Pacemaker.
PACEMAKER = _declare("pacemaker", "crm_node") + _declare(
    "pacemaker-cli-utils",
    "attrd_updater cibadmin crm_attribute crm_diff crm_mon crm_resource crm_simulate"
    " crm_ticket crm_verify crmadmin stonith_admin",
    rhel="pacemaker-cli",
)
_SHELL = _declare("dash", "sh", rhel="bash")
_RESTORECON = _declare("policycoreutils", "restorecon", Use.SELINUX)
_SERVICE = (*PACEMAKER, *_SHELL, *_declare("systemd", "systemctl"), *_declare("coreutils", "sync"))
_SERVER = "initdb pg_checksums pg_controldata pg_ctl pg_rewind postgres"

DECLARED = {
    "ocf:muster:awsaddress": (
        *PACEMAKER,
        *_declare("awscli", "aws", Use.OPTIONAL),  # only on behalf of the distribution's agents
    ),
    "ocf:muster:balancer": (*PACEMAKER, *_declare("nftables", "nft")),
    "ocf:muster:data": (
        *PACEMAKER,
        *_SHELL,
        *_RESTORECON,
        *_declare("coreutils", "cp sync"),
        *_declare("mount", "mount umount", rhel="util-linux"),
        *_declare("systemd", "systemctl"),
        *_declare("util-linux", "blkid"),
    ),
    "ocf:muster:health": _SERVICE,
    "ocf:muster:service": _SERVICE,
    "ocf:muster:postgresql": (
        *_declare("postgresql-VERSION", _SERVER, Use.SERVER, "postgresql-server"),
        *_declare("postgresql-VERSION", "pg_waldump", Use.SERVER, "postgresql-contrib"),
        *_declare("postgresql-client-VERSION", "pg_basebackup", Use.SERVER, "postgresql-server"),
        *_declare("postgresql-client-VERSION", "psql", Use.SERVER, "postgresql"),
        *_declare("postgresql-common", "pg_ctlcluster", Use.OPTIONAL),  # for Debian's own database
        *_declare("pgbackrest", "pgbackrest", Use.ARCHIVE),
        *PACEMAKER,
        *_SHELL,
        *_RESTORECON,
        *_declare("policycoreutils-python-utils", "semanage", Use.OPTIONAL),
        *_declare("coreutils", "cat cp env install ln mkdir mv rm sync tee test timeout touch"),
        *_declare("coreutils", "sha1sum sleep stat wc", Use.ARCHIVE),
        *_declare("corosync", "corosync-quorumtool"),
        *_declare("findutils", "find", Use.ARCHIVE),
        *_declare("grep", "grep"),
        *_declare("openssl", "openssl"),
        *_declare("sed", "sed"),
        *_declare("systemd", "journalctl systemctl systemd-cat systemd-run"),
        *_declare("util-linux", "flock setpriv setsid"),
    ),
    "stonith:fence_muster": (
        *PACEMAKER,
        *_declare("corosync", "corosync-cfgtool"),
        *_declare("systemd", "systemd-run"),
    ),
    "stonith:fence_muster_watchdog": (
        *PACEMAKER,
        *_declare("systemd", "journalctl systemctl"),
        *_declare("kmod", "modprobe", Use.OPTIONAL),  # a node without softdog reports that
    ),
}


def get(name: str) -> Program | None:
    """Return the declaration of a program; None for one of a later release."""
    declared = (each for programs in DECLARED.values() for each in programs)
    return next((each for each in declared if each.name == name), None)


def list_servers(root: Path, version: str = "*") -> list[Path]:
    """Return the directories with PostgreSQL's programs, oldest first. RHEL's own is /usr/bin."""
    found = [x.parent for form in _VERSIONED for x in root.glob(f"{form.format(version)}/pg_ctl")]
    found.sort(key=lambda each: [*map(int, re.findall(r"\d+", str(each)))])
    return found or [root / "usr/bin"]


def list_directories(root: Path) -> list[Path]:
    """Return the directories that change when a package adds or removes such a program."""
    return [root / "usr/bin", root / "usr/sbin", *list_servers(root)]


def find_missing(root: Path, agent: str, options: Mapping[str, str]) -> Iterator[str]:
    """Yield the programs that a node lacks for a resource.

    It checks every installed version of PostgreSQL, because a read of the data's could hang.
    """
    is_needed = {
        Use.ALWAYS: True,
        Use.ARCHIVE: options.get("archive", "") not in {"", "none"},
        Use.SELINUX: os.path.exists(root / "sys/fs/selinux/enforce"),
    }
    for name, use, *_ in DECLARED.get(agent, ()):
        if use is Use.SERVER:
            if not all(_can_run(folder / name) for folder in list_servers(root)):
                yield name
        elif is_needed.get(use) and not any(_can_run(root / each / name) for each in _SYSTEM):
            yield name


def _can_run(file: Path) -> bool:
    """A power cut during an installation can leave an empty file."""
    try:
        found = file.stat()
    except OSError:
        return False
    return stat.S_ISREG(found.st_mode) and found.st_size > 0 and bool(found.st_mode & 0o111)
