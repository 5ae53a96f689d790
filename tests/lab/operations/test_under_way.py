"""Planned work is visible on every node, and keeps other planned work out."""

import json
import subprocess

import pytest

from kinds.web import GROUP, TRIO13, spec
from muster_cli import attempt, refusal
from muster_common.pacemaker.attributes import UNDER_WAY
from observe import PATIENCE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

CHANGED = spec(more="[property]\nbatch-limit = 17\n")


def under_way(cluster, node):
    status = json.loads(attempt(cluster, node, "muster status --json").stdout)
    return {(each["kind"], each["node"]) for each in status["activities"]}


def marks(cluster):
    names = (each.get("name") for each in cluster.state().iter("attribute"))
    return {name.removeprefix(UNDER_WAY) for name in names if name.startswith(UNDER_WAY)}


def start(cluster, node, *words):
    command = cluster.lab.node_command(node.instance_id, words)
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, cwd="/")


def test_apply_is_refused_during_a_drill(cluster):
    dc = cluster.dc()
    own, other = cluster.others(dc)
    cluster.write({"/root/changed.toml": CHANGED})
    digest = cluster.run(dc, "sha256sum /etc/muster/muster.toml")
    with start(cluster, own, "muster", "drill", GROUP, "--yes") as drill:
        try:
            shown = ("drill", own.hostname)
            cluster.until(lambda: shown in under_way(cluster, dc), "status names the drill")
            assert "Under way" in attempt(cluster, other, "muster status").stdout
            assert "a drill is running" in refusal(cluster, dc, "muster apply /root/changed.toml")
        finally:
            attempt(cluster, other, "muster drill --stop")
            drill.wait(PATIENCE)
    assert cluster.run(dc, "sha256sum /etc/muster/muster.toml") == digest
    cluster.until(lambda: not under_way(cluster, dc), "the drill's mark is gone", 30)
    assert not marks(cluster)
