"""The database of the shared cluster, and a client that commits to it."""

import pytest

import balancer
from muster_bench.commits import committing
from postgresql import Database


@pytest.fixture
def db(cluster):
    return Database.of(cluster)


@pytest.fixture
def commits(db):
    with db.client() as client:
        yield client


@pytest.fixture
def balanced_commits(db):
    with committing(db.lab, [balancer.find(db.lab).dns_name], db.login()) as client:
        client.wait_for_commits(timeout=120)
        yield client
