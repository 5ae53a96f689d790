"""`make one-holder`: checks for duplicate addresses under random crashes, hangs and partitions.

Each failure's number is its random seed. Results are saved to a file, so a run resumes with the
next number; `--minutes` limits its duration.
"""

import json
import random
import shutil
import signal
import sys
import time
from argparse import Namespace
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from math import inf
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_bench import holders, options, tables
from muster_bench.failures import CASES, await_whole
from muster_bench.holders import Watch, Writes
from muster_bench.rounds import LIMIT, PRIVATE, REGION, SIZE
from muster_demo import cluster
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import Image, newest_package
from muster_lab.views import Node

KEPT = CHECKOUT / "build" / "one-holder.json"
WORDS = {"crash": "crashed", "hang": "hung", "cut": "lost its network"}
OF_ONE_CLUSTER = 20  # failures, then a new one is formed


@dataclass(frozen=True)
class Failure:
    """One failure and its observations.

    Attributes:
        case: the kind of failure.
        holder: whether it hit the node that had the address.
        looks: the number of polls of all kernels during it.
        writes: the number of writes acknowledged during it.
        faults: descriptions; empty if the address was on at most one node, and came back.
    """

    case: str
    holder: bool
    looks: int
    writes: int
    faults: list[str]


def main() -> int:
    """Inject failures until there are enough, print the results, and write them if requested."""
    parser = options.parser("one_holder", __doc__, "oneholder")
    parser.add_argument("--failures", type=int, default=200, help="in all (default 200)")
    parser.add_argument("--first", type=int, default=0, help="number of the first one in the file")
    parser.add_argument("--cases", default=",".join(WORDS), help=f"of {', '.join(WORDS)}")
    parser.add_argument("--address", default="", help="TOML for [[address]]")
    parser.add_argument("--minutes", type=float, default=inf, help="begin none after these")
    parser.add_argument("--kept", type=Path, default=KEPT, help=f"what was seen ({KEPT})")
    asked = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("one_holder: stopped"))  # and end the lab
    kept = json.loads(asked.kept.read_text()) if asked.kept.exists() else []
    found = [Failure(**each) for each in kept]
    ends, lab = time.monotonic() + 60 * asked.minutes, Lab(asked.name)
    built = lab.prepare(package=asked.deb or newest_package(CHECKOUT))
    while len(found) < asked.failures and time.monotonic() < ends:
        for one in _story(lab, built, asked, len(found), ends):
            found.append(one)
            asked.kept.parent.mkdir(exist_ok=True)
            asked.kept.write_text(json.dumps([asdict(each) for each in found]), encoding="utf-8")
            print(len(found), one, file=sys.stderr, flush=True)
    text = table(found)
    print(text)
    if asked.write:
        tables.write("one-holder", text)
    return 1 if any(one.faults for one in found) else 0


def table(found: list[Failure]) -> str:
    """Return a table of failure counts by kind, and each fault."""
    counted = Counter((one.case, one.holder) for one in found)
    wrong = [fault for one in found for fault in one.faults]
    lines = [
        f"{len(found)} failures, {sum(one.looks for one in found)} samples of all kernels,"
        f" {sum(one.writes for one in found)} acknowledged writes: {len(wrong) or 'no'} faults.",
        "",
        "| the node | held the address | did not |",
        "|---|---|---|",
        *(f"| {word} | {counted[c, True]} | {counted[c, False]} |" for c, word in WORDS.items()),
    ]
    return "\n".join([*lines, *(f"\n- {fault}" for fault in wrong)])


def _story(lab: Lab, built: Image, asked: Namespace, first: int, ends: float) -> Iterator[Failure]:
    """Form a cluster, and yield one failure after another until one has a fault."""
    with ExitStack() as stack:
        nodes = stack.enter_context(_cluster(lab, built, asked.address))
        watch = stack.enter_context(holders.watched(lab, PRIVATE))
        writes = stack.enter_context(holders.written(lab, PRIVATE))
        for number in range(first, min(first + OF_ONE_CLUSTER, asked.failures)):
            if time.monotonic() > ends:
                return
            cases = asked.cases.split(",")
            one = _failure(lab, nodes, watch, writes, random.Random(asked.first + number), cases)
            yield one
            if one.faults:
                print("the nodes' journals:", _kept_journals(lab, nodes), file=sys.stderr)
                return


@contextmanager
def _cluster(lab: Lab, built: Image, address: str) -> Iterator[list[Node]]:
    lab.down()
    try:
        lab.start(built, region=REGION)
        allocate = ("ec2", "allocate-address", "--domain", "vpc", "--query", "PublicIp")
        elastic = lab.aws(*allocate, "--output", "text").stdout.strip()
        data = cluster.user_data(elastic, address, holders.FILES)
        tags = {"muster:cluster": cluster.CLUSTER}
        nodes = lab.launch(SIZE, tags=tags, user_data=data.encode())
        lab.wait_boot()
        await_whole(lab, nodes)
        yield nodes
    finally:
        lab.down()


def _failure(
    lab: Lab,
    nodes: list[Node],
    watch: Watch,
    writes: Writes,
    chance: random.Random,
    cases: list[str],
) -> Failure:
    """Have one node fail, end a cut at any time, and wait until all are well again."""
    seen, looks, doubles = len(writes.answered()), watch.looks, len(watch.doubles)
    wrong: list[str] = []
    holder = _next_answer(writes)
    victim = next(node for node in nodes if node.hostname == holder)
    if chance.random() < 0.3:
        victim = chance.choice([node for node in nodes if node != victim])
    case = chance.choice(cases)
    time.sleep(chance.uniform(0.0, 3.0))
    CASES[case](lab, victim)
    if case == "cut":
        time.sleep(chance.uniform(0.0, 25.0))
        lab.heal()
    try:
        await_whole(lab, nodes)
        _next_answer(writes)
    except MachineError as lost:
        wrong.append(str(lost))
    answered = writes.answered()[seen:]
    wrong += [*watch.doubles[doubles:], *holders.faults(lab, nodes, answered)]
    held = victim.hostname == holder
    return Failure(case, held, watch.looks - looks, len(answered), wrong)


def _kept_journals(lab: Lab, nodes: list[Node]) -> Path:
    """Copy the nodes' journals, which end with the lab; `journalctl --directory` reads them."""
    kept = KEPT.with_name(f"one-holder-{time.strftime('%H%M%S')}")
    for node in nodes:
        shutil.copytree(lab.journal(node.instance_id), kept / node.hostname)
    (kept / "calls.json").write_text(json.dumps(lab.calls(), default=str), encoding="utf-8")
    return kept


def _next_answer(writes: Writes) -> str:
    """Return who answers the next write. Raises MachineError if nobody does in time."""
    before, deadline = len(writes.answered()), time.monotonic() + LIMIT
    while time.monotonic() < deadline:
        if len(answered := writes.answered()) > before:
            return answered[-1][1]
        time.sleep(0.2)
    raise MachineError(f"{PRIVATE} does not answer")


if __name__ == "__main__":
    sys.exit(main())
