"""The rule that a node with a service's only files holds the last copy (ADR 75)."""

from collections.abc import Collection, Iterable
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.stores import local_data as messages
from muster_common.model.placement import ClusterResource
from muster_common.model.reports.local_data import Cause, LocalData, parse_attributes
from muster_common.pacemaker.cib_reader import pairs
from muster_common.pacemaker.transition import Action
from muster_common.safety import moves
from muster_common.safety.last_copy import Request


def read(cib: Element) -> tuple[LocalData, ...]:
    """Return the reports of all nodes. Unlike crm_mon, the CIB has those of offline nodes."""
    nodes = cib.iterfind("configuration/nodes/node")
    attributes = {node.get("uname", ""): pairs(node, "instance_attributes") for node in nodes}
    return parse_attributes(attributes)


def objection(
    marks: Iterable[LocalData],
    resources: Collection[ClusterResource],
    node: str,
    request: Request,
    command: str = "",
) -> Problem | None:
    """Return why a node's files are needed; the other arguments are those of `last_copy`'s.

    A warning counts too, until the spec answers it. A node that returns keeps its disk, so only the
    service's departure counts then.
    """
    running = {each.id for each in resources if each.node == node}
    for mark in _errors_first(marks):
        is_leaving = mark.resource in running and _is_in_use(mark)
        if mark.node == node and (is_leaving or request is Request.LEAVE):
            return _refuse(mark, command or f"{request} {node}")
    return None


def move_objection(marks: Iterable[LocalData], actions: Collection[Action]) -> Problem | None:
    """Return why these actions would take a service away from its files, None if they do not."""
    for mark in filter(_is_in_use, _errors_first(marks)):
        if leaves(mark.resource, mark.node, actions):
            return _refuse(mark, f"move {mark.resource}")
    return None


def leaves(resource: str, node: str, actions: Collection[Action]) -> bool:
    """Return True if these actions take a resource from a node to another."""
    is_affected = any(each.resource == resource and each.node == node for each in actions)
    destination = moves.destination(moves.Subject({resource}, node), actions)
    return is_affected and destination not in {"", node}


def for_drain(marks: Iterable[LocalData], *, is_event: bool) -> tuple[LocalData, ...]:
    """Return the reports that hold a drain. At an EC2 event, a warning saves no file."""
    return tuple(each for each in marks if each.is_error or not is_event)


def _errors_first(marks: Iterable[LocalData]) -> list[LocalData]:
    return sorted(marks, key=lambda mark: not mark.is_error)


def _is_in_use(mark: LocalData) -> bool:
    return mark.cause is not Cause.LEFT_BEHIND


def _refuse(mark: LocalData, command: str) -> Problem:
    directory = messages.printable(mark.directory)
    return messages.ONLY_COPY(
        node=mark.node, resource=mark.resource, directory=directory, command=command
    )
