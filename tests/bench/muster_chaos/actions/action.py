"""A row of the table of actions, and what the modules of this package share."""

from collections.abc import Callable
from dataclasses import dataclass

from muster_chaos.target import Target

ROLES = ("holder", "dc", "other")
HOLDER, OTHER = ("holder",), ("other",)
INSTANT, LONG = (0, 0), (40, 75)  # LONG outlasts the checker's 30 s
MOVE = "muster move --timeout 300 $SERVICE"
# `vote`: two absent nodes cost the quorum, and one that leaves in maintenance mode is fenced.
# `member`: a round destroys at most one copy of the data.
REPLACES = {"claims": "member vote", "needs": "spare-copy"}

Effect = str | Callable[[Target], object]


@dataclass(frozen=True)
class Action:
    """A row of the table.

    Attributes:
        kind: `work` must fence nobody and kill nothing; every other kind is a fault.
        begin: a shell script for the node, or a function.
        end: undoes it after the step's seconds. It is repeated while it is refused.
        roles: of the nodes that a random schedule chooses from.
        lasts: the range of its seconds there.
        claims: words. Actions that share one are never in one round, and `all` is always alone.
        needs: one of `Setup.features`.
        survivable: the service must return even while this fault lasts.
        insists: `begin` is repeated while it is refused, because half of it may be done.
        unmonitored: status cannot know of an outage meanwhile.
    """

    kind: str
    begin: Effect
    end: Effect | None = None
    roles: tuple[str, ...] = ("holder", *ROLES)
    lasts: tuple[int, int] = (2, 40)
    claims: str = ""
    needs: str = ""
    survivable: bool = False
    insists: bool = False
    unmonitored: bool = False


def work(begin: Effect, end: Effect | None = None, **more: object) -> Action:
    """Return planned work."""
    return Action("work", begin, end, **{"lasts": (5, 25) if end else INSTANT, **more})


def if_up(script: str) -> Effect:
    """Return an undo that a node does not need once it has lost power."""
    return lambda t: t.now.machine == "down" or t.run(script)


def ask(script: str) -> Effect:
    """Return a script that runs on another member."""
    return lambda t: t.ask(script)


def unless_gone(script: str) -> Effect:
    """Return the same for an undo, which a terminated node does not need."""
    return lambda t: t.now.state == "terminated" or t.ask(script)
