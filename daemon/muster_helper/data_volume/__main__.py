"""The command line of `muster-data-volume`."""

import argparse
import fcntl
import os
import re
import sys
import time
from collections.abc import Callable
from contextlib import suppress

from muster_common import polling
from muster_common.data_directories import FILE_SYSTEMS
from muster_common.errors import HelperError
from muster_common.host import pacemaker_environment
from muster_common.host.paths import Paths
from muster_helper.data_volume.prepare import DataVolume
from muster_helper.system import ec2_instance, imds
from muster_helper.system.pcs_runner import PcsRunner

_LOCK = "/run/muster-data-volume.lock"
_PAUSE = 2.0  # seconds between attempts


def _device(text: str) -> str:
    if not re.fullmatch(r"/dev/(sd|xvd)[b-z]{1,2}", text):
        raise argparse.ArgumentTypeError("use the name in EC2's mapping, such as /dev/sdf")
    return text


def _path(text: str) -> str:
    if not re.fullmatch(r"(/[\w-][\w.-]*)+/?", text, re.ASCII):
        raise argparse.ArgumentTypeError("use an absolute path of letters, digits and _ . -")
    return text.rstrip("/")


def _describe(device: str) -> ec2_instance.AttachedVolume | None:
    with suppress(HelperError):  # for the proxy, which cloud-init's environment lacks
        os.environ.update(pacemaker_environment.of_agents(PcsRunner(), Paths()))
    return ec2_instance.attached_volume(imds.instance_id(), device, imds.region())


def retry(attempt: Callable[[], None], seconds: float) -> None:
    """Repeat an attempt until it succeeds, is refused, or the time is up. Raises HelperError."""
    until = time.monotonic() + seconds
    while True:
        try:
            attempt()
        except HelperError as error:
            if error.refused or not polling.pause(_PAUSE, until):
                raise
        else:
            return


def main(arguments: list[str] | None = None) -> int:
    """Prepare the volume; return 0 if it is mounted."""
    parser = argparse.ArgumentParser(
        prog="muster-data-volume",
        description="Mount an EBS volume, and format it first if it is new and empty.",
    )
    parser.add_argument("device", type=_device, help="its name in EC2's block device mapping")
    parser.add_argument("path", type=_path, help="the mount point")
    parser.add_argument(
        "--timeout", type=int, default=60, metavar="SECONDS", help="to wait for EC2 and the disk"
    )
    parser.add_argument("--format", choices=FILE_SYSTEMS, default="ext4", help="of a new volume")
    options = parser.parse_args(arguments)
    volume = DataVolume(
        options.device, options.path, Paths(), PcsRunner(), _describe, options.format
    )

    def attempt() -> None:
        with open(os.open(_LOCK, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            volume.prepare()

    try:
        retry(attempt, options.timeout)
    except HelperError as error:
        print(f"{parser.prog}: {error.sentence} ({error.code})", file=sys.stderr)
        print(f"  next: {error.fix}", file=sys.stderr)
        return 1
    except OSError as error:
        print(f"{parser.prog}: {error}", file=sys.stderr)
        return 1
    print(f"{parser.prog}: {options.device} is mounted at {options.path}")
    return 0
