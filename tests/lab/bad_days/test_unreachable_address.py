"""The holder drops the packets of a floating address, and keeps its heartbeat."""

from contextlib import contextmanager

import pytest

from incidents import served_by, stays, went_down
from kinds.web import ADDRESS, GROUP, TRIO
from muster_common.messages.cluster import address_moves as messages
from muster_common.pacemaker.attributes import BAN_PREFIX, SERIES
from muster_common.paths import CRM_MON_FILE
from repairs import history, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

DROP = f"ip daddr {ADDRESS} drop"
MOVED = 180  # seconds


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
