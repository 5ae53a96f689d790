"""Planned work is visible on every node, keeps other planned work out, and delays no failover."""

import json
import subprocess

import pytest

from kinds.web import GROUP, TRIO13, spec
from muster_cli import attempt, refusal
from muster_common.messages.cluster.holds import ACTION_HELD
from muster_common.pacemaker.attributes import UNDER_WAY
from muster_common.paths import HELPER_STATE
from observe import PATIENCE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

POINTS = f"{HELPER_STATE}/fault-points"
HELPER = "/usr/libexec/muster/muster-helper"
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


def test_stuck_apply_keeps_a_drill_out_but_not_a_failover_and_its_mark_expires(cluster):
    dc = cluster.dc()
    victim, other = cluster.others(dc)
    if cluster.holder() != victim:
        cluster.run(dc, f"muster move {GROUP} {victim.hostname}")
    cluster.write({"/root/changed.toml": CHANGED})
    cluster.defer(cluster.run, dc, f"rm -rf {POINTS}")
    cluster.run(dc, f"mkdir -p {POINTS}; printf stop > {POINTS}/apply:middle")
    with start(cluster, dc, "muster", "apply", "/root/changed.toml") as apply:
        try:
            cluster.until(lambda: not cluster.run(dc, f"ls {POINTS}"), "the helper stops")
            shown = ("apply", dc.hostname)
            cluster.until(lambda: shown in under_way(cluster, other), "status names the apply")
            held = ACTION_HELD(action="run a drill").what
            assert held in refusal(cluster, other, "muster drill --yes")

            cluster.run(other, f"{HELPER} roll goes-on")
            cluster.until(lambda: marks(cluster) == {"apply", "roll"}, "both marks are set")
            cluster.lab.kill(victim.instance_id)

            def has_failed_over():
                hosts = cluster.state().iterfind(
                    f"resources/group[@id='{GROUP}']/*[@role='Started']/node"
                )
                return sum(host.get("name") != victim.hostname for host in hosts) == 2

            print("failover", cluster.until(has_failed_over, "the failover"))
            assert ("roll", other.hostname) in under_way(cluster, other)
            assert apply.poll() is None
        finally:
            cluster.run(dc, "systemctl kill --signal=SIGKILL 'muster-helper@*.service'")
            apply.wait(PATIENCE)
    cluster.until(lambda: not under_way(cluster, other), "the marks expire", PATIENCE)
    cluster.healthy()
    cluster.run(cluster.dc(), "muster apply /root/changed.toml")
    cluster.run(other, f"{HELPER} roll ends")
    cluster.until(lambda: not marks(cluster), "the expired marks are deleted", 30)
