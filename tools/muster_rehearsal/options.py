"""The rehearsal's command line."""

import argparse
import re
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

from muster.cli.options import seconds

_NAME = re.compile(r"rehearsal[A-Za-z0-9_-]{0,23}")
_EPILOG = """example:
  rehearse.py --package dist/muster_*+deb12_amd64.deb --vpc vpc-0123456789abcdef0

exit codes: 0 passed; 1 a step failed, was refused or was interrupted; 2 usage error;
4 the steps passed, but an assumption differs or is unmeasured"""


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    """Return the options. Exits with code 2 if they are invalid."""
    parser = _parser()
    options = parser.parse_args(arguments)
    if options.remove:
        if options.cluster is None:
            parser.error("--remove needs --cluster: the name in the killed run's first line")
    elif options.profile:
        if options.package or options.vpc or len(options.subnet) > 1 or not options.image:
            parser.error(
                "--profile needs --image, and takes no --package, --vpc or second --subnet"
            )
    elif not (options.package or options.image):
        parser.error("--package is needed, or --image for an image that has muster")
    elif not (options.vpc or options.subnet):
        parser.error("--vpc is needed, or --subnet")
    elif options.package and not options.package.is_file():
        parser.error(f"there is no file {options.package}; `make deb` or `make rpm` builds one")
    options.cluster = options.cluster or f"rehearsal-{time.time():.0f}"
    return options


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="rehearse.py",
        description="Try muster in an AWS account, measure AWS's behaviour, and remove everything.",
        epilog=_EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("--package", type=_package, metavar="FILE", help="a .deb or .rpm, installed at boot")
    add("--vpc", metavar="ID", help="a VPC with subnets in three zones, or `default`")
    add(
        "--subnet",
        "--subnets",
        action="extend",
        type=lambda text: text.split(","),
        default=[],
        metavar="ID,...",
        help="default: one in each of three zones",
    )
    add("--image", metavar="AMI", help="default: the stock image that suits the package")
    add("--region", help="default: the AWS CLI's")
    add("--instance-type", metavar="TYPE", help="a Nitro type (default: t3.small or t4g.small)")
    add("--security-group", action="append", default=[], metavar="ID", help="a further group")
    add("--cluster", type=_name, metavar="NAME", help="begins with `rehearsal`")
    add("--timeout", type=seconds, default=1200.0, metavar="S", help="of each step (default: 1200)")
    add(
        "--output",
        type=Path,
        default=f"muster-rehearsal-{datetime.now(UTC):%Y%m%dT%H%M%SZ}",
        metavar="FOLDER",
        help="for the report and the logs",
    )
    add("--dry-run", action="store_true", help="only print what would be done")
    add("--yes", action="store_true", help="do not ask first on a terminal")
    add("--remove", action="store_true", help="only remove what a killed run of --cluster has left")
    add("--profile", metavar="NAME", help="a shorter run with this instance profile and --image")
    return parser


def _name(text: str) -> str:
    if not _NAME.fullmatch(text):
        raise argparse.ArgumentTypeError(
            "it begins with `rehearsal`, and has at most 32 characters"
        )
    return text


def _package(text: str) -> Path:
    if not text.endswith((".deb", ".rpm")):
        raise argparse.ArgumentTypeError("use a .deb or .rpm under the name that make gave it")
    return Path(text)
