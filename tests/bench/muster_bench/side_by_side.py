"""One lab for the current package, and one for an older package that is measured beside it.

Both run at the same time, so the machine's load affects both alike.
"""

from argparse import ArgumentParser, Namespace
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from ipaddress import IPv4Address
from pathlib import Path

from muster_bench.rounds import LIMIT, NAME, PRIVATE, SIZE
from muster_lab.client import CHECKOUT, Lab
from muster_lab.cloud_config import user_data
from muster_lab.image import newest_package

CURRENT, OLDER = "current", "older"


def add_option(parser: ArgumentParser) -> None:
    """Add `--older` to a benchmark's options."""
    parser.add_argument("--older", type=Path, help="a package to measure beside the current one")


@contextmanager
def labs(options: Namespace, extra: Sequence[str] = ()) -> Iterator[dict[str, Lab]]:
    """Yield a started lab without nodes for each package, and take them down afterwards.

    `extra` names further Debian packages for the nodes.
    """
    wanted = {CURRENT: (Lab(options.name), options.deb or newest_package(CHECKOUT))}
    if options.older:
        wanted[OLDER] = (Lab(f"{options.name[:13]}old"), options.older)
    with ExitStack() as stack:
        for lab, package in wanted.values():
            lab.down()
            stack.callback(lab.down)
            lab.start(lab.prepare(package=package, extra=extra))
        yield {label: lab for label, (lab, _) in wanted.items()}


def launch_founders(lab: Lab, count: int) -> None:
    """Launch some founders of the benchmarks' cluster."""
    given = user_data(NAME, SIZE, [IPv4Address(PRIVATE)])
    lab.launch(count, tags={"muster:cluster": NAME}, user_data=given)


def wait_until_healthy(lab: Lab) -> None:
    """Wait until every node reports a healthy cluster."""
    lab.wait_boot()
    for each in lab.nodes():
        command = ("muster", "wait", "--for", "healthy", "--timeout", str(LIMIT))
        lab.run(each.instance_id, *command, timeout=LIMIT + 10)


def comparison(figures: dict[str, dict[str, float]]) -> str:
    """Return both packages' figures and their ratios as Markdown.

    Args:
        figures: CURRENT and OLDER -> the name of a figure -> its value.
    """
    lines = ["| | current package | older package | ratio |", "|---|---|---|---|"]
    for name, current in figures[CURRENT].items():
        older = figures[OLDER][name]
        lines.append(f"| {name} | {current:.2f} | {older:.2f} | {current / older:.2f} |")
    return "\n".join(lines)
