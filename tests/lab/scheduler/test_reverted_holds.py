"""A hold that comes back with an old configuration starts and stops nothing; on a CIB file."""

from xml.etree.ElementTree import SubElement

import pytest
from tests.lab.scheduler.test_data_placement import LAYOUTS, service
from tests.lab.scheduler.test_only_copy import (  # noqa: F401 - fixtures
    DIRECTORY,
    PLAIN,
    STORES,
    blank,
    cluster,
    finding,
    held,
    publish,
)

from muster.errors import ClientError
from muster_common.messages.cluster.last_copy import AWAITS_NODE, HOLD_UNCONFIRMED
from muster_common.pacemaker import live
from muster_common.safety import only_copy

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]
# ruff: noqa: F811 - the parameters are the imported fixtures

SHARING = STORES | {"resource": [service("db", "d"), service("app", "d")]}


def push(cluster, saved):
    """Replace the configuration as `pcs cluster cib-push --config` does."""
    return cluster.command(*live.replace("configuration", saved.find("configuration")))


def restart(cluster, saved=None):
    """Start all nodes without a status: after a power cut, or `pcs config restore`."""
    cluster.roles.clear()
    cluster.start(cluster.cib if saved is None else saved)


def release(cluster, *, is_dead=False):
    """Save the configuration with the hold, and move the service away from its files."""
    cluster.keep_records()
    if is_dead:
        cluster.lose(cluster.holder)
        cluster.review()
    saved = cluster.cib
    cluster.move(cluster.others[0], accepted=True)
    return saved


def holders(cluster):
    return [each.node for each in only_copy.read(cluster.cib)]


# --- what the tickets could destroy ---


def test_hold_works_after_a_power_cut_of_all_nodes(held):
    restart(held)
    held.review()
    assert (held.places, held.findings()) == ([], [HOLD_UNCONFIRMED.code])
    held.keep_records(held.nodes[:2])
    held.review()
    assert (held.places, held.findings()) == ([held.holder], [])
    held.lose(held.holder)
    assert (held.places, held.findings()) == ([], [AWAITS_NODE.code])


@pytest.mark.parametrize("tables", [PLAIN, SHARING], ids=["plain", "sharing"])
def test_running_service_outlasts_the_loss_of_its_ticket(blank, tables):
    """Pacemaker was restarted on all nodes in maintenance mode."""
    cluster = blank.prepare(tables)
    cluster.report()
    assert cluster.command(*live.delete_at("/cib/status/tickets")) == []
    assert cluster.review() == []
    cluster.keep_records()
    assert (cluster.review(), cluster.findings()) == ([], [])
    assert {each.action for each in cluster.crash("db")} == {"stop", "start"}
    assert cluster.places == [cluster.holder]


def test_other_members_leave_the_ticket_of_a_hold_that_is_being_written(cluster):
    grant, place = only_copy.follow(cluster.cib, cluster.holder, [finding(cluster.holder)], 0)
    cluster.command(*grant)
    cluster.review()
    assert (cluster.command(*place), cluster.findings()) == ([], [])


def test_late_grant_does_not_undo_a_release(held):
    held.keep_records()
    held.command(*live.delete_at("/cib/status/tickets"))
    [grant] = only_copy.follow_tickets(held.cib)
    held.command(*grant)
    saved = release(held)
    held.tool(*grant)
    assert push(held, saved) == []


def test_hold_that_is_deleted_with_pcs_blocks_nothing(held):
    [hold] = only_copy.read(held.cib)
    restart(held, release(held))
    held.command(*live.delete_location(hold.constraint))
    held.review()
    assert len(held.places) == 1


# --- a push to a running cluster ---


@pytest.mark.parametrize("is_dead", [False, True])
@pytest.mark.parametrize("layout", ["no data", "sharing", *LAYOUTS])
def test_service_stays_where_it_is(blank, layout, is_dead):
    tables = {"no data": PLAIN, "sharing": SHARING}.get(layout) or STORES | LAYOUTS[layout]
    cluster = blank.prepare(tables)
    cluster.report()
    saved = release(cluster, is_dead=is_dead)
    if is_dead:
        cluster.boot(cluster.holder)
    assert push(cluster, saved) == []
    assert (cluster.review(), holders(cluster), cluster.findings()) == ([], [], [])
    cluster.crash("db")
    assert len(cluster.places) == 1


def test_release_is_remembered_after_its_ticket_is_gone(held):
    saved = release(held)
    held.keep_records()
    held.review()
    assert held.cib.find("status/tickets/*") is None
    assert (push(held, saved), held.review()) == ([], [])
    held.keep_records()
    assert (held.review(), held.review(), holders(held)) == ([], [], [])


def test_service_that_prefers_its_old_node_stays_until_the_new_one_holds_it(blank):
    cluster = blank.prepare()
    cluster.report()
    saved, successor = release(cluster), cluster.others[0]
    wish = {"rsc": "db", "node": cluster.holder, "score": "INFINITY"}
    SubElement(saved.find("configuration/constraints"), "rsc_location", wish, id="wish")
    assert (push(cluster, saved), cluster.review()) == ([], [])
    assert cluster.findings() == [HOLD_UNCONFIRMED.code]
    publish(cluster, successor, finding(successor))
    assert (cluster.review(), holders(cluster), cluster.findings()) == ([], [successor], [])


def test_service_that_is_lost_before_the_repair_waits(held):
    push(held, release(held))
    held.lose(held.others[0])
    held.keep_records()
    held.review()
    assert (held.places, held.findings()) == ([], [HOLD_UNCONFIRMED.code])


def test_hold_that_a_push_has_dropped_does_not_return_with_the_next(cluster):
    without = cluster.cib
    cluster.report()
    saved = cluster.cib
    push(cluster, without)
    cluster.move(cluster.others[0], accepted=False)
    cluster.review()
    assert push(cluster, saved) == []


def test_earlier_hold_of_the_same_node_is_replaced(blank):
    cluster = blank.prepare(SHARING)
    cluster.report()
    saved = release(cluster)
    cluster.move(cluster.holder, accepted=False)
    assert (push(cluster, saved), cluster.review(), cluster.review()) == ([], [], [])
    assert (holders(cluster), cluster.findings()) == ([cluster.holder], [])
    assert cluster.status().find(".//resource[@managed='false']") is None


# --- pcs config restore ---


@pytest.mark.parametrize("is_dead", [False, True])
def test_stopped_cluster_waits_for_the_administrator(held, is_dead):
    saved = release(held, is_dead=is_dead)
    held.keep_records()
    restart(held, saved)
    for nodes in ([], [held.holder], held.nodes):  # a dead holder has missed the release
        held.keep_records(nodes)
        held.review()
        assert (held.places, held.findings()) == ([], [HOLD_UNCONFIRMED.code])
    publish(held, held.holder)  # its old files are deleted
    held.review()
    with pytest.raises(ClientError, match=HOLD_UNCONFIRMED.code) as refused:
        held.move(held.others[0], accepted=False)
    assert "sudo muster move db NODE --accept-data-loss" in refused.value.fix
    assert held.places == []
    held.move(held.others[0], accepted=True)
    assert (held.review(), held.places, held.findings()) == ([], held.others[:1], [])


def test_other_service_of_the_store_does_not_wait(blank):
    cluster = blank.prepare(SHARING)
    cluster.report()
    saved = release(cluster)
    cluster.keep_records()
    restart(cluster, saved)
    cluster.keep_records()
    cluster.review()  # it revokes the ticket
    cluster.review()
    assert [name for name, _ in cluster.roles if name in {"db", "app"}] == ["app"]


def test_answer_in_the_spec_ends_a_hold_that_has_come_back(held):
    saved = release(held)
    held.keep_records()
    restart(held, saved)
    held.review(declared=[DIRECTORY])
    assert (len(held.places), held.findings()) == (1, [])
