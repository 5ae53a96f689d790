"""`muster token rotate`, with Secrets Manager."""

import configparser

import pytest

from kinds.features import FEATURES
from muster_cli import refusal
from muster_demo.cluster import CLUSTER
from muster_lab import enter
from musterd.security.cluster_token import parse_secret, token_name
from observe import ids, until

pytestmark = [pytest.mark.lab, pytest.mark.long]

ROTATE = "muster token rotate"


@pytest.mark.kind(FEATURES)
def test_rotation_needs_an_administrator_and_disturbs_nothing(cluster):
    lab, node = cluster.lab, cluster.holder()
    query = (f"--secret-id=musterd/{CLUSTER}", "--query=SecretString", "--output=text")
    profile = configparser.ConfigParser()
    profile.read(enter.credentials(lab.layout))
    administrator = " ".join(f"{key.upper()}={value}" for key, value in profile["default"].items())

    def secret():
        return lab.aws("secretsmanager", "get-secret-value", *query).stdout

    before = secret()
    refusal(cluster, node, ROTATE)  # the nodes' role may not write the secret
    assert secret() == before

    mark = cluster.mark()
    cluster.run(node, f"{administrator} {ROTATE}")
    [new] = parse_secret(secret()).trust
    assert new.text() not in before
    wanted = [[token_name(new)]] * 3
    for each in ids(cluster.nodes):
        until(lab, each, lambda now: [one["tokens"] for one in now["nodes"]] == wanted, 60)
    assert cluster.disturbances(mark) == []
