"""On real nodes, the conductor's node crashes at each step of a departure and of an admission.

There are five members, so that a majority of three remains when one is terminated and the
conductor crashes while removing it. The others fence the conductor, which reboots, and another node
takes over.
"""

import pytest

from grown import assert_one_cluster, conductor_of
from kinds.web import TRIO
from muster_common.model.steps import Verb
from muster_helper.system.fault_points import POINTS
from muster_kills.points import ARM, HELPERS, POINTS_FOLDER, point_of
from observe import (
    Document,
    following,
    ids,
    said,
    status,
    stops,
    until,
    wait_for,
)

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.soak,
    pytest.mark.kind(TRIO),
    pytest.mark.destructive,
    pytest.mark.timeout(1500),
]


def stop_at(cluster, point: str) -> None:
    """Have the conductor's helper stop there."""
    for node in ids(cluster.nodes):
        said(cluster.lab, node, "sh", "-c", ARM, "arm", POINTS_FOLDER, point)


def kill_the_conductor_at(cluster, point: str) -> tuple[str, list[str]]:
    """Wait until a member's helper has stopped there, and crash that member.

    Returns:
        Its instance id, and the fences of it so far.
    """
    members = ids(cluster.nodes)
    with following(cluster.lab, members, HELPERS) as feed:
        victim, _ = feed.until(lambda event: point_of(event)[0] == point)
        assert status(cluster.lab, victim)["self"]["conductor"]
        for node in members:
            said(cluster.lab, node, "rm", "--recursive", POINTS_FOLDER)
        cluster.run(victim, "sync /var/lib/muster-helper")  # or the point would return
        before = stops(cluster.lab, victim)
        cluster.lab.kill(victim)
    # A node that looks at all of them asks the others first: they wait until it is back. For some
    # seconds they have not noticed that it is gone.
    cluster.nodes.sort(key=lambda node: node.instance_id == victim)
    until(cluster.lab, cluster.nodes[0].instance_id, lambda now: victim in offline(now))
    return victim, before


def offline(now: Document) -> set[str]:
    return {node["instance_id"] for node in now["nodes"] if not node["online"]}


def assert_fenced_once_more(cluster, victim: str, before: list[str]) -> None:
    assert stops(cluster.lab, victim) == [*before, "StopInstances", "StartInstances"]


@pytest.mark.parametrize(
    ("leaving", "joining"), tuple(zip(POINTS[Verb.EXPEL], POINTS[Verb.ADMIT], strict=True))
)
def test_a_replacement_outlives_its_conductors(cluster, leaving: str, joining: str) -> None:
    """One conductor dies while the terminated member is taken out, one while its heir is let in."""
    wait_for(cluster.lab, "formed", ids(cluster.launch(2)), 300)
    assert_one_cluster(cluster)
    conducting = conductor_of(cluster)
    lost = next(node for node in cluster.nodes if node.instance_id != conducting)
    cluster.nodes.remove(lost)
    stop_at(cluster, leaving)
    cluster.lab.terminate(lost.instance_id)
    victim, fences = kill_the_conductor_at(cluster, leaving)
    assert_one_cluster(cluster)
    assert_fenced_once_more(cluster, victim, fences)

    stop_at(cluster, joining)
    [heir] = cluster.lab.launch(1, **TRIO.options)
    victim, fences = kill_the_conductor_at(cluster, joining)
    wait_for(cluster.lab, "formed", [heir.instance_id])
    cluster.nodes.insert(0, heir)
    assert_one_cluster(cluster)
    assert_fenced_once_more(cluster, victim, fences)
