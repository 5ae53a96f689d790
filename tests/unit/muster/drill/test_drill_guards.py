"""A drill takes no step, not even back, while that would endanger data."""

from dataclasses import replace

import pytest
from tests.unit.muster.drill.test_drill_data import report_to_status, stray

from muster_common.messages import drill as messages
from muster_common.model.placement import ResourceState
from played_drill import DB, STORED, VIP, WITH_DB, Played, group

LAGS = (messages.DRILL_NOT_HEALTHY(reason="a replica is behind"),)


def test_database_with_one_instance_is_left_alone():
    cluster = Played(group("net", VIP) + DB, WITH_DB)
    made, resources = cluster.plan(), cluster.state().resources
    alone = tuple(each for each in resources if each.node == "a")
    cluster.changes["resources"] = (*alone, replace(resources[0], id="other", node="b"))
    cluster.plan = lambda: replace(made, before=cluster.snapshot(cluster.state()))
    assert (cluster.drill()["verdict"], cluster.actions) == ("failed", [])


@pytest.mark.parametrize("trouble", ["blocked", "pending"])
def test_no_step_begins_while_a_resource_may_be_half_stopped(trouble):
    cluster = Played(STORED)
    resources = cluster.state().resources
    pending = replace(resources[0], id="other", group="", state=ResourceState.PENDING)
    changes = (
        {"blocked": ("site",)} if trouble == "blocked" else {"resources": (*resources, pending)}
    )
    cluster.after["write"] = lambda: cluster.changes.update(changes)
    assert (cluster.drill()["verdict"], cluster.actions) == ("failed", [])


def test_step_fails_if_a_replica_does_not_catch_up_after_it():
    cluster = Played(STORED)
    cluster.after["move"] = lambda: setattr(cluster, "objected", LAGS)
    assert (cluster.drill()["steps"][0]["result"], len(cluster.actions)) == ("failed", 1)


@pytest.mark.parametrize("trouble", [{"objected": LAGS}, {"failed": {("site", "a")}}])
def test_service_is_not_moved_back_into_trouble(trouble):
    cluster = Played(STORED)
    cluster.after["read"] = lambda: vars(cluster).update(trouble, interrupted=True)
    cluster.drill()
    assert len(cluster.actions) == 1


def test_node_is_not_crashed_once_the_service_has_left_it():
    cluster = Played(STORED)
    cluster.after["kill"] = lambda: cluster.after.update(
        write=lambda: cluster.places.update(web="c")
    )
    assert cluster.drill()["verdict"] == "failed"
    assert "crash" not in [action for action, *_ in cluster.actions]


def test_later_report_does_not_soften_a_loss():
    cluster = Played(STORED)
    cluster.disks = {node: node for node in cluster.nodes}
    cluster.after["read"] = lambda: report_to_status(cluster, stray())
    assert cluster.drill()["data"]["result"] == "lost"


def test_token_is_left_alone_once_an_administrator_has_taken_over():
    cluster = Played(STORED)
    cluster.after["move"] = lambda: cluster.changes.update(maintained=True)
    cluster.drill()
    assert cluster.tokens
