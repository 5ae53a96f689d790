"""Reads the limits that EC2 imposes on instances regardless of their IAM role.

Sources: EC2 API reference, DescribeInstanceTypes, DescribeInstanceAttribute (one instance and one
attribute a call), DescribeSpotInstanceRequests and DescribeAccountAttributes.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from muster_common.model.cloud import Attributes, Instance, InstanceType

if TYPE_CHECKING:
    from mypy_boto3_ec2 import EC2Client
    from mypy_boto3_ec2.type_defs import SpotInstanceRequestTypeDef


def types(client: "EC2Client", names: tuple[str, ...]) -> dict[str, InstanceType]:
    """Return instance type -> its capabilities."""
    answer = client.describe_instance_types(
        Filters=[{"Name": "instance-type", "Values": list(names)}]
    )
    return {
        each["InstanceType"]: InstanceType(
            # A bare-metal type has no hypervisor, and is built on Nitro.
            nitro=each.get("Hypervisor") != "xen",
            addresses=each.get("NetworkInfo", {}).get("Ipv4AddressesPerInterface", 0),
            volumes=each.get("EbsInfo", {}).get("MaximumEbsAttachments", 0),
        )
        for each in answer["InstanceTypes"]
    }


def attributes(client: "EC2Client", instances: tuple[Instance, ...]) -> dict[str, Attributes]:
    """Return instance id -> its attributes."""
    requests = _spot_requests(client, [one.spot_request for one in instances if one.spot_request])
    found = {}
    for one in instances:
        answer = client.describe_instance_attribute(
            InstanceId=one.instance_id, Attribute="disableApiStop"
        )
        request = requests.get(one.spot_request)
        found[one.instance_id] = Attributes(
            stop_disabled=answer.get("DisableApiStop", {}).get("Value", False),
            # A request that EC2 no longer knows was cancelled: the instance cannot be stopped.
            spot_persistent=not one.spot_request or _lasts(request),
            spot_interruption=request.get("InstanceInterruptionBehavior", "") if request else "",
        )
    return found


def ending(client: "EC2Client", instance_ids: tuple[str, ...]) -> frozenset[str]:
    """Return the instances that are terminated when their operating system shuts down."""
    found = set()
    for instance_id in instance_ids:
        answer = client.describe_instance_attribute(
            InstanceId=instance_id, Attribute="instanceInitiatedShutdownBehavior"
        )
        if answer.get("InstanceInitiatedShutdownBehavior", {}).get("Value") == "terminate":
            found.add(instance_id)
    return frozenset(found)


def volume_keys(client: "EC2Client", instance_ids: tuple[str, ...]) -> dict[str, str]:
    """Return instance id -> the key of an encrypted volume that it has.

    EC2 does not report who manages the key. With a customer managed key, the role that starts the
    instance needs permissions on it, which a dry run does not test (EBS user guide, "Amazon EBS
    encryption").
    """
    pages = client.get_paginator("describe_volumes").paginate(
        Filters=[{"Name": "attachment.instance-id", "Values": list(instance_ids)}]
    )
    return {
        place.get("InstanceId", ""): volume["KmsKeyId"]
        for page in pages
        for volume in page["Volumes"]
        for place in volume.get("Attachments", [])
        if volume.get("KmsKeyId") and place.get("InstanceId") in instance_ids
    }


def elastic_room(client: "EC2Client", wanted: tuple[Mapping[str, str], ...]) -> tuple[int, int]:
    """Return how many of the wanted Elastic IPs are missing, and how many can be allocated."""
    there = [
        {tag.get("Key", ""): tag.get("Value", "") for tag in each.get("Tags", [])}
        for each in client.describe_addresses()["Addresses"]
    ]
    missing = [tags for tags in wanted if not any(tags.items() <= one.items() for one in there)]
    answer = client.describe_account_attributes()["AccountAttributes"]
    [most] = [
        int(each["AttributeValues"][0].get("AttributeValue", "0"))
        for each in answer
        if each.get("AttributeName") == "vpc-max-elastic-ips"
    ]
    return len(missing), most - len(there)


def _lasts(request: "SpotInstanceRequestTypeDef | None") -> bool:
    """Return True if the instance of this Spot request can be stopped and started."""
    if request is None:
        return False
    return request.get("Type") == "persistent" and request.get("State") != "cancelled"


def _spot_requests(
    client: "EC2Client", request_ids: list[str]
) -> "dict[str, SpotInstanceRequestTypeDef]":
    if not request_ids:
        return {}
    answer = client.describe_spot_instance_requests(
        Filters=[{"Name": "spot-instance-request-id", "Values": request_ids}]
    )
    return {each["SpotInstanceRequestId"]: each for each in answer["SpotInstanceRequests"]}
