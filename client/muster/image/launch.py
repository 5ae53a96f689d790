"""`muster image launch`: launches instances until a cluster has the requested number."""

import argparse
import hashlib
import json
import time
from collections.abc import Callable

from muster.aws import Answer, Aws, RefusedByAwsError, tag, tags
from muster.cli import checking
from muster.cli.context import Context
from muster.errors import ClientError
from muster.image import volumes
from muster_api.constants import Exit
from muster_common import polling

SMALLEST, LARGEST = 2, 16  # founders
POLL = 2.0  # seconds
RUNNING = 300.0  # seconds to wait until the instances run
GONE = {"shutting-down", "terminated"}
_ATTEMPTS = 100  # client tokens of terminated instances to skip before giving up
USER_DATA_LIMIT = 16_384  # bytes (EC2 user guide)


def run(
    options: argparse.Namespace,
    context: Context,
    sleep: Callable[[float], None] = time.sleep,
) -> int:
    """Launch the missing instances and wait until all run."""
    aws = Aws(options.region, dry=options.dry_run, say=context.say)
    user_data = _user_data(options)
    listed = _listed(aws, options.cluster)
    lacking = options.count - len(_staying(listed))
    if lacking <= 0:
        context.say(f"cluster {options.cluster} has {options.count - lacking} instances")
    elif _launch(aws, options, user_data, listed, lacking, context) is None:
        return Exit.OK  # a dry run
    _show(context, _running(aws, options.cluster, options.count, sleep))
    context.say("  next: muster status, on any of them; they found the cluster by themselves")
    return Exit.OK


def members(aws: Aws, cluster: str) -> list[Answer]:
    """Return the instances of a cluster, oldest first, without terminated ones."""
    return _staying(_listed(aws, cluster))


def _listed(aws: Aws, cluster: str) -> list[Answer]:
    """Return a cluster's instances, terminated ones too: EC2 lists those for about an hour."""
    wanted = [{"Name": "tag:muster:cluster", "Values": [cluster]}]
    reservations = aws.each("ec2", "describe_instances", "Reservations", Filters=wanted)
    found = [one for reservation in reservations for one in reservation["Instances"]]
    return sorted(found, key=lambda one: (str(one.get("LaunchTime", "")), one["InstanceId"]))


def _staying(listed: list[Answer]) -> list[Answer]:
    return [one for one in listed if one["State"]["Name"] not in GONE]


def _user_data(options: argparse.Namespace) -> bytes | None:
    if options.user_data is None:
        return None
    try:
        with options.user_data.open("rb") as file:
            content: bytes = file.read(USER_DATA_LIMIT + 1)
    except OSError as error:
        raise ClientError(
            f"cannot read {options.user_data}", why=str(error), fix=f"ls -l {options.user_data}"
        ) from None
    if len(content) > USER_DATA_LIMIT:
        raise ClientError(
            f"{options.user_data} is too large for user data",
            why=f"EC2 accepts {USER_DATA_LIMIT} bytes",
            fix="compress it with gzip, or move common files into the image",
        )
    return content


def size_of(instances: list[Answer]) -> int | None:
    """Return the cluster size that the instances are tagged with, None without a valid one."""
    valid = {str(size) for size in range(SMALLEST, LARGEST + 1)}
    return next((int(tag(one, "size")) for one in instances if tag(one, "size") in valid), None)


def _checked_size(
    options: argparse.Namespace, user_data: bytes | None, listed: list[Answer], context: Context
) -> int:
    """Validate the user data, and return the value of the size tag. Raises ClientError."""
    # Later instances get the same size as the founders.
    size: int | None = options.size or size_of(_staying(listed))
    size = size or (options.count if options.count >= SMALLEST else None)
    if user_data is not None and not options.no_check:
        name, fix = str(options.user_data), "correct it; --no-check launches it as it is"
        written = checking.require_valid_user_data(
            user_data, name, options.cluster, size, context, fix=fix, joins=bool(_staying(listed))
        )
        if written is not None and written > options.count:
            context.complain(f"{name}: warning: the cluster forms only with {written} instances")
        size = size or written
    if size is None:
        raise ClientError(
            "a cluster cannot consist of one instance",
            why=f"it needs at least {SMALLEST} founders",
            fix=f"use --count {SMALLEST} or more; or add --size N, and launch the others later",
        )
    return size


def _launch(
    aws: Aws,
    options: argparse.Namespace,
    user_data: bytes | None,
    listed: list[Answer],
    lacking: int,
    context: Context,
) -> Answer | None:
    size = str(_checked_size(options, user_data, listed, context))
    params = request(options, user_data, lacking, size)
    image = volumes.describe_image(aws, options.image)
    params["BlockDeviceMappings"] = list(volumes.encrypt_all(image).values())
    if options.placement:
        params["Placement"] = {"GroupName": _group(aws, options)}
    what = f"launch {lacking} of {options.count} instances for cluster {options.cluster}"
    try:
        return run_once(aws, what, [str(one["InstanceId"]) for one in listed], params)
    except RefusedByAwsError as refused:
        if refused.code in {"InsufficientInstanceCapacity", "InstanceLimitExceeded"}:
            raise ClientError(
                f"EC2 cannot launch {lacking} instances of type {options.instance_type} now",
                why=refused.why,
                fix="muster image launch ... --instance-type ANOTHER, or another --subnet",
            ) from None
        if refused.code == "UnauthorizedOperation" and options.profile:
            context.complain("  maybe iam:PassRole is missing for the role of the profile")
        raise


def run_once(
    aws: Aws, what: str, listed: list[str], params: Answer, attempt: int = 0
) -> Answer | None:
    """Launch instances, or find the launch of an earlier run with the same instance list.

    A client token outlives its instances by a day (EC2 user guide, "Ensuring idempotency"), the
    list only by an hour. The same list can therefore recur after its first tokens have been used.
    """
    seed = json.dumps([sorted(listed), params, attempt], sort_keys=True, default=repr)
    token = hashlib.sha256(seed.encode()).hexdigest()[:60]
    try:
        return aws.change(what, "ec2", "run_instances", **params, ClientToken=token)
    except RefusedByAwsError as refused:
        if refused.code != "IdempotentInstanceTerminated" or attempt == _ATTEMPTS:
            raise
    return run_once(aws, what, listed, params, attempt + 1)


def request(options: argparse.Namespace, user_data: bytes | None, count: int, size: str) -> Answer:
    """Return the parameters of RunInstances."""
    marks = {"cluster": options.cluster}
    params: Answer = {
        "ImageId": options.image,
        "InstanceType": options.instance_type,
        "MinCount": count,
        "MaxCount": count,
        "InstanceInitiatedShutdownBehavior": "stop",  # a fenced node is started again
        "MaintenanceOptions": {"AutoRecovery": "disabled"},  # it would compete with fencing
        "MetadataOptions": {
            "HttpEndpoint": "enabled",
            "HttpTokens": "required",
            "HttpPutResponseHopLimit": 1,  # only the instance itself can read its metadata
            "InstanceMetadataTags": "enabled",
        },
        # Interfaces and volumes do not inherit tags, and nodes can only change tagged resources.
        "TagSpecifications": [
            tags("instance", options.tag, **marks, size=size),
            tags("network-interface", options.tag, **marks),
            tags("volume", options.tag, **marks),
        ],
    }
    optional = {
        "SubnetId": options.subnet,
        "SecurityGroupIds": options.security_group,
        "IamInstanceProfile": {"Name": options.profile} if options.profile else None,
        "KeyName": options.key_name,
        "UserData": user_data,
    }
    return params | {name: value for name, value in optional.items() if value}


def _group(aws: Aws, options: argparse.Namespace) -> str:
    """Return the placement group; create it if it is missing."""
    cluster, strategy = options.cluster, options.placement
    name = f"muster-{cluster}-{strategy}"
    try:
        aws.change(
            f"create placement group {name}",
            "ec2",
            "create_placement_group",
            GroupName=name,
            Strategy=strategy,
            TagSpecifications=[tags("placement-group", options.tag, cluster=cluster)],
        )
    except RefusedByAwsError as refused:
        if refused.code != "InvalidPlacementGroup.Duplicate":
            raise
    return name


def _running(aws: Aws, cluster: str, count: int, sleep: Callable[[float], None]) -> list[Answer]:
    """Wait until all pending instances run. Stopped ones do not count: an administrator did it."""
    for _ in polling.attempts(time.monotonic() + RUNNING, POLL, sleep):
        found = members(aws, cluster)
        pending = [one for one in found if one["State"]["Name"] == "pending"]
        # EC2 may list new instances late.
        if len(found) >= count and not pending:
            return found
    raise ClientError(
        f"{max(len(pending), count - len(found))} instances of cluster {cluster} do not run yet",
        why=f"EC2 has not started them within {RUNNING:.0f} s",
        fix="this command again, to continue waiting; or aws ec2 describe-instances",
    )


def _show(context: Context, found: list[Answer]) -> None:
    for one in found:
        address = one.get("PrivateIpAddress", "")
        zone = one.get("Placement", {}).get("AvailabilityZone", "")
        context.say(f"{one['InstanceId']}  {address:<15}  {zone}  {one['State']['Name']}")
