"""Fixtures for the tests of the PostgreSQL agent, with and without real servers."""

import os
import pwd
import sys

import pytest

from muster_agent.postgresql import processes, programs, server
from muster_agent.postgresql.archive import ownership, succession
from muster_agent.postgresql.directory import storage
from muster_common.postgresql.options import Options
from played_database import PlayedDatabase


@pytest.fixture(autouse=True)
def own_scopes(monkeypatch):
    """A stop ends every process in the resource's scopes, so no lab's server may match."""
    monkeypatch.setattr(processes, "_unit_prefix", lambda name: f"test-{os.getpid()}-{name}-")


@pytest.fixture(autouse=True)
def no_cluster(monkeypatch):
    """The host's own corosync.conf and instance metadata must not count."""

    def refuse():
        raise OSError("this is no instance")

    monkeypatch.setattr(ownership, "COROSYNC_CONF", os.devnull)
    monkeypatch.setattr(succession, "Metadata", refuse)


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
        for name in ("global/pg_control", "base/5/1259", *files):
            (data / name).parent.mkdir(parents=True, exist_ok=True)
            (data / name).write_bytes(system_id.to_bytes(8, sys.byteorder))
        (data / "PG_VERSION").write_text("15\n")

    return write


@pytest.fixture
def db(node, tmp_path, monkeypatch):
    """Return node a as a primary with an archive. No real server runs."""
    return PlayedDatabase(node, tmp_path, monkeypatch)
