"""Debian's MariaDB from `muster init`, whose `--data` names a directory that it does not use."""

from dataclasses import replace

import mariadb
from clusters import MODPROBE, Kind
from data_findings import NOT_ON_STORE
from initial_specs import initial_spec

RESOURCE, WRONG_DIRECTORY = "mariadb", "/var/lib/mariadb"


def spec(directory=WRONG_DIRECTORY):
    """Return the spec with this `--data`; its address is `muster_demo.cluster.PRIVATE`."""
    return initial_spec(RESOURCE, "--port=3306", f"--data={directory}")


def _launch(lab):
    lab.launch(MISPLACED.size, **replace(MISPLACED, spec=spec()).options)


MISPLACED = Kind(
    "misplaced",
    packages=mariadb.PACKAGES,
    files=mariadb.FILES | MODPROBE,
    address=None,
    launch=_launch,
    errors=frozenset({NOT_ON_STORE}),
)
