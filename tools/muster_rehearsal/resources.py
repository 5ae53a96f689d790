"""The kinds of resources that a rehearsal creates: how to list them, and how to delete one.

A listing may include other people's resources; `removal` decides by their tags.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any

from muster.aws import Answer, Aws, RefusedByAwsError
from muster_rehearsal import overlay
from muster_rehearsal.ownership import TAG

CLUSTER_TAG = "muster:cluster"
ARCHIVE_PREFIX = "muster-archive-rehearsal-"
_TAGGED = [{"Name": "tag-key", "Values": [TAG, CLUSTER_TAG]}]
_ROLE_PREFIX = 37  # characters of a role's name that the module chooses


@dataclass(frozen=True)
class Resource:
    """Something in the account.

    Attributes:
        name: its name or id.
        tags: all of them.
        delete: deletes it with its parts; None if its deletion is under way.
        has_fixed_name: whether a new cluster would need the same name.
    """

    name: str
    tags: dict[str, str]
    delete: Callable[[], object] | None
    has_fixed_name: bool = False


Lister = Callable[[Aws, str], Iterator[Resource]]  # takes the cluster's name


def secret_name(cluster: str) -> str:
    """Return the name under which the nodes look for their token."""
    return f"musterd/{cluster}"


def group_name(cluster: str) -> str:
    """Return the name of the module's Auto Scaling group, and of its placement group."""
    return f"muster-{cluster}"


def _tags(pairs: Iterable[Answer]) -> dict[str, str]:
    return {each["Key"]: each.get("Value", "") for each in pairs}


@contextmanager
def _unless(*codes: str) -> Iterator[None]:
    """Skip the block's rest on one of these errors: the resource is gone, or has no tags."""
    try:
        yield
    except RefusedByAwsError as refused:
        if refused.code not in codes:
            raise


def _groups(aws: Aws, cluster: str) -> Iterator[Resource]:
    call, name = partial(aws.call, "autoscaling"), group_name(cluster)
    for each in call("describe_auto_scaling_groups", AutoScalingGroupNames=[name])[
        "AutoScalingGroups"
    ]:
        # Forced, because the last members never complete their termination hooks.
        delete = partial(
            call, "delete_auto_scaling_group", AutoScalingGroupName=name, ForceDelete=True
        )
        tags = _tags(each.get("Tags", []))
        yield Resource(name, tags, None if each.get("Status") else delete, has_fixed_name=True)


def _instances(aws: Aws, _cluster: str) -> Iterator[Resource]:
    for reservation in aws.each("ec2", "describe_instances", "Reservations", Filters=_TAGGED):
        for each in reservation["Instances"]:
            name, state = each["InstanceId"], each["State"]["Name"]
            delete = partial(aws.call, "ec2", "terminate_instances", InstanceIds=[name])
            if state != "terminated":
                tags = _tags(each.get("Tags", []))
                yield Resource(name, tags, None if state == "shutting-down" else delete)


def _bin_rules(aws: Aws, cluster: str) -> Iterator[Resource]:
    call = partial(aws.call, "rbin")
    own = [{"ResourceTagKey": CLUSTER_TAG, "ResourceTagValue": cluster}]
    for each in aws.each(
        "rbin", "list_rules", "Rules", ResourceType="EBS_VOLUME", ResourceTags=own
    ):
        with _unless("ResourceNotFoundException"):
            tags = _tags(
                call("list_tags_for_resource", ResourceArn=each["RuleArn"]).get("Tags", [])
            )
            delete = partial(call, "delete_rule", Identifier=each["Identifier"])
            yield Resource(each["Identifier"], tags, delete)


def _routes(aws: Aws, _cluster: str) -> Iterator[Resource]:
    return (Resource(*each) for each in overlay.list_routes(aws))


def _interfaces(aws: Aws, _cluster: str) -> Iterator[Resource]:
    """List the route's first target. An attached interface goes with its instance."""
    for each in aws.each(
        "ec2", "describe_network_interfaces", "NetworkInterfaces", Filters=_TAGGED
    ):
        name = each["NetworkInterfaceId"]
        delete = partial(aws.call, "ec2", "delete_network_interface", NetworkInterfaceId=name)
        if each["Status"] == "available":
            yield Resource(name, _tags(each.get("TagSet", [])), delete)


def _volumes(aws: Aws, _cluster: str) -> Iterator[Resource]:
    """List the shared disk and its copies. A root volume goes with its instance."""
    for each in aws.each("ec2", "describe_volumes", "Volumes", Filters=_TAGGED):
        name, state = each["VolumeId"], each["State"]
        delete = partial(aws.call, "ec2", "delete_volume", VolumeId=name)
        if state != "deleted":
            is_free = state in {"available", "error"}
            yield Resource(name, _tags(each.get("Tags", [])), delete if is_free else None)


def _snapshots(aws: Aws, _cluster: str) -> Iterator[Resource]:
    for each in aws.each(
        "ec2", "describe_snapshots", "Snapshots", OwnerIds=["self"], Filters=_TAGGED
    ):
        name = each["SnapshotId"]
        delete = partial(aws.call, "ec2", "delete_snapshot", SnapshotId=name)
        yield Resource(name, _tags(each.get("Tags", [])), delete)


def _stacks(aws: Aws, _cluster: str) -> Iterator[Resource]:
    """List the stacks. Their deletion removes the backup plan, but no file system or vault."""
    for each in aws.each("cloudformation", "describe_stacks", "Stacks"):
        delete = partial(aws.call, "cloudformation", "delete_stack", StackName=each["StackId"])
        is_going = each["StackStatus"] == "DELETE_IN_PROGRESS"
        yield Resource(each["StackName"], _tags(each.get("Tags", [])), None if is_going else delete)


def _file_systems(aws: Aws, _cluster: str) -> Iterator[Resource]:
    call = partial(aws.call, "efs")

    def delete(name: str) -> None:
        for target in call("describe_mount_targets", FileSystemId=name)["MountTargets"]:
            call("delete_mount_target", MountTargetId=target["MountTargetId"])
        call("delete_file_system", FileSystemId=name)

    for each in aws.each("efs", "describe_file_systems", "FileSystems"):
        name = each["FileSystemId"]
        yield Resource(name, _tags(each.get("Tags", [])), partial(delete, name))


def _vaults(aws: Aws, cluster: str) -> Iterator[Resource]:
    def delete(name: str) -> None:
        call = partial(aws.call, "backup", BackupVaultName=name)
        for point in call("list_recovery_points_by_backup_vault")["RecoveryPoints"]:
            call("delete_recovery_point", RecoveryPointArn=point["RecoveryPointArn"])
        call("delete_backup_vault")

    for each in aws.each("backup", "list_backup_vaults", "BackupVaultList"):
        if (name := each["BackupVaultName"]).startswith(f"muster-{cluster}-"):
            with _unless("ResourceNotFoundException"):
                answer = aws.call("backup", "list_tags", ResourceArn=each["BackupVaultArn"])
                yield Resource(name, answer.get("Tags", {}), partial(delete, name))


def _balancing(kind: str, noun: str, aws: Aws, _cluster: str) -> Iterator[Resource]:
    """List load balancers, whose listeners go with them, or target groups."""
    call = partial(aws.call, "elbv2")
    for each in aws.each("elbv2", f"describe_{noun}s", f"{kind}s"):
        name, arn = each[f"{kind}Name"], each[f"{kind}Arn"]
        if name.startswith("muster"):
            with _unless("LoadBalancerNotFound", "TargetGroupNotFound"):
                [found] = call("describe_tags", ResourceArns=[arn])["TagDescriptions"]
                delete = partial(call, f"delete_{noun}", **{f"{kind}Arn": arn})
                yield Resource(name, _tags(found.get("Tags", [])), delete)


def _templates(aws: Aws, _cluster: str) -> Iterator[Resource]:
    for each in aws.each("ec2", "describe_launch_templates", "LaunchTemplates", Filters=_TAGGED):
        name = each["LaunchTemplateId"]
        delete = partial(aws.call, "ec2", "delete_launch_template", LaunchTemplateId=name)
        yield Resource(name, _tags(each.get("Tags", [])), delete)


def _placement_groups(aws: Aws, cluster: str) -> Iterator[Resource]:
    name = group_name(cluster)
    with _unless("InvalidPlacementGroup.Unknown"):
        answer = aws.call("ec2", "describe_placement_groups", GroupNames=[name])
        for each in answer["PlacementGroups"]:
            delete = partial(aws.call, "ec2", "delete_placement_group", GroupName=name)
            if each["State"] != "deleted":
                yield Resource(name, _tags(each.get("Tags", [])), delete, has_fixed_name=True)


def _security_groups(aws: Aws, _cluster: str) -> Iterator[Resource]:
    def delete(group: str) -> None:
        # The groups of nodes and balancer refer to each other, which would keep both.
        own = [{"Name": "group-id", "Values": [group]}]
        listed = aws.each("ec2", "describe_security_group_rules", "SecurityGroupRules", Filters=own)
        for rule in [each for each in listed if "ReferencedGroupInfo" in each]:
            revoke = f"revoke_security_group_{'egress' if rule['IsEgress'] else 'ingress'}"
            ids = [rule["SecurityGroupRuleId"]]
            aws.call("ec2", revoke, GroupId=group, SecurityGroupRuleIds=ids)
        aws.call("ec2", "delete_security_group", GroupId=group)

    for each in aws.each("ec2", "describe_security_groups", "SecurityGroups", Filters=_TAGGED):
        name = each["GroupId"]
        yield Resource(name, _tags(each.get("Tags", [])), partial(delete, name))


def _rules(aws: Aws, cluster: str) -> Iterator[Resource]:
    call, name = partial(aws.call, "events"), f"muster-terminated-{cluster}"

    def delete() -> None:
        if ids := [each["Id"] for each in call("list_targets_by_rule", Rule=name)["Targets"]]:
            call("remove_targets", Rule=name, Ids=ids)
        call("delete_rule", Name=name)

    with _unless("ResourceNotFoundException"):
        arn = call("describe_rule", Name=name)["Arn"]
        tags = _tags(call("list_tags_for_resource", ResourceARN=arn).get("Tags", []))
        yield Resource(name, tags, delete, has_fixed_name=True)


def _documents(aws: Aws, cluster: str) -> Iterator[Resource]:
    for use in ("inspect", "operate", "terminated"):
        name = f"muster-{use}-{cluster}"
        with _unless("InvalidDocument"):
            found = aws.call("ssm", "describe_document", Name=name)["Document"]
            delete = partial(aws.call, "ssm", "delete_document", Name=name)
            yield Resource(name, _tags(found.get("Tags", [])), delete, has_fixed_name=True)


def _in_iam(
    aws: Aws, cluster: str, operation: str, key: str, name: str, **params: Any
) -> list[Answer]:
    """Return the entries of a listing that have one of the module's names."""
    prefixes = tuple(
        f"muster-{use}{cluster}"[:_ROLE_PREFIX] for use in ("", "backups-", "terminated-")
    )
    listed = aws.each("iam", operation, key, **params)
    return [each for each in listed if each[name].startswith(prefixes)]


def _profiles(aws: Aws, cluster: str) -> Iterator[Resource]:
    call, key = partial(aws.call, "iam"), "InstanceProfileName"

    def delete(profile: Answer) -> None:
        own = {key: profile[key]}
        for role in profile["Roles"]:
            call("remove_role_from_instance_profile", RoleName=role["RoleName"], **own)
        call("delete_instance_profile", **own)

    for each in _in_iam(aws, cluster, "list_instance_profiles", "InstanceProfiles", key):
        with _unless("NoSuchEntity"):
            found = call("get_instance_profile", InstanceProfileName=each[key])["InstanceProfile"]
            yield Resource(each[key], _tags(found.get("Tags", [])), partial(delete, found))


def _roles(aws: Aws, cluster: str) -> Iterator[Resource]:
    call = partial(aws.call, "iam")

    def delete(role: str) -> None:
        for name in call("list_role_policies", RoleName=role)["PolicyNames"]:
            call("delete_role_policy", RoleName=role, PolicyName=name)
        # Some accounts attach their own policies to every new role.
        for each in call("list_attached_role_policies", RoleName=role)["AttachedPolicies"]:
            call("detach_role_policy", RoleName=role, PolicyArn=each["PolicyArn"])
        call("delete_role", RoleName=role)

    for each in _in_iam(aws, cluster, "list_roles", "Roles", "RoleName"):
        name = each["RoleName"]
        with _unless("NoSuchEntity"):
            found = call("get_role", RoleName=name)["Role"]
            yield Resource(name, _tags(found.get("Tags", [])), partial(delete, name))


def _policies(aws: Aws, cluster: str) -> Iterator[Resource]:
    for each in _in_iam(aws, cluster, "list_policies", "Policies", "PolicyName", Scope="Local"):
        with _unless("NoSuchEntity"):
            found = aws.call("iam", "get_policy", PolicyArn=each["Arn"])["Policy"]
            delete = partial(aws.call, "iam", "delete_policy", PolicyArn=each["Arn"])
            yield Resource(each["PolicyName"], _tags(found.get("Tags", [])), delete)


def _buckets(aws: Aws, _cluster: str) -> Iterator[Resource]:
    call = partial(aws.call, "s3")

    def delete(bucket: str) -> None:
        for each in list(aws.each("s3", "list_objects_v2", "Contents", Bucket=bucket)):
            call("delete_object", Bucket=bucket, Key=each["Key"])
        call("delete_bucket", Bucket=bucket)

    for each in aws.each(
        "s3", "list_buckets", "Buckets", Prefix="muster-", BucketRegion=aws.region
    ):
        name = each["Name"]
        if name.startswith(("muster-install-", ARCHIVE_PREFIX)):
            with _unless("NoSuchBucket", "NoSuchTagSet"):
                tags = _tags(call("get_bucket_tagging", Bucket=name)["TagSet"])
                yield Resource(name, tags, partial(delete, name))


def _secrets(aws: Aws, cluster: str) -> Iterator[Resource]:
    call, name = partial(aws.call, "secretsmanager"), secret_name(cluster)
    with _unless("ResourceNotFoundException"):
        found = call("describe_secret", SecretId=name)
        delete = partial(
            call, "delete_secret", SecretId=found["ARN"], ForceDeleteWithoutRecovery=True
        )
        tags = _tags(found.get("Tags", []))
        yield Resource(name, tags, None if "DeletedDate" in found else delete, has_fixed_name=True)


# By Terraform's names, in the order of deletion.
KINDS: dict[str, Lister] = {
    "aws_rbin_rule": _bin_rules,  # or it would keep the volumes
    "aws_cloudwatch_event_rule": _rules,
    "aws_autoscaling_group": _groups,
    "aws_instance": _instances,
    "aws_route": _routes,
    "aws_network_interface": _interfaces,
    "aws_ebs_volume": _volumes,
    "aws_ebs_snapshot": _snapshots,
    "aws_cloudformation_stack": _stacks,
    "aws_efs_file_system": _file_systems,
    "aws_backup_vault": _vaults,
    "aws_lb": partial(_balancing, "LoadBalancer", "load_balancer"),
    "aws_lb_target_group": partial(_balancing, "TargetGroup", "target_group"),
    "aws_launch_template": _templates,
    "aws_placement_group": _placement_groups,
    "aws_security_group": _security_groups,
    "aws_ssm_document": _documents,
    "aws_iam_instance_profile": _profiles,
    "aws_iam_role": _roles,
    "aws_iam_policy": _policies,
    "aws_s3_bucket": _buckets,
    "aws_secretsmanager_secret": _secrets,
}
