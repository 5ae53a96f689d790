"""On real members: the limits of a compromised daemon, and how to recover from one."""

import json
from collections.abc import Iterator
from functools import partial

import pytest

from grown import Grown, assert_one_cluster, conductor_of, founded
from muster_common.messages.cluster.membership import NOT_ASKED_TO_LEAVE
from observe import Document, ids, said, status, tags, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

SIZE = 3
KEY, TOKENS = "/etc/corosync/authkey", "/var/lib/pcsd/pcs_users.conf"
ASK = """
import json, socket, sys
wire = socket.socket(socket.AF_UNIX)
wire.connect("/run/muster/helper.sock")
wire.sendall(sys.stdin.buffer.read() + b"\\n")
print(wire.makefile().readlines()[-1])
"""


@pytest.fixture(scope="module")
def grown() -> Iterator[Grown]:
    """Three founders, and a fourth member that joined."""
    with founded("daemon") as grown:
        grown.nodes += grown.lab.launch(1, tags=tags("web", SIZE))
        wait_for(grown.lab, "formed", [grown.nodes[-1].instance_id])
        assert_one_cluster(grown)
        yield grown


def ask(grown: Grown, node: str, verb: str, **params: object) -> Document:
    """What the helper answers to user musterd."""
    request = json.dumps({"verb": verb, "params": {"identity": identity(grown), **params}})
    words = ("runuser", "-u", "musterd", "--", "python3", "-c", ASK)
    answer: Document = json.loads(grown.lab.run(node, *words, stdin=request).stdout)
    return answer


def reaches_all(grown: Grown, node: str, _status: Document) -> bool:
    """Whether the node's pcs is let in by every member."""
    return grown.lab.run(node, "pcs", "status", "pcsd", check=False).returncode == 0


def identity(grown: Grown) -> Document:
    """The cluster as it is, so that nothing else is refused."""
    members = [
        {"instance_id": n.instance_id, "name": n.hostname, "address": n.address}
        for n in grown.nodes
    ]
    return {"name": "web", "uuid": grown.uuid, "members": members, "token_ms": 3_000}


def test_pcsd_takes_no_token_of_the_daemon(grown: Grown) -> None:
    joined = grown.nodes[-1].instance_id
    before = said(grown.lab, joined, "cat", TOKENS)
    assert len(json.loads(before)) == 1, "what it was admitted by has ended"
    assert ask(grown, joined, "trust", pcsd_token="e" * 128)["refused"]
    assert ask(grown, joined, "offer", pcsd_token="e" * 128)["refused"]
    assert ask(grown, joined, "trust")["result"] == {"changed": []}
    assert said(grown.lab, joined, "cat", TOKENS) == before


def test_conductors_daemon_cannot_remove_a_running_member(grown: Grown) -> None:
    here = conductor_of(grown)
    victim = next(n for n in grown.nodes if n.instance_id != here)
    digest = status(grown.lab, here)["cluster"]["spec_digest"]
    told = ask(
        grown,
        here,
        "expel",
        leaving=victim.instance_id,
        asked=True,
        tags={"cluster": "web", "size": SIZE},
        spec_digest=digest,
        stays=False,
    )
    assert told["refused"]
    assert told["code"] == NOT_ASKED_TO_LEAVE.code
    assert_one_cluster(grown)


def test_corosync_key_and_pcs_token_are_rotated_while_the_cluster_runs(grown: Grown) -> None:
    """As docs/security-peers.md says, in its order and with its commands."""
    lab, first = grown.lab, grown.nodes[0].instance_id
    key, tokens = said(lab, first, "sha256sum", KEY), said(lab, first, "cat", TOKENS)
    said(lab, first, "pcs", "cluster", "authkey", "corosync")
    exchange = "pcs pcsd deauth && rm /var/lib/pcsd/known-hosts && systemctl restart musterd"
    for node in ids(grown.nodes):
        said(lab, node, "sh", "-c", exchange)
    for node in ids(grown.nodes):
        until(lab, node, partial(reaches_all, grown, node))
    assert_one_cluster(grown)
    assert said(lab, first, "sha256sum", KEY) != key
    assert said(lab, first, "cat", TOKENS) != tokens
