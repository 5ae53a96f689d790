"""The rehearsal's overlay address. A route has no tags, so its table gets one that names it."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from muster.aws import Aws
from muster.init import network
from muster_rehearsal.ownership import TAG, Owner

GROUP = "overlay"
_MARK = f"{TAG}:"  # and the address


def reserve(aws: Aws, owner: Owner, vpc_id: str, subnet_id: str) -> dict[str, Any] | None:
    """Return an `[[address]]` as `muster init` would choose it; None in another account's VPC."""
    found = network.discover(aws, vpc_id, [subnet_id])
    if found.owner != aws.account():
        return None
    address, tables = network.free_address(found), list(found.route_tables)
    mark = {"Key": _MARK + address, "Value": owner.tags[TAG]}
    aws.call("ec2", "create_tags", Resources=tables, Tags=[mark])
    return {"kind": "overlay", "private_ip": address, "route_tables": tables, "group": GROUP}


def list_routes(aws: Aws) -> Iterator[tuple[str, dict[str, str], Callable[[], None]]]:
    """Yield the name of each reserved route, the tags of its run, and what deletes it."""
    for table in aws.each("ec2", "describe_route_tables", "RouteTables"):
        routed = {each.get("DestinationCidrBlock") for each in table["Routes"]}
        for mark in (each for each in table.get("Tags", []) if each["Key"].startswith(_MARK)):
            name, block = table["RouteTableId"], f"{mark['Key'].removeprefix(_MARK)}/32"
            delete = partial(_release, aws, name, block if block in routed else "", mark["Key"])
            yield f"{name}:{block}", {TAG: mark["Value"]}, delete


def _release(aws: Aws, table: str, block: str, key: str) -> None:
    """The tag stays until a later listing shows no route: reads are late."""
    if block:
        aws.call("ec2", "delete_route", RouteTableId=table, DestinationCidrBlock=block)
    else:
        aws.call("ec2", "delete_tags", Resources=[table], Tags=[{"Key": key}])
