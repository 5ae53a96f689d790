"""`muster-format-disk`: formats a new shared disk. `ocf:muster:data` runs it, on one node.

Besides the rules of a node's data volume, the spec on this node must ask for it, EC2 must show the
tags of that `[[shared_disk]]`, the volume must be young, and no member may have formatted it.
"""

import json
import sys
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path

from muster_common import nvme
from muster_common.data_directories import FILE_SYSTEMS
from muster_common.errors import HelperError, MusterError
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner, require_success
from muster_common.messages.message import Message
from muster_common.messages.stores import data as messages
from muster_common.messages.stores.data_volume import DATA_VOLUME_COMMAND_FAILED
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import FORMATTED
from muster_helper.data_volume import blank
from muster_helper.system import ec2_instance, imds
from muster_helper.system.ec2_instance import AttachedVolume
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec
from muster_spec.tables import shared_disks

_ASK = 30.0  # seconds


def format_new(
    host: Host, spec: Spec, device: Path, describe: Callable[[str], AttachedVolume | None]
) -> None:
    """Format a disk without a signature, if every rule allows it.

    Args:
        host: this node.
        spec: root's.
        device: udev's link for the volume.
        describe: returns EC2's description of a volume id, if it is attached to this node.

    Raises:
        HelperError: it was not formatted.
        OSError: it cannot be read.
    """

    def refusal(message: Message, **more: str) -> HelperError:
        return HelperError(message(device=device, **more), refused=True)

    serial, disk = device.name.rpartition("_")[2], device.resolve()
    if (found := blank.signature(host.run, disk)) in FILE_SYSTEMS:
        return
    if found is not None:
        raise refusal(messages.DISK_FOREIGN, signature=found)
    if (volume := describe(serial.replace("vol", "vol-", 1))) is None:
        raise refusal(messages.DISK_MISSING)
    requests = (
        each.create.format
        for each in spec.shared_disk
        if each.create and shared_disks.tags(spec, each).items() <= volume.tags.items()
    )
    if (kind := next(requests, None)) is None:
        raise refusal(messages.DISK_NOT_REQUESTED)
    tools, mark = live.Tools(host.run, _ASK), FORMATTED + serial
    was_formatted = tools.cib().find(f"configuration/nodes//nvpair[@name='{mark}']") is not None
    if was_formatted or not blank.is_new(volume) or volume.age >= blank.YOUNG:
        raise refusal(messages.DISK_NOT_NEW)
    if not blank.is_unwritten(volume, disk):
        raise refusal(messages.DISK_NOT_EMPTY)
    name = nvme.disks(host.paths.below(nvme.SYSFS)).get(serial)
    if name is None or host.paths.below(f"/dev/{name}").resolve() != disk:  # udev's link is stale
        raise refusal(messages.DISK_MISSING)
    blank.erase_chance_signature(host.run, disk)
    failed = DATA_VOLUME_COMMAND_FAILED(program=blank.MKFS[kind][0], volume=volume.id, why="")
    require_success(host.run([*blank.MKFS[kind], str(disk)], timeout=blank.TIMEOUT), failed)
    tools.run(live.set_attribute(tools.node_name(), mark, kind))


def _describe(volume_id: str) -> AttachedVolume | None:
    return ec2_instance.attached_volume(imds.instance_id(), volume_id, imds.region())


def main() -> int:
    """Return 0 if the disk was formatted; otherwise print the problem as JSON."""
    if len(sys.argv) != 2 or not sys.argv[1].startswith(nvme.LINK_PREFIX):
        print(f"usage: {sys.argv[0]} {nvme.LINK_PREFIX}SERIAL", file=sys.stderr)
        return 2
    host, device = Host(Paths(), HardenedRunner()), Path(sys.argv[1])
    try:
        format_new(host, host.settings(host.tags()).spec, device, _describe)
    except MusterError as error:
        problem = error.problem
    except OSError as error:
        problem = messages.DISK_UNREADABLE(device=device, why=error)
    else:
        return 0
    print(json.dumps(asdict(problem)))
    return 1
