"""`muster token rotate`, with Secrets Manager and with a token file."""

import configparser
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from clusters import Kind
from kinds import remote
from kinds.features import FEATURES
from muster.rotation import steps, tokens
from muster_cli import refusal
from muster_demo.cluster import CLUSTER
from muster_lab import enter
from musterd.security.cluster_token import parse_secret, token_name
from observe import ids, until

pytestmark = [pytest.mark.lab, pytest.mark.long]

FILE, OLD = "/etc/muster/token", tokens.written(bytes(range(32)))
INSTALL = f"install -m 0640 -g musterd /dev/stdin {FILE}"
ROTATE = "muster token rotate"


def launch(lab):
    for count in (2, 1):  # the members, and then the remote node
        for node in ids(lab.launch(count, **TOKEN_FILE.options)):
            lab.wait_boot(node)
            lab.run(node, *INSTALL.split(), stdin=OLD)


TOKEN_FILE = Kind("token-file", remote.spec('[secret]\nsource = "file"'), size=2, launch=launch)


@pytest.mark.kind(FEATURES)
def test_rotation_needs_an_administrator_and_every_member_and_disturbs_nothing(cluster):
    lab, node = cluster.lab, cluster.holder()
    other = cluster.others(node, cluster.dc())[0]
    query = (f"--secret-id=musterd/{CLUSTER}", "--query=SecretString", "--output=text")
    profile = configparser.ConfigParser()
    profile.read(enter.credentials(lab.layout))
    administrator = " ".join(f"{key.upper()}={value}" for key, value in profile["default"].items())

    def secret():
        return lab.aws("secretsmanager", "get-secret-value", *query).stdout

    before = secret()
    refusal(cluster, node, ROTATE)  # the nodes' role may not write the secret
    cluster.run(other, "pcs cluster stop")
    for each in (other, node):  # one has no Pacemaker, and the other misses a member
        refusal(cluster, each, f"{administrator} {ROTATE}")
    assert secret() == before
    cluster.run(other, "pcs cluster start")
    cluster.healthy()

    mark = cluster.mark()
    cluster.run(node, f"{administrator} {ROTATE}")
    [new] = parse_secret(secret()).trust
    assert new.text() not in before
    wanted = [[token_name(new)]] * 3
    for each in ids(cluster.nodes):
        until(lab, each, lambda now: [one["tokens"] for one in now["nodes"]] == wanted, 60)
    assert cluster.disturbances(mark) == []


@pytest.mark.soak
@pytest.mark.kind(TOKEN_FILE)
def test_members_wait_for_a_remote_node_and_all_end_with_one_new_token(cluster):
    *members, last = cluster.nodes

    def stored(node):
        return tokens.parse(cluster.run(node, f"cat {FILE}"))

    def rotate(node):
        return cluster.lab.run(node.instance_id, *ROTATE.split(), timeout=400).stdout

    with ThreadPoolExecutor() as pool:
        running = [pool.submit(rotate, node) for node in members]
        cluster.until(lambda: all(len(stored(n).trust) == 2 for n in members), "the first step")
        assert not wait(running, timeout=15).done  # several of their polls
        assert [stored(node).issue for node in members] == [OLD, OLD]
        cluster.run(last, INSTALL, stored(members[0]).text)
        assert steps.DROP in rotate(last)
        assert all(steps.DROP in each.result() for each in running)
    [new] = set(map(stored, cluster.nodes))
    assert OLD not in new.trust
    cluster.healthy()
