"""The order in which members restart for a change of settings (ADR 71). Pure.

Each member publishes its stage, and decides on its own step from those of the others.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from enum import Enum, StrEnum, auto

from muster_agent.postgresql.rules import Record


class Stage(StrEnum):
    """How far a member is with the wanted settings."""

    CURRENT = "current"
    READY = "ready"  # a standby has all but the limits that the primary must lower first
    PENDING = "pending"  # it restarts when it is its turn
    HELD = "held"  # as `PENDING`, but something outside the rollout prevents it
    RESTARTING = "restarting"
    REFUSED = "refused"  # it keeps its former settings
    DIFFERS = "differs"  # it needs a restart that no change has asked for
    UNHEARD = "unheard"  # it has not seen these settings yet
    SILENT = "silent"  # it publishes no stage, as while its instance is stopped or starting


class Step(Enum):
    """What a member that needs a restart does now."""

    QUEUE = auto()  # it is another member's turn
    HOLD = auto()
    RESTART = auto()
    SWITCH_OVER = auto()


@dataclass(frozen=True)
class Situation:
    """What a member that needs a restart sees.

    Attributes:
        stages: of the online members.
        streaming: the standbys that stream from the primary now, by its own account.
        are_voters_changing: the primary's record or setting does not match its standbys yet. It
            may drop a restarted standby after that has returned, and then add it again.
        lowers_limits: a limit is among the member's pending settings, with a lower value.
        may_pause: an administrator has agreed that the last standby restarts.
    """

    node: str
    record: Record
    stages: Mapping[str, Stage]
    streaming: Collection[str]
    are_voters_changing: bool = False
    lowers_limits: bool = False
    may_pause: bool = False


LAST_STANDBY = "commits would have no standby"
_VOTERS_CHANGING = "the primary is changing its synchronous standbys"


def next_step(seen: Situation) -> tuple[Step, str]:
    """Return the step, and the reason for a wait."""
    others = {name: stage for name, stage in sorted(seen.stages.items()) if name != seen.node}
    holders = {name: stage for name, stage in others.items() if name in seen.record.holders}
    for among, stage, step, why in (
        (others, Stage.REFUSED, Step.HOLD, "{} has refused them"),
        (others, Stage.RESTARTING, Step.QUEUE, "{} is restarting"),
        (holders, Stage.SILENT, Step.HOLD, "{} does not report its settings"),
        (holders, Stage.UNHEARD, Step.QUEUE, "{} has not validated them yet"),
    ):
        for name in (name for name, each in among.items() if each is stage):
            return step, why.format(name)
    is_primary = seen.node == seen.record.primary
    return _of_primary(seen, holders) if is_primary else _of_standby(seen, holders)


def _of_standby(seen: Situation, holders: Mapping[str, Stage]) -> tuple[Step, str]:
    voters = seen.record.voters
    if seen.node not in seen.streaming:  # it may be rebuilding itself, or be needed for an election
        return Step.HOLD, "it does not stream from a primary"
    if seen.are_voters_changing:
        return Step.QUEUE, _VOTERS_CHANGING
    if seen.node not in voters.names and voters.acks:
        return Step.RESTART, ""
    for name, stage in holders.items():
        if stage is Stage.PENDING and name < seen.node and name in voters.names:
            return Step.QUEUE, f"{name} restarts first"
    remaining = {*voters.names} & {*seen.streaming} - {seen.node}
    if len(remaining) < max(1, voters.acks) and not seen.may_pause:
        return Step.HOLD, LAST_STANDBY
    return Step.RESTART, ""


def _of_primary(seen: Situation, standbys: Mapping[str, Stage]) -> tuple[Step, str]:
    for name, stage in standbys.items():
        if stage not in {Stage.CURRENT, Stage.READY}:
            return Step.HOLD if stage is Stage.HELD else Step.QUEUE, f"{name} restarts first"
    if len(standbys.keys() & {*seen.streaming}) < max(1, seen.record.voters.acks):
        return Step.HOLD, "no standby has started with them"
    if seen.are_voters_changing:
        return Step.QUEUE, _VOTERS_CHANGING
    # A standby cannot run with lower limits than its primary, so a switchover would keep them.
    return Step.RESTART if seen.lowers_limits else Step.SWITCH_OVER, ""
