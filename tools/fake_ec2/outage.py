"""The ways in which a zone can be lost."""

from dataclasses import dataclass

NODES = ("dead", "cut")
CALLS = ("accept", "fail", "hang")


@dataclass(frozen=True)
class Outage:
    """How a zone is lost.

    Attributes:
        nodes: `dead` crashes its guests. With `cut` they run on; the network's owner isolates them.
        calls: what happens to a call that names one of its instances, interfaces or volumes.
            `accept`: it is answered, but a stop or termination is held. `fail`: 503, without
            effect. `hang`: no answer, though a stop or termination is accepted and held.
        listings: reads that name no such id at all fail or hang too.
    """

    nodes: str = "dead"
    calls: str = "accept"
    listings: bool = False

    def __post_init__(self) -> None:
        if self.nodes not in NODES:
            raise ValueError(f"nodes must be one of {', '.join(NODES)}, not {self.nodes}")
        if self.calls not in CALLS:
            raise ValueError(f"calls must be one of {', '.join(CALLS)}, not {self.calls}")
        if self.listings and self.calls == "accept":
            raise ValueError("listings needs calls that fail or hang")
