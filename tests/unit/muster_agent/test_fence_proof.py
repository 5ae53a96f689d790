"""Which of EC2's answers prove to fence_muster that a node is off, in virtual time."""

import io
import sys
import time
from contextlib import nullcontext
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest

from muster_agent import cluster, ocf
from muster_agent.fence import __main__ as agent

OWN, PEER = "i-00000000000000001", "i-00000000000000002"
BEGAN = 1_767_225_610  # 2026-01-01 00:00:10


class Region:
    """`reads` are the peer's states, each with the second of its stop; the last one lasts."""

    def __init__(self, patch):
        self.patch, self.elapsed, self.ring, self.stops = patch, 0.0, 1, 0
        self.reads, self.answer, self.own = [], "stopping", "running"

    date = property(lambda self: BEGAN + int(self.elapsed))

    def now(self):
        return self.date

    def sleep(self, seconds):
        self.elapsed += seconds

    def call(self, action, _query, **_):
        if action != "DescribeInstances":
            self.stops += action == "StopInstances"
            state = f"<currentState><name>{self.answer}</name></currentState>"
            return XML(f"<r><instancesSet><item>{state}</item></instancesSet></r>")
        state, _, second = (self.reads.pop(0) if self.reads[1:] else self.reads[0]).partition("@")
        items = "".join(
            f"<item><instanceId>{name}</instanceId><instanceState><name>{shown}</name>"
            f"</instanceState><reason>(2026-01-01 00:00:{second} GMT)</reason></item>"
            for name, shown in ((PEER, state), (OWN, self.own))
            if shown
        )
        listed = f"<item><instancesSet>{items}</instancesSet></item>"
        return XML(f"<r><reservationSet>{listed}</reservationSet></r>")

    def fence(self, reads, action="off"):
        self.reads = reads.split(" ")
        options = f"action={action}\nnodename=peer\nport={PEER}\npower_timeout=5\n"
        self.patch.setattr(sys, "stdin", io.StringIO(options))
        return agent.main() == 0


@pytest.fixture
def ec2(monkeypatch, tmp_path):
    region = Region(monkeypatch)
    monkeypatch.setattr(sys, "argv", ["fence_muster"])
    monkeypatch.setattr(time, "monotonic", lambda: region.elapsed)
    monkeypatch.setattr(time, "sleep", region.sleep)
    monkeypatch.setattr(agent, "Ec2", lambda *_: nullcontext(region))
    monkeypatch.setattr(agent, "Metadata", lambda: SimpleNamespace(need=lambda _: OWN))
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr(cluster, "membership", lambda: SimpleNamespace(ring=region.ring, flags=()))
    monkeypatch.setattr(cluster, "report_fence_error", lambda *_: None)
    return region


@pytest.mark.parametrize("reads", ["terminated", "stopped@11", "running stopped@10"])
def test_stop_since_the_fence_began_is_proof(ec2, reads):
    assert ec2.fence(reads)


@pytest.mark.parametrize("action", ["off", "reboot"])
@pytest.mark.parametrize(
    "reads",
    [
        *("", "running", "stopping@11", "shutting-down"),
        *("stopped", "stopped@09", "stopped@10", "running stopped@09"),
    ],
)
def test_read_that_may_be_stale_or_early_is_no_proof(ec2, reads, action):
    assert not ec2.fence(reads, action)


@pytest.mark.parametrize("own", ["running", "stopping", ""])
def test_only_a_node_that_is_known_to_run_stops_its_peer(ec2, own):
    ec2.own, ec2.answer = own, "stopped"
    assert ec2.fence("running") == bool(ec2.stops) == (own == "running")


@pytest.mark.parametrize("since", ["nothing", "new ring", "pause", "success"])
def test_stop_during_an_earlier_attempt_counts_only_for_the_same_fence(ec2, since):
    assert not ec2.fence("running")
    ec2.ring += since == "new ring"
    ec2.sleep(40 * (since == "pause"))
    assert since != "success" or ec2.fence("stopped@11")
    assert ec2.fence("stopped@11") == (since == "nothing")
