"""Standby, moves and maintenance mode, and how status reports an administrator's changes."""

import re
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest

from grown import events
from kinds.web import ADDRESS, GROUP, SERVICE, TRIO13
from muster_cli import SAME, attempt, plan, refusal
from muster_common.pacemaker.attributes import REBOOTS
from observe import until

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

# crm_mon delays only the later changes of a burst, so musterd's view is outdated after this.
BURST = "attrd_updater --name burst --update $$; sleep 0.1"


def locations(cluster):
    cib = cluster.run(cluster.nodes[0], "cibadmin --query")
    return re.findall(r'<rsc_location [^>]*?\bid="([^"]+)"', cib)


def test_standby_moves_the_address_and_excludes_a_second_standby(cluster):
    former = cluster.holder()
    node, name = cluster.others(former)[0], former.hostname
    assert f"+ pcs node standby {name}" in cluster.run(node, f"muster standby {name} --wait")
    holder = cluster.holder()
    assert holder != former
    assert "node-on-standby" in cluster.codes(node)
    move = {"address": ADDRESS, "from": name, "to": holder.hostname}

    def is_reported():
        moves = [one["fields"] for one in events(cluster, node) if one["kind"] == "moved"]
        return moves and move.items() <= moves[-1].items()

    cluster.until(is_reported, "the move is an event", 30)
    assert f"bring {name} back first" in refusal(cluster, node, f"muster standby {node.hostname}")
    assert "next:" in refusal(cluster, node, f"muster move {GROUP} {name}")

    cluster.run(node, f"{BURST}; muster unstandby {name}; muster move {GROUP} {name}")
    assert (cluster.holder(), locations(cluster)) == (former, [])


def test_one_of_two_concurrent_standbys_is_refused(cluster):
    def standby(node):
        return attempt(cluster, node, f"muster standby {node.hostname}")

    with ThreadPoolExecutor() as pool:
        results = list(pool.map(standby, cluster.others(cluster.holder())))
    refusals = [done.stderr for done in results if done.returncode]
    assert refusals, "both nodes are in standby"
    assert all("must wait" in why for why in refusals), refusals
    assert len(cluster.state().findall("nodes/node[@standby='true']")) <= 1


def test_planned_work_is_refused_while_resources_cannot_move(cluster):
    holder, mark = cluster.holder(), cluster.mark()
    node, name = cluster.others(holder)[0], holder.hostname
    cluster.run(node, "muster maintenance on --wait")
    for work in (f"move {GROUP}", f"reboot {name}", "reboot --all", f"standby {name}"):
        assert "muster maintenance off" in refusal(cluster, node, f"muster {work}")
    cluster.run(node, f"muster maintenance off; pcs resource unmanage {GROUP}")
    assert "pcs resource manage" in refusal(cluster, node, f"muster reboot {name}")
    assert REBOOTS not in cluster.run(node, "cibadmin --query --scope nodes")
    assert cluster.disturbances(mark) == []

    cluster.run(node, f"{BURST}; pcs resource manage {GROUP}; muster move {GROUP} {node.hostname}")
    assert cluster.holder() == node


def test_move_respects_an_administrators_constraints(cluster):
    node = cluster.holder()
    banned, free = cluster.others(node)
    cluster.run(node, f"pcs constraint location add home {GROUP} {node.hostname} INFINITY")
    assert "constraint home" in refusal(cluster, node, f"muster move {GROUP}")
    assert (cluster.holder(), locations(cluster)) == (node, ["home"])

    cluster.run(node, f"pcs constraint delete home; pcs resource ban {GROUP} {banned.hostname}")
    ban = f"cli-ban-{GROUP}-on-{banned.hostname}"
    assert ban in refusal(cluster, node, f"muster move {GROUP} {banned.hostname}")
    cluster.run(node, f"muster move {GROUP}")
    assert (cluster.holder(), locations(cluster)) == (free, [ban])


def test_temporary_states_are_reported_with_user_and_time_and_are_not_drift(cluster):
    first = cluster.holder()
    second, third = cluster.others(first)
    target, idle = second.hostname, third.hostname
    began = datetime.now(UTC).replace(microsecond=0)
    commands = {
        ("unmanaged", SERVICE): (second, f"resource unmanage {SERVICE}"),
        ("standby", idle): (first, f"node standby {idle}"),
        ("maintenance", target): (third, f"node maintenance {target}"),
        ("maintenance", ""): (third, "property set maintenance-mode=true"),
        ("move", f"cli-prefer-{SERVICE}"): (
            first,
            f"resource move-with-constraint {SERVICE} {target}",
        ),
        ("move", f"cli-ban-{SERVICE}-on-{idle}"): (second, f"resource ban {SERVICE} {idle}"),
        ("disabled", SERVICE): (first, f"resource disable {SERVICE}"),
    }
    for node, words in commands.values():
        cluster.run(node, f"pcs {words}")
    wanted = {(*state, "root", node.hostname) for state, (node, _) in commands.items()}

    def reported(now):
        return {(one["kind"], one["name"], one["user"], one["node"]) for one in now["held"]}

    held = until(cluster.lab, second.instance_id, lambda now: reported(now) >= wanted, 40)["held"]
    assert all(began <= datetime.fromisoformat(one["since"]) <= datetime.now(UTC) for one in held)
    assert {"move-bans", "resource-disabled", "maintenance-mode"} <= cluster.codes(second)
    assert ", by root on " in " ".join(cluster.run(second, "muster status").split())
    plan(cluster, first, SAME)
