"""Promotion scores. Pacemaker promotes the node with the highest, and none with `NEVER`."""

from collections.abc import Mapping
from enum import Enum, auto

from muster_agent.postgresql.pacemaker import NEVER, PRIMARY, SCORE, VOTER, Pacemaker, View
from muster_agent.postgresql.rules import LAG_STEPS, Record, candidate_score


class Fitness(Enum):
    """What is known of a node as the next primary."""

    DOWN = auto()  # its server does not run, or is about to stop
    REFUSED = auto()  # its promotion has failed
    UNPROVEN = auto()  # it may lack acknowledged commits, and cannot get them
    CANDIDATE = auto()  # it has proof, or has had it before a restart
    VOTING = auto()  # the primary's commits wait for it
    LEADING = auto()
    YIELDING = auto()  # a primary that asks for a switchover


def decide(fitness: Fitness, former: str | None = None, lag: float = 0.0) -> str:
    """Return a node's score, given its former one and its replay's lag in seconds. Pure."""
    if fitness is Fitness.LEADING:
        return PRIMARY
    if fitness is Fitness.VOTING:
        return str(candidate_score(lag))
    if fitness is Fitness.CANDIDATE:  # only a primary measures the lag, so its verdict stays
        lowered = {str(candidate_score(each)) for each in LAG_STEPS}
        return former if former in lowered else VOTER
    return NEVER


def rate_self(pacemaker: Pacemaker, fitness: Fitness, view: View | None = None) -> None:
    """Set this node's score. With a view, one that it has already is not written again."""
    former = pacemaker.attribute(view, pacemaker.node, SCORE) if view else None
    pacemaker.set_score(pacemaker.node, decide(fitness, former), view)


def rate_members(
    pacemaker: Pacemaker, view: View, record: Record, lags: Mapping[str, float]
) -> None:
    """As the primary, set all scores but those of the voters that are not in `lags`."""
    rate_self(pacemaker, Fitness.LEADING, view)
    for name in sorted(view.members.keys() - {pacemaker.node}):
        if name not in record.voters.names:
            pacemaker.set_score(name, decide(Fitness.UNPROVEN), view)
        elif name in lags:
            pacemaker.set_score(name, decide(Fitness.VOTING, lag=lags[name]), view)
