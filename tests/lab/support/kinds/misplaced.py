"""Debian's MariaDB from `muster init`, whose `data` names a directory that it does not use."""

from dataclasses import replace

import mariadb
from clusters import MODPROBE, Cluster, Kind
from data_findings import NOT_ON_STORE
from initial_specs import initial_spec

RESOURCE, WRONG_DIRECTORY = "mariadb", "/var/lib/mariadb"


def spec():
    """Return the spec, whose address is `muster_demo.cluster.PRIVATE`."""
    options = ("--port=3306", f"--data={mariadb.DIRECTORY}", "--alarm-email=none")
    return initial_spec(RESOURCE, *options).replace(mariadb.DIRECTORY, WRONG_DIRECTORY)


def _launch(lab):
    """Founders refuse that spec, so only a running cluster can have it."""
    accepted = f'{spec()}local_directories = ["{mariadb.DIRECTORY}"]\n'
    nodes = lab.launch(MISPLACED.size, **replace(MISPLACED, spec=accepted).options)
    lab.wait_boot()
    cluster = Cluster(lab, nodes, kind=MISPLACED)
    cluster.ready()
    cluster.configure(spec())


MISPLACED = Kind(
    "misplaced",
    packages=mariadb.PACKAGES,
    files=mariadb.FILES | MODPROBE,
    address=None,
    launch=_launch,
    errors=frozenset({NOT_ON_STORE}),
)
