"""The IAM statements of the nodes' role, one function for each feature."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from muster_common.aws.s3_locations import Location

Statement = dict[str, Any]  # in JSON form
Conditions = dict[str, dict[str, object]]

# Region prefix -> partition, as in botocore's partitions.json; a test compares them.
_PARTITIONS = {
    "cn-": "aws-cn",
    "eu-isoe-": "aws-iso-e",
    "eusc-": "aws-eusc",
    "us-gov-": "aws-us-gov",
    "us-iso-": "aws-iso",
    "us-isob-": "aws-iso-b",
    "us-isof-": "aws-iso-f",
}
_SECRET_SUFFIX = "-??????"  # noqa: S105 - Secrets Manager appends six characters to the ARN
_DATABASE_SECRET_ACTIONS = ("GetSecretValue", "CreateSecret", "PutSecretValue", "TagResource")


@dataclass(frozen=True)
class Scope:
    """The region, account and cluster that a policy is limited to."""

    region: str
    account: str
    cluster: str
    tag: str = "muster:cluster"

    @property
    def partition(self) -> str:
        """The partition of the region."""
        found = (name for prefix, name in _PARTITIONS.items() if self.region.startswith(prefix))
        return next(found, "aws")

    def arn(self, service: str, resource: str) -> str:
        """Return the ARN of a regional resource in this account."""
        return f"arn:{self.partition}:{service}:{self.region}:{self.account}:{resource}"

    def ec2(self, *resources: str) -> list[str]:
        """Return the ARNs of EC2 resources, such as `instance/*`."""
        return [self.arn("ec2", each) for each in resources]

    @property
    def in_region(self) -> Conditions:
        """The condition for actions that have no resource ARN."""
        return {"StringEquals": {"aws:RequestedRegion": self.region}}

    @property
    def tagged(self) -> Conditions:
        """The condition that the resource has the cluster's tag."""
        return {"StringEquals": {f"aws:ResourceTag/{self.tag}": self.cluster}}


def allow(
    sid: str, actions: Iterable[str], resources: Iterable[str], condition: Conditions | None = None
) -> Statement:
    """Return a statement that allows actions on resources."""
    statement = {"Sid": sid, "Effect": "Allow", "Action": _one(actions)}
    return (
        statement | {"Resource": _one(resources)} | ({"Condition": condition} if condition else {})
    )


def _one(values: Iterable[str]) -> str | list[str]:
    unique = list(dict.fromkeys(values))
    return unique[0] if len(unique) == 1 else unique


def describe(scope: Scope, subjects: Iterable[str]) -> Statement:
    """Allow those `ec2:Describe...` calls that IAM cannot limit to resources."""
    return allow("Discover", (f"ec2:Describe{each}" for each in subjects), ["*"], scope.in_region)


def _on_peers(sid: str, actions: list[str], scope: Scope, instances: Iterable[str]) -> Statement:
    """Allow actions on these instances; without any, on those with the cluster's tag."""
    named = [*instances]
    resources = scope.ec2(*(f"instance/{each}" for each in named or ["*"]))
    return allow(sid, actions, resources, None if named else scope.tagged)


def inspect_peers(scope: Scope, instances: Iterable[str] = ()) -> Statement:
    """Allow reading the peers' attributes. One of these is the user data, so never others'."""
    return _on_peers("InspectPeers", ["ec2:DescribeInstanceAttribute"], scope, instances)


def fence(scope: Scope, instances: Iterable[str] = ()) -> list[Statement]:
    """Allow stopping and starting the peers.

    For a start IAM also checks the instance's license configurations and resource group. These
    lack the cluster's tag, and may be shared by another account. Alone they start no instance.
    """
    shared = (
        f"arn:{scope.partition}:license-manager:{scope.region}:*:license-configuration:*",
        f"arn:{scope.partition}:resource-groups:{scope.region}:*:group/*",
    )
    return [
        _on_peers("FencePeers", ["ec2:StopInstances", "ec2:StartInstances"], scope, instances),
        allow("StartLicensedPeers", ["ec2:StartInstances"], shared),
    ]


def secondary_address(scope: Scope) -> Statement:
    """Allow moving a secondary private address between tagged interfaces."""
    actions = ["ec2:AssignPrivateIpAddresses", "ec2:UnassignPrivateIpAddresses"]
    return allow("MoveFloatingAddress", actions, scope.ec2("network-interface/*"), scope.tagged)


def elastic_address(scope: Scope, *, disassociate: bool = True) -> Statement:
    """Allow moving a tagged Elastic IP. Only awseip disassociates it, when it stops."""
    resources = scope.ec2("elastic-ip/*", "instance/*", "network-interface/*")
    actions = ["ec2:AssociateAddress", *(["ec2:DisassociateAddress"] if disassociate else ())]
    return allow("MoveElasticAddress", actions, resources, scope.tagged)


def overlay_address(scope: Scope, tables: Iterable[str] = ()) -> Statement:
    """Allow replacing routes in these tables; without any, in those with the cluster's tag.

    A named table needs no tag, so several clusters can share it.
    """
    named = [*tables]
    resources = scope.ec2(*(f"route-table/{each}" for each in named or ["*"]))
    condition = None if named else scope.tagged
    return allow("MoveOverlayAddress", ["ec2:ReplaceRoute"], resources, condition)


def route_table_roles(roles: Iterable[str]) -> Statement:
    """Allow assuming the roles of the account that owns a shared VPC."""
    return allow("AssumeRouteTableRole", ["sts:AssumeRole"], roles)


def attach_volumes(scope: Scope, volumes: Iterable[str] = ("*",)) -> Statement:
    """Allow attaching tagged volumes to tagged instances."""
    resources = scope.ec2(*(f"volume/{each}" for each in volumes), "instance/*")
    return allow("AttachSharedDisk", ["ec2:AttachVolume"], resources, scope.tagged)


def allocate_address(scope: Scope) -> Statement:
    """Allow allocating an Elastic IP with the cluster's tag."""
    condition: Conditions = {"StringEquals": {f"aws:RequestTag/{scope.tag}": scope.cluster}}
    resources = scope.ec2("elastic-ip/*")
    return allow("AllocateForThisClusterOnly", ["ec2:AllocateAddress"], resources, condition)


def create_volumes(scope: Scope, kinds: Iterable[str], size: int, iops: int) -> Statement:
    """Allow creating volumes with the cluster's tag, up to a size in GiB and a number of IOPS."""
    condition: Conditions = {
        "StringEquals": {
            f"aws:RequestTag/{scope.tag}": scope.cluster,
            "ec2:VolumeType": sorted(set(kinds)),
        },
        "NumericLessThanEquals": {"ec2:VolumeSize": str(size), "ec2:VolumeIops": str(iops)},
    }
    sid = "CreateBoundedDisksForThisClusterOnly"
    return allow(sid, ["ec2:CreateVolume"], scope.ec2("volume/*"), condition)


def modify_volumes(scope: Scope) -> Statement:
    """Allow growing the cluster's shared disks, but not the nodes' other volumes."""
    condition: Conditions = {**scope.tagged, "StringLike": {"aws:ResourceTag/muster:disk": "*"}}
    return allow("GrowSharedDisk", ["ec2:ModifyVolume"], scope.ec2("volume/*"), condition)


def tag_on_creation(scope: Scope, *, addresses: bool, volumes: bool) -> Statement:
    """Allow tagging during creation only: a node that could tag anything could add members."""
    made = {
        **({"AllocateAddress": "elastic-ip/*"} if addresses else {}),
        **({"CreateVolume": "volume/*"} if volumes else {}),
    }
    condition: Conditions = {"StringEquals": {"ec2:CreateAction": list(made)}}
    resources = scope.ec2(*made.values())
    return allow("TagOnlyWhatIsBeingMade", ["ec2:CreateTags"], resources, condition)


def token(scope: Scope, secret: str = "") -> Statement:
    """Allow reading the token's secret, and creating it unless it is given by ARN."""
    read = "secretsmanager:GetSecretValue"
    create = ("secretsmanager:CreateSecret", "secretsmanager:TagResource")
    actions = [read] if secret.startswith("arn:") else [read, *create]
    return allow("ClusterToken", actions, _secret_arns(scope, secret or f"musterd/{scope.cluster}"))


def _secret_arns(scope: Scope, secret: str) -> list[str]:
    if secret.startswith("arn:"):  # complete, or partial
        return [secret, secret + _SECRET_SUFFIX]
    return [scope.arn("secretsmanager", f"secret:{secret}{_SECRET_SUFFIX}")]


def database_secrets(scope: Scope, secrets: Iterable[str]) -> Statement:
    """Allow the PostgreSQL agent to keep the application's login in these secrets."""
    actions = (f"secretsmanager:{each}" for each in _DATABASE_SECRET_ACTIONS)
    arns = (arn for each in secrets for arn in _secret_arns(scope, each))
    return allow("DatabaseLogin", actions, arns)


def database_archives(scope: Scope, folders: Sequence[Location]) -> list[Statement]:
    """Allow pgBackRest to use these repositories; it deletes the backups that have expired."""
    return _folders(scope, "Archive", ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], folders)


def backups(scope: Scope, folder: Location) -> list[Statement]:
    """Allow writing and reading backups of the configuration, but not deleting them."""
    return _folders(scope, "Backups", ["s3:GetObject", "s3:PutObject"], [folder])


def backup_jobs(scope: Scope) -> Statement:
    """Allow listing AWS Backup's jobs, which IAM cannot limit to one file system."""
    return allow("WatchEfsBackups", ["backup:ListBackupJobs"], ["*"], scope.in_region)


def _folders(
    scope: Scope, subject: str, actions: list[str], folders: Sequence[Location]
) -> list[Statement]:
    """Allow actions on the objects in the folders, and listing those objects.

    Each folder has its own statement for listing: a shared one would allow every prefix in every
    bucket.
    """
    s3 = f"arn:{scope.partition}:s3:::"
    listings = [
        allow(
            f"List{subject}{number + 1 if number else ''}",
            ["s3:ListBucket"],
            [s3 + each.bucket],
            {"StringLike": {"s3:prefix": f"{each.key}*"}} if each.key else None,
        )
        for number, each in enumerate(folders)
    ]
    objects = (f"{s3}{each.bucket}/{each.key}*" for each in folders)
    return [allow(f"Use{subject}", actions, objects), *listings]


def secret_key(scope: Scope, key: str) -> Statement:
    """Allow Secrets Manager to decrypt the token with a customer managed KMS key."""
    return allow(
        "DecryptClusterToken", ["kms:Decrypt"], [key], _via("secretsmanager", scope.region)
    )


def login_key(scope: Scope, key: str) -> Statement:
    """Allow Secrets Manager to encrypt a database's login with the key of `secret_key`."""
    via = _via("secretsmanager", scope.region)
    return allow("EncryptDatabaseLogin", ["kms:GenerateDataKey"], [key], via)


def _via(service: str, region: str) -> Conditions:
    """Return the condition that a service uses a key on the role's behalf."""
    return {"StringLike": {"kms:ViaService": f"{service}.{region}.*"}}


def dns_names(scope: Scope, zones: dict[str, list[str]]) -> list[Statement]:
    """Allow changing the A records of names, given by hosted zone."""
    prefix = f"arn:{scope.partition}:route53:::"
    arns = {zone: f"{prefix}hostedzone/{zone}" for zone in zones}
    key = "route53:ChangeResourceRecordSets"
    changes = [
        allow(
            f"MoveThisNameOnly{number + 1 if number else ''}",
            [key],
            [arns[zone]],
            {
                "ForAllValues:StringEquals": {
                    f"{key}NormalizedRecordNames": names,
                    f"{key}RecordTypes": ["A"],
                    f"{key}Actions": ["CREATE", "UPSERT"],
                }
            },
        )
        for number, (zone, names) in enumerate(zones.items())
    ]
    return [
        allow("ReadNames", ["route53:ListResourceRecordSets"], arns.values()),
        *changes,
        allow("WaitForChanges", ["route53:GetChange"], [f"{prefix}change/*"]),
    ]


def balancers(scope: Scope, groups: Iterable[str]) -> list[Statement]:
    """Allow reading load balancers, and changing the targets of these target groups."""
    service = "elasticloadbalancing"
    read = (
        *("LoadBalancerAttributes", "LoadBalancers"),
        *("TargetGroupAttributes", "TargetGroups", "TargetHealth"),
    )
    return [
        allow(
            "ReadBalancers", (f"{service}:Describe{each}" for each in read), ["*"], scope.in_region
        ),
        allow(
            "ChangeOwnTargets",
            [f"{service}:DeregisterTargets", f"{service}:RegisterTargets"],
            [scope.arn(service, f"targetgroup/{name}/*") for name in groups],
        ),
    ]


def publish_alerts(topics: Iterable[str]) -> Statement:
    """Allow `muster:sns` to publish to these topics."""
    return allow("PublishAlerts", ["sns:Publish"], topics)


def topic_keys(keys: Iterable[str]) -> Statement:
    """Allow SNS to encrypt alerts with customer managed KMS keys, in the region of each topic."""
    return allow("EncryptAlerts", ["kms:Decrypt", "kms:GenerateDataKey"], keys, _via("sns", "*"))


def put_events(scope: Scope, buses: Iterable[str]) -> Statement:
    """Allow `muster:eventbridge` to put events on these buses, given by name or ARN."""
    arns = (bus if ":" in bus else scope.arn("events", f"event-bus/{bus}") for bus in buses)
    return allow("PutAlertEvents", ["events:PutEvents"], arns)


def put_metrics() -> Statement:
    """Allow publishing metrics in muster's CloudWatch namespace."""
    condition: Conditions = {"StringEquals": {"cloudwatch:namespace": "Muster"}}
    return allow("PublishHealth", ["cloudwatch:PutMetricData"], ["*"], condition)


def volume_keys(scope: Scope, keys: Iterable[str]) -> list[Statement]:
    """Allow starting instances and attaching volumes that use customer managed KMS keys."""
    through_ec2 = _via("ec2", scope.region)
    uses = ("Decrypt", "DescribeKey", "GenerateDataKeyWithoutPlaintext", "ReEncrypt*")
    for_aws: Conditions = {**through_ec2, "Bool": {"kms:GrantIsForAWSResource": "true"}}
    arns = [*keys]
    return [
        allow("UseVolumeKeyThroughEc2", (f"kms:{each}" for each in uses), arns, through_ec2),
        allow("LetEc2UseVolumeKey", ["kms:CreateGrant"], arns, for_aws),
    ]


def scaling_group(scope: Scope) -> list[Statement]:
    """Allow a node to work with its own Auto Scaling group."""
    reads = [
        "autoscaling:DescribeAutoScalingGroups",
        "autoscaling:DescribeInstanceRefreshes",
        "autoscaling:DescribeLifecycleHooks",
    ]
    reports = [
        "autoscaling:CancelInstanceRefresh",
        "autoscaling:CompleteLifecycleAction",
        "autoscaling:RecordLifecycleActionHeartbeat",
        "autoscaling:SetInstanceHealth",
        "autoscaling:SuspendProcesses",
    ]
    groups = scope.arn("autoscaling", "autoScalingGroup:*:autoScalingGroupName/*")
    return [
        allow("Look", reads, ["*"], scope.in_region),
        allow("SpeakForOwnGroup", reports, [groups], scope.tagged),
    ]


def source_check(scope: Scope) -> Statement:
    """Allow turning off the source/destination check, which a launch template cannot do.

    Changing an interface's security groups would also need the groups as resources. AWS lists
    the instance as a resource of this call, without saying when it counts.
    """
    action = "ec2:ModifyNetworkInterfaceAttribute"
    resources = scope.ec2("instance/*", "network-interface/*")
    return allow("AcceptOverlayAddress", [action], resources, scope.tagged)


def ssm_agent(scope: Scope) -> list[Statement]:
    """Allow Run Command. AmazonSSMManagedInstanceCore would also allow reading all parameters."""
    register = ("ssm:ListInstanceAssociations", "ssm:UpdateInstanceInformation")
    actions = {
        "ssmmessages": (
            *("CreateControlChannel", "CreateDataChannel"),
            *("OpenControlChannel", "OpenDataChannel"),
        ),
        "ec2messages": (
            *("AcknowledgeMessage", "DeleteMessage", "FailMessage"),
            *("GetEndpoint", "GetMessages", "SendReply"),
        ),
    }
    named = (f"{service}:{name}" for service, names in actions.items() for name in names)
    return [
        allow("RegisterInstance", register, scope.ec2("instance/*")),
        allow("ReceiveCommands", named, ["*"]),
    ]


def only_imds_v2() -> Statement:
    """Deny everything to credentials that were read with IMDSv1."""
    return {
        "Sid": "OnlyImdsV2Credentials",
        "Effect": "Deny",
        "Action": "*",
        "Resource": "*",
        "Condition": {"NumericLessThan": {"ec2:RoleDelivery": "2.0"}},
    }
