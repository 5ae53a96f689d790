"""The rules on which the watchdog fallback's safety rests (ADR 60). Pure; times are monotonic.

A member promises its `Terms`: once it may run resources, it feeds its watchdog only on a fresh
`Probe` of a ring with a majority of `Terms.members`. Two majorities share a node, and a node never
returns to an earlier ring. So if one ring with such a majority has lasted without the member for
`wait_for(terms.timeout)`, the member has reset.

Each decision is a table of named conditions, which must all hold.
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TypeVar

_Facts = TypeVar("_Facts")

# All in seconds.
INTERVAL = 1.0  # between two probes
FRESH = 2.0  # from the sending of a probe to the last moment at which it counts
MARGIN = 3.0  # for a late timer and for the reset itself
STOP_TIMEOUT = 25  # for EC2's stop, before the fallback's turn
_REPORTING = 10.0  # for Pacemaker to begin a fence and to announce its result
MIN_MEMBERS = 3


@dataclass(frozen=True)
class Terms:
    """What an armed member has promised.

    Attributes:
        timeout: its watchdog's, in seconds.
        members: the Corosync node ids of which it needs a majority. Forced quorum or `two_node`
            cannot lower that.
    """

    timeout: int
    members: frozenset[int]


@dataclass(frozen=True)
class Ring:
    """One Corosync membership, as a member of it sees it."""

    number: int
    members: frozenset[int]
    quorate: bool


@dataclass(frozen=True)
class Probe:
    """Proof that every member of `ring` was still in it at some time after `sent`."""

    ring: Ring
    sent: float


def timeout_for(detection: float) -> int:
    """Return the watchdog's timeout. Each loss of another node stalls probes for `detection`."""
    return math.ceil(2 * detection + 2 * INTERVAL)


def wait_for(timeout: int) -> float:
    """Return how long one ring must last without a member before its reset is assumed."""
    return FRESH + timeout + MARGIN


def rejoin_delay(detection: float, timeout: int) -> float:
    """Return the seconds after an unclean boot by which the node's fence has ended."""
    return detection + max(STOP_TIMEOUT, wait_for(timeout)) + _REPORTING


def is_majority(present: frozenset[int], members: frozenset[int]) -> bool:
    """Return True if more than half of `members` are present."""
    return 2 * len(present & members) > len(members)


def unmet(conditions: Mapping[str, Callable[[_Facts], bool]], facts: _Facts) -> tuple[str, ...]:
    """Return the names of the conditions that do not hold."""
    return tuple(name for name, holds in conditions.items() if not holds(facts))


# --- the member ---


def is_exposed(*, was_exposed: bool, saw_quorum: bool, restarted: bool) -> bool:
    """Return True if resources may run here. Only a boot or a stop of all resources ends that.

    Args:
        was_exposed: the previous result.
        saw_quorum: Corosync has reported quorum since, however briefly.
        restarted: the feeder has started while the node was armed, and may have missed a report.
    """
    return was_exposed or saw_quorum or restarted


def is_doomed(exposed_in: int, fenced_before: int) -> bool:
    """Return True if the others have fenced what this member may still be running.

    That also ends a guest that was paused with its watchdog, and has returned to the ring.

    Args:
        exposed_in: the number of the ring in which it became exposed; 0 if it is not.
        fenced_before: the fence covers everything that began in rings below this number.
    """
    return 0 < exposed_in < fenced_before


@dataclass(frozen=True)
class Feeding:
    """The facts for one feed.

    Attributes:
        terms: this member's.
        exposed: see `is_exposed`. Until then the member feeds freely, so it resets at most once.
        probe: the latest, None if it did not return.
        doomed: see `is_doomed`.
        now: the time of the feed.
    """

    terms: Terms
    exposed: bool
    probe: Probe | None
    doomed: bool
    now: float


FEED: Mapping[str, Callable[[Feeding], bool]] = {
    "probe-fresh": lambda f: (
        not f.exposed or (f.probe is not None and f.now - f.probe.sent <= FRESH)
    ),
    "in-majority": lambda f: (
        not f.exposed or f.probe is None or is_majority(f.probe.ring.members, f.terms.members)
    ),
    "not-doomed": lambda f: not f.doomed,
}


@dataclass(frozen=True)
class Disarming:
    """The facts for closing the watchdog; one of them must hold.

    Attributes:
        idle: Pacemaker has stopped every resource here, and starts again only on an armed node.
        withdrawn: a majority of the members has a CIB without this member's record.
    """

    idle: bool
    withdrawn: bool


DISARM: Mapping[str, Callable[[Disarming], bool]] = {
    "idle-or-withdrawn": lambda f: f.idle or f.withdrawn,
}


# --- the survivors ---


@dataclass(frozen=True)
class Fence:
    """The facts for assuming a reset, on the node that runs the fence agent.

    Attributes:
        target: its node id.
        record: its terms in the CIB, None if it has none.
        hazards: settings of the cluster under which a reset proves too little.
        probe: this node's latest.
        watched: the number of the ring that this node has been in since `since`.
        since: when it first saw that ring.
        now: the time of the decision.
    """

    target: int
    record: Terms | None
    hazards: tuple[str, ...]
    probe: Probe
    watched: int
    since: float
    now: float


# These must also hold before a target that is still a member is asked to reset.
ELIGIBLE: Mapping[str, Callable[[Fence], bool]] = {
    "target-armed": lambda f: f.record is not None and f.target in f.record.members,
    "no-hazard": lambda f: not f.hazards,
    "quorate": lambda f: f.probe.ring.quorate,
    "majority-without-target": lambda f: (
        f.record is None or is_majority(f.probe.ring.members - {f.target}, f.record.members)
    ),
}
ASSUME: Mapping[str, Callable[[Fence], bool]] = {
    **ELIGIBLE,
    "target-absent": lambda f: f.target not in f.probe.ring.members,
    # Between two rings of this node, the target may have been in a majority with the others.
    "same-ring": lambda f: f.probe.ring.number == f.watched,
    "waited": lambda f: f.record is None or f.probe.sent - f.since >= wait_for(f.record.timeout),
    "ring-confirmed": lambda f: f.now - f.probe.sent <= FRESH,
}
