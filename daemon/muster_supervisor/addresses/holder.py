"""The holder's rules: when an address is unreachable, and where and how often it may move."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from muster_common import patience
from muster_common.model.reports.address_watch import AddressHold
from muster_supervisor.addresses.attributes import Inquiry, Series, Testimony, Verdict
from muster_supervisor.addresses.clients import Sockets

WATCH = 20.0  # seconds for which a complaint must last before the peers are asked
ANSWER = 25.0  # seconds for their answers
FREE_MOVES = 5  # of one series; any further one waits
LONGEST_PAUSE = 86_400.0  # seconds
FORGET = 3600.0  # seconds after the pause, without a move


@dataclass(frozen=True)
class Case:
    """An address of this node about which a peer complains. Times are monotonic seconds.

    Attributes:
        due: when the next inquiry begins, or the open one ends.
        complainers: the peers that have complained.
        sockets: the last sample; None if there is none.
        served: whether a client was served during the complaint. That discredits the probes for
            as long as the complaint lasts, so a quiet hour moves nothing.
        inquiry: the open one.
        hold: the result of the last one.
    """

    due: float
    complainers: frozenset[str]
    sockets: Sockets | None = None
    served: bool = False
    inquiry: Inquiry | None = None
    hold: AddressHold | None = None


@dataclass(frozen=True)
class Move:
    """A move that may be made.

    Attributes:
        allowed: the nodes to which the group is confined.
        series: including this move.
    """

    allowed: frozenset[str]
    series: Series


def follow(case: Case | None, complainers: frozenset[str], now: float) -> Case:
    """Return the case; another complaining peer is new evidence, with which it begins again."""
    if case is None:
        return Case(now + WATCH, complainers)
    if complainers <= case.complainers:
        return case
    return Case(now + WATCH, complainers | case.complainers, hold=case.hold)


def doubt(
    case: Case, answers: Mapping[str, Testimony], peers: int, works_here: Callable[[], bool]
) -> AddressHold | None:
    """Return why the address may be reachable after all, None if it is proven unreachable.

    Args:
        case: with its inquiry.
        answers: to that inquiry, by node.
        peers: the number of other members that are online.
        works_here: tests the address from this node, to break the tie with a single witness.
    """
    if case.served:
        return AddressHold.CLIENTS_SERVED
    verdicts = [answer.verdict for answer in answers.values()]
    failures = sum(verdict.is_failure for verdict in verdicts)
    unconfirmed = (
        case.sockets is None
        or 2 * len(verdicts) <= peers
        or Verdict.REACHED in verdicts
        or failures == 0
        or (failures == 1 and works_here())
    )
    return AddressHold.UNCONFIRMED if unconfirmed else None


def pause(series: Series) -> float:
    """Return the seconds after its last move for which a series that is used up waits."""
    return min(patience.MOVE_PAUSE.seconds * 2.0 ** min(series.pauses, 16), LONGEST_PAUSE)


def latest(stored: Iterable[Series], wall: float) -> Series | None:
    """Return the series that is still running; `wall` is in seconds since 1970."""
    running = (one for one in stored if wall < one.at + pause(one) + FORGET)
    return max(running, key=lambda one: (one.moves, one.at), default=None)


def plan(
    address: str,
    own_name: str,
    answers: Mapping[str, Testimony],
    before: Series | None,
    wall: float,
    confine: Callable[[frozenset[str]], frozenset[str]],
) -> Move | AddressHold:
    """Return the move of an address that is proven unreachable, or why there is none.

    Args:
        address: the floating address.
        own_name: this node, its holder.
        answers: of the peers.
        before: the group's earlier moves.
        wall: seconds since 1970.
        confine: returns those of some nodes to which the group can be confined without harm.
    """
    before = before or Series(0.0, 0, 0, address, own_name, (), ())
    rested = wall >= before.at + pause(before)
    # Once the address has worked here, this is a new outage, in which no node has been tried.
    new_outage = any(answer.verdict is Verdict.LOST for answer in answers.values())
    able = frozenset(name for name, answer in answers.items() if answer.can_take)
    tried, waits = before.tried, before.moves >= FREE_MOVES
    allowed = confine(able.difference(tried))
    if not allowed and able.intersection(tried):
        allowed, tried, waits = confine(able), (), waits or not new_outage
    if not allowed:
        lacks_ec2 = len(able) < len(answers) and confine(frozenset(answers))
        return AddressHold.EC2_UNAVAILABLE if lacks_ec2 else AddressHold.NO_SUCCESSOR
    if waits and not rested:
        return AddressHold.PAUSED
    witnesses = tuple(sorted(name for name, one in answers.items() if one.verdict.is_failure))
    tried = tuple(sorted({own_name, *tried}))
    moves = max(before.moves + 1, FREE_MOVES if waits else 0)  # after one pause, every move waits
    at, pauses = float(int(wall)), before.pauses + waits
    return Move(allowed, Series(at, moves, pauses, address, own_name, witnesses, tried))
