"""Route 53: changing a record's target, subject to the caller's policy."""

import json
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import dns.message
import pytest
from botocore.exceptions import ClientError

from fake_ec2 import Policy, Region
from fake_ec2.testing import Aws

Running = Callable[..., Awaitable[list[str]]]

ROLE = "muster-node"
SHIPPED = Path(__file__).parents[3] / "packaging" / "aws" / "dns-policy.json"


@pytest.fixture
async def zone(aws: Aws) -> str:
    made = await aws.call(
        "route53", "create_hosted_zone", Name="example.com", CallerReference="once"
    )
    return str(made["HostedZone"]["Id"].rpartition("/")[2])


def change(zone: str, action: str, name: str, address: str) -> dict[str, Any]:
    record = {"Name": name, "Type": "A", "TTL": 10, "ResourceRecords": [{"Value": address}]}
    batch = {"Changes": [{"Action": action, "ResourceRecordSet": record}]}
    return {"HostedZoneId": zone, "ChangeBatch": batch}


def resolved(region: Region, name: str) -> tuple[list[str], int]:
    """Return the resolver's answer and its TTL."""
    wire = region.resolver.reply(dns.message.make_query(name, "A").to_wire())
    assert wire is not None
    answer = dns.message.from_wire(wire).answer
    return [one.to_text() for each in answer for one in each], answer[0].ttl if answer else 0


async def test_the_resolver_follows_a_record(aws: Aws, region: Region, zone: str) -> None:
    assert resolved(region, "db.example.com") == ([], 0)
    for action, address in (("CREATE", "127.10.0.11"), ("UPSERT", "127.10.0.12")):
        made = await aws.call(
            "route53",
            "change_resource_record_sets",
            **change(zone, action, "DB.example.com.", address),
        )
        got = await aws.call("route53", "get_change", Id=made["ChangeInfo"]["Id"])
        assert got["ChangeInfo"]["Status"] == "INSYNC"
        assert resolved(region, "db.example.com") == ([address], 10)
    assert [call.action for call in region.calls.list() if call.service == "route53"][1:3] == [
        "ChangeResourceRecordSets",
        "GetChange",
    ]


async def test_a_record_is_created_once(aws: Aws, zone: str) -> None:
    first = change(zone, "CREATE", "db.example.com", "127.10.0.11")
    await aws.call("route53", "change_resource_record_sets", **first)
    with pytest.raises(ClientError) as refused:
        await aws.call(
            "route53",
            "change_resource_record_sets",
            **change(zone, "CREATE", "db.example.com.", "127.10.0.12"),
        )
    assert refused.value.response["Error"]["Code"] == "InvalidChangeBatch"


async def test_a_node_may_change_its_own_name_only(
    region: Region, running: Running, zone: str
) -> None:
    text = SHIPPED.read_text(encoding="utf-8").replace("ZONE", zone)
    policy = json.loads(text.replace("RECORD", "db.example.com"))
    region.permissions.set(ROLE, Policy(policy))
    [instance] = await running(profile=ROLE)
    keys = region.credentials.of_instance(instance, ROLE)
    node = Aws(region, keys.access_key, keys.secret_key, keys.token)
    own = change(zone, "UPSERT", "db.example.com.", "127.10.0.11")
    await node.call("route53", "change_resource_record_sets", **own)
    await node.call("route53", "list_resource_record_sets", HostedZoneId=zone)
    for other in (
        change(zone, "UPSERT", "www.example.com.", "127.10.0.11"),
        change(zone, "DELETE", "db.example.com.", "127.10.0.11"),
    ):
        with pytest.raises(ClientError) as refused:
            await node.call("route53", "change_resource_record_sets", **other)
        assert refused.value.response["Error"]["Code"] == "AccessDenied"
