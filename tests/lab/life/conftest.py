"""A pair that serves a site, founded under the enforced policy; it grows to three members."""

from collections.abc import Iterator

import pytest

from clusters import Cluster
from observe import status
from vault import Vault, founded

SITE = '[[resource]]\nid = "site"\nagent = "systemd:nginx"\ngroup = "networking-group"\n'


@pytest.fixture(scope="package")
def vault() -> Iterator[Vault]:
    with founded("cycle", SITE) as made:
        yield made


@pytest.fixture(scope="package")
def web(vault: Vault) -> Cluster:
    """The same cluster with its current members, the oldest first."""
    uuid = status(vault.lab, vault.nodes[0])["cluster"]["uuid"]
    return Cluster(vault.lab, [vault.lab.node(node) for node in vault.nodes], uuid)
