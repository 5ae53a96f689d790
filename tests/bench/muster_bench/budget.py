"""Simulates EC2's throttling when many clusters form at once in one account.

EC2 has two token buckets per action, account and region: one for requests and, for some actions,
one for the instances in them ("Request throttling for the Amazon EC2 API", EC2 developer guide).
Each simulated node replays the calls of a lab node, in the same order and with the same pauses. A
throttled call is retried later, as in the AWS SDKs.
"""

import heapq
import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from musterd.adapters.aws.ec2 import STARTED

Calls = Sequence[tuple[float, int, str]]
"""Each call's seconds since the start, node number and action."""

READING, CHANGING = (100, 20), (50, 5)  # bucket size, and refill per second
REQUESTS = {
    "StartInstances": (5, 2),
    "AssignPrivateIpAddresses": (100, 5),
    "UnassignPrivateIpAddresses": (100, 5),
    "CreateVolume": (100, 5),
    "CreateTags": (100, 10),
}
INSTANCES = {"StartInstances": (1000, 2), "StopInstances": (1000, 20)}
NAMED = {"StartInstances": STARTED, "StopInstances": 16}  # instances in one call, at most
FIRST_WAIT, LAST_WAIT = 1.0, 20.0  # seconds; AWS SDKs and tools reference guide, "Retry behavior"
SPREAD = 10.0  # seconds within which the clusters start


@dataclass
class Bucket:
    """The token bucket of one action."""

    size: float
    refill: float
    left: float = field(init=False)
    at: float = 0.0

    def __post_init__(self) -> None:
        self.left = self.size

    def take(self, now: float, count: int) -> bool:
        """Take tokens; return False, and take none, if there are too few."""
        self.left = min(self.size, self.left + (now - self.at) * self.refill)
        self.at = now
        if self.left < count:
            return False
        self.left -= count
        return True


@dataclass(frozen=True)
class Outcome:
    """The outcome of the calls.

    Attributes:
        seconds: time until the last response.
        alone: the same without rate limits.
        calls: successful calls, by action.
        refused: throttled attempts, by action.
    """

    seconds: float
    alone: float
    calls: Counter[str]
    refused: Counter[str]


def simulate(calls: Calls, size: int, clusters: int, seed: int = 1) -> Outcome:
    """Simulate several clusters that each make the calls of one founding at the same time.

    Args:
        calls: the calls of one founding.
        size: nodes per cluster; a dry run of StopInstances names all, one of StartInstances some.
        clusters: the number of clusters.
        seed: the random seed for the jitter of starts and retries.
    """
    chance = random.Random(seed)
    script = [[(at, action) for at, node, action in calls if node == n] for n in range(size)]
    buckets: dict[tuple[str, str], Bucket] = {}
    begun = [chance.uniform(0.0, SPREAD) for _ in range(clusters)]
    # A call's time, its caller, its index, and how often it was throttled.
    due = [
        (begun[cluster] + one[0][0], cluster * size + node, 0, 0)
        for cluster in range(clusters)
        for node, one in enumerate(script)
        if one
    ]
    heapq.heapify(due)
    answered: Counter[str] = Counter()
    refused: Counter[str] = Counter()
    now = 0.0
    while due:
        now, node, number, tries = heapq.heappop(due)
        mine = script[node % size]
        at, action = mine[number]
        if not _admitted(buckets, action, now, min(size, NAMED[action]) if action in NAMED else 0):
            refused[action] += 1
            wait = chance.uniform(0.0, min(LAST_WAIT, FIRST_WAIT * 2 ** min(tries, 10)))
            heapq.heappush(due, (now + wait, node, number, tries + 1))
            continue
        answered[action] += 1
        if number + 1 < len(mine):
            pause = mine[number + 1][0] - at
            heapq.heappush(due, (now + pause, node, number + 1, 0))
    alone = max(begun) + max(at for at, _, _ in calls)
    return Outcome(now, alone, answered, refused)


def table(found: Outcome, size: int, clusters: int) -> str:
    """Return a table of the called actions, the most throttled first."""
    lines = [
        f"{clusters} clusters of {size} nodes begin within {SPREAD:.0f} s: the last call is"
        f" answered after {found.seconds:.0f} s, without limits after {found.alone:.0f} s.",
        "",
        "| action | calls | throttled |",
        "|---|---|---|",
    ]
    for action, count in sorted(
        found.calls.items(), key=lambda each: (-found.refused[each[0]], -each[1])
    ):
        lines.append(f"| {action} | {count} | {found.refused[action]} |")
    return "\n".join(lines)


def _admitted(
    buckets: dict[tuple[str, str], Bucket], action: str, now: float, instances: int
) -> bool:
    reads = action.startswith("Describe")
    requests = REQUESTS.get(action, READING if reads else CHANGING)
    first = buckets.setdefault((action, "requests"), Bucket(*requests))
    if not first.take(now, 1):
        return False
    if action in INSTANCES:
        second = buckets.setdefault((action, "instances"), Bucket(*INSTANCES[action]))
        if not second.take(now, instances):
            first.left += 1
            return False
    return True
