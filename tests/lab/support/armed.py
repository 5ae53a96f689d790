"""Helpers for the stories on a cluster with the watchdog fallback."""

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager

from clusters import Cluster
from kinds.zones import FLUSH, LOGS
from muster_bench import fallback, tenures
from muster_common import lease
from muster_lab.views import Node
from observe import ids

TIMEOUT = lease.timeout_for(6.6)  # of three members with the default token


def await_online(cluster: Cluster) -> None:
    """Wait until all members are online, and Pacemaker has nothing left to do."""
    online = "nodes/node[@online='true'][@pending='false']"
    cluster.until(
        lambda: len(cluster.state().findall(online)) == len(cluster.nodes), "all online", 180
    )
    cluster.settle()


def await_all_armed(cluster: Cluster) -> None:
    """Wait until all members are online and armed."""
    await_online(cluster)
    fallback.await_armed(cluster.lab, cluster.nodes)
    cluster.until(lambda: all(fallback.is_armed(cluster.lab, n) for n in cluster.nodes), "armed")


def resets(cluster: Cluster, since: float) -> list[int]:
    """Return how often each member has been reset."""
    return [sum(at > since for at in cluster.lab.resets(node)) for node in ids(cluster.nodes)]


def outlast_the_watchdog() -> None:
    """Wait for as long as a watchdog that is no longer fed could take to fire."""
    time.sleep(lease.wait_for(TIMEOUT))


@contextmanager
def no_reset(cluster: Cluster) -> Iterator[float]:
    """Assert that the block resets no member and never has two holders; yield its start time."""
    began = time.time()
    yield began
    assert not any(counts := resets(cluster, began)), f"resets: {counts}"
    assert_one_holder(cluster, began)


def assert_one_holder(cluster: Cluster, began: float) -> None:
    """Assert that no resource has run on two nodes at once since a time."""
    for log in (tenures.LOG, *LOGS):
        assert tenures.overlaps(tenures.read(cluster.lab, cluster.nodes, log), began) == []


def holder_of(cluster: Cluster) -> Node:
    """Return the node that runs the resources."""
    return cluster.named(
        cluster.state().find(f".//resource[@id='{tenures.RESOURCE}']/node").get("name")
    )


def slow_down_stops(cluster: Cluster, node: Node, seconds: int) -> None:
    """Let the units on a node go on writing for this long after their stop has begun."""
    cluster.run(node, f"echo {seconds} > {FLUSH}")


def has_logged(cluster: Cluster, node: Node, since: float, suffix: str = "") -> list[bool]:
    """Return for each unit whether it has written on a node since a time."""
    logs = (tenures.read(cluster.lab, [node], log + suffix) for log in LOGS)
    return [any(each.ended > since for each in log) for log in logs]


def survives(cluster: Cluster, node: Node) -> dict[str, str]:
    """Return doctor's verdict on the loss of each zone."""
    told = json.loads(cluster.run(node, "muster doctor --json || true"))
    return {each["zone"]: each["survives"] for each in told["zones"]}
