"""The cells of the matrix: each has a fault point, a victim and a node role."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

from muster_common.model.steps import Verb
from muster_helper.system.fault_points import POINTS

FOUNDING_VERBS = frozenset(
    {
        Verb.SURVEY, Verb.PREPARE, Verb.LAY, Verb.START, Verb.BUILD, Verb.CONFIGURE, Verb.TRUST,
        Verb.PROBE_FENCING, Verb.FENCE,
    }
)  # fmt: skip
"""The steps of a founding; the other verbs change a formed cluster, or only read."""

FOUNDING: Mapping[Verb, tuple[str, ...]] = {
    verb: points for verb, points in POINTS.items() if verb in FOUNDING_VERBS - {Verb.FENCE}
}
"""The points that every founding reaches; a real fence happens only on request."""

CONDUCTED = frozenset({Verb.BUILD, Verb.CONFIGURE})
"""The verbs that only the conductor runs."""


class Victim(StrEnum):
    """The target of the kill."""

    HELPER = "helper"  # SIGKILL
    DAEMON = "daemon"  # SIGKILL of musterd; the helper continues
    NODE = "node"  # a power cut, then a boot


class Role(StrEnum):
    """The role of the node on which the kill happens."""

    CONDUCTOR = "conductor"
    FOLLOWER = "follower"
    EVERYBODY = "all"  # every node, each as it reaches the point


@dataclass(frozen=True)
class Cell:
    """One run."""

    point: str
    victim: Victim
    role: Role

    @property
    def key(self) -> str:
        """The id of its test."""
        return f"{self.victim}-{self.point}-{self.role}"

    @property
    def verb(self) -> Verb:
        """The verb of its point."""
        return Verb(self.point.partition(":")[0])

    @property
    def late(self) -> bool:
        """True if it is armed only after the decision, because surveys also run before it."""
        return self.verb is Verb.SURVEY and self.role is not Role.EVERYBODY


# The helper is killed at every point. For larger kills, only the node's state and who takes over
# matter, not the point within the verb, so one state of each kind is enough.
_ALL = (Role.EVERYBODY,)
_DAEMONS = {
    "prepare:middle-files": _ALL,
    "lay:middle-key": (Role.CONDUCTOR, Role.FOLLOWER),
    "start:middle": _ALL,
    "build:middle-made": (Role.CONDUCTOR,),
    "configure:middle-compared": (Role.CONDUCTOR,),
    "trust:middle": (Role.FOLLOWER,),
    "probe-fencing:middle": (Role.CONDUCTOR,),
}
_NODES = {
    "prepare:middle-files": _ALL,
    "lay:middle-keys": (Role.CONDUCTOR, Role.FOLLOWER),
    "lay:middle-hosts": (Role.FOLLOWER,),
    "start:middle": (Role.CONDUCTOR, Role.FOLLOWER),
    "start:after": (Role.FOLLOWER,),
    "build:middle-kept": (Role.CONDUCTOR,),
    "configure:middle-compared": (Role.CONDUCTOR,),
    "configure:middle-pushed": (Role.CONDUCTOR,),
    "trust:middle": (Role.FOLLOWER,),
    "probe-fencing:after": (Role.FOLLOWER,),
}


def roles(point: str) -> tuple[Role, ...]:
    """Return the roles on which the helper is killed at a point, with one run for each.

    A half-finished verb leaves a node different from the others, so conductor and follower get
    separate runs. Before and after a verb, all nodes can be killed in one run. Before the election
    there are no roles.
    """
    verb = Verb(point.partition(":")[0])
    if verb in CONDUCTED:
        return (Role.CONDUCTOR,)
    half_done = ":middle" in point and verb is not Verb.PREPARE
    return (Role.CONDUCTOR, Role.FOLLOWER) if half_done or verb is Verb.SURVEY else _ALL


def cells() -> tuple[Cell, ...]:
    """Return all runs, with those most likely to find a bug first."""
    helpers = tuple(_helpers())
    return (
        *_more_than_the_helper(Victim.NODE, _NODES),
        *(cell for cell in helpers if ":middle" in cell.point),
        *_more_than_the_helper(Victim.DAEMON, _DAEMONS),
        *(cell for cell in helpers if ":middle" not in cell.point),
    )


def _helpers() -> Iterator[Cell]:
    for points in FOUNDING.values():
        for point in points:
            for role in roles(point):
                yield Cell(point, Victim.HELPER, role)
    yield Cell("survey:before", Victim.HELPER, Role.EVERYBODY)


def _more_than_the_helper(victim: Victim, points: Mapping[str, tuple[Role, ...]]) -> Iterator[Cell]:
    for point, chosen in points.items():
        for role in chosen:
            yield Cell(point, victim, role)
