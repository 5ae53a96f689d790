"""`make one-holder`: checks for duplicate addresses under random crashes, hangs and partitions.

Each failure's number is its random seed. Results are saved to a file, so a run resumes with the
next number; `--minutes` limits its duration.

With `--fallback` the cluster has the watchdog fallback, EC2 stops no instance, and every failure
hits the holder, which cannot stop its resource. A log on each node shows who ran it when.
"""

import itertools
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
from muster_bench import fallback, holders, options, tables, tenures
from muster_bench.failures import CASES, await_whole
from muster_bench.holders import Watch, Writes
from muster_bench.rounds import LIMIT, PRIVATE, REGION, SIZE
from muster_demo import cluster
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import Image, newest_package
from muster_lab.views import Node

KEPT = CHECKOUT / "build" / "one-holder.json"
WORDS = {"crash": "crashed", "hang": "hung", "cut": "lost its network"}
FALLBACK_WORDS = {
    "crash": "crashed",
    "cut": "lost its network",
    "cut-in": "could not receive",
    "cut-out": "could not send",
    "failed-stop": "failed to stop",
}
HEALS = (10.0, 45.0)  # with the fallback, every other cut heals after so many seconds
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
        ec2: with the fallback, how EC2 failed.
        takeover: with the fallback, the seconds until the successor could start.
        margin: the seconds from the holder's reset until then, if its watchdog fired.
    """

    case: str
    holder: bool
    looks: int
    writes: int
    faults: list[str]
    ec2: str = ""
    takeover: float | None = None
    margin: float | None = None


def main() -> int:
    """Inject failures until there are enough, print the results, and write them if requested."""
    asked = _parse_arguments()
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
    text = fallback_table(found) if asked.fallback else table(found)
    print(text)
    if asked.write and asked.fallback:
        tables.write("fallback", text, CHECKOUT / "docs" / "testing.md")
    elif asked.write:
        tables.write("one-holder", text)
    return 1 if any(one.faults for one in found) else 0


def _parse_arguments() -> Namespace:
    parser = options.parser("one_holder", __doc__, "oneholder")
    parser.add_argument("--failures", type=int, help="in all (default 200; 40 with --fallback)")
    parser.add_argument("--first", type=int, default=0, help="number of the first one in the file")
    parser.add_argument("--cases", help=f"of {', '.join(WORDS)}; or {', '.join(FALLBACK_WORDS)}")
    parser.add_argument("--address", default="", help="TOML for [[address]]")
    parser.add_argument("--minutes", type=float, default=inf, help="begin none after these")
    parser.add_argument("--kept", type=Path, help=f"what was seen (default: in {KEPT.parent})")
    parser.add_argument("--fallback", action="store_true", help="--write is to docs/testing.md")
    parser.add_argument("--force-feeding", action="store_true", help="so that --fallback must fail")
    asked = parser.parse_args()
    known = FALLBACK_WORDS if asked.fallback else WORDS
    asked.cases = asked.cases.split(",") if asked.cases else list(known)
    if unknown := set(asked.cases) - known.keys():
        parser.error(f"unknown cases: {', '.join(sorted(unknown))}")
    if asked.force_feeding and not asked.fallback:
        parser.error("--force-feeding needs --fallback")
    asked.failures = asked.failures or (40 if asked.fallback else 200)
    variant = "-forced" if asked.force_feeding else "-fallback" if asked.fallback else ""
    asked.kept = asked.kept or KEPT.with_stem(KEPT.stem + variant)
    return asked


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


def fallback_table(found: list[Failure]) -> str:
    """Return the smallest margin, a table of the rounds by kind, and each fault."""
    wrong = [fault for one in found for fault in one.faults]
    margins = [one.margin for one in found if one.margin is not None]
    summary = f"{len(found)} rounds: **{len(wrong) or 'no'} faults**."
    if margins:
        summary += (
            f" In {len(margins)} the watchdog reset the holder, **at least {min(margins):.1f} s**"
            " before the successor could start."
        )
    lines = [
        summary,
        "",
        f"| the holder | {' | '.join(f'{ec2} EC2' for ec2 in fallback.EC2)} |",
        "|---|---|---|---|",
    ]
    for case, word in FALLBACK_WORDS.items():
        cells = (
            _cell([one for one in found if (one.case, one.ec2) == (case, ec2)])
            for ec2 in fallback.EC2
        )
        lines.append(f"| {word} | {' | '.join(cells)} |")
    return "\n".join([*lines, *(f"\n- {fault}" for fault in wrong)])


def _cell(found: list[Failure]) -> str:
    takeovers = [one.takeover for one in found if one.takeover is not None]
    margins = [one.margin for one in found if one.margin is not None]
    parts = [f"{len(found)} rounds" if len(found) != 1 else "1 round"]
    parts += [f"fenced within {max(takeovers):.0f} s"] if takeovers else []
    parts += [f"margin {min(margins):.1f} s"] if margins else []
    return ", ".join(parts)


def _story(lab: Lab, built: Image, asked: Namespace, first: int, ends: float) -> Iterator[Failure]:
    """Form a cluster, and yield one failure after another until one has a fault."""
    with ExitStack() as stack:
        nodes = stack.enter_context(_cluster(lab, built, asked))
        watch = stack.enter_context(holders.watched(lab, PRIVATE))
        writes = stack.enter_context(holders.written(lab, PRIVATE))
        for number in range(first, min(first + OF_ONE_CLUSTER, asked.failures)):
            if time.monotonic() > ends:
                return
            seed = asked.first + number
            if asked.fallback:
                one = _fallback_failure(lab, nodes, watch, writes, seed, asked)
            else:
                one = _failure(lab, nodes, watch, writes, random.Random(seed), asked.cases)
            yield one
            if one.faults:
                print("the nodes' journals:", _kept_journals(lab, nodes), file=sys.stderr)
                return


@contextmanager
def _cluster(lab: Lab, built: Image, asked: Namespace) -> Iterator[list[Node]]:
    lab.down()
    try:
        lab.start(built, region=REGION)
        allocate = ("ec2", "allocate-address", "--domain", "vpc", "--query", "PublicIp")
        elastic = lab.aws(*allocate, "--output", "text").stdout.strip()
        files, more = holders.FILES, ""
        if asked.fallback:
            files, more = files | tenures.FILES, fallback.SPEC + tenures.SPEC
        data = cluster.user_data(elastic, asked.address, files, more)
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


def _fallback_failure(
    lab: Lab, nodes: list[Node], watch: Watch, writes: Writes, seed: int, asked: Namespace
) -> Failure:
    """Have the holder fail while EC2 cannot stop it. The seeds go through all combinations."""
    combinations = list(itertools.product(fallback.EC2, asked.cases))
    ec2, case = combinations[seed % len(combinations)]
    heal_after = random.Random(seed).uniform(*HEALS) if seed % 2 else inf
    seen, looks, doubles = len(writes.answered()), watch.looks, len(watch.doubles)
    name = _next_answer(writes)
    holder = next(node for node in nodes if node.hostname == name)
    if asked.force_feeding:
        fallback.force_feeding(lab, holder)
    wrong: list[str] = []
    takeover = margin = None
    try:
        result = fallback.fail(lab, nodes, holder, case, ec2, heal_after)
        takeover, margin = result.released - result.began, result.margin
        if not fallback.faults(lab, nodes, holder, result):
            fallback.mend(lab, nodes, holder, crashed=case == "crash")
            _next_answer(writes)
        wrong += fallback.faults(lab, nodes, holder, result)
    except MachineError as lost:
        wrong.append(str(lost))
    answered = writes.answered()[seen:]
    wrong += [*watch.doubles[doubles:], *holders.faults(lab, nodes, answered)]
    return Failure(case, True, watch.looks - looks, len(answered), wrong, ec2, takeover, margin)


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
