"""Three members and a remote node: root trusts nothing from musterd, and reveals no secret.

If $MUSTER_OLDER names a 0.1.0 package, the nodes join with that one and are upgraded first.
"""

import json
import os
import time
from base64 import b64decode
from dataclasses import dataclass
from pathlib import Path

import pytest

import guides
from muster_common.messages.cluster.files import NODE_IS_REMOTE
from muster_common.messages.cluster.remote_nodes import REMOTE_IN_USE
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from muster_lab.views import Node
from observe import (
    bring,
    configuration,
    digests,
    ids,
    own_lab,
    said,
    spec_as_user_data,
    status,
    tags,
    until,
    wait_for,
)

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

SPEC = """[cluster]
name = "web"
size = 3

[remote]
max = 1
members = 3

[[resource]]
id = "app"
agent = "ocf:pacemaker:Dummy"
options = { fake = "--password CANARY1 password=CANARY2 postgres://r:CANARY3@db" }
"""
SPEC_FILE, KEY = "/etc/muster/muster.toml", "/etc/pacemaker/authkey"
USERS, HOSTS = "/var/lib/pcsd/pcs_users.conf", "/var/lib/pcsd/known-hosts"
SCRIPT = (Path(__file__).parents[1] / "support/captured_musterd.py").read_text(encoding="utf-8")


@dataclass
class Cluster:
    lab: Lab
    members: list[str]
    remote: Node

    @property
    def nodes(self):
        return [*self.members, self.remote.instance_id]

    @property
    def conductor(self):
        return next(one for one in self.members if status(self.lab, one)["self"]["conductor"])

    def tokens(self):
        """What the remote node's pcsd accepts."""
        entries = json.loads(said(self.lab, self.remote.instance_id, "cat", USERS))
        return [b64decode(entry["token"]) for entry in entries]

    def presented(self, member):
        known = json.loads(said(self.lab, member, "cat", HOSTS))["known_hosts"]
        return b64decode(known.get(self.remote.hostname, {}).get("token", ""))

    def until_root_only(self):
        """Wait until the remote node accepts one token, and every member presents it."""
        deadline = time.monotonic() + 400  # a settled member surveys itself seldom
        while True:
            tokens = self.tokens()
            agreed = all([self.presented(member)] == tokens for member in self.members)
            if agreed and tokens[0].startswith(b"muster-remotes-"):
                break
            assert time.monotonic() < deadline, [token[:15] for token in tokens]
            time.sleep(1)
        for member in self.members:
            said(self.lab, member, "pcs", "status", "pcsd", self.remote.hostname)


@pytest.fixture(scope="module")
def cluster():
    older = os.environ.get("MUSTER_OLDER")
    with own_lab("distrust") as lab:
        how = {"tags": tags("web", 3), "user_data": spec_as_user_data(SPEC)}
        how |= {"built": lab.prepare(package=Path(older))} if older else {}
        members = ids(lab.launch(3, **how))
        wait_for(lab, "formed", members)
        [remote] = lab.launch(1, **how)
        it = Cluster(lab, members, remote)
        wait_for(lab, "healthy", it.nodes[::-1])
        if older:
            assert [token[:15] for token in it.tokens()] == [b"muster-offered-"]
            for node in it.nodes[::-1]:
                bring(lab, node, newest_package(CHECKOUT), "/root/newer.deb")
                lab.run(node, "dpkg", "--install", "/root/newer.deb")
                wait_for(lab, "healthy", it.nodes)
        yield it


def test_the_remote_node_has_a_token_that_only_root_knows(cluster):
    cluster.until_root_only()
    journal = said(cluster.lab, cluster.remote.instance_id, "journalctl", "--unit=muster-helper@*")
    assert "refuses" not in journal  # an honest musterd asks for nothing that is refused


@pytest.mark.parametrize("verb", ["offer", "lay", "withdraw"])
def test_a_captured_musterd_changes_nothing_on_the_remote_node(cluster, verb):
    lab, node = cluster.lab, cluster.remote.instance_id
    found = status(lab, cluster.members[0])
    members = [{k: one[k] for k in ("instance_id", "name", "address")} for one in found["nodes"]]
    uuid = "cd" * 16 if verb == "lay" else found["cluster"]["uuid"]
    params = {"identity": {"name": "web", "uuid": uuid, "members": members, "token_ms": 3000}}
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


def test_a_pushed_spec_reaches_the_remote_node(cluster):
    lab, first = cluster.lab, cluster.members[0]
    lab.run(first, "tee", "-a", SPEC_FILE, stdin="# CANARY4\n")
    began = time.monotonic()
    done = lab.run(first, "muster", "spec", "push")
    print(f"spec push: {time.monotonic() - began:.1f} s")
    assert not done.stderr
    assert all(said(lab, node, "cat", SPEC_FILE).endswith("CANARY4") for node in cluster.nodes)
    wait_for(lab, "healthy", cluster.nodes)


def test_no_output_has_a_secret(cluster):
    lab, node = cluster.lab, cluster.conductor
    script = f"""
        muster backup --output /root/before.tar.gz
        pcs resource update app fake='--password CANARY5' passwd='1 CANARY6'
        pcs resource create byhand ocf:pacemaker:Dummy fake=https://u:CANARY7@h/x
        pcs alert create id=told path=/bin/true
        pcs alert recipient add told value=https://u:CANARY8@h/hook
        packed=$(python3 -c 'import base64, zlib
print(base64.b64encode(zlib.compress(open("{SPEC_FILE}", "rb").read())).decode())')
        crm_attribute --node $(uname -n) --name muster-spec \\
            --update "? $(sha256sum < {SPEC_FILE} | cut -c-64) $packed"
        echo $packed"""
    packed = said(lab, node, "sh", "-euc", script).splitlines()[-1]
    shown = {}
    for words in (
        *(f"{verb}{how}" for verb in ("config", "plan", "export") for how in ("", " --json")),
        *("history", "status --json", "events", "adopt --dry-run"),
        "restore --dry-run /root/before.tar.gz",
        "report --output /root/report.tar.gz >&2 && tar -xzOf /root/report.tar.gz",
    ):
        done = lab.run(node, "sh", "-c", f"muster {words}", check=False)
        assert done.stdout, done.stderr
        shown[words] = done.stdout + done.stderr
    lines = [(words, line) for words, text in shown.items() for line in text.splitlines()]
    assert [each for each in lines if "CANARY" in each[1] or packed[:24] in each[1]] == []
    assert "resource.0.options.fake" in shown["export"]
    said(lab, node, "sh", "-c", "crm_attribute --node $(uname -n) --name muster-spec --delete")
    said(lab, node, "pcs", "resource", "update", "app", "passwd=")
    assert lab.run(node, "muster", "apply", "--prune", "app", check=False).returncode == 1
    said(lab, node, "muster", "apply", "--prune", "byhand", "told")
    said(lab, node, "muster", "restore", "/root/before.tar.gz")
    said(lab, node, "muster", "plan")


def test_typed_instance_ids_are_resolved_against_the_cib(cluster):
    lab, first, remote = cluster.lab, cluster.members[0], cluster.remote
    assert f"--node {remote.hostname}" in said(
        lab, first, "muster", "move", "app", remote.instance_id
    )
    for verb in ("standby", "unstandby"):
        told = said(lab, first, "muster", verb, remote.instance_id, "--wait")
        assert f"+ pcs node {verb} {remote.hostname}" in told


def test_after_a_break_in_a_remote_node_joins_with_another_key(cluster):
    """Also: a removed remote node joins again only when root types `muster join` on it."""
    lab, first, remote = cluster.lab, cluster.members[0], cluster.remote.instance_id
    old = said(lab, remote, "sha256sum", KEY), cluster.tokens()
    said(lab, first, "muster", "leave", remote, "--wait")
    deadline = time.monotonic() + 300
    while cluster.tokens():  # `withdraw` ends the token last
        assert time.monotonic() < deadline
        time.sleep(1)
    said(lab, first, "pcs", "cluster", "authkey", "corosync")
    [rotation] = [block for block in guides.blocks("security-peers", "sh") if KEY in block]
    for member in cluster.members:
        said(lab, member, "sh", "-euc", rotation.removeprefix("sudo "))
    said(lab, remote, "muster", "join")
    until(lab, remote, lambda now: now["phase"] == "formed")
    wait_for(lab, "healthy", cluster.nodes)
    cluster.until_root_only()
    [key] = {said(lab, node, "sha256sum", KEY) for node in cluster.nodes}
    assert key != old[0]
    assert cluster.tokens() != old[1]
