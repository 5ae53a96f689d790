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

    A node that returns keeps its disk, so only the service's departure counts then.
    """
    running = {each.id for each in resources if each.node == node}
    for mark in marks:
        is_leaving = mark.resource in running and _is_in_use(mark)
        if mark.node == node and mark.is_error and (is_leaving or request is Request.LEAVE):
            return _refuse(mark, command or f"{request} {node}")
    return None


def move_objection(marks: Iterable[LocalData], actions: Collection[Action]) -> Problem | None:
    """Return why these actions would take a service away from its files, None if they do not."""
    for mark in filter(_is_in_use, marks):
        subject = moves.Subject({mark.resource}, mark.node)
        leaves = any(each.resource == mark.resource and each.node == mark.node for each in actions)
        if leaves and moves.destination(subject, actions) not in {"", mark.node}:
            return _refuse(mark, f"move {mark.resource}")
    return None


def _is_in_use(mark: LocalData) -> bool:
    return mark.is_error and mark.cause is not Cause.LEFT_BEHIND


def _refuse(mark: LocalData, command: str) -> Problem:
    directory = messages.printable(mark.directory)
    return messages.ONLY_COPY(
        node=mark.node, resource=mark.resource, directory=directory, command=command
    )
