"""`muster data grow`: modifies the data volumes in EC2. The nodes then grow their file systems."""

import argparse
from collections.abc import Iterator

from muster.aws import Answer, Aws, RefusedByAwsError, tag
from muster.cli.context import Context
from muster.data.disk.ebs import COPY_OF
from muster.errors import ClientError, UsageError
from muster.workstation import instances
from muster_api.constants import Exit
from muster_common.aws import volume_changes
from muster_common.aws.volume_changes import ModificationRefusedError, Shape, VolumeChange
from muster_common.errors import MusterError
from muster_common.messages.stores.volume_changes import VOLUME_SHRINKS

_DEVICES = ("/dev/sdf", "/dev/sdz")  # the Terraform module's


class _OperatorCalls:
    """`VolumeCalls` with the credentials of this machine."""

    def __init__(self, aws: Aws) -> None:
        self._aws = aws

    def modify(self, change: VolumeChange) -> Shape:
        try:
            answer = self._aws.call(
                "ec2", "modify_volume", VolumeId=change.volume_id, **change.values
            )
        except RefusedByAwsError as error:
            if error.code == "UnauthorizedOperation":
                raise
            raise ModificationRefusedError(error.code, error.said) from None
        modification: Shape = answer["VolumeModification"]
        return modification

    def read_modification(self, volume_id: str) -> Shape:
        named = [{"Name": "volume-id", "Values": [volume_id]}]
        answer = self._aws.call("ec2", "describe_volumes_modifications", Filters=named)
        return next(iter(answer["VolumesModifications"]), {})

    def read_volume(self, volume_id: str) -> Shape:
        return next(
            iter(self._aws.call("ec2", "describe_volumes", VolumeIds=[volume_id])["Volumes"]), {}
        )


def run(options: argparse.Namespace, context: Context) -> int:
    """Modify all data volumes, and wait until the nodes can use them."""
    given = {
        "Size": options.size,
        "Iops": options.iops,
        "Throughput": options.throughput,
        "VolumeType": options.type,
    }
    wanted = {name: value for name, value in given.items() if value is not None}
    if not wanted:
        raise UsageError("nothing to change", fix="add --size GIB, --iops N or --throughput MIB")
    aws = instances.connect(options, "data grow", "grow-policy.json")
    calls = _OperatorCalls(aws)
    try:
        changes = list(_plan(_find_volumes(aws, options), wanted, keep_larger=options.keep_larger))
        requested = [volume_changes.request(calls, change) for change in changes]
        for change, modification in zip(changes, requested, strict=True):
            volume_changes.await_effect(calls, change, modification, lambda: None)
            values = ", ".join(f"{name} {value}" for name, value in change.values.items())
            context.say(f"{change.volume_id}: {values}")
    except MusterError as error:
        problem = error.problem
        raise ClientError(problem.what, why=problem.why, fix=problem.fix) from None
    if not changes:
        context.say("no data volume needs a change")
    elif any("Size" in change.values for change in changes):
        context.say("each node now grows its file system; `muster status` reports a failure")
    return Exit.OK


def _find_volumes(aws: Aws, options: argparse.Namespace) -> list[Answer]:
    nodes = [
        each["instance_id"]
        for each in instances.of_cluster(aws, options.cluster)
        if each["state"] not in {"shutting-down", "terminated"}
    ]
    devices = [options.device] if options.device else list(_DEVICES)
    filters = [
        {"Name": "attachment.instance-id", "Values": nodes},
        {"Name": "attachment.device", "Values": devices},
    ]
    listed = aws.call("ec2", "describe_volumes", Filters=filters)["Volumes"] if nodes else []
    if volumes := [x for x in listed if not (x.get("MultiAttachEnabled") or tag(x, COPY_OF))]:
        return volumes
    raise ClientError(
        f"the nodes of {options.cluster} have no data volume at {' or '.join(devices)}",
        fix="name it with --device. For a shared disk, raise size in its [[shared_disk]], and run"
        f" `muster apply --cluster {options.cluster} muster.toml`",
    )


def _plan(volumes: list[Answer], given: Shape, *, keep_larger: bool) -> Iterator[VolumeChange]:
    for volume in volumes:
        volume_id, size, wanted = volume["VolumeId"], volume["Size"], dict(given)
        if wanted.get("Size", size) < size:
            if not keep_larger:
                raise MusterError(VOLUME_SHRINKS(volume=volume_id, size=size, wanted=given["Size"]))
            del wanted["Size"]
        values = {name: value for name, value in wanted.items() if volume.get(name) != value}
        if values:  # with another type, EC2 would reset what the request leaves out
            yield VolumeChange(volume_id, wanted if "VolumeType" in values else values)
