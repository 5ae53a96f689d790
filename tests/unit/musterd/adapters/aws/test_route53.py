"""Route 53 names: their targets, and records that the cluster could not move."""

from typing import Any

import pytest

from fake_ec2 import Region, testing
from muster_common.errors import CloudError
from muster_common.messages.cloud.dns_names import (
    HOSTED_ZONE_UNKNOWN,
    NAME_OCCUPIED,
    NAME_OUTSIDE_ZONE,
)
from muster_common.messages.message import Message
from muster_spec.spec.sections.addresses import DnsName
from musterd.adapters.aws.route53 import Route53
from musterd.adapters.aws.session import Aws

pytestmark = pytest.mark.usefixtures("held_to_aws")


@pytest.fixture
def administrator(region: Region) -> testing.Aws:
    return testing.Aws(region)


@pytest.fixture
async def name(administrator: testing.Aws) -> DnsName:
    """A name of a hosted zone, which has no record."""
    made = await administrator.call(
        "route53", "create_hosted_zone", Name="example.com", CallerReference="once"
    )
    return DnsName("dns", "db.example.com", made["HostedZone"]["Id"].rpartition("/")[2])


async def test_a_record_is_created_once(aws: Aws, name: DnsName) -> None:
    zones = Route53(aws)
    assert await zones.record_of(name) == ""
    await zones.create_record(name, "10.0.0.11")
    await zones.create_record(name, "10.0.0.12")
    assert await zones.record_of(name) == "10.0.0.11"


VALUES = {"TTL": 10, "ResourceRecords": [{"Value": "10.0.0.11"}]}


@pytest.mark.parametrize(
    "odd",
    [
        {"Type": "CNAME", "TTL": 10, "ResourceRecords": [{"Value": "other.example.com"}]},
        {"Type": "A", **VALUES, "SetIdentifier": "one", "Weight": 1},
    ],
    ids=["a CNAME", "a weighted record"],
)
async def test_a_record_that_the_agent_cannot_change_is_named(
    aws: Aws, administrator: testing.Aws, name: DnsName, odd: dict[str, Any]
) -> None:
    change = {"Action": "CREATE", "ResourceRecordSet": {"Name": f"{name.name}.", **odd}}
    await administrator.call(
        "route53",
        "change_resource_record_sets",
        HostedZoneId=name.hosted_zone,
        ChangeBatch={"Changes": [change]},
    )
    await refused(aws, name, NAME_OCCUPIED)


async def test_name_outside_its_zone_and_unknown_zone_are_reported(aws: Aws, name: DnsName) -> None:
    await refused(aws, DnsName("dns", "db.example.org", name.hosted_zone), NAME_OUTSIDE_ZONE)
    await refused(aws, DnsName("dns", "db.example.com", "Z0"), HOSTED_ZONE_UNKNOWN)


async def refused(aws: Aws, name: DnsName, why: Message) -> None:
    with pytest.raises(CloudError) as caught:
        await Route53(aws).record_of(name)
    assert caught.value.problem.code == why.code
