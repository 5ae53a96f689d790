"""The `lab` command: parses arguments, runs one verb, and reports a failure in one sentence."""

import argparse
import sys
from collections.abc import Sequence
from ipaddress import IPv4Address
from pathlib import Path
from typing import TypeAlias

from fake_ec2.outage import CALLS, NODES
from fake_ec2.ports import MachineError
from muster_lab import verbs
from muster_lab.client import Lab
from muster_lab.disks import DATA_DIRECTORY
from muster_lab.firewall import Cut, Direction
from muster_lab.recipe import SUITES


def tag(text: str) -> tuple[str, str]:
    """Parse a tag in the form KEY=VALUE.

    Raises:
        argparse.ArgumentTypeError: there is no `=` or no key.
    """
    key, equals, value = text.partition("=")
    if not key or not equals:
        raise argparse.ArgumentTypeError(f"{text!r} is no KEY=VALUE")
    return key, value


def parser() -> argparse.ArgumentParser:
    """Return the parser for all verbs and their options."""
    top = argparse.ArgumentParser(
        prog="lab",
        description="Real Pacemaker nodes in network namespaces around a fake AWS region.",
        epilog="NODE is an instance id, a host name, or a number as `lab list` shows it.",
    )
    top.add_argument("--name", help="which lab (default: $MUSTER_LAB, then `muster`)")
    top.add_argument(
        "--suite",
        choices=list(SUITES),
        help="the nodes' release of Debian (default: $MUSTER_SUITE, then bookworm)",
    )
    add = top.add_subparsers(dest="verb", required=True, metavar="VERB")
    _add_life(add)
    _add_node_verbs(add)
    _add_commands(add)
    _add_trouble(add)
    _add_disks(add)
    _add_zones(add)
    return top


_Verbs: TypeAlias = "argparse._SubParsersAction[argparse.ArgumentParser]"


def _package_options(verb: argparse.ArgumentParser) -> None:
    which = verb.add_mutually_exclusive_group()
    which.add_argument(
        "--deb", type=Path, help="package the nodes get (default: newest dist/muster_*.deb)"
    )
    which.add_argument("--no-muster", action="store_true", help="nodes without the package")
    verb.add_argument(
        "--cockpit", action="store_true", help="nodes with Cockpit and muster's page (make cockpit)"
    )


def _launch_options(verb: argparse.ArgumentParser) -> None:
    verb.add_argument("--user-data", type=Path, metavar="FILE", help="given to IMDS as it is")
    verb.add_argument("--stock", action="store_true", help="as the distribution's image boots")
    verb.add_argument("--data-disk", action="store_true", help=f"a disk at {DATA_DIRECTORY}")
    verb.add_argument("--tag", action="append", type=tag, default=[], metavar="K=V")


def _add_life(add: _Verbs) -> None:
    up = add.add_parser("up", help="start the lab if needed and launch nodes")
    up.set_defaults(do=verbs.up)
    up.add_argument("count", nargs="?", type=int, default=3, help="how many (default 3)")
    up.add_argument("--size", type=int, help="tag muster:size (default: the count)")
    up.add_argument("--cluster", default="web", help="tag muster:cluster (default web)")
    up.add_argument(
        "--address", action="append", type=IPv4Address, default=[], help="a floating address"
    )
    _package_options(up)
    _launch_options(up)
    launch = add.add_parser("launch", help="launch more nodes")
    launch.set_defaults(do=verbs.launch)
    launch.add_argument("--count", type=int, default=1)
    launch.add_argument("--no-metadata-tags", action="store_true", help="IMDS shows no tags")
    launch.add_argument("--imds", choices=("on", "off"), default="on")
    launch.add_argument("--subnet", help="subnet id (default: the first)")
    launch.add_argument("--deb", type=Path, help="package these nodes get (default: as before)")
    _launch_options(launch)
    down = add.add_parser("down", help="end it; nothing stays but the image cache")
    down.set_defaults(do=verbs.down)
    down.add_argument("--purge", action="store_true", help="remove the image cache too")
    deps = add.add_parser("deps", help="install what the lab needs on this machine")
    deps.set_defaults(do=verbs.deps)
    image = add.add_parser("image", help="build the node image and no lab")
    image.set_defaults(do=verbs.image)
    _package_options(image)


def _add_node_verbs(add: _Verbs) -> None:
    listing = add.add_parser("list", help="the nodes")
    listing.set_defaults(do=verbs.list_nodes)
    listing.add_argument("--json", action="store_true")
    for verb, text in (
        ("kill", "power cut: unwritten data is lost, and EC2 still says running"),
        ("boot", "boot a killed node again"),
        ("freeze", "stop it where it is, as a hung kernel"),
        ("thaw", "let a frozen node run on"),
        ("stop", "StopInstances"),
        ("start", "StartInstances"),
        ("reboot", "RebootInstances"),
        ("terminate", "TerminateInstances"),
        ("hold-stops", "EC2 accepts a stop or termination, and it never ends"),
        ("land-stops", "carry out what hold-stops has held"),
    ):
        one = add.add_parser(verb, help=text)
        one.set_defaults(do=verbs.act, force=False)
        one.add_argument("nodes", nargs="+", metavar="NODE")
        if verb == "stop":
            one.add_argument("--force", action="store_true", help="without asking the guest")
    wait = add.add_parser("wait-boot", help="wait until nodes have finished booting")
    wait.set_defaults(do=verbs.wait_boot)
    wait.add_argument("nodes", nargs="*", metavar="NODE")
    wait.add_argument("--timeout", type=float, default=180.0, metavar="SECONDS")


def _add_commands(add: _Verbs) -> None:
    run = add.add_parser("run", help="run a command in a node")
    run.set_defaults(do=verbs.run)
    run.add_argument("node", metavar="NODE")
    run.add_argument("command", nargs=argparse.REMAINDER, metavar="CMD")
    logs = add.add_parser("logs", help="a node's journal, also of a dead one")
    logs.set_defaults(do=verbs.logs)
    logs.add_argument("node", metavar="NODE")
    logs.add_argument("command", nargs=argparse.REMAINDER, metavar="JOURNALCTL-ARGUMENT")
    cockpit = add.add_parser("cockpit", help="where this machine's browser finds a node's Cockpit")
    cockpit.set_defaults(do=verbs.cockpit)
    cockpit.add_argument("node", metavar="NODE")
    for verb, text in (
        ("outside", "run a command in the VPC on a host that is no node (10.0.0.250)"),
        ("internet", "run a command outside the VPC (198.51.100.10)"),
        ("aws", "the real aws command against the fake region, as administrator"),
    ):
        one = add.add_parser(verb, help=text)
        one.set_defaults(do=verbs.place)
        one.add_argument("command", nargs=argparse.REMAINDER, metavar="CMD")


def _add_trouble(add: _Verbs) -> None:
    partition = add.add_parser("partition", help="cut nodes off; adds to cuts in force")
    partition.set_defaults(do=verbs.partition)
    partition.add_argument("nodes", nargs="+", metavar="NODE")
    partition.add_argument("--from", dest="cut", choices=list(Cut), default=Cut.PEERS)
    partition.add_argument("--direction", choices=list(Direction), default=Direction.BOTH)
    heal = add.add_parser("heal", help="end all partitions")
    heal.set_defaults(do=verbs.heal)
    fault = add.add_parser("fault", help="make API or IMDS calls fail; without ACTION: list")
    fault.set_defaults(do=verbs.fault)
    fault.add_argument(
        "action", nargs="?", help="such as StopInstances, Describe*, or an IMDS path"
    )
    fault.add_argument("--clear", action="store_true", help="end all faults")
    fault.add_argument("--service", help="ec2 (default), imds, secretsmanager, sts, s3, iam, *")
    fault.add_argument("--status", type=int, help="HTTP status")
    fault.add_argument("--code", help="such as RequestLimitExceeded")
    fault.add_argument("--message")
    fault.add_argument("--probability", type=float)
    fault.add_argument("--delay", type=float, metavar="SECONDS")
    fault.add_argument("--count", type=int, help="spent after so many hits")
    fault.add_argument("--caller", metavar="NODE", help="only calls of this node, or `admin`")
    fault.add_argument("--hang", action="store_true", default=None, help="never answer")
    fault.add_argument("--after", action="store_true", default=None, help="do it, then fail")
    fault.add_argument("--lag", type=float, metavar="SECONDS", help="reads answer the past")
    fault.add_argument("--omit", action="append", metavar="NODE", help="reads leave it out")
    calls = add.add_parser("calls", help="who asked the region for what")
    calls.set_defaults(do=verbs.calls)
    calls.add_argument("--action")
    calls.add_argument("--service")
    calls.add_argument("--caller", metavar="NODE")
    calls.add_argument("--json", action="store_true")


def _add_disks(add: _Verbs) -> None:
    for verb, text in (
        ("stall-disk", "block all writes to a disk"),
        ("slow-disk", "throttle the writes to a disk"),
        ("fail-disk", "make all I/O of a data disk or volume fail"),
        ("fill-disk", "take a disk's free space"),
    ):
        fault = add.add_parser(verb, help=text)
        fault.set_defaults(do=verbs.disk)
        fault.add_argument("node", metavar="NODE")
        fault.add_argument("path", nargs="?", default="/", help="its mount point (default /)")
        if verb == "fill-disk":
            fault.add_argument("--leave", type=int, default=0, metavar="MIB")
    for verb, text in (
        ("repair-disks", "end the faults of disks"),
        ("sync", "write everything out, so that a power cut keeps it"),
    ):
        action = add.add_parser(verb, help=text)
        action.set_defaults(do=verbs.disk)
        action.add_argument("nodes", nargs="*", metavar="NODE", help="default: all")


def _add_zones(add: _Verbs) -> None:
    lose = add.add_parser("lose-zone", help="its stops never end, and its Elastic IPs stay")
    lose.set_defaults(do=verbs.lose_zone)
    lose.add_argument("zone", metavar="ZONE", help="such as eu-west-1a")
    lose.add_argument("--nodes", choices=NODES, default="dead", help="its nodes (default dead)")
    lose.add_argument("--calls", choices=CALLS, default="accept", help="calls that name them")
    lose.add_argument("--listings", action="store_true", help="listings fail or hang too")
    restore = add.add_parser("restore-zone", help="end a zone's outage")
    restore.set_defaults(do=verbs.restore_zone)
    restore.add_argument("zone", metavar="ZONE")
    restore.add_argument("--hold-stops", action="store_true", help="until land-stops")
    differ = add.add_parser("differ", help="contradict these assumptions of the rehearsal")
    differ.set_defaults(do=verbs.differ)
    differ.add_argument("assumptions", nargs="*", metavar="NAME")


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one verb and return the exit code."""
    options = parser().parse_args(arguments)
    try:
        lab = Lab(options.name, options.suite)
        code: int = options.do(lab, options)
    except (MachineError, ValueError, OSError) as error:
        print(f"lab: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return code


if __name__ == "__main__":
    sys.exit(main())
