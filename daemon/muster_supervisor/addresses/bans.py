"""The constraint that moves a group, and what Pacemaker's scheduler says about it."""

from collections.abc import Collection, Sequence
from copy import deepcopy
from datetime import UTC, datetime
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker.attributes import BAN_PREFIX
from muster_common.replicas.model import ReplicaSet
from muster_common.safety import moves
from muster_common.safety.moves import Scheduler
from muster_supervisor.addresses.cluster import Address

LIFETIME = 600.0  # seconds; the DC renews a ban that is still needed
_CONSTRAINTS = "configuration/constraints"


def create(group: str, allowed: Collection[str], wall: float) -> Element:
    """Return a constraint that bans a group from all other nodes; `wall` is the Unix time."""
    name = BAN_PREFIX + group
    ban = Element("rsc_location", id=name, rsc=group)
    # One flat rule: the schemas of Pacemaker 2 and 3 disagree on nested and on several rules.
    rule = SubElement(ban, "rule", {"boolean-op": "and"}, id=f"{name}-rule", score="-INFINITY")
    for number, node in enumerate(sorted(allowed)):
        term = {"attribute": "#uname", "operation": "ne", "value": node}
        SubElement(rule, "expression", term, id=f"{name}-node-{number}")
    SubElement(
        rule, "date_expression", id=f"{name}-end", operation="lt", end=_date(wall + LIFETIME)
    )
    return ban


def find_all(cib: Element) -> dict[str, Element]:
    """Return our bans by group."""
    locations = cib.iterfind(f"{_CONSTRAINTS}/rsc_location[@rsc]")
    return {
        one.attrib["rsc"]: one
        for one in locations
        if one.get("id") == BAN_PREFIX + one.attrib["rsc"]
    }


def renewal(ban: Element, wall: float) -> Element | None:
    """Return the ban with a new lifetime if half of it has passed, else None."""
    renewed = deepcopy(ban)
    end = renewed.find("rule/date_expression")
    if end is None or end.get("end", "") > _date(wall + LIFETIME / 2):
        return None
    end.set("end", _date(wall + LIFETIME))
    return renewed


def is_busy(cib: Element, schedule: Scheduler) -> bool:
    """Return True while Pacemaker runs an action, or has one to run."""
    return cib.find("status//lrm_rsc_op[@op-status='-1']") is not None or bool(schedule(cib))


def confine(
    cib: Element,
    address: Address,
    holder: str,
    nodes: frozenset[str],
    wall: float,
    schedule: Scheduler,
    replicas: Sequence[ReplicaSet] = (),
) -> frozenset[str]:
    """Return those of `nodes` to which the address's group can be confined without harm."""
    subject = moves.Subject({address.resource}, holder)
    while nodes:
        actions = schedule(_with_ban(cib, address.group, create(address.group, nodes, wall)))
        if (arrived := moves.destination(subject, actions)) not in nodes:
            break
        if moves.only_follow(actions, holder) and not moves.stale_promotion(replicas, actions):
            return nodes
        nodes -= {arrived}
    return frozenset()


def is_needed(cib: Element, group: str, schedule: Scheduler) -> bool:
    """Return True if ending a ban would move something, and start nothing that is down."""
    actions = schedule(_with_ban(cib, group, None))
    return bool(actions) and not moves.revives(actions)


def _with_ban(cib: Element, group: str, ban: Element | None) -> Element:
    return moves.with_constraint(cib, BAN_PREFIX + group, ban)


def _date(wall: float) -> str:
    return datetime.fromtimestamp(wall, UTC).strftime("%Y-%m-%d %H:%M:%SZ")
