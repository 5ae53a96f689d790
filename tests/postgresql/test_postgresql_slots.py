"""Slots keep a member's WAL on every node, and never fill a disk."""

import re
import shutil
from types import SimpleNamespace

import pytest

from muster_agent.postgresql import upkeep
from muster_agent.postgresql.pacemaker import Pacemaker
from muster_agent.postgresql.replication import slots
from muster_agent.postgresql.replication.slots import Local, Slot
from muster_common.messages.stores import postgresql as messages
from postgresql_servers import wait_for

B = slots.name("b")


def keep(members, member):
    is_primary = members.record.primary == member.node
    pacemaker = Pacemaker(member.resource, member.node)
    return upkeep.keep_slots(member, pacemaker, members.view(), is_primary=is_primary)[1]


def held(member):
    return {
        name.removeprefix(slots.PREFIX): each for name, each in slots.read(member).slots.items()
    }


def test_names_are_valid_and_distinct():
    nodes = ("ip-10-0-0-1", "ip.10.0.0.1", "IP-10-0-0-1", "x" * 70, "x" * 71)
    names = set(map(slots.name, nodes))
    assert len(names) == len(nodes)
    assert all(re.fullmatch("[a-z0-9_]{1,63}", each) for each in names)


@pytest.mark.parametrize(
    ("existing", "others", "present", "needed", "calls"),
    [
        ({}, "b", "b", {}, ["create"]),
        ({}, "b", "", {}, []),
        ({B: Slot(800)}, "b", "", {}, []),
        ({B: Slot(800)}, "b", "b", {"b": 700}, []),
        ({B: Slot(800)}, "b", "b", {"b": 2000}, ["advance"]),
        ({B: Slot(800)}, "", "", {}, ["drop"]),
        ({B: Slot(0, "lost")}, "b", "", {}, ["drop"]),
        ({B: Slot(0, "lost")}, "b", "b", {}, ["drop", "create"]),
        ({B: Slot(100)}, "b", "", {}, ["drop"]),  # whatever max_slot_wal_keep_size is
        ({B: Slot(100)}, "b", "b", {"b": 900}, ["advance"]),
        ({"debezium": Slot(100)}, "", "", {}, []),
    ],
)
def test_changes(existing, others, present, needed, calls):
    local = Local(end=1000, redo=900, size=900, free=100, is_bounded=True, slots=existing)
    made = "".join(slots.changes(local, [*others], [*present], needed))
    assert re.findall("create|advance|drop", made) == calls
    assert "advance" not in made or re.search("'0/(3E8|384)'", made)


def test_no_slot_is_created_before_the_bound_applies():
    assert not [*slots.changes(Local(1000, 900, 900, 100, False, {}), ["b"], ["b"], {})]


def test_absent_standbys_wal_survives_a_failover(members):
    a, b, c = members.a, members.b, members.c
    for each in (b, c):
        members.copy(each)
    for each in (a, b, c):
        wait_for(lambda each=each: keep(members, each) or len(held(each)) == 2)
    members.stop(b)
    members.online.remove("b")
    for _ in range(2):
        members.write_segments(a, 8)
        members.follow(c, a)
        keep(members, a), keep(members, c), c.query("CHECKPOINT")
    assert held(a)["c"].lsn > held(a)["b"].lsn + 15 * 2**20
    members.stop(a)
    members.promote(c)
    members.write_segments(c, 8)
    members.follow(b, c)


@pytest.mark.long
def test_slots_are_bounded_and_leave_with_their_member(members, monkeypatch):
    a = members.a
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=10 * 2**20))
    a.query("SELECT pg_create_physical_replication_slot('forgotten', true)")
    wait_for(lambda: keep(members, a) or len(held(a)) == 3)
    del members.attributes["c"]
    members.online = {"a"}
    assert keep(members, a) is None
    assert held(a).keys() == {"b", "forgotten"}
    members.write_segments(a, 20)
    assert slots.read(a).size < 16 * 2**20
    assert f"{messages.SLOT_STALE.code};forgotten" in keep(members, a)
    assert held(a).keys() == {"forgotten"}


@pytest.mark.long
def test_users_slot_is_dropped_on_a_former_primary_only(members):
    a, b = members.a, members.b
    members.copy(b)
    a.query("SELECT pg_create_logical_replication_slot('users', 'pgoutput')")
    b.query("SELECT pg_create_physical_replication_slot('users', true)")
    for each in (a, b):
        keep(members, each)
        assert "users" in held(each)
    members.stop(a)
    members.start(a)
    keep(members, a)
    assert "users" in held(a)  # it may be promoted again
    members.follow(b, a)
    members.promote(b)
    keep(members, a), keep(members, b)
    assert "users" not in held(a)
    assert "users" in held(b)
