"""`muster image`: builds an AMI from a disk file and launches nodes. For a workstation or CI."""

import argparse
import os
from importlib import import_module
from pathlib import Path

from muster.cli import maintenance
from muster.cli.account_options import add_tags, kms_key
from muster.cli.context import Context
from muster.commands.join import cluster_name

# step -> (module, line of help)
STEPS = {
    "blueprint": (
        "muster.image.image_builder_blueprint",
        "write the two files that Image Builder needs",
    ),
    "prepare": (
        "muster.image.account",
        "create the bucket and the role, once per account and region",
    ),
    "import": ("muster.image.import_snapshot", "upload a disk file and register it as an image"),
    "launch": ("muster.image.launch", "launch the nodes of a cluster"),
    "roll": ("muster.image.roll", "replace a running cluster's image"),
    "cleanup": ("muster.image.cleanup", "remove the leftovers of imports"),
}

EXAMPLE = """example, on a workstation with AWS credentials:
  muster image prepare
  muster image import rhel9-muster.qcow2 --name rhel9-muster-1
  muster image launch --image ami-... --cluster web --count 3 --profile node

An interrupted step resumes when you run it again. It needs boto3 (`pipx
install .` in a checkout of muster, Python 3.11), and qemu-img for qcow2."""


ROLL = """One instance after another: a new one joins, the old one leaves the cluster and
is terminated. It stops at the first problem, and the same command continues.
New instances get the type, network, volume sizes and tags of the old ones.

The nodes need the agent of AWS Systems Manager, and ssm-agent-policy.json or
AmazonSSMManagedInstanceCore. You need roll-policy.json (see packaging/aws)."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the steps and their options."""
    parser.epilog = EXAMPLE
    steps = parser.add_subparsers(dest="step", metavar="STEP", required=True)
    declare = {
        "blueprint": _blueprint,
        "prepare": _prepare,
        "import": _import,
        "launch": _launch,
        "roll": _roll,
        "cleanup": _cleanup,
    }
    for name, (_, line) in STEPS.items():
        step = steps.add_parser(name, help=line, description=f"{line[0].upper()}{line[1:]}.")
        step.add_argument("--dry-run", action="store_true", help="only show what would change")
        declare[name](step)
        if name in {"prepare", "import", "launch"}:
            add_tags(step)


def run(options: argparse.Namespace, context: Context) -> int:
    """Run one step."""
    return int(import_module(STEPS[options.step][0]).run(options, context))


def _account(step: argparse.ArgumentParser) -> None:
    step.add_argument("--region", metavar="REGION", help="default: the AWS CLI's")
    step.add_argument("--bucket", metavar="NAME", help="default: muster-image-ACCOUNT-REGION")
    step.add_argument(
        "--role", default="vmimport", metavar="NAME", help="role for the import (default: vmimport)"
    )


def _blueprint(step: argparse.ArgumentParser) -> None:
    step.add_argument("--name", type=_name, required=True, help="name of blueprint and image")
    step.add_argument(
        "--distro", default="rhel-9.6", help="for example rhel-8.10 (default: rhel-9.6)"
    )
    step.add_argument(
        "--version", default="0.1.0", metavar="X.Y.Z", help="version of the blueprint"
    )
    step.add_argument("--region", required=True, help="region of the image")
    step.add_argument("--bucket", required=True, metavar="NAME", help="bucket for the upload")
    step.add_argument("--user", default="ops", metavar="NAME", help="user account in the image")
    step.add_argument("--ssh-key", type=Path, metavar="FILE", help="its public key")
    for option, text in (("--package", "a further package"), ("--service", "a unit to disable")):
        step.add_argument(option, action="append", default=[], metavar="NAME", help=text)
    step.add_argument("--postgresql", action="store_true", help="add it, with its SELinux rules")
    step.add_argument("--no-ssm-agent", action="store_true", help="omit Systems Manager's agent")
    step.add_argument(
        "--output",
        type=Path,
        default=Path(),
        metavar="DIR",
        help="output directory (default: .)",
    )


def _prepare(step: argparse.ArgumentParser) -> None:
    _account(step)
    step.add_argument(
        "--kms-key",
        type=kms_key,
        metavar="ARN",
        help="let imports use this key, if the account encrypts volumes with a key of its own",
    )


def _import(step: argparse.ArgumentParser) -> None:
    _account(step)
    step.add_argument("file", type=Path, metavar="FILE", help="qcow2, VMDK, VHD, VHDX or raw")
    step.add_argument("--name", type=_name, required=True, help="name of the image")
    step.add_argument("--description", default="A node of muster", metavar="TEXT")
    step.add_argument("--architecture", choices=("x86_64", "arm64"), default="x86_64")
    step.add_argument(
        "--boot-mode",
        choices=("legacy-bios", "uefi", "uefi-preferred"),
        help="default: legacy-bios for x86_64, uefi for arm64",
    )
    step.add_argument(
        "--volume-size",
        type=int,
        metavar="GIB",
        help="size of the root volume (default: that of the disk)",
    )
    step.add_argument("--keep-upload", action="store_true", help="keep the uploaded file in S3")
    step.add_argument(
        "--workdir",
        type=Path,
        default=_workdir(),
        metavar="DIR",
        help="directory for the converted disk (default: ~/.cache/muster)",
    )


def _launch(step: argparse.ArgumentParser) -> None:
    step.add_argument("--region", metavar="REGION", help="default: the AWS CLI's")
    step.add_argument("--image", required=True, metavar="AMI")
    step.add_argument("--cluster", type=cluster_name, required=True, metavar="NAME")
    step.add_argument(
        "--count",
        type=int,
        choices=range(1, 17),
        required=True,
        metavar="N",
        help="instances that the cluster should have",
    )
    step.add_argument(
        "--size",
        type=int,
        choices=range(2, 17),
        metavar="N",
        help="founding nodes, if more join later (default: --count)",
    )
    step.add_argument("--instance-type", default="t3.small", metavar="TYPE")
    step.add_argument("--subnet", metavar="ID")
    step.add_argument("--security-group", action="append", metavar="ID", help="can be repeated")
    step.add_argument(
        "--profile", metavar="NAME", help="instance profile with the policy for nodes"
    )
    step.add_argument("--key-name", metavar="NAME", help="key pair for the user of the image")
    step.add_argument("--user-data", type=Path, metavar="FILE", help="user data, plain or gzipped")
    step.add_argument("--no-check", action="store_true", help="do not validate the user data")
    step.add_argument(
        "--placement",
        choices=("spread", "cluster"),
        help="spread: on separate hardware; cluster: close together",
    )


def _roll(step: argparse.ArgumentParser) -> None:
    step.epilog = ROLL
    step.formatter_class = argparse.RawDescriptionHelpFormatter
    step.add_argument("--region", metavar="REGION", help="default: the AWS CLI's")
    step.add_argument("--image", required=True, metavar="AMI")
    step.add_argument("--cluster", type=cluster_name, required=True, metavar="NAME")
    step.add_argument("--canary", action="store_true", help="replace one instance, then stop")
    maintenance.add_override(step)
    step.add_argument("--no-check", action="store_true", help="do not validate the user data")


def _cleanup(step: argparse.ArgumentParser) -> None:
    _account(step)
    step.add_argument("--name", type=_name, required=True, help="name of the image")
    step.add_argument("--image", action="store_true", help="remove the image and its snapshot too")
    step.add_argument("--account", action="store_true", help="remove the bucket and the role too")


def _workdir() -> Path:
    """Return the folder for converted disks (XDG base directory specification)."""
    cache = os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    return Path(cache) / "muster"


def _name(words: str) -> str:
    """Return a name that is valid for images, blueprints and S3 keys."""
    if not 3 <= len(words) <= 64 or not all(
        c.isascii() and (c.isalnum() or c in "-._") for c in words
    ):
        raise argparse.ArgumentTypeError("use 3 to 64 letters, digits, -, . and _")
    return words
