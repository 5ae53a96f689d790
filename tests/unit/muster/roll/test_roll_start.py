"""`muster image roll` begins only if the cluster is well, and every instance can be replaced."""

from argparse import Namespace
from itertools import count
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from muster.errors import ClientError
from muster.image import roll

OPTIONS = Namespace(
    region="", cluster="web", image="new", dry_run=False, no_check=False, accept_data_loss=False
)
MEMBER = {"phase": "formed", "online": True, "state": "online"}
TROUBLES = {
    "error": lambda x: x.status.update(findings=[{"severity": "error", "what": "files stay"}]),
    "standby": lambda x: x.status["nodes"][1].update(standby=True),
    "restore": lambda x: x.status.update(activities=[{"kind": "restore", "node": "b"}]),
    "uncopyable": lambda x: x.uncopyable.add("b"),
    "invalid": lambda x: setattr(x.check, "side_effect", ClientError("invalid user data")),
}


class LaunchedError(Exception):
    """Ends the roll at its first launch."""


@pytest.fixture
def cluster(monkeypatch):
    """With its remote node, the first member leaves before a successor exists."""
    status = {"phase": "formed", "nodes": [MEMBER | {"instance_id": x, "name": x} for x in "abc"]}
    status["nodes"][2]["role"] = "remote"
    cluster = SimpleNamespace(status=status, uncopyable=set(), check=Mock())
    instances = [{"InstanceId": x, "ImageId": "old", "State": {"Name": "running"}} for x in "abc"]

    def run(_instances, script):
        status["nodes"] = [x for x in status["nodes"] if script != f"muster leave {x['name']}"]

    def successor(_aws, old):
        error = ClientError("uncopyable") if old["InstanceId"] in cluster.uncopyable else None
        return Mock(request=Mock(side_effect=error))

    aws = Mock(call=lambda *_, **__: {"UserData": {"Value": "eA=="}})
    monkeypatch.setattr(roll, "Aws", lambda *_, **__: aws)
    monkeypatch.setattr(roll, "Nodes", lambda *_: Mock(run=run, status=lambda *_: status))
    monkeypatch.setattr(roll, "Successor", successor)
    monkeypatch.setattr(roll, "time", SimpleNamespace(monotonic=count(step=400).__next__))
    monkeypatch.setattr(roll.checking, "require_valid_user_data", cluster.check)
    monkeypatch.setattr(roll.launch, "members", lambda *_: instances)
    monkeypatch.setattr(roll.launch, "run_once", Mock(side_effect=LaunchedError))
    return cluster


def list_nodes_after(error, cluster, context):
    with pytest.raises(error):
        roll.run(OPTIONS, context, lambda _: None)
    return [each["name"] for each in cluster.status["nodes"]]


def test_first_member_leaves_a_healthy_cluster(cluster, context):
    assert list_nodes_after(LaunchedError, cluster, context) == ["b", "c"]


@pytest.mark.parametrize("trouble", TROUBLES)
def test_no_member_leaves(cluster, context, trouble):
    TROUBLES[trouble](cluster)
    assert list_nodes_after(ClientError, cluster, context) == ["a", "b", "c"]
