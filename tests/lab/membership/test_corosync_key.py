"""Corosync's key is changed with the commands of the manual."""

import pytest

import guides
from incidents import place
from kinds.web import PAIR

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(PAIR)]

KEY = "/etc/corosync/authkey"
DIGEST = f"sha256sum {KEY}"
CHANGE = "pcs cluster authkey corosync"
# Corosync gets no processor from the arrival of the new key until its peers have given it up.
BUSY = (
    f"cp {KEY} /run/old-key; systemd-run --collect sh -c 'while cmp -s {KEY} /run/old-key;"
    " do sleep 0.02; done; systemctl kill -s STOP corosync; sleep 15;"
    " systemctl kill -s CONT corosync'"
)


def read_step(words):
    [block] = [each for each in guides.blocks("reference/security-peers", "sh") if words in each]
    return block.replace("sudo ", "")


def assert_changed(cluster, before):
    cluster.healthy(240)
    [after] = set(cluster.everywhere(DIGEST))
    assert after not in before


def test_busy_holder_is_not_fenced(cluster):
    # pcs has the first member announce the key, so only another one can miss it.
    first = "corosync-cmapctl -g nodelist.node.0.name"
    peer = cluster.named(cluster.run(cluster.nodes[0], first).split()[-1])
    [holder] = cluster.others(peer)
    place(cluster, holder)
    before, mark = cluster.everywhere(DIGEST), cluster.mark()
    cluster.run(holder, BUSY)
    cluster.run(peer, read_step(CHANGE))
    lost = f"journalctl -qt corosync -S @{mark.at:.0f} | grep 'Sync left' || true"
    cluster.until(lambda: cluster.run(peer, lost), "the holder has dropped out", 60)
    cluster.until(lambda: cluster.run(holder, lost), "it runs again", 60)
    cluster.run(holder, read_step("corosync-cfgtool"))
    cluster.until(lambda: len(cluster.state().findall("nodes/*[@online='true']")) == 2, "all join")
    cluster.settle()
    cluster.run(peer, read_step("maintenance off"))
    assert_changed(cluster, before)
    assert cluster.disturbances(mark) == []
