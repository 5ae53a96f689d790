"""`make chaos`: exits with 0 if no rule was broken, 1 if one was, and 2 without a verdict."""

import signal
import sys
import traceback
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterable
from contextlib import closing
from functools import partial
from pathlib import Path

from muster_chaos import schedules
from muster_chaos.actions import ACTIONS
from muster_chaos.campaign import create_setup, draw_for, play_all, report_folders, require_steps
from muster_chaos.checker import RESTORE_CODES
from muster_chaos.runner import RECOVERY
from muster_chaos.schedules import Round, Setup
from muster_chaos.workloads import WORKLOADS, create_workload

_BY_SEED = ("unit", "postgresql", "unit", "two-tiers")


def _parser() -> ArgumentParser:
    parser = ArgumentParser(prog="muster_chaos", description=__doc__)
    add, names = parser.add_argument, {"type": lambda text: text.split(","), "default": []}
    add("--seed", type=int, default=1)
    add("--minutes", type=float, default=20, help="begin no random round after these (default: 20)")
    add("--workload", choices=WORKLOADS, help=f"default, from seed 0 in turn: {_BY_SEED}")
    add("--only", **names, help="actions or kinds, with commas")
    add("--without", **names, help="actions or kinds, with commas")
    add("--list", action="store_true", help="print the actions with their kinds")
    add("--fallback", action="store_true", help="use the watchdog fallback")
    add("--address", default="", help="further keys of [[address]], as TOML")
    add("--package", type=Path, help="the nodes' .deb (default: this checkout's)")
    add("--upgrade", type=Path, help="the .deb that `upgrade` installs (default: the same)")
    add("--recovery", type=float, default=RECOVERY, help="seconds to become healthy again")
    add("--replay", type=Path, help="play a schedule.json")
    add("--shorten", metavar="CODE", help="with --replay: drop steps while this violation remains")
    return parser


def main() -> int:
    """Play a random or a stored schedule."""
    parser = _parser()
    asked = parser.parse_args()
    if asked.list:
        for name, action in ACTIONS.items():
            print(f"{action.kind:12} {name:30} {action.needs and 'needs'} {action.needs}".strip())
        return 0
    try:
        setup, rounds = _schedule(asked)
    except (OSError, ValueError, TypeError, KeyError) as error:
        parser.error(f"cannot make a schedule: {error}")
    folders = report_folders("replay" if asked.replay else f"seed-{asked.seed}")
    workload = create_workload(setup, asked.upgrade or asked.package)
    play = partial(
        play_all,
        workload,
        folders=folders,
        package=asked.package,
        recovery=asked.recovery,
        restores=setup.archive and asked.shorten in {None, *RESTORE_CODES},
    )
    if asked.shorten:
        return _shorten(asked, setup, rounds, play)
    codes, done = [], 0
    for history, violations in play(rounds):
        codes += [each.code for each in violations]
        done += len(history.of("done"))
    if not codes:
        require_steps(done)
    print(f"steps: {done}; violations: {', '.join(codes) or 'none'}")
    return 1 if codes else 0


def _schedule(asked: Namespace) -> tuple[Setup, Iterable[Round]]:
    for package in filter(None, (asked.package, asked.upgrade)):
        package.stat()
    if asked.replay:
        return schedules.loads(asked.replay.read_text(encoding="utf-8"))
    if asked.shorten:
        raise ValueError("--shorten needs --replay")
    workload = asked.workload or _BY_SEED[asked.seed % len(_BY_SEED)]
    setup = create_setup(workload, fallback=asked.fallback, address=asked.address)
    return setup, draw_for(
        asked.minutes, asked.seed, setup, schedules.select(setup, asked.only, asked.without)
    )


def _shorten(asked: Namespace, setup: Setup, rounds: list[Round], play: Callable) -> int:
    def fails(candidate: list[Round]) -> bool:
        with closing(play(candidate)) as results:
            return any(one.code == asked.shorten for _, violations in results for one in violations)

    file, shortest = asked.replay.with_suffix(".short.json"), None
    for shortest in schedules.shorten(rounds, fails):
        file.write_text(schedules.dumps(setup, shortest), encoding="utf-8")
        print(f"steps left: {sum(map(len, shortest))}, in {file}")
    if shortest is None:
        print(f"no shorter schedule shows {asked.shorten}")
    return 1 if shortest else 2


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # to write the report and end the lab
    sys.stdout.reconfigure(line_buffering=True)
    try:
        sys.exit(main())
    except (Exception, KeyboardInterrupt):  # noqa: BLE001 - Python's own 1 would mean a violation
        traceback.print_exc()
        sys.exit(2)
