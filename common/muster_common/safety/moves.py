"""Judges a predicted move: does it arrive, stay, stop nothing, and promote only a current copy?

`muster move`, a roll and the move of an unreachable address all ask here.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from copy import deepcopy
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.model.placement import ClusterResource
from muster_common.pacemaker import replica_configuration
from muster_common.pacemaker.attributes import SCORE_PREFIX
from muster_common.pacemaker.placement import read_placement, services
from muster_common.pacemaker.transition import Action
from muster_common.replicas.count import count
from muster_common.replicas.model import ReplicaSet
from muster_common.safety import last_copy

_MOVES = frozenset({"move", "migrate"})
_UNDONE_BY = {"stop": "start", "demote": "promote"}

Scheduler = Callable[[Element], Sequence[Action]]
"""Returns the actions that follow from a CIB, as `live.Tools.predict` does."""


@dataclass(frozen=True)
class Subject:
    """What moves.

    Attributes:
        primitives: their ids, without the number of a clone instance.
        source: the node that they leave.
        promoted: whether the promoted role moves, and not the instances.
    """

    primitives: Collection[str]
    source: str
    promoted: bool = False

    @classmethod
    def of(cls, service: ClusterResource) -> "Subject":
        """Return one of `placement.services`."""
        return cls({service.id.partition(":")[0]}, service.node, bool(service.clone))


def preference(name: str, resource: str, node: str, *, promoted: bool, score: str) -> Element:
    """Return a location constraint like that of `crm_resource --move`."""
    role = {"role": "Promoted"} if promoted else {}
    return Element("rsc_location", role, id=name, rsc=resource, node=node, score=score)


def with_constraint(cib: Element, name: str, constraint: Element | None) -> Element:
    """Return a copy of a CIB in which the constraint with an id is replaced; None deletes it."""
    changed = deepcopy(cib)
    for section in changed.iterfind("configuration/constraints"):
        section[:] = [each for each in section if each.get("id") != name]
        section.extend([] if constraint is None else [constraint])
    return changed


def destination(subject: Subject, actions: Iterable[Action]) -> str:
    """Return the node that has the subject after these actions, "" for none."""
    where, arrivals = subject.source, {"promote"} if subject.promoted else {"start", *_MOVES}
    for each in actions:
        if each.resource not in subject.primitives:
            continue
        if each.action in arrivals:
            where = each.to or each.node
        elif each.action in {*_UNDONE_BY, *_MOVES} and each.node == where:
            where = ""
    return where


def rebound(subject: Subject, arrived: str, released: Element, schedule: Scheduler) -> str:
    """Return where the subject moves on to once the move's constraint is gone, "" if it stays.

    Args:
        subject: as it was before the move.
        arrived: its new node.
        released: the CIB after the move, without its constraint. Its scores are changed.
        schedule: the scheduler.
    """
    if subject.promoted:
        _swap_scores(released, subject, arrived)
    moved = Subject(subject.primitives, arrived, subject.promoted)
    final = destination(moved, schedule(released))
    return "" if final == arrived else final


def lost_services(resources: Iterable[ClusterResource], actions: Sequence[Action]) -> list[str]:
    """Return the services that run now, and would not after these actions."""
    affected = {each.resource for each in actions}
    running = (one for one in services(resources) if one.id.partition(":")[0] in affected)
    return sorted({one.id for one in running if not destination(Subject.of(one), actions)})


def only_follow(actions: Sequence[Action], source: str) -> bool:
    """Return True unless the actions leave something down, or displace it from another node."""
    done = {(each.action, each.resource) for each in actions}

    def follows(each: Action) -> bool:
        if each.action in _UNDONE_BY:
            return each.node == source and (_UNDONE_BY[each.action], each.resource) in done
        # A restart follows from an order constraint.
        return each.node == source if each.action in _MOVES else each.action != "fence"

    return all(map(follows, actions))


def revives(actions: Iterable[Action]) -> bool:
    """Return True if the actions start or promote something that is down."""
    done = {(each.action, each.resource) for each in actions}
    return any(
        action == up and (down, resource) not in done
        for action, resource in done
        for down, up in _UNDONE_BY.items()
    )


def promotions(actions: Iterable[Action]) -> list[tuple[str, str]]:
    """Return each resource that would be promoted, with the node."""
    promoted = (each for each in actions if each.action == "promote")
    return sorted({(each.resource, each.to or each.node) for each in promoted})


def stale_promotion(replicas: Sequence[ReplicaSet], actions: Iterable[Action]) -> Problem | None:
    """Return why a copy that the actions promote is not current, None if all are.

    A move's constraint outweighs a negative promotion score, also through a colocation.
    """
    found = (last_copy.promotion_objection(replicas, *each) for each in promotions(actions))
    return next(filter(None, found), None)


def read_replicas(status: Element, cib: Element) -> tuple[ReplicaSet, ...]:
    """Return the promotable resources with their copies, from crm_mon's XML and the CIB."""
    return count(read_placement(status), replica_configuration.read(cib))


def _swap_scores(cib: Element, subject: Subject, arrived: str) -> None:
    """Give the new primary the promotion score of the old one, as its agent would."""
    nodes = (*cib.iterfind("configuration/nodes/node"), *cib.iterfind("status/node_state"))
    for primitive in subject.primitives:
        old, new = (
            [
                pair
                for node in nodes
                if node.get("uname") == name
                for pair in node.iterfind(f".//nvpair[@name='{SCORE_PREFIX}{primitive}']")
            ]
            for name in (subject.source, arrived)
        )
        for one, other in zip(old, new, strict=False):
            score = one.get("value", "")
            one.set("value", other.get("value", ""))
            other.set("value", score)
