"""The rehearsal removes what it has created, and nothing else. No node boots."""

import asyncio
import json

import pytest

from fake_ec2 import Fault
from fake_ec2.model import IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from inventory import inventory
from muster.aws import Aws
from muster.errors import ClientError
from muster_rehearsal import overlay, removal
from muster_rehearsal.ownership import TAG, Owner
from muster_rehearsal.resources import KINDS
from rehearsed import SteppingClock, use_region

pytestmark = pytest.mark.long

NAME = "rehearsal-1"
ALLOW = {"Effect": "Allow", "Action": "ec2:DescribeInstances", "Resource": "*"}
POLICY = json.dumps({"Version": "2012-10-17", "Statement": [ALLOW]})
STEP = {"action": "aws:runShellScript", "name": "run", "inputs": {"runCommand": ["true"]}}
DOCUMENT = json.dumps({"schemaVersion": "2.2", "mainSteps": [STEP]})


@pytest.fixture
def account(region, monkeypatch):
    use_region(region, monkeypatch)
    return Aws(region.estate.region)


def create_network(aws, estate, name, tags):
    def tagged(kind):
        return {"TagSpecifications": [{"ResourceType": kind, "Tags": tags}]}

    vpc, subnets = {"VpcId": estate.vpc_id}, [*estate.subnets]
    groups = [
        aws.call(
            "ec2",
            "create_security_group",
            **{"GroupName": each, "Description": each, **vpc, **tagged("security-group")},
        )["GroupId"]
        for each in (name, f"{name}-lb")
    ]
    for own, other in (groups, groups[::-1]):
        rule = {"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": other}]}
        aws.call("ec2", "authorize_security_group_ingress", GroupId=own, IpPermissions=[rule])
    aws.call("ec2", "create_placement_group", GroupName=name, **tagged("placement-group"))
    data = {"ImageId": IMAGES[0].image_id, "SecurityGroupIds": groups[:1], **tagged("instance")}
    template = {"LaunchTemplateName": name, "LaunchTemplateData": data}
    aws.call("ec2", "create_launch_template", **template, **tagged("launch-template"))
    aws.call("ec2", "run_instances", MinCount=1, MaxCount=1, **data)
    target = aws.call(
        "ec2", "create_network_interface", SubnetId=subnets[0], **tagged("network-interface")
    )["NetworkInterface"]["NetworkInterfaceId"]
    for run in (each["Value"] for each in tags if each["Key"] == TAG):
        address = overlay.reserve(aws, Owner(*run.split("/")), estate.vpc_id, subnets[0])
        route = {"DestinationCidrBlock": f"{address['private_ip']}/32"}
        route |= {"RouteTableId": address["route_tables"][0], "NetworkInterfaceId": target}
        aws.call("ec2", "create_route", **route)
    zone = estate.subnets[subnets[0]].zone
    volume = aws.call("ec2", "create_volume", AvailabilityZone=zone, Size=1, **tagged("volume"))
    aws.call("ec2", "create_snapshot", VolumeId=volume["VolumeId"], **tagged("snapshot"))
    aws.call(
        "autoscaling",
        "create_auto_scaling_group",
        AutoScalingGroupName=name,
        LaunchTemplate={"LaunchTemplateName": name},
        MinSize=0,
        MaxSize=1,
        VPCZoneIdentifier=subnets[0],
        Tags=tags,
    )
    aws.call("elbv2", "create_target_group", Name=name, Protocol="TCP", Port=80, Tags=tags, **vpc)
    aws.call("elbv2", "create_load_balancer", Name=name, Type="network", Subnets=subnets, Tags=tags)


def create(aws, estate, cluster, others):
    """Create one resource of each kind, under the module's names for a cluster."""
    name, rule = f"muster-{cluster}", f"muster-terminated-{cluster}"
    tags = [{"Key": k, "Value": v} for k, v in {"muster:cluster": cluster, **others}.items()]
    create_network(aws, estate, name, tags)
    aws.call("events", "put_rule", Name=rule, EventPattern='{"source": ["none"]}', Tags=tags)
    aws.call("events", "put_targets", Rule=rule, Targets=[{"Id": "a", "Arn": "arn:aws:ssm:::a"}])
    aws.call(
        "ssm", "create_document", Name=rule, Content=DOCUMENT, DocumentType="Command", Tags=tags
    )
    role = {"RoleName": name}
    aws.call("iam", "create_role", AssumeRolePolicyDocument=POLICY, Tags=tags, **role)
    aws.call("iam", "put_role_policy", PolicyName="node", PolicyDocument=POLICY, **role)
    aws.call("iam", "create_instance_profile", InstanceProfileName=name, Tags=tags)
    aws.call("iam", "add_role_to_instance_profile", InstanceProfileName=name, **role)
    aws.call("iam", "create_policy", PolicyName=name, PolicyDocument=POLICY, Tags=tags)
    bucket, place = {"Bucket": f"muster-install-{cluster}"}, {"LocationConstraint": aws.region}
    aws.call("s3", "create_bucket", CreateBucketConfiguration=place, **bucket)
    aws.call("s3", "put_bucket_tagging", Tagging={"TagSet": tags}, **bucket)
    aws.call("s3", "put_object", Key="muster.deb", Body=b"package", **bucket)
    aws.call("secretsmanager", "create_secret", Name=f"musterd/{cluster}", Tags=tags)
    aws.call(
        "rbin",
        "create_rule",
        ResourceType="EBS_VOLUME",
        ResourceTags=[{"ResourceTagKey": "muster:cluster", "ResourceTagValue": cluster}],
        RetentionPeriod={"RetentionPeriodValue": 1, "RetentionPeriodUnit": "DAYS"},
        Tags=tags,
    )
    vault = {
        "BackupVaultName": f"{name}-1",
        "BackupVaultTags": {"muster:cluster": cluster, **others},
    }
    kept = {"Type": "AWS::Backup::BackupVault", "DeletionPolicy": "Retain", "Properties": vault}
    body = json.dumps({"Resources": {"Vault": kept}})
    aws.call("cloudformation", "create_stack", StackName=name, TemplateBody=body, Tags=tags)
    files = aws.call("efs", "create_file_system", Tags=tags)["FileSystemId"]
    aws.call("efs", "create_mount_target", FileSystemId=files, SubnetId=next(iter(estate.subnets)))


def remove(aws, owner):
    """Return the kinds that it has removed."""
    lines = []
    removal.Removal(aws, owner, KINDS, lines.append).run(SteppingClock(), timeout=120)
    return {line.split()[-2] for line in lines}


@pytest.fixture(autouse=True)
def short_settling(monkeypatch):
    monkeypatch.setattr(removal, "SETTLE", 0.0)


async def test_cluster_with_the_same_name_is_refused_and_kept(region, account):
    def test():
        create(account, region.estate, NAME, {})
        before = inventory()
        for kind in KINDS.keys() - {"aws_route"}:  # a route has no cluster's name
            with pytest.raises(ClientError):
                removal.refuse_taken_name(account, NAME, [kind])
        assert remove(account, Owner(NAME)) == set()
        assert inventory() == before

    await asyncio.to_thread(test)


async def test_only_its_own_run_is_removed_and_completely(region, account):
    def test():
        other, own = Owner.new(f"{NAME}0"), Owner.new(NAME)
        create(account, region.estate, other.cluster, other.tags)
        before = inventory()
        removal.refuse_taken_name(account, NAME, KINDS)
        create(account, region.estate, NAME, own.tags)
        assert remove(account, Owner.new(NAME)) == set()
        account.dry = True
        assert remove(account, own) == remove(account, Owner(NAME)) == set(KINDS)
        account.dry = False
        assert remove(account, own) == set(KINDS)
        assert inventory() == before

    await asyncio.to_thread(test)


async def test_denied_deletion_is_reported_after_the_rest_is_removed(region, account):
    def test():
        own = Owner.new(NAME)
        create(account, region.estate, NAME, own.tags)
        region.faults.add(Fault("DeleteLaunchTemplate", code="UnauthorizedOperation"))
        with pytest.raises(ClientError) as raised:
            remove(account, own)
        assert raised.value.why.split()[0] == "aws_launch_template"
        account.dry = True
        assert remove(account, own) == {"aws_launch_template"}

    await asyncio.to_thread(test)
