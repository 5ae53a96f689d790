"""Promotion scores. Pacemaker promotes the node with the highest, and none with `NEVER`."""

from collections.abc import Mapping
from enum import Enum, auto

from muster_agent.postgresql.pacemaker import NEVER, PRIMARY, SCORE, VOTER, Pacemaker, View
from muster_agent.postgresql.rules import LAG_STEPS, Record, candidate_score
from muster_common.pacemaker.attributes import STOP_PENDING

# Of nodes that EC2 is stopping. They are positive, so such a node serves if no other can, and the
# primary's is higher, so the role never moves between two of them.
LAST_VOTER, LAST_PRIMARY = "10", "11"
SERVING = frozenset({PRIMARY, LAST_PRIMARY})


class Fitness(Enum):
    """What is known of a node as the next primary."""

    DOWN = auto()  # its server does not run, or is about to stop
    REFUSED = auto()  # its promotion has failed
    UNPROVEN = auto()  # it may lack acknowledged commits, and cannot get them
    CANDIDATE = auto()  # it has proof, or has had it before a restart
    VOTING = auto()  # the primary's commits wait for it
    LEADING = auto()
    OFFERING = auto()  # a primary that EC2 is stopping, and that a better voter may replace
    YIELDING = auto()  # a primary that asks for a switchover


def decide(
    fitness: Fitness, former: str | None = None, lag: float = 0.0, *, is_stopping: bool = False
) -> str:
    """Return a node's score, given its former one and its replay's lag in seconds. Pure."""
    if fitness is Fitness.LEADING:
        return PRIMARY
    if fitness is Fitness.OFFERING:
        return LAST_PRIMARY
    if is_stopping and fitness in {Fitness.VOTING, Fitness.CANDIDATE}:
        return LAST_VOTER
    if fitness is Fitness.VOTING:
        return str(candidate_score(lag))
    if fitness is Fitness.CANDIDATE:  # only a primary measures the lag, so its verdict stays
        lowered = {str(candidate_score(each)) for each in LAG_STEPS}
        return former if former in lowered else VOTER
    return NEVER


def list_stopping(view: View) -> set[str]:
    """Return the online members whose stop is pending in EC2."""
    return {name for name in view.online if view.members[name].attributes.get(STOP_PENDING)}


def rate_self(pacemaker: Pacemaker, fitness: Fitness, view: View | None = None) -> None:
    """Set this node's score. With a view, one that it has already is not written again."""
    former = pacemaker.attribute(view, pacemaker.node, SCORE) if view else None
    is_stopping = view is not None and pacemaker.node in list_stopping(view)
    pacemaker.set_score(pacemaker.node, decide(fitness, former, is_stopping=is_stopping), view)


def rate_members(
    pacemaker: Pacemaker, view: View, record: Record, lags: Mapping[str, float]
) -> None:
    """As the primary, set all scores but those of the voters that are not in `lags`."""
    rate_self(pacemaker, Fitness.LEADING, view)
    rate_standbys(pacemaker, view, record, lags)


def rate_standbys(
    pacemaker: Pacemaker, view: View, record: Record, lags: Mapping[str, float]
) -> None:
    """Like `rate_members`, without the primary's own score."""
    stopping = list_stopping(view)
    for name in sorted(view.members.keys() - {pacemaker.node}):
        if name not in record.voters.names:
            pacemaker.set_score(name, decide(Fitness.UNPROVEN), view)
        elif name in lags:
            score = decide(Fitness.VOTING, lag=lags[name], is_stopping=name in stopping)
            pacemaker.set_score(name, score, view)
