"""The holder drops the packets of a floating address, and keeps its heartbeat."""

from contextlib import contextmanager
from dataclasses import replace

import pytest

from clusters import Kind
from incidents import DENIED, MUSTERD, place, promoted, served_by, stays, went_down
from kinds.web import ADDRESS, GROUP, PAIR, SERVICE, TRIO, spec
from muster_common.messages.cluster import address_moves as messages
from muster_common.pacemaker.attributes import BAN_PREFIX, SERIES
from muster_common.paths import CRM_MON_FILE
from observe import ids
from repairs import history, reported
from scaled import aws

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

DROP = f"ip daddr {ADDRESS} drop"
MOVED = 180  # seconds
OVERLAY = "192.168.10.10"
DATABASE = """
[[address]]
private_ip = "{address}"
kind = "overlay"
route_tables = ["{table}"]
agent = "distribution"
group = "database"
with = "db"
with-role = "Promoted"

[[resource]]
id = "db"
agent = "ocf:pacemaker:Stateful"
clone = {{ promotable = true }}
"""


def launch_with_overlay(lab):
    [table] = aws(lab, "ec2 describe-route-tables", "RouteTables[].RouteTableId")
    text = spec(size=2, more=DATABASE.format(address=OVERLAY, table=table))
    nodes = ids(lab.launch(2, **replace(PAIR, spec=text).options))
    for node in nodes:
        lab.aws("ec2", "modify-instance-attribute", "--instance-id", node, "--no-source-dest-check")
    lab.aws("ec2", "create-route", "--route-table-id", table,
            "--destination-cidr-block", f"{OVERLAY}/32", "--instance-id", nodes[0])  # fmt: skip


def forget_moves(cluster):
    """Restart the supervisors without their earlier moves, and let them reach each address."""
    cluster.everywhere("systemctl stop muster-supervisor")
    cluster.everywhere(f"attrd_updater --name {SERIES}{GROUP} --delete")
    view = f"cat {CRM_MON_FILE}"
    cluster.until(lambda: SERIES not in "".join(cluster.everywhere(view)), "no move is shown", 30)
    cluster.everywhere("systemctl start muster-supervisor")
    stays(cluster.holder, 0)


@contextmanager
def filtered(cluster, nodes, hook, rule):
    """Apply an nftables rule at a hook (input or output) of each node; none may be fenced."""
    forget_moves(cluster)
    mark = cluster.mark()
    text = f"table ip fault {{\nchain c {{\ntype filter hook {hook} priority 0\n{rule}\n}}\n}}\n"
    for node in nodes:
        cluster.run(node, "nft --file -", text)
    yield mark
    assert went_down(cluster, mark) == []
    for node in nodes:
        cluster.run(node, "nft delete table ip fault")


def has_ban(cluster):
    return BAN_PREFIX in cluster.run(cluster.nodes[0], "cibadmin --query --scope=constraints")


def moves(cluster, node, mark):
    """Return the nodes that an address was moved from, according to one node's history."""
    made = history(cluster.lab, node, "repair", mark.at)
    return [one["node"] for one in made if one["cause"] == messages.UNREACHABLE_MOVED.code]


@pytest.mark.kind(TRIO)
def test_address_is_reported_and_moved_and_leaves_no_ban(cluster):
    holder = cluster.holder()
    with filtered(cluster, [holder], "input", DROP) as mark:
        reported(cluster, "address-unreachable")
        served_by(cluster, cluster.others(holder), MOVED)
        cluster.until(lambda: not has_ban(cluster), "the ban is removed", 60)
        cluster.healthy(90)
    for node in cluster.nodes:
        cluster.until(lambda n=node: moves(cluster, n, mark) == [holder.hostname], "history", 30)
    assert [one["cause"] for one in history(cluster.lab, holder, "moved", mark.at)] == [
        "unreachable"
    ]


@pytest.mark.kind(TRIO)
def test_blocked_probe_moves_nothing_while_clients_are_served(cluster):
    holder = cluster.holder()
    members = ", ".join(node.address for node in cluster.others(holder))
    with filtered(cluster, [holder], "input", f"ip saddr {{ {members} }} {DROP}") as mark:
        reported(cluster, messages.STAYS_CLIENTS_SERVED.code, timeout=MOVED)
    assert (cluster.disturbances(mark), moves(cluster, holder, mark)) == ([], [])


@pytest.mark.soak
@pytest.mark.kind(PAIR)
def test_address_leaves_the_dc_of_a_pair_without_musterd(cluster):
    place(cluster, dc := cluster.dc())
    with filtered(cluster, [dc], "output", f"ip saddr {ADDRESS} drop"):
        cluster.everywhere(f"systemctl stop {MUSTERD}")
        served_by(cluster, cluster.others(dc), MOVED)


@pytest.mark.soak
@pytest.mark.kind(TRIO)
def test_service_returns_to_its_node_if_no_other_can_start_the_address(cluster):
    holder = cluster.holder()
    for node in ids(cluster.others(holder)):
        cluster.lab.fault("AssignPrivateIpAddresses", caller=node, **DENIED)
    with filtered(cluster, [holder], "input", DROP) as mark:
        cluster.until(lambda: len(cluster.disturbances(mark)) > 1, "the group has stopped", MOVED)
    served_by(cluster, [holder])


@pytest.mark.soak
@pytest.mark.kind(Kind("overlay", size=2, launch=launch_with_overlay))
def test_primary_follows_its_idle_address_only_on_proof_and_to_a_current_replica(cluster):
    [replica] = cluster.others(primary := promoted(cluster))
    with filtered(cluster, [replica], "input", f"ip saddr {OVERLAY} drop") as mark:
        reported(cluster, messages.STAYS_UNCONFIRMED.code, timeout=MOVED)
    with filtered(cluster, [primary], "output", f"ip saddr {OVERLAY} drop"):
        cluster.run(replica, "attrd_updater --name master-db --update=-1")
        reported(cluster, messages.STAYS_NO_SUCCESSOR.code, timeout=MOVED)
        assert (promoted(cluster), cluster.disturbances(mark)) == (primary, [])
        cluster.run(replica, "attrd_updater --name master-db --update=5")
        cluster.until(lambda: promoted(cluster) == replica, "the replica is promoted", MOVED)
        cluster.settle()
        cluster.lab.outside("ping", "-c", "1", "-w", "30", OVERLAY)
    assert not any(one.endswith(f"stop {SERVICE}") for one in cluster.disturbances(mark))
