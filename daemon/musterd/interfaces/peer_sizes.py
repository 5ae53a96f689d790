"""Keeps hellos and status responses within the 64 KiB that peers of every release accept."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import TypeVar

from muster_api.models import FindingStatus, Status
from muster_common.messages.peers import STATUS_SHORTENED
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.shapes import adapter
from musterd.interfaces.peer_protocol import BODY_LIMIT

Item = TypeVar("Item")

_STATUS_BYTES = BODY_LIMIT - 2_048  # the rest is for the envelope
_LIST_BYTES = 6_000  # for each list of the facts that grows with the number of resources
_REASON = 2_000  # characters


def for_hello(facts: NodeFacts) -> NodeFacts:
    """Return the facts with only the first entries of the lists that grow with the resources."""
    return replace(
        facts,
        host=(),  # only this node's own checks use these
        monitor=(),
        local_data={},
        commit_obstacles=(),
        waiting=(),
        held=_first(facts.held, repr),
        moves=_first(facts.moves, lambda problem: problem.sentence),
        missing=_first(facts.missing, lambda problem: problem.sentence),
    )


def _first(items: Iterable[Item], text: Callable[[Item], str]) -> tuple[Item, ...]:
    kept, room = [], _LIST_BYTES
    for item in items:
        if room <= 0:
            break
        kept.append(item)
        room -= len(text(item).encode()) + 8
    return tuple(kept)


def for_peer(status: Status) -> Status:
    """Return a status that fits into one response; a warning in it lists the omissions.

    Resources that are not started, and errors, are the last to be omitted.
    """
    if _size(status) <= _STATUS_BYTES:
        return status
    resources = sorted(status.resources, key=lambda one: one.state == "Started")
    nodes = tuple(replace(one, reason=one.reason[: _REASON // 8]) for one in status.nodes)
    replicas = sorted(status.replicas, key=lambda one: one.can_take_over == "yes")
    count = max(
        len(resources), len(replicas), len(status.held), len(status.findings), len(status.unseen)
    )
    while True:
        note = STATUS_SHORTENED(count=count, node=status.self.name)
        warning = FindingStatus(note.severity, note.sentence, note.fix, note.code)
        short = replace(
            status,
            reason=status.reason[:_REASON],
            nodes=nodes,
            resources=tuple(resources[:count]),
            replicas=tuple(replicas[:count]),
            held=status.held[:count],
            findings=(*(_cut(one) for one in status.findings[:count]), warning),
            unseen=status.unseen[:count],
        )
        if not count or _size(short) <= _STATUS_BYTES:
            return short
        count = count * 3 // 4


def _cut(finding: FindingStatus) -> FindingStatus:
    return replace(finding, what=finding.what[:_REASON], cure=finding.cure[:_REASON])


def _size(status: Status) -> int:
    return len(adapter(Status).dump_json(status))
