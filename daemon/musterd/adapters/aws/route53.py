"""Reads and creates the Route 53 records for the names of `[[address]]`."""

from typing import Any

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud.dns_names import (
    HOSTED_ZONE_UNKNOWN,
    NAME_OCCUPIED,
    NAME_OUTSIDE_ZONE,
)
from muster_spec.spec.sections.addresses import DnsName
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import HostedZones

_SAME_NAME = "10"  # record sets: a name has one for each of a few types
_NO_ZONE = {"NoSuchHostedZone", "InvalidInput"}  # the latter for a malformed id


class Route53(HostedZones):
    """Route 53's API.

    Args:
        aws: the shared session.
    """

    def __init__(self, aws: Aws) -> None:
        self._aws = aws

    @override
    async def record_of(self, name: DnsName) -> str:
        def read() -> str:
            same = [one for one in self._sets(name, _SAME_NAME, name.name) if _is_of(one, name)]
            if not same:
                apex = self._sets(name, "1")[0]["Name"].removesuffix(".")
                if not f".{name.name}".endswith(f".{apex}"):
                    outside = NAME_OUTSIDE_ZONE(name=name.name, zone=name.hosted_zone, domain=apex)
                    raise CloudError(CloudErrorKind.WRONG, outside)
            return ", ".join(_addresses(same, name))

        return await self._aws.run(read, "route53:ListResourceRecordSets")

    @override
    async def create_record(self, name: DnsName, address: str) -> None:
        await self._create(name, address)

    @override
    async def probe_change(self, name: DnsName) -> None:
        # A batch is atomic, and no record can be created twice. These addresses are reserved.
        await self._create(name, "192.0.2.1", "192.0.2.2")

    async def _create(self, name: DnsName, *addresses: str) -> None:
        record = {"Name": f"{name.name}.", "Type": "A", "TTL": name.ttl}
        sets = ({**record, "ResourceRecords": [{"Value": each}]} for each in addresses)
        changes = [{"Action": "CREATE", "ResourceRecordSet": each} for each in sets]

        def create() -> None:
            client: Any = self._aws.route53()
            try:
                client.change_resource_record_sets(
                    HostedZoneId=name.hosted_zone, ChangeBatch={"Changes": changes}
                )
            except ClientError as error:
                if error_code(error) != "InvalidChangeBatch":  # it already exists
                    raise

        await self._aws.run(create, "route53:ChangeResourceRecordSets")

    def _sets(self, name: DnsName, most: str, start: str = "") -> list[dict[str, Any]]:
        """Return the zone's record sets from `start` on, by default from the zone's apex."""
        client: Any = self._aws.route53()
        begin = {"StartRecordName": start} if start else {}
        try:
            answer = client.list_resource_record_sets(
                HostedZoneId=name.hosted_zone, MaxItems=most, **begin
            )
        except ClientError as error:
            if error_code(error) not in _NO_ZONE:
                raise
            unknown = HOSTED_ZONE_UNKNOWN(zone=name.hosted_zone, why=error_code(error))
            raise CloudError(CloudErrorKind.WRONG, unknown) from error
        found: list[dict[str, Any]] = answer["ResourceRecordSets"]
        return found


def _is_of(one: dict[str, Any], name: DnsName) -> bool:
    return bool(one["Name"].removesuffix(".").lower() == name.name)


def _addresses(sets: list[dict[str, Any]], name: DnsName) -> list[str]:
    """Return the addresses of a name's A record.

    Raises:
        CloudError: its agent could not change the record, or clients would not follow it.
    """
    found: list[str] = []
    for one in sets:
        kind = {"SetIdentifier": "one of several with a routing policy", "AliasTarget": "an alias"}
        odd = next((words for key, words in kind.items() if key in one), "")
        if one["Type"] == "CNAME":
            odd = "a CNAME"
        if odd:
            occupied = NAME_OCCUPIED(name=name.name, kind=odd, zone=name.hosted_zone)
            raise CloudError(CloudErrorKind.WRONG, occupied)
        if one["Type"] == "A":
            found += [record["Value"] for record in one["ResourceRecords"]]
    return found
