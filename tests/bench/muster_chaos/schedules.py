"""Schedules: drawn from a seed, stored as JSON, and shortened. Nothing here touches a lab."""

import itertools
import json
import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass

from muster_chaos import holds
from muster_chaos.actions import ACTIONS, ROLES


@dataclass(frozen=True)
class Setup:
    """The cluster of a run. `address` has further keys of its [[address]], as TOML.

    With `archive`, PostgreSQL has one, and an application's transactions besides pgbench's.
    """

    workload: str
    fallback: bool = False
    suite: str = "bookworm"
    address: str = ""
    archive: bool = False
    volumes: bool = False  # PostgreSQL is on EBS volumes instead of the lab's data disks

    def __post_init__(self) -> None:
        if self.fallback and self.workload in {"mariadb", "two-tiers"}:
            raise ValueError(f"the fallback allows no shared disk, which {self.workload} needs")

    @property
    def holds_stops(self) -> bool:
        """Whether EC2 carries out no stop until the steps of a round have ended."""
        return self.workload == "two-tiers"

    @property
    def features(self) -> set[str]:
        """What an action may need."""
        features = {self.workload, "fallback" if self.fallback else "no-fallback"}
        if self.holds_stops:  # a termination would be held too, and no action may land a stop
            return {*features, "postgresql"}
        # The fallback allows no shared volume, so each node then has the only copy of its writes.
        if features != {"unit", "fallback"}:
            features.add("spare-copy")
        if features >= {"postgresql", "no-fallback"}:
            features.add("commit-fence")
        if self.archive:
            features.add("archive")
        # Growing ext4 needs CAP_SYS_RESOURCE, which the lab's host may lack. These have XFS.
        if self.workload == "mariadb" or (self.workload == "postgresql" and self.volumes):
            features.add("growth")
        return features if self.workload == "postgresql" else {*features, "systemd"}


@dataclass(frozen=True)
class Step:
    """An action on the node that has a role then, `at` seconds into its round, for `seconds`.

    A `lasting` fault stays beyond that, until the service has returned in spite of it.
    """

    action: str
    role: str = "holder"
    at: float = 0
    seconds: float = 0
    lasting: bool = False

    def __post_init__(self) -> None:
        if self.action not in ACTIONS or self.role not in ROLES:
            raise ValueError(f"unknown action or role: {self.action}, {self.role}")

    def __str__(self) -> str:
        length = f"{self.seconds} s{' or more' if self.lasting else ''}"
        return f"{self.action} ({self.role}, at {self.at} s for {length})"


Round = Sequence[Step]


def select(setup: Setup, only: Sequence[str] = (), without: Sequence[str] = ()) -> list[str]:
    """Return the actions that suit a setup; `only` and `without` name actions or kinds."""
    if unknown := {*only, *without} - {*ACTIONS, *(each.kind for each in ACTIONS.values())}:
        raise ValueError(f"unknown actions or kinds: {', '.join(sorted(unknown))}; see --list")
    names = [
        name
        for name, action in ACTIONS.items()
        if action.needs in {"", *setup.features}
        and ({name, action.kind} & set(only) if only else action.kind != "sabotage")
        and not {name, action.kind} & set(without)
        and not (setup.holds_stops and name in holds.UNSUITED)
    ]
    if not names:
        raise ValueError("none of the selected actions suits this cluster; see --list")
    return names


def draw(seed: int, names: Sequence[str], *, with_losses: bool = False) -> Iterator[Round]:
    """Yield rounds without end. The least used action comes first, so a run soon covers all.

    `with_losses` puts the loss of a node into each round, because only a fence meets a held stop.
    """
    chance, used = random.Random(seed), dict.fromkeys(names, 0)
    work = [name for name in names if ACTIONS[name].kind == "work"]
    faults = [name for name in names if name not in work]
    survivable = [name for name in faults if ACTIONS[name].survivable]
    losses = [name for name in faults if with_losses and holds.is_loss(name)]
    company = [name for name in names if "all" not in ACTIONS[name].claims.split()]
    chores = [name for name in company if name in work]
    beside_loss = {"work": [chores] * 2, "another loss": [losses], "anything": [company] * 2}
    shapes = (*(beside_loss if losses else ("planned", "mixed", "mixed")), "lasting")

    def overlapping(*pools: Sequence[str]) -> Round:
        steps: list[Step] = []
        for pool in pools:
            if fair := [n for n in pool if all(may_overlap(n, step.action) for step in steps)]:
                name = min(fair, key=lambda n: used[n] + chance.random())
                used[name] += 1
                at = steps[-1].at + chance.randint(0, 15) if steps else 0
                action = ACTIONS[name]
                steps.append(
                    Step(name, chance.choice(action.roles), at, chance.randint(*action.lasts))
                )
        return steps

    while True:
        for shape in chance.sample(shapes, 4):
            if shape == "planned" and work:
                yield overlapping(*[work] * chance.randint(2, 4))
            elif shape == "mixed" and faults:
                pools = [faults] * chance.randint(1, 3) + [work] * chance.randint(0, 2)
                yield overlapping(*chance.sample(pools, len(pools)))
            elif shape in beside_loss:
                pools = [losses, *beside_loss[shape]]
                yield overlapping(*chance.sample(pools, len(pools)))
            elif shape == "lasting" and survivable:
                [fault] = overlapping(losses or survivable)
                steps = [Step(fault.action, fault.role, seconds=10, lasting=True)]
                if fault.role != "holder" and "kill-service" in names:
                    steps.append(Step("kill-service", at=chance.randint(1, 15)))
                yield steps


def may_overlap(first: str, second: str) -> bool:
    """Return True if a cluster can be expected to survive both actions in one round."""
    one, other = (set(ACTIONS[name].claims.split()) for name in (first, second))
    return first != second and not one & other and "all" not in one | other


def dumps(setup: Setup, rounds: Sequence[Round]) -> str:
    """Return a schedule as JSON."""
    return json.dumps({"setup": setup, "rounds": rounds}, default=asdict, indent=1) + "\n"


def loads(text: str) -> tuple[Setup, list[Round]]:
    """Return the schedule that `dumps` wrote."""
    stored = json.loads(text)
    return Setup(**stored["setup"]), [[Step(**s) for s in steps] for steps in stored["rounds"]]


def shorten(rounds: list[Round], fails: Callable[[list[Round]], bool]) -> Iterator[list[Round]]:
    """Yield ever shorter schedules that still fail, until each remaining step is needed."""
    tried = [rounds]
    while True:
        for candidate in _reductions(rounds):
            if candidate and candidate not in tried:
                tried.append(candidate)
                if fails(candidate):
                    yield (rounds := candidate)
                    break
        else:
            return


def _reductions(rounds: list[Round]) -> Iterator[list[Round]]:
    # Each trial costs minutes, and the last round alone usually suffices.
    yield rounds[-1:]
    yield rounds[len(rounds) // 2 :]
    for n in range(len(rounds)):
        yield rounds[:n] + rounds[n + 1 :]
    for n, steps in enumerate(rounds):
        for fewer in itertools.combinations(steps, len(steps) - 1):
            if fewer:
                yield [*rounds[:n], list(fewer), *rounds[n + 1 :]]
