"""Real PostgreSQL servers and their agents, without nodes."""

from pathlib import Path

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
from postgresql_versions import VARIANTS, is_wanted


def pytest_configure(config):
    """Declare the marker that selects other versions."""
    config.addinivalue_line(
        "markers",
        'versions(*NAMES): also runs with these, such as "13" for PostgreSQL or "trixie" for'
        " pgBackRest; without names, with all",
    )


def pytest_collection_modifyitems(items):
    """Leave out the variants for other versions that nobody has asked for."""
    folder = Path(__file__).parent
    items[:] = (each for each in items if folder not in each.path.parents or is_wanted(each))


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
