"""A node's files in a temporary directory."""

import os
import pwd
import sys

import pytest

import newer_pgbackrest
import postgresql_agents
import postgresql_archive
import postgresql_servers
from muster_agent.postgresql import processes, programs, server
from muster_agent.postgresql.archive import ownership
from muster_agent.postgresql.directory import storage
from muster_common.postgresql.options import Options
from played_database import PlayedDatabase
from postgresql_restores import Operator
from postgresql_versions import NEWER, OLDEST, VARIANTS


def pytest_collection_modifyitems(items):
    """Pair the oldest and the newest server with such a pgBackRest. The model has no versions."""

    def is_paired(item):
        given = item.callspec.params if hasattr(item, "callspec") else {}
        if given.get("servers") == "modelled":
            return given.get("major") is None
        if given.get("major") and "seed" in given:  # one life each; odd seeds have the newer one
            return given["seed"] == (1 if given["major"] in NEWER else 0)
        unpaired = {(OLDEST, "trixie"), *((major, "installed") for major in NEWER)}
        return (given.get("major"), given.get("repository")) not in unpaired

    items[:] = filter(is_paired, items)


@pytest.fixture(autouse=True)
def own_scopes(monkeypatch):
    """A stop ends every process in the resource's scopes, so no lab's server may match."""
    monkeypatch.setattr(processes, "_unit_prefix", lambda name: f"test-{os.getpid()}-{name}-")


@pytest.fixture(autouse=True)
def no_cluster(monkeypatch):
    """The host's own corosync.conf must not count."""
    monkeypatch.setattr(ownership, "COROSYNC_CONF", os.devnull)


@pytest.fixture
def node(tmp_path, monkeypatch):
    """Return the server of node a, on a machine whose root is a temporary directory."""
    monkeypatch.setattr(storage, "ROOT", tmp_path)
    monkeypatch.setattr(server, "RUN_ROOT", tmp_path / "run")
    monkeypatch.setattr(programs, "USER", pwd.getpwuid(os.getuid()).pw_name)
    monkeypatch.setattr(programs.syslog, "syslog", lambda *_: None)
    made = server.Server("db", "a", Options(str(tmp_path / "volume/db")))
    made.run.mkdir(parents=True)
    return made


@pytest.fixture
def database():
    """Return a function that writes the files by which a data directory is recognized."""

    def write(data, system_id, *files):
        for name in ("global/pg_control", "PG_VERSION", "base/5/1259", *files):
            (data / name).parent.mkdir(parents=True, exist_ok=True)
            (data / name).write_bytes(system_id.to_bytes(8, sys.byteorder))

    return write


@pytest.fixture(scope="session", params=VARIANTS)
def major(request):
    """Return the version of the real servers; None for the host's."""
    return request.param


@pytest.fixture
def members(monkeypatch, major):
    """Return real servers."""
    with postgresql_servers.members(monkeypatch, major) as made:
        yield made


@pytest.fixture
def agents(members, monkeypatch):
    """Return the agents of three real servers."""
    with postgresql_agents.agents(members, monkeypatch) as made:
        yield made


@pytest.fixture(params=["installed", pytest.param("trixie", marks=pytest.mark.long)])
def repository(request, agents, monkeypatch):
    """Give the agents an archive with one backup, and return its directory.

    The parameter is the version of pgBackRest.
    """
    if request.param == "trixie":
        newer_pgbackrest.use(monkeypatch)
    return postgresql_archive.add_archive(agents, monkeypatch)


@pytest.fixture
def sandbox(agents, monkeypatch):
    """Let the agents restore copies without systemd."""
    operator = Operator(agents, monkeypatch)
    yield
    operator.stop_copies()


@pytest.fixture
def db(node, tmp_path, monkeypatch):
    """Return node a as a primary with an archive. No real server runs."""
    return PlayedDatabase(node, tmp_path, monkeypatch)
