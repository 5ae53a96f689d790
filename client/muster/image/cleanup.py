"""`muster image cleanup`: removes leftovers from imports, and optionally the image."""

import argparse

from muster.aws import Answer, Aws, RefusedByAwsError, tag
from muster.cli.context import Context
from muster.errors import ClientError
from muster.image.account import KEY_POLICY, POLICY_NAME, check_bucket, default_bucket
from muster.image.import_snapshot import import_status, import_tasks
from muster.image.upload import PREFIX, pending
from muster_api.constants import Exit


def run(options: argparse.Namespace, context: Context) -> int:
    """Remove the resources that exist."""
    aws = Aws(options.region, dry=options.dry_run, say=context.say)
    account = aws.account()
    bucket = options.bucket or default_bucket(account, aws.region)
    _tasks(aws, options.name)
    if options.image:
        _images(aws, options.name)
    _snapshots(aws, options.name)
    if check_bucket(aws, bucket, account):
        _uploads(aws, bucket, f"{PREFIX}{options.name}/", account)
        if options.account:
            _bucket(aws, bucket, account, context)
    if options.account:
        _rights(aws, options.role, bucket, context)
    context.say("nothing was changed" if aws.dry else f"nothing is left of {options.name}")
    return Exit.OK


def _tasks(aws: Aws, name: str) -> None:
    for task in import_tasks(aws):
        if import_status(task) == "active" and tag(task, "image") == name:
            task_id = task["ImportTaskId"]
            aws.change(
                f"cancel {task_id}",
                "ec2",
                "cancel_import_task",
                ImportTaskId=task_id,
                CancelReason="muster image cleanup",
            )


def _images(aws: Aws, name: str) -> None:
    named = [{"Name": "name", "Values": [name]}]
    for image in aws.each("ec2", "describe_images", "Images", Owners=["self"], Filters=named):
        image_id = image["ImageId"]
        if tag(image, "image") != name:
            raise ClientError(
                f"{image_id} is named {name}, but muster did not create it",
                why="it does not have the tag muster:image",
                fix=f"check --name; if that image is no longer needed: aws ec2 deregister-image"
                f" --image-id {image_id}, which cannot be undone",
            )
        _refuse_used(aws, name, image_id)
        aws.change(f"deregister {image_id}", "ec2", "deregister_image", ImageId=image_id)


def _refuse_used(aws: Aws, name: str, image_id: str) -> None:
    """Refuse to remove an image that a cluster needs to replace its nodes."""
    used = [{"Name": "image-id", "Values": [image_id]}]
    found = [
        one["InstanceId"]
        for reservation in aws.each("ec2", "describe_instances", "Reservations", Filters=used)
        for one in reservation["Instances"]
        if one["State"]["Name"] != "terminated"
    ]
    if found:
        raise ClientError(
            f"{image_id} is in use by {', '.join(found)}",
            why="without it, you could not launch a replacement for them",
            fix=f"muster image cleanup --name {name}, which keeps the image",
        )


def _snapshots(aws: Aws, name: str) -> None:
    """Remove the snapshots of this name that no image uses."""
    wanted = [{"Name": "tag:muster:image", "Values": [name]}]
    for snapshot in aws.each(
        "ec2", "describe_snapshots", "Snapshots", OwnerIds=["self"], Filters=wanted
    ):
        snapshot_id = snapshot["SnapshotId"]
        if _needed(aws, snapshot_id):
            continue
        aws.change(f"delete {snapshot_id}", "ec2", "delete_snapshot", SnapshotId=snapshot_id)


def _needed(aws: Aws, snapshot_id: str) -> list[Answer]:
    of = [{"Name": "block-device-mapping.snapshot-id", "Values": [snapshot_id]}]
    return list(aws.each("ec2", "describe_images", "Images", Owners=["self"], Filters=of))


def _uploads(aws: Aws, bucket: str, prefix: str, account: str) -> None:
    owned = {"Bucket": bucket, "ExpectedBucketOwner": account}
    for one in pending(aws, bucket, prefix, account):
        aws.change(
            f"abort the upload of s3://{bucket}/{one['Key']}",
            "s3",
            "abort_multipart_upload",
            **owned,
            Key=one["Key"],
            UploadId=one["UploadId"],
        )
    for one in aws.each("s3", "list_objects_v2", "Contents", **owned, Prefix=prefix):
        aws.change(
            f"remove s3://{bucket}/{one['Key']}", "s3", "delete_object", **owned, Key=one["Key"]
        )


def _bucket(aws: Aws, bucket: str, account: str, context: Context) -> None:
    owned = {"Bucket": bucket, "ExpectedBucketOwner": account}
    try:
        aws.change(f"remove bucket {bucket}", "s3", "delete_bucket", **owned)
    except RefusedByAwsError as refused:
        if refused.code != "BucketNotEmpty":
            raise
        context.say(f"bucket {bucket} was kept: it contains other files")


def _rights(aws: Aws, role: str, bucket: str, context: Context) -> None:
    """Remove our policy from the role, and the role if it has no other policies."""
    for name in (f"{POLICY_NAME}-{bucket}", KEY_POLICY):
        what = f"remove policy {name} from role {role}"
        _removed(aws, what, "delete_role_policy", RoleName=role, PolicyName=name)
    try:
        _removed(aws, f"remove role {role}", "delete_role", RoleName=role)
    except RefusedByAwsError as refused:
        if refused.code != "DeleteConflict":
            raise
        context.say(f"role {role} was kept: it has other policies")


def _removed(aws: Aws, what: str, operation: str, **params: str) -> None:
    """Remove an IAM entity, if it exists."""
    try:
        aws.change(what, "iam", operation, **params)
    except RefusedByAwsError as refused:
        if refused.code != "NoSuchEntity":
            raise
