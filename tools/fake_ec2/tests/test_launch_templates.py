"""Resources that infrastructure tools create for an instance: templates, groups and volumes."""

import pytest
from botocore.exceptions import ClientError

IMAGE, NEXT = "ami-00000000000000001", "ami-00000000000000003"
ONE = {"MinCount": 1, "MaxCount": 1}


async def launched(aws, region, **params):
    [one] = (await aws.ec2("run_instances", **ONE, **params))["Instances"]
    await region.settled(one["InstanceId"])
    return one


async def test_a_launch_uses_the_named_version_and_overrides_it(aws, region):
    data = {"ImageId": IMAGE, "MaintenanceOptions": {"AutoRecovery": "disabled"}}
    made = await aws.ec2(
        "create_launch_template", LaunchTemplateName="web", LaunchTemplateData=data
    )
    named = {"LaunchTemplateId": made["LaunchTemplate"]["LaunchTemplateId"]}
    change = {"SourceVersion": "1", "LaunchTemplateData": {"ImageId": NEXT}}
    await aws.ec2("create_launch_template_version", **named, **change)
    default = await launched(aws, region, LaunchTemplate=named)
    latest = await launched(
        aws, region, LaunchTemplate={**named, "Version": "$Latest"}, InstanceType="c7i.large"
    )
    assert (default["ImageId"], latest["ImageId"]) == (IMAGE, NEXT)
    assert latest["InstanceType"] == "c7i.large"
    assert latest["MaintenanceOptions"] == {"AutoRecovery": "disabled"}
    assert {"Key": "aws:ec2launchtemplate:version", "Value": "2"} in latest["Tags"]


async def test_groups_and_volumes_are_held_until_the_instance_is_terminated(aws, region):
    group = (await aws.ec2("create_security_group", GroupName="web", Description="web"))["GroupId"]
    await aws.ec2("create_placement_group", GroupName="web", Strategy="spread")
    one = await launched(
        aws,
        region,
        ImageId=IMAGE,
        SecurityGroupIds=[group],
        Placement={"GroupName": "web"},
        BlockDeviceMappings=[{"DeviceName": "/dev/xvda", "Ebs": {"Encrypted": True}}],
    )
    [volume] = (await aws.ec2("describe_volumes"))["Volumes"]
    assert volume["Encrypted"]
    with pytest.raises(ClientError, match="DependencyViolation"):
        await aws.ec2("delete_security_group", GroupId=group)
    with pytest.raises(ClientError, match="InUse"):
        await aws.ec2("delete_placement_group", GroupName="web")
    await aws.ec2("terminate_instances", InstanceIds=[one["InstanceId"]])
    await region.settled(one["InstanceId"])
    await aws.ec2("delete_security_group", GroupId=group)
    await aws.ec2("delete_placement_group", GroupName="web")
    assert (await aws.ec2("describe_volumes"))["Volumes"] == []


async def test_a_protected_instance_is_not_terminated(aws, region):
    one = await launched(aws, region, ImageId=IMAGE, DisableApiTermination=True)
    with pytest.raises(ClientError, match="OperationNotPermitted"):
        await aws.ec2("terminate_instances", InstanceIds=[one["InstanceId"]])
