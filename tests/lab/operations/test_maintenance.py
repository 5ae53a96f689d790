"""Standby, moves, maintenance and rolling reboots on a running cluster, under a client."""

from collections.abc import Iterator

import pytest

from grown import Grown, assert_one_cluster, founded, place, until_rebooted
from observe import (
    said,
    spec_as_user_data,
    status,
    until,
    wait_for,
)
from outages import watched

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

ADDRESS = "10.0.0.68"
SPEC = f"""[cluster]
name = "web"
size = 3

[[address]]
private_ip = "{ADDRESS}"
agent = "muster"
group = "net"
"""
BRIEF = 0.3  # seconds without an answer that are worth telling
PROGRAM = "/usr/local/sbin/patch"
PATCH = "#!/bin/sh\necho patched >> /var/log/patched\n"


@pytest.fixture(scope="module")
def grown() -> Iterator[Grown]:
    """A running cluster of three with a floating address."""
    with founded("work", user_data=spec_as_user_data(SPEC)) as formed:
        yield formed


def holder(grown: Grown) -> str:
    """The name of the node that has the address."""
    return place(status(grown.lab, grown.nodes[0].instance_id))


def other(grown: Grown) -> str:
    """The name of a member without the address."""
    held = holder(grown)
    return next(node.hostname for node in grown.nodes if node.hostname != held)


def refused(grown: Grown, *command: str) -> str:
    """What the first node prints for a command that musterd must refuse."""
    done = grown.lab.run(grown.nodes[0].instance_id, *command, check=False)
    assert done.returncode == 1, done.stdout
    return done.stderr


def test_standby_and_back_by_any_member(grown: Grown) -> None:
    lab, node, held = grown.lab, grown.nodes[0].instance_id, holder(grown)
    with watched(lab, ADDRESS, shortest=BRIEF) as outages:
        assert f"+ pcs node standby {held}" in said(lab, node, "muster", "standby", held, "--wait")
        assert holder(grown) != held
        free = next(n.hostname for n in grown.nodes if n.hostname not in {held, holder(grown)})
        assert f"bring {held} back first" in refused(grown, "muster", "standby", free)
        said(lab, node, "muster", "unstandby", held, "--wait")
    print(f"standby: {outages.told()}")
    assert outages.recovered


def test_a_group_moves_and_no_constraint_is_left(grown: Grown) -> None:
    lab, node, to = grown.lab, grown.nodes[1].instance_id, other(grown)
    with watched(lab, ADDRESS, shortest=BRIEF) as outages:
        said(lab, node, "muster", "move", "net", to)
    print(f"move: {outages.told()}")
    assert holder(grown) == to
    assert "cli-" not in said(lab, node, "cibadmin", "--query", "--scope", "constraints")
    assert outages.recovered


def test_in_maintenance_nothing_moves(grown: Grown) -> None:
    lab, node = grown.lab, grown.nodes[0].instance_id
    said(lab, node, "muster", "maintenance", "on", "--wait")
    assert "muster maintenance off" in refused(grown, "muster", "move", "net")
    said(lab, node, "muster", "maintenance", "off", "--wait")


def test_all_nodes_are_patched_and_rebooted_one_after_another(grown: Grown) -> None:
    lab, nodes = grown.lab, [node.instance_id for node in grown.nodes]
    for node in nodes:
        lab.run(node, "sh", "-euc", f"cat > {PROGRAM}; chmod 755 {PROGRAM}", stdin=PATCH)
    before = {node: lab.node(node).leader for node in nodes}
    with watched(lab, ADDRESS, shortest=BRIEF) as outages:
        said(lab, nodes[0], "muster", "reboot", "--all", "--run", PROGRAM)
        until_rebooted(grown.lab, before)
        wait_for(lab, "healthy", nodes)
        until(lab, nodes[0], lambda now: not now["findings"], timeout=200)
    print(f"three nodes rebooted in {outages.lasted:.0f} s: {outages.told()}")
    assert [said(lab, node, "cat", "/var/log/patched") for node in nodes] == ["patched"] * 3
    assert outages.recovered
    assert_one_cluster(grown)


def test_a_failed_program_stops_everything_and_says_what_to_do(grown: Grown) -> None:
    lab, node = grown.lab, grown.nodes[0].instance_id
    away = other(grown)
    [instance] = [each.instance_id for each in grown.nodes if each.hostname == away]
    lab.run(instance, "sh", "-euc", f"cat > {PROGRAM}", stdin="#!/bin/sh\nexit 3\n")
    lab.run(node, "muster", "reboot", away, "--run", PROGRAM, "--wait", check=False)
    codes = {one["code"] for one in status(lab, node)["findings"]}
    assert codes == {"reboot-program-failed"}
    said(lab, node, "muster", "unstandby", away, "--wait")
    until(lab, node, lambda now: not now["findings"])
