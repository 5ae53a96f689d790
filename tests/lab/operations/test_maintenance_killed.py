"""Planned reboots on real nodes while helpers, daemons and nodes are killed, and two at once."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from grown import Grown, assert_one_cluster, conductor_of, founded, until_rebooted
from muster_common.model.steps import Verb
from muster_helper.system.fault_points import POINTS
from muster_kills.points import ARM, HELPERS, POINTS_FOLDER, point_of
from observe import following, ids, said, status, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

PATIENCE = 900.0  # seconds: after each kill the daemon waits before it asks again
PROGRAM = "/usr/local/sbin/patch"
PATCH = "#!/bin/sh\necho patched >> /var/log/patched\n"
ENDLESS = "#!/bin/sh\necho begun >> /var/log/begun\nexec sleep infinity\n"
ORDERS = 'mkdir --parents "$0"; for point; do printf kill > "$0/$point"; done'


@pytest.fixture(scope="module")
def grown() -> Iterator[Grown]:
    with founded("workkilled") as formed:
        yield formed


def install(grown: Grown, program: str) -> None:
    for node in ids(grown.nodes):
        write = f"cat > {PROGRAM}; chmod 755 {PROGRAM}"
        grown.lab.run(node, "sh", "-euc", write, stdin=program)


def boots(grown: Grown) -> dict[str, int | None]:
    """What changes with each boot, by node."""
    return {node: grown.lab.node(node).leader for node in ids(grown.nodes)}


def assert_all_is_well(grown: Grown) -> None:
    """Everybody is back and runs resources, and nothing is left of the reboots."""
    wait_for(grown.lab, "healthy", ids(grown.nodes), timeout=PATIENCE)
    until(grown.lab, grown.nodes[0].instance_id, lambda now: not now["findings"], timeout=200)
    assert_one_cluster(grown)


def test_every_helper_is_killed_at_every_point(grown: Grown) -> None:
    lab, nodes = grown.lab, ids(grown.nodes)
    install(grown, PATCH)
    own = [*POINTS[Verb.REBOOT], *POINTS[Verb.RESUME]]
    for node in nodes:
        said(lab, node, "sh", "-euc", ORDERS, POINTS_FOLDER, *POINTS[Verb.DRAIN], *own)
    before = boots(grown)
    said(lab, nodes[0], "muster", "reboot", "--all", "--run", PROGRAM)
    until_rebooted(grown.lab, before, PATIENCE)
    assert_all_is_well(grown)
    left = [set(said(lab, node, "ls", POINTS_FOLDER).split()) for node in nodes]
    assert not set.union(*left).intersection(own)
    assert not set.intersection(*left)  # each DC came to each point of `drain`
    assert [said(lab, node, "cat", "/var/log/patched") for node in nodes] == ["patched"] * 3
    for node in nodes:
        said(lab, node, "rm", "--recursive", POINTS_FOLDER)


@pytest.mark.parametrize("victim", ["daemon", "node"])
def test_the_conductor_is_killed_while_resources_leave_another_node(
    grown: Grown, victim: str
) -> None:
    lab, nodes = grown.lab, ids(grown.nodes)
    [point] = [each for each in POINTS[Verb.DRAIN] if "middle" in each]
    for node in nodes:
        said(lab, node, "sh", "-c", ARM, "arm", POINTS_FOLDER, point)
    before = boots(grown)
    with following(lab, nodes, HELPERS) as feed:
        said(lab, nodes[0], "muster", "reboot", "--all")
        conductor, event = feed.until(lambda event: point_of(event)[0] == point)
        assert conductor == conductor_of(grown)
        for node in nodes:
            said(lab, node, "rm", "--recursive", "--force", POINTS_FOLDER)
        if victim == "node":
            lab.kill(conductor)
        else:
            kill = ("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "musterd")
            said(lab, conductor, *kill)
            said(lab, conductor, "kill", "-s", "CONT", point_of(event)[1])
    until_rebooted(grown.lab, before, PATIENCE)
    assert_all_is_well(grown)


def test_a_node_that_dies_while_its_program_runs_ends_the_sequence(grown: Grown) -> None:
    lab, nodes = grown.lab, ids(grown.nodes)
    install(grown, ENDLESS)
    victim = next(node for node in grown.nodes if node.instance_id != conductor_of(grown))
    first = next(node for node in nodes if node != victim.instance_id)
    said(lab, first, "muster", "reboot", victim.hostname, "--run", PROGRAM)
    begun = "until [ -s /var/log/begun ]; do sleep 0.2; done"
    lab.run(victim.instance_id, "timeout", "200", "sh", "-c", begun)
    lab.kill(victim.instance_id)
    codes = {"reboot-program-failed"}
    until(lab, first, lambda now: {one["code"] for one in now["findings"]} == codes, PATIENCE)
    assert said(lab, victim.instance_id, "cat", "/var/log/begun") == "begun"
    said(lab, first, "muster", "unstandby", victim.hostname, "--wait")
    assert_all_is_well(grown)


def test_of_two_nodes_at_once_one_must_wait(grown: Grown) -> None:
    """Two administrators on two members: each daemon sees a complete cluster."""
    lab, (one, other, third) = grown.lab, grown.nodes

    def standby(asked: str, name: str) -> tuple[int, str]:
        done = lab.run(asked, "muster", "standby", name, check=False)
        return done.returncode, done.stderr

    with ThreadPoolExecutor() as at_once:
        first = at_once.submit(standby, one.instance_id, one.hostname)
        second = at_once.submit(standby, other.instance_id, other.hostname)
        ended = [first.result(), second.result()]
    refusals = [why for code, why in ended if code]
    assert refusals, "both nodes are on standby"
    assert all("must wait" in why for why in refusals)
    now = status(lab, third.instance_id)
    assert sum(one["code"] == "node-on-standby" for one in now["findings"]) <= 1
    for node in (one, other):
        said(lab, third.instance_id, "muster", "unstandby", node.hostname, "--wait")
    assert_all_is_well(grown)
