"""Derives the state of every replica from promotion scores, bans and the agents' reports."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from muster_common.model.placement import (
    INFINITY,
    Ban,
    ClusterNode,
    ClusterResource,
    NodeCondition,
    Placement,
    ResourceState,
)
from muster_common.pacemaker.attributes import REPORT_PREFIX, SCORE_PREFIX
from muster_common.replicas.agents import DRBD_FENCE, Instance, Verdict, is_known, judge
from muster_common.replicas.model import (
    TOPIC,
    Configuration,
    Copy,
    Replica,
    ReplicaSet,
    ReplicaState,
    Report,
)

_PROMOTED = frozenset({"Promoted", "Demoting"})
_RUNNING = _PROMOTED | {"Unpromoted", "Promoting"}
_NOT_CURRENT = {
    Copy.COPYING: ReplicaState.COPYING,
    Copy.BEHIND: ReplicaState.BEHIND,
    Copy.WAITING: ReplicaState.WAITING,
}


def count(
    placement: Placement, configuration: Configuration | None = None
) -> tuple[ReplicaSet, ...]:
    """Return every promotable resource with its replicas."""
    configuration = configuration or Configuration()
    promotable = {
        _base(one.id) for one in placement.resources if one.promotable or one.role in _RUNNING
    } | set(configuration.promotable)
    clones: dict[str, list[ClusterResource]] = {}
    for one in placement.resources:
        if one.clone and _base(one.id) in promotable:
            clones.setdefault(one.clone, []).append(one)
    return tuple(_Clone(placement, configuration, each).replica_set() for each in clones.values())


def parse_score(text: str | None) -> int | None:
    """Return a score as Pacemaker reads it; None if there is none, or it is not a number."""
    if text is not None and re.fullmatch(r"[+-]?INFINITY", text):
        return -INFINITY if text.startswith("-") else INFINITY
    found = re.match(r"[+-]?[0-9]{1,18}", text or "")
    return max(-INFINITY, min(INFINITY, int(found[0]))) if found else None


def _base(name: str) -> str:
    """Return an id without the instance number that it has in a unique clone or a cloned group."""
    return name.partition(":")[0]


def _add(scores: Sequence[int]) -> int:
    """Add as Pacemaker does: -INFINITY wins."""
    return -INFINITY if -INFINITY in scores else max(-INFINITY, min(INFINITY, sum(scores)))


def _worst(copies: Sequence[Copy]) -> Copy:
    return max(copies, key=list(Copy).index, default=Copy.UNKNOWN)


@dataclass(frozen=True)
class _Clone:
    """One promotable clone or bundle; `entries` are the instances of its primitives."""

    placement: Placement
    configuration: Configuration
    entries: Sequence[ClusterResource]

    @property
    def primitives(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(_base(one.id) for one in self.entries))

    @property
    def resource(self) -> str:
        return _base(self.entries[0].group or self.entries[0].id)

    def replica_set(self) -> ReplicaSet:
        nodes = sorted(self.placement.nodes, key=lambda node: node.name)
        active = [one for one in self.entries if one.node] or self.entries
        return ReplicaSet(
            self.resource,
            self.entries[0].clone,
            self.primitives,
            tuple(replica for node in nodes for replica in self._on(node)),
            is_held=all(one.is_held for one in active),
            agent=self.entries[0].agent,
        )

    def _on(self, node: ClusterNode) -> Iterator[Replica]:
        """Yield the node's replica, if it has one or should have one."""
        here = [one for one in self.entries if one.node == node.name]
        names = {self.resource, self.entries[0].clone, *self.primitives}
        bans = [b for b in self.placement.bans if b.node == node.name and b.resource in names]
        if not here:
            is_vacant = any(not one.node for one in self.entries)
            if not is_vacant or any(ban.is_total and self._is_deliberate(ban) for ban in bans):
                return
        running = [o for o in here if o.role in _RUNNING and o.state is not ResourceState.FAILED]
        is_complete = {_base(one.id) for one in running} == set(self.primitives)
        if node.state is NodeCondition.ONLINE and is_complete:
            yield self._running(node, running, bans)
        elif node.state is NodeCondition.UNSETTLED and is_complete:  # it is shutting down
            yield self._running(replace(node, standby=True), running, bans)
        else:
            is_online = node.state is NodeCondition.ONLINE
            state = ReplicaState.STOPPED if is_online else ReplicaState.OFFLINE
            barring = _barring(bans, None)
            if any(map(self._is_deliberate, barring)):
                state = ReplicaState.EXCLUDED
            yield Replica(node.name, state, bans=_ban_ids(barring, node))

    def _is_deliberate(self, ban: Ban) -> bool:
        """Look a ban up. A rule's ban has the rule's id, which pcs makes from the constraint's."""
        names = {ban.id, re.sub(r"-rule(-\d+)?$", "", ban.id)}
        return not names.isdisjoint(self.configuration.deliberate)

    def _running(
        self, node: ClusterNode, running: Sequence[ClusterResource], bans: Sequence[Ban]
    ) -> Replica:
        instances = [self._instance(one) for one in running]
        scores = [one.score for one in instances if one.score is not None]
        score = _add(scores) if scores else None  # a group's is the sum of its members'
        reports = tuple(report for one in running for report in self._reports(one))
        verdicts = [judge(one) for one in instances]
        # A member of a group that sets no score has no say, unless its agent is known.
        copies = [
            verdict.copy
            for verdict, one in zip(verdicts, instances, strict=True)
            if one.score is not None or verdict != Verdict(Copy.UNKNOWN)
        ]
        barring = _barring(bans, score)
        ids = _ban_ids(barring, node)
        if all(one.is_promoted for one in instances):
            copy = _worst(copies)
            return Replica(node.name, ReplicaState.PROMOTED, copy, True, score, ids, reports)
        copies += [one.copy for one in reports if not one.topic or one.copy is not Copy.CURRENT]
        copies += [Copy.BEHIND for ban in bans if ban.id.startswith(DRBD_FENCE)]
        copy = _worst(copies)
        can_take_over: bool | None = False
        if any(map(self._is_deliberate, barring)):
            state = ReplicaState.EXCLUDED
        elif copy in _NOT_CURRENT:
            state = _NOT_CURRENT[copy]
        elif any(one.is_excluded for one in verdicts):
            state = ReplicaState.EXCLUDED
        elif ids:
            state = ReplicaState.BANNED
        elif score < 0 if score is not None else any(is_known(one.agent) for one in running):
            state = ReplicaState.UNKNOWN
        elif copy is Copy.CURRENT and score is not None:
            state, can_take_over = ReplicaState.READY, True
        else:
            state, can_take_over = ReplicaState.UNKNOWN, None
        return Replica(node.name, state, copy, can_take_over, score, ids, reports)

    def _attributes(self, entry: ClusterResource) -> Mapping[str, str]:
        """In a bundle they are the guest's, or the host's with container-attribute-target."""
        known = self.placement.attributes
        return {**known.get(entry.node, {}), **known.get(entry.guest, {})}

    def _value(self, entry: ClusterResource, prefix: str) -> str | None:
        attributes = self._attributes(entry)
        return attributes.get(prefix + entry.id, attributes.get(prefix + _base(entry.id)))

    def _reports(self, entry: ClusterResource) -> Iterator[Report]:
        if text := self._value(entry, REPORT_PREFIX):
            yield Report.parse(_base(entry.id), text)
        for name, text in sorted(self._attributes(entry).items()):
            owner, _, topic = name.partition(TOPIC)
            if text and topic and owner == REPORT_PREFIX + _base(entry.id):
                yield Report.parse(_base(entry.id), text, topic)

    def _instance(self, entry: ClusterResource) -> Instance:
        name = _base(entry.id)
        same = [one for one in self.entries if _base(one.id) == name]
        online = {node.name for node in self.placement.nodes if node.state is NodeCondition.ONLINE}
        primaries = (
            self._attributes(one)
            for one in same
            if one.role == "Promoted" and one.node in online - {entry.node}
        )
        return Instance(
            resource=name,
            agent=entry.agent,
            score=parse_score(self._value(entry, SCORE_PREFIX)),
            is_promoted=entry.role in _PROMOTED,
            attributes=self._attributes(entry),
            primary=next(primaries, None),
            instances=len(same),
            options=self.configuration.options.get(name, {}),
            properties=self.configuration.properties,
        )


def _barring(bans: Sequence[Ban], score: int | None) -> list[Ban]:
    """Return the bans that prevent a promotion. Finite ones count against the promotion score."""
    finite = [ban for ban in bans if ban.promoted_only and ban.score > -INFINITY]
    outweigh = score is not None and 0 <= score < -sum(ban.score for ban in finite)
    return [ban for ban in bans if ban.score <= -INFINITY or (outweigh and ban in finite)]


def _ban_ids(bans: Sequence[Ban], node: ClusterNode) -> tuple[str, ...]:
    of_node = ("standby",) * node.standby + ("maintenance",) * node.maintenance
    return (*(ban.id for ban in bans), *of_node)
