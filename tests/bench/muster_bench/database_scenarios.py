"""What `make bench-postgresql` measures, and on which side."""

from dataclasses import dataclass

MUSTER, PATRONI, TUNED = "muster", "patroni", "patroni-tuned"
SIDES = {MUSTER: "muster", PATRONI: "Patroni's defaults", TUNED: "its shortest timings"}


@dataclass(frozen=True)
class Scenario:
    """A crash of the primary or a switchover, and its conditions.

    Attributes:
        hits_application: muster's application is on the node that crashes, instead of another.
        delay: the seconds that are added to each call to EC2.
        without_ec2: the scenario whose results stand for this one with Patroni, which calls no EC2.
    """

    crashes: bool = False
    holds_stop: bool = False
    hits_application: bool = False
    pgbench: bool = False
    saturated: bool = False
    delay: float = 0.0
    without_ec2: str = ""


# In the order of a run: pgbench's tables would slow down the other scenarios.
SCENARIOS = {
    "switchover": Scenario(),
    "slow-ec2": Scenario(delay=1.0, without_ec2="switchover"),
    "saturated": Scenario(saturated=True),
    "crash": Scenario(crashes=True),
    "held-stop": Scenario(crashes=True, holds_stop=True, without_ec2="crash"),
    "both-tiers": Scenario(
        crashes=True, holds_stop=True, hits_application=True, without_ec2="crash"
    ),
    "pgbench-switchover": Scenario(pgbench=True),
    "pgbench-crash": Scenario(crashes=True, pgbench=True),
    "pgbench-held-stop": Scenario(
        crashes=True, holds_stop=True, pgbench=True, without_ec2="pgbench-crash"
    ),
}
USUAL = ("switchover", "crash", "held-stop", "both-tiers", "pgbench-crash")


def measured_as(side: str, scenario: str) -> str | None:
    """Return the scenario that gives a side's figure for this one, if the side has a figure."""
    if side == MUSTER:
        return scenario
    name = SCENARIOS[scenario].without_ec2 or scenario
    return name if side == PATRONI or name == "crash" else None


def spread_phases(rounds: int) -> list[float]:
    """Return evenly spaced shares of a period; the middle first, so that a partial run is fair."""
    numbers = sorted(range(rounds), key=lambda number: abs(2 * number + 1 - rounds))
    return [(number + 0.5) / rounds for number in numbers]
