"""Real PostgreSQL servers and their agents, without nodes."""

import pytest

import newer_pgbackrest
import postgresql_agents
import postgresql_archive
import postgresql_servers
from agent_node import own_folders as own_folders
from postgresql_fixtures import database as database
from postgresql_fixtures import db as db
from postgresql_fixtures import no_cluster as no_cluster
from postgresql_fixtures import node as node
from postgresql_fixtures import own_scopes as own_scopes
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
