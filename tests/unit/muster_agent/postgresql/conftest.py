"""A node's files in a temporary directory."""

from postgresql_fixtures import database as database
from postgresql_fixtures import db as db
from postgresql_fixtures import no_cluster as no_cluster
from postgresql_fixtures import node as node
from postgresql_fixtures import own_scopes as own_scopes
