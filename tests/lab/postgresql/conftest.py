"""The database of the shared cluster, and a client that commits to it."""

import pytest

from postgresql import Database


@pytest.fixture
def db(cluster):
    return Database.of(cluster)


@pytest.fixture
def commits(db):
    with db.client() as client:
        yield client
