"""A member whose clock was wrong when musterd started is accepted once its clock is corrected."""

import pytest

from clusters import Kind
from kinds.web import spec
from musterd.security import cluster_token
from observe import OTHER_TIME, OWN_TIME, TIME_FILE, ids, status

TOKEN = cluster_token.make_token(bytes(range(32))).text()
# AWS refuses requests that are signed with a wrong clock, so the token is in the spec.
INLINE = Kind("inline", spec(size=2, more=f'[secret]\nsource = "inline"\ntoken = "{TOKEN}"'), 2)
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.kind(INLINE)]


@pytest.mark.parametrize(("offset", "why"), [("+3d", "is not yet valid"), ("-40d", "has expired")])
def test_corrected_clock_ends_the_isolation(cluster, offset, why):
    here, there = ids(cluster.nodes)

    def reason():
        nodes = status(cluster.lab, here)["nodes"]
        return next(node["reason"] for node in nodes if node["instance_id"] == there)

    cluster.defer(cluster.run, there, OWN_TIME)
    cluster.lab.run(there, "sh", "-euc", OTHER_TIME, offset)
    cluster.until(lambda: f"certificate {why}" in reason(), "the certificate is refused")
    cluster.run(there, f"echo +0 > {TIME_FILE}")
    cluster.until(lambda: "certificate" not in reason(), "the certificate is accepted")
