"""The rule that keeps the last current copy, on crm_mon's XML."""

import pytest

from muster_common.messages.cluster.last_copy import (
    COPY_MAY_BE_LAST,
    COPY_NOT_CURRENT,
    LAST_COPY,
    ONE_COPY_LEFT,
)
from muster_common.pacemaker.placement import read_placement
from muster_common.replicas.count import TOPIC, count
from muster_common.replicas.model import Configuration, Copy, Replica, ReplicaSet, ReplicaState
from muster_common.safety import last_copy
from muster_common.safety.last_copy import Request
from promotable import STATEFUL, crm_mon_xml

INSTANCES = {
    "primary": ("Promoted", 10),
    "current": ("Unpromoted", 5),
    "banned": ("Unpromoted", 5),
    "excluded": ("Unpromoted", 5),
    "behind": ("Unpromoted", -1000),
    "copying": ("Unpromoted", "-INFINITY"),
    "unknown": ("Unpromoted", None),
    "stopped": ("Stopped", 5),
    "offline": ("Stopped", None),
}


def replicas(*kinds):
    """Return a resource whose instances on the nodes a, b, ... are of these kinds."""
    nodes = dict(zip("abcd", kinds, strict=False))
    shown = crm_mon_xml(
        STATEFUL,
        {name: INSTANCES[kind] for name, kind in nodes.items()},
        attributes={n: {"muster-replica-db": k} for n, k in nodes.items() if k == "copying"},
        nodes={n: {"online": "false"} for n, k in nodes.items() if k == "offline"},
        bans=[(k, n, -1_000_000, True) for n, k in nodes.items() if k in {"banned", "excluded"}],
    )
    return count(read_placement(shown), Configuration(deliberate={"excluded"}))


def code(found):
    return found.code if found is not None else None


@pytest.mark.parametrize(
    ("kinds", "stop", "removal"),
    [
        ("primary current", None, None),
        ("current primary", None, None),
        ("primary behind", LAST_COPY, LAST_COPY),
        ("primary copying", LAST_COPY, LAST_COPY),
        ("primary unknown", LAST_COPY, LAST_COPY),
        ("primary stopped", LAST_COPY, LAST_COPY),
        ("primary banned", LAST_COPY, LAST_COPY),
        ("primary excluded", None, LAST_COPY),
        ("behind primary", None, None),
        ("copying primary behind", None, None),
        ("offline primary behind", None, None),
        ("current primary copying", ONE_COPY_LEFT, ONE_COPY_LEFT),
        ("primary current behind", ONE_COPY_LEFT, ONE_COPY_LEFT),
        ("current primary stopped", ONE_COPY_LEFT, ONE_COPY_LEFT),
        ("current primary unknown", ONE_COPY_LEFT, ONE_COPY_LEFT),
        ("unknown primary behind", ONE_COPY_LEFT, ONE_COPY_LEFT),
        ("current primary excluded", None, None),
        ("current primary current copying", None, None),
        ("offline behind", None, COPY_MAY_BE_LAST),
        ("offline current", None, COPY_MAY_BE_LAST),
        ("behind offline", None, COPY_MAY_BE_LAST),
        ("current offline", LAST_COPY, COPY_MAY_BE_LAST),
        ("stopped stopped", None, COPY_MAY_BE_LAST),
    ],
)
def test_first_node_is_kept_only_while_its_copy_is_needed(kinds, stop, removal):
    found = replicas(*kinds.split())
    for request in Request:
        wanted = removal if request is Request.LEAVE else stop
        assert code(last_copy.objection(found, "a", request)) == code(wanted)


def test_former_member_is_kept_while_nothing_is_promoted():
    assert last_copy.objection(replicas("primary", "behind"), "z", Request.LEAVE) is None
    found = last_copy.objection(replicas("behind", "behind"), "z", Request.LEAVE)
    assert code(found) == COPY_MAY_BE_LAST.code


def test_every_resource_counts_and_the_refusal_names_each_copy():
    both = (*replicas("behind", "primary"), *replicas("primary", "behind", "copying"))
    found = last_copy.objection(both, "a", Request.STANDBY)
    assert found.params["copies"] == "a: promoted, b: behind, c: copying"
    assert (found.params["resource"], found.params["command"]) == ("db", "standby a")


@pytest.mark.parametrize(
    ("is_event", "accepted", "wanted"),
    [(False, "reboot", None), (False, "leave", LAST_COPY), (True, "reboot", LAST_COPY)],
)
def test_override_covers_only_its_own_request(is_event, accepted, wanted):
    found = replicas("primary", "behind")
    request = last_copy.drain_request("a", is_event=is_event, accepted=accepted)
    held = request and last_copy.objection(found, "a", *request)
    assert code(held) == code(wanted)


@pytest.mark.parametrize("name", ["db", "db-clone"])
def test_only_a_current_replica_is_promoted(name):
    found = replicas("primary", "current", "behind", "unknown")
    codes = [code(last_copy.promotion_objection(found, name, node)) for node in "bcd"]
    assert codes == [None, COPY_NOT_CURRENT.code, COPY_NOT_CURRENT.code]


def create_set(*copies):
    primary = Replica("a", ReplicaState.PROMOTED, Copy.CURRENT, True, 10)
    return [ReplicaSet("db", "db-clone", ("db",), (primary, *copies))]


def test_diskless_node_may_be_promoted_but_excuses_no_other():
    found = create_set(
        Replica("b", ReplicaState.READY, Copy.NONE), Replica("c", ReplicaState.BEHIND, Copy.BEHIND)
    )
    codes = [code(last_copy.promotion_objection(found, "db", node)) for node in "bc"]
    assert codes == [None, COPY_NOT_CURRENT.code]


@pytest.mark.parametrize(
    ("state", "score", "wanted"),
    [
        (ReplicaState.UNKNOWN, None, ONE_COPY_LEFT),
        (ReplicaState.UNKNOWN, 5, None),
        (ReplicaState.EXCLUDED, None, None),
    ],
)
def test_replica_is_awaited_only_until_its_agent_has_judged_it(state, score, wanted):
    ready = Replica("b", ReplicaState.READY, Copy.CURRENT, True, 5)
    found = create_set(ready, Replica("c", state, score=score))
    assert code(last_copy.objection(found, "a", Request.STANDBY)) == code(wanted)


@pytest.mark.parametrize(
    "doubt",
    [
        lambda shown: shown.findall(".//resource")[1].set("failed", "true"),
        lambda shown: shown.findall(".//attribute")[1].attrib.update(
            name="muster-replica-db", value="current"
        ),
        lambda shown: shown.findall("node_attributes/node")[1].append(
            shown.makeelement(
                "attribute", {"name": f"muster-replica-db{TOPIC}x", "value": "behind"}
            )
        ),
    ],
    ids=["failed", "no score", "behind in one respect"],
)
def test_doubtful_replica_is_no_successor(doubt):
    doubt(shown := crm_mon_xml(STATEFUL, {"a": INSTANCES["primary"], "b": INSTANCES["current"]}))
    found = last_copy.objection(count(read_placement(shown)), "a", Request.STANDBY)
    assert code(found) == LAST_COPY.code


@pytest.mark.parametrize(
    ("name", "node", "resource"), [("own", "z", "db-clone"), ("own", "b", "web"), ("x", "b", "db")]
)
def test_only_a_deliberate_ban_of_the_replica_excuses_its_absence(name, node, resource):
    instances = {"a": INSTANCES["primary"], "b": INSTANCES["stopped"]}
    shown = crm_mon_xml(STATEFUL, instances, bans=[(name, node, -1_000_000, False)])
    shown.find(".//ban").set("resource", resource)
    found = count(read_placement(shown), Configuration(deliberate={"own"}))
    assert code(last_copy.objection(found, "a", Request.STANDBY)) == LAST_COPY.code
