"""A key whose policy admits only some services."""

import json

import pytest
from botocore.exceptions import ClientError

from fake_ec2 import company


@pytest.mark.parametrize("service", ["elasticfilesystem", "backup"])
async def test_key_for_ebs_is_refused_until_it_admits_the_service(region, aws, service):
    estate = region.estate
    key = company.make_strict(estate, is_key_for_ebs=True)
    estate.required_tags = frozenset()
    resource = {
        "elasticfilesystem": ("AWS::EFS::FileSystem", {"Encrypted": True, "KmsKeyId": key}),
        "backup": ("AWS::Backup::BackupVault", {"BackupVaultName": "v1", "EncryptionKeyArn": key}),
    }[service]
    body = json.dumps({"Resources": {"A": {"Type": resource[0], "Properties": resource[1]}}})
    with pytest.raises(ClientError, match=key):
        await aws.call("cloudformation", "create_stack", StackName="a", TemplateBody=body)
    estate.key_services[key].add(service)
    await aws.call("cloudformation", "create_stack", StackName="a", TemplateBody=body)
    made = [
        *(each.key for each in estate.file_systems.values()),
        *region.backup.vault_keys.values(),
    ]
    assert made == [key]
