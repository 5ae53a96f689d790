"""Prints everything in the fake region that the environment names, whatever its tags."""

import json
import os

import boto3
import jmespath

LISTINGS = (
    ("autoscaling", "describe_auto_scaling_groups", "AutoScalingGroups[].AutoScalingGroupName"),
    ("backup", "list_backup_vaults", "BackupVaultList[].BackupVaultName"),
    ("cloudformation", "describe_stacks", "Stacks[].StackName"),
    ("ec2", "describe_instances", "Reservations[].Instances[?State.Code != `48`][].InstanceId"),
    ("ec2", "describe_launch_templates", "LaunchTemplates[].LaunchTemplateId"),
    ("ec2", "describe_network_interfaces", "NetworkInterfaces[].NetworkInterfaceId"),
    ("ec2", "describe_placement_groups", "PlacementGroups[].GroupName"),
    ("ec2", "describe_route_tables", "RouteTables[].Routes[].DestinationCidrBlock"),
    ("ec2", "describe_security_group_rules", "SecurityGroupRules[].SecurityGroupRuleId"),
    ("ec2", "describe_security_groups", "SecurityGroups[].GroupId"),
    ("ec2", "describe_snapshots", "Snapshots[].SnapshotId"),
    ("ec2", "describe_volumes", "Volumes[].VolumeId"),
    ("efs", "describe_file_systems", "FileSystems[].FileSystemId"),
    ("elbv2", "describe_load_balancers", "LoadBalancers[].LoadBalancerName"),
    ("elbv2", "describe_target_groups", "TargetGroups[].TargetGroupName"),
    ("events", "list_rules", "Rules[].Name"),
    ("iam", "list_instance_profiles", "InstanceProfiles[].InstanceProfileName"),
    ("iam", "list_policies", "Policies[?!contains(Arn, '::aws:')].PolicyName"),
    ("iam", "list_roles", "Roles[].RoleName"),
    ("s3", "list_buckets", "Buckets[].Name"),
    ("secretsmanager", "list_secrets", "SecretList[].Name"),
    ("ssm", "list_documents", "DocumentIdentifiers[].Name"),
)


def inventory():
    """Return listing -> sorted names."""
    session, endpoint = boto3.Session(), os.environ["AWS_ENDPOINT_URL"]
    clients = {name: session.client(name, endpoint_url=endpoint) for name, _, _ in LISTINGS}
    rules = session.client("rbin", endpoint_url=endpoint).list_rules(ResourceType="EBS_VOLUME")
    return {"recycle_bin": sorted(each["Identifier"] for each in rules["Rules"])} | {
        operation: sorted(jmespath.search(query, getattr(clients[service], operation)()) or [])
        for service, operation, query in LISTINGS
    }


if __name__ == "__main__":
    print(json.dumps(inventory()))
