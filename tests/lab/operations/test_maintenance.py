"""Standby, moves, maintenance and failed reboots on a running cluster, under client load."""

import re
from collections.abc import Iterator

import pytest

from grown import Grown, founded, place
from muster_common.pacemaker.attributes import REBOOTS
from observe import (
    said,
    spec_as_user_data,
    status,
    until,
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
    for work in (("reboot", holder(grown)), ("reboot", "--all"), ("standby", holder(grown))):
        assert "muster maintenance off" in refused(grown, "muster", *work)
    said(lab, node, "muster", "maintenance", "off", "--wait")
    assert REBOOTS not in said(lab, node, "cibadmin", "--query", "--scope", "nodes")


@pytest.mark.parametrize(
    ("hold", "release"),
    [
        ("muster standby {to}", "muster unstandby {to}"),
        ("muster maintenance on", "muster maintenance off"),
        ("pcs node maintenance {to}", "pcs node unmaintenance {to}"),
        ("pcs resource unmanage net", "pcs resource manage net"),
    ],
)
def test_command_sees_the_change_just_before_it(grown: Grown, hold: str, release: str) -> None:
    lab, node, to = grown.lab, grown.nodes[0].instance_id, other(grown)
    # crm_mon delays only the later changes of a burst.
    burst = "attrd_updater --name burst --update $RANDOM && sleep 0.1"
    move = f"muster move net {to}"
    said(lab, node, "bash", "-c", f"{hold} && sleep 4".format(to=to))
    assert "next:" in refused(grown, *move.split())
    said(lab, node, "bash", "-c", f"{burst} && {release} && {move}".format(to=to))
    assert holder(grown) == to


def test_a_node_with_an_unmanaged_resource_is_not_rebooted(grown: Grown) -> None:
    lab, node, held = grown.lab, grown.nodes[0].instance_id, holder(grown)
    said(lab, node, "pcs", "resource", "unmanage", "net")
    until(lab, node, lambda now: not all(each["managed"] for each in now["resources"]))
    assert "pcs resource manage" in refused(grown, "muster", "reboot", held)
    said(lab, node, "pcs", "resource", "manage", "net")
    until(lab, node, lambda now: not now["findings"])


def constraints(grown: Grown) -> list[str]:
    """The ids of the location constraints."""
    shown = said(grown.lab, grown.nodes[0].instance_id, "cibadmin", "--query")
    return re.findall(r'<rsc_location [^>]*?\bid="([^"]+)"', shown)


def test_a_move_keeps_an_administrators_ban(grown: Grown) -> None:
    lab, node = grown.lab, grown.nodes[0].instance_id
    held, banned = holder(grown), other(grown)
    said(lab, node, "pcs", "resource", "ban", "net", banned)
    assert f"cli-ban-net-on-{banned}" in refused(grown, "muster", "move", "net", banned)
    assert not lab.run(node, "muster", "move", "net").stderr
    assert holder(grown) not in {held, banned}
    assert constraints(grown) == [f"cli-ban-net-on-{banned}"]
    said(lab, node, "pcs", "resource", "clear", "net")


def test_a_move_that_would_bounce_back_is_refused(grown: Grown) -> None:
    lab, node, held = grown.lab, grown.nodes[0].instance_id, holder(grown)
    said(lab, node, "pcs", "constraint", "location", "add", "home", "net", held, "INFINITY")
    assert "constraint home" in refused(grown, "muster", "move", "net")
    assert (holder(grown), constraints(grown)) == (held, ["home"])
    said(lab, node, "pcs", "constraint", "delete", "home")


def test_a_restore_shows_and_restores_the_order_of_a_group(grown: Grown) -> None:
    lab, node = grown.lab, grown.nodes[0].instance_id
    for name in ("disk", "app"):
        said(lab, node, "pcs", "resource", "create", name, "ocf:pacemaker:Dummy", "--group", "g")
    said(lab, node, "muster", "backup", "--output", "/root/kept.tar.gz")
    said(lab, node, "pcs", "resource", "group", "add", "g", "app", "--before", "disk")
    said(lab, node, "pcs", "resource", "update", "app", "state=/run/other", "--wait")
    shown = said(lab, node, "muster", "restore", "/root/kept.tar.gz")
    assert "group g has the order disk app, was app disk" in shown
    assert "effect  restart app on" in shown
    again = said(lab, node, "muster", "restore", "/root/kept.tar.gz")
    assert again == "the cluster is configured like the backup"
    said(lab, node, "pcs", "resource", "delete", "g")


def test_failed_program_stops_the_reboot_and_suggests_a_fix(grown: Grown) -> None:
    lab, node = grown.lab, grown.nodes[0].instance_id
    away = other(grown)
    install = f"cat > {PROGRAM}; chmod 755 {PROGRAM}"
    for each in grown.nodes:
        lab.run(each.instance_id, "sh", "-euc", install, stdin="#!/bin/sh\nexit 3\n")
    lab.run(node, "muster", "reboot", away, "--run", PROGRAM, "--wait", check=False)
    codes = {one["code"] for one in status(lab, node)["findings"]}
    assert codes == {"reboot-program-failed"}
    said(lab, node, "muster", "unstandby", away, "--wait")
    until(lab, node, lambda now: not now["findings"])
