"""Status, history and notifications about addresses that the supervisor moves or holds."""

from dataclasses import replace

import pytest
from tests.unit.musterd.status.test_public_status import WALL, findings, healthy, known

from muster_common.messages.cluster.address_moves import BAN_KEPT, UNREACHABLE_MOVED
from muster_common.model.reports.address_watch import (
    AddressHold,
    AddressMove,
    AddressReport,
    HeldAddress,
    KeptBan,
)
from muster_common.model.reports.supervision import Supervision
from muster_monitor import notices
from musterd.events.cluster_events import derive_events

__all__ = ["healthy", "known"]
IP = "10.0.0.100"


def reporting(state, **report):
    return replace(state, supervision=Supervision(addresses=AddressReport(**report)))


@pytest.mark.parametrize("hold", AddressHold)
def test_a_held_address_is_an_error_unless_it_may_work(healthy, hold):
    found = findings(reporting(healthy, held=(HeldAddress(IP, "peer", hold),)))
    may_work = hold in {AddressHold.CLIENTS_SERVED, AddressHold.UNCONFIRMED}
    assert list(found.values()) == ["warning" if may_work else "error"]


def test_a_kept_ban_is_a_warning(healthy):
    state = reporting(healthy, bans=(KeptBan("web", ("peer",)),))
    assert findings(state) == {BAN_KEPT.code: "warning"}


@pytest.mark.parametrize("is_own", [True, False])
def test_a_move_is_one_event_on_every_node_and_a_notification_on_one(healthy, is_own):
    node = healthy.own_name if is_own else "peer"
    after = reporting(healthy, moves=(AddressMove(WALL, IP, node, ("third",)),))
    [event] = derive_events(healthy, after, WALL)
    assert (event.problem.code, event.fields["node"]) == (UNREACHABLE_MOVED.code, node)
    assert list(derive_events(after, after, WALL)) == []
    assert (notices.repair({"kind": event.kind, "fields": event.fields}) is not None) == is_own
