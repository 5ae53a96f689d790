"""On a remote node, root trusts nothing from musterd, and keeps its keys to itself."""

import json
from base64 import b64decode
from pathlib import Path

import pytest

from kinds.remote import REMOTE, members_of, remote_of
from muster_common.messages.cluster.files import NODE_IS_REMOTE
from muster_common.messages.cluster.remote_nodes import REMOTE_IN_USE
from muster_demo.cluster import CLUSTER
from observe import (
    configuration,
    digests,
    said,
    status,
)
from spec_changes import FILE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(REMOTE)]

KEY = "/etc/pacemaker/authkey"
USERS, HOSTS = "/var/lib/pcsd/pcs_users.conf", "/var/lib/pcsd/known-hosts"
SCRIPT = (Path(__file__).parents[1] / "support/captured_musterd.py").read_text(encoding="utf-8")


def accepted(cluster):
    """Return the tokens that the remote node's pcsd accepts."""
    entries = json.loads(cluster.run(remote_of(cluster), f"cat {USERS}"))
    return [b64decode(entry["token"]) for entry in entries]


def await_roots_token(cluster):
    """Wait until the remote node accepts only root's token, and every member presents it."""
    name = remote_of(cluster).hostname

    def presents_it(member):
        known = json.loads(cluster.run(member, f"cat {HOSTS}"))["known_hosts"]
        token = b64decode(known.get(name, {}).get("token", ""))
        return token.startswith(b"muster-remotes-") and accepted(cluster) == [token]

    cluster.until(lambda: all(map(presents_it, members_of(cluster))), "root's token is used", 200)
    for member in members_of(cluster):
        cluster.run(member, f"pcs status pcsd {name}")


def assert_refused(cluster, verb):
    lab, node = cluster.lab, remote_of(cluster).instance_id
    found = status(lab, cluster.nodes[0].instance_id)
    members = [{k: one[k] for k in ("instance_id", "name", "address")} for one in found["nodes"]]
    uuid = "cd" * 16 if verb == "lay" else found["cluster"]["uuid"]
    params = {"identity": {"name": CLUSTER, "uuid": uuid, "members": members, "token_ms": 3000}}
    params |= {"pcsd_token": "x" * 128} if verb == "offer" else {}
    params |= {"corosync_key": "1a" * 256, "pacemaker_key": "2b" * 256} if verb == "lay" else {}

    def state():
        units = said(lab, node, "systemctl", "is-active", "pacemaker_remote")
        files = said(lab, node, "ls", "/etc/corosync", "/var/lib/pacemaker/cib")
        return digests(lab, node, KEY, USERS), units, files, configuration(lab, node)

    before = state()
    cursor = said(lab, node, "journalctl", "--lines=0", "--show-cursor").partition("cursor: ")[2]
    command = ("runuser", "-u", "musterd", "--", "python3", "-c", SCRIPT)
    request = json.dumps({"verb": verb, "params": params})
    answer = json.loads(lab.run(node, *command, stdin=request).stdout)
    expected = REMOTE_IN_USE if verb == "withdraw" else NODE_IS_REMOTE
    assert (answer["refused"], answer["code"]) == (True, expected.code)
    assert state() == before
    said(lab, node, "journalctl", "--sync")
    journal = said(lab, node, "journalctl", "--unit=muster-helper@*", f"--after-cursor={cursor}")
    assert journal.count(answer["what"]) == 1


def test_musterd_neither_knows_the_token_nor_changes_the_remote_node(cluster):
    await_roots_token(cluster)
    journal = cluster.run(remote_of(cluster), "journalctl --unit='muster-helper@*'")
    assert "refuses" not in journal  # an honest musterd asks for nothing that is refused
    for verb in ("offer", "lay", "withdraw"):
        assert_refused(cluster, verb)


def test_pushed_spec_reaches_the_remote_node(cluster):
    cluster.run(cluster.nodes[0], f"echo '# pushed' >> {FILE}; muster spec push")
    assert cluster.everywhere(f"tail -n1 {FILE}") == ["# pushed"] * 3
