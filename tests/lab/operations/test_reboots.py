"""Planned reboots that go wrong. tests/lab/life has the rolling reboot that succeeds."""

from itertools import groupby

import pytest

from clusters import Kind
from grown import assert_one_cluster, until_rebooted
from kinds.web import TRIO, TRIO13, spec
from muster_common.model.steps import Verb
from muster_common.pacemaker.attributes import REBOOTS
from muster_helper.system.fault_points import POINTS
from muster_kills.points import ARM, HELPERS, POINTS_FOLDER, point_of
from observe import following, ids

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

PROGRAM = "/usr/local/sbin/patch"
RUNS = "/var/log/lab/patch-runs"
FAILED = "reboot-program-failed"
DISARM = f"rm -rf {POINTS_FOLDER}"


def install(cluster, last_command):
    cluster.write({PROGRAM: f"#!/bin/sh\necho ran >> {RUNS}\n{last_command}\n", RUNS: ""})


def boots(cluster):
    return {node: cluster.lab.node(node).leader for node in ids(cluster.nodes)}


def await_completion(cluster, before):
    until_rebooted(cluster.lab, before, 900)
    cluster.healthy()
    query = "cibadmin --query --scope nodes"
    cluster.until(lambda: REBOOTS not in cluster.run(cluster.nodes[0], query), "no mark is left")
    assert cluster.state().find("nodes/node[@standby='true']") is None
    assert_one_cluster(cluster)


@pytest.mark.kind(TRIO13)
def test_failed_program_stops_a_rolling_reboot(cluster):
    node, before = cluster.nodes[0], boots(cluster)
    install(cluster, "exit 3")
    cluster.run(node, f"muster reboot --all --run {PROGRAM}")
    cluster.until(lambda: FAILED in cluster.codes(node), "the failure is reported", 60)
    assert sorted(cluster.everywhere(f"cat {RUNS}")) == ["", "", "ran"]
    assert len(cluster.state().findall("nodes/node[@standby='true']")) == 1
    assert boots(cluster) == before


@pytest.mark.kind(TRIO13)
def test_program_is_not_repeated_after_a_power_cut(cluster):
    dc = cluster.dc()
    victim = cluster.others(dc, cluster.holder())[0]
    install(cluster, "exec sleep infinity")
    cluster.run(dc, f"muster reboot {victim.hostname} --run {PROGRAM}")
    cluster.until(lambda: cluster.run(victim, f"cat {RUNS}"), "the program runs", 60)
    cluster.lab.kill(victim.instance_id)
    cluster.until(lambda: FAILED in cluster.codes(dc), "the failure is reported", 150)
    assert cluster.run(victim, f"cat {RUNS}") == "ran"
    cluster.run(dc, f"muster unstandby {victim.hostname} --wait")
    cluster.healthy()
    assert FAILED not in cluster.codes(dc)


@pytest.mark.soak
@pytest.mark.kind(TRIO)
def test_rolling_reboot_survives_a_kill_of_the_helper_at_every_point(cluster):
    before, own = boots(cluster), [*POINTS[Verb.REBOOT], *POINTS[Verb.RESUME]]
    install(cluster, "true")
    cluster.defer(cluster.everywhere, DISARM)
    for point in (*POINTS[Verb.DRAIN], *own):
        cluster.everywhere(f"mkdir -p {POINTS_FOLDER}; printf kill > {POINTS_FOLDER}/{point}")
    cluster.run(cluster.nodes[0], f"muster reboot --all --run {PROGRAM}")
    await_completion(cluster, before)
    unreached = [set(points.split()) for points in cluster.everywhere(f"ls {POINTS_FOLDER}")]
    assert not set.union(*unreached).intersection(own)
    assert not set.intersection(*unreached)  # only a DC reaches those of `drain`
    assert cluster.everywhere(f"cat {RUNS}") == ["ran"] * 3


@pytest.mark.soak
@pytest.mark.kind(TRIO)
def test_rolling_reboot_survives_a_power_cut_of_the_conductor(cluster):
    lab, nodes, before = cluster.lab, ids(cluster.nodes), boots(cluster)
    [point] = [each for each in POINTS[Verb.DRAIN] if "middle" in each]
    cluster.defer(cluster.everywhere, DISARM)
    for node in nodes:
        lab.run(node, "sh", "-c", ARM, "arm", POINTS_FOLDER, point)
    with following(lab, nodes, HELPERS) as feed:
        cluster.run(nodes[0], "muster reboot --all")
        conductor, _ = feed.until(lambda event: point_of(event)[0] == point)
    cluster.everywhere(DISARM)
    lab.sync()
    lab.kill(conductor)
    await_completion(cluster, before)


@pytest.mark.soak
@pytest.mark.kind(Kind("five", spec(size=5), size=5))
def test_five_nodes_reboot_with_at_most_one_move_each(cluster):
    before = boots(cluster)
    cluster.run(cluster.nodes[0], "muster reboot --all")
    await_completion(cluster, before)
    cluster.holder()
    holders = list(groupby(name for _, name in cluster.visits.answers()))
    assert 1 <= len(holders) - 1 <= len(cluster.nodes)
