"""Validates the parameters of RunInstances into a `Launch`."""

import base64
import binascii
import re
from ipaddress import IPv4Address

from .errors import AwsError, invalid_value
from .estate import Launch
from .model import DEFAULT_TYPE, MetadataOptions
from .query import Params
from .volume_rules import IOPS, MULTI_ATTACH, WITH_THROUGHPUT

USER_DATA_BYTES = 16384

# EC2 user guide, "Tag your EC2 resources": tags that IMDS shows may not use other characters.
_METADATA_KEY = re.compile(r"[0-9a-zA-Z\-_+=,.@:]{1,255}")
_RESERVED_KEYS = (".", "..", "_index")
_DESCRIBED_AS_GIVEN = (
    "CapacityReservationSpecification",
    "CpuOptions",
    "EbsOptimized",
    "EnclaveOptions",
    "MaintenanceOptions",
    "PrivateDnsNameOptions",
)


def read(params: Params) -> Launch:
    """Validate the parameters of a RunInstances call.

    Raises:
        AwsError: with EC2's code for the first error.
    """
    image = params.get("ImageId")
    if not image:
        raise AwsError("MissingParameter", "The request must contain the parameter ImageId")
    if not image.startswith("ami-"):
        raise AwsError("InvalidAMIID.Malformed", f'Invalid id: "{image}" (expecting "ami-...")')
    minimum, maximum = params["MinCount"], params["MaxCount"]
    if not 1 <= minimum <= maximum:
        raise invalid_value(maximum, "maxCount")
    interface, *others = _interfaces(params)
    address = params.get("PrivateIpAddress") or interface.get("PrivateIpAddress")
    metadata = metadata_options(params.get("MetadataOptions", {}), MetadataOptions())
    tags = tag_specification(params, "instance")
    check_tags(tags, metadata)
    return Launch(
        image_id=image,
        minimum=minimum,
        maximum=maximum,
        instance_type=params.get("InstanceType", DEFAULT_TYPE),
        subnet_id=params.get("SubnetId") or interface.get("SubnetId"),
        address=None if address is None else ipv4(address, "privateIpAddress"),
        tags=tuple(tags.items()),
        interface_tags=tuple(tag_specification(params, "network-interface").items()),
        user_data=_user_data(params),
        profile=_profile(params),
        key_name=params.get("KeyName"),
        metadata=metadata,
        client_token=params.get("ClientToken"),
        shutdown_terminates=params.get("InstanceInitiatedShutdownBehavior") == "terminate",
        placement_group=params.get("Placement", {}).get("GroupName") or None,
        group_ids=tuple(params.get("SecurityGroupIds") or interface.get("Groups", [])),
        stop_disabled=params.get("DisableApiStop", False),
        spot=_spot(params.get("InstanceMarketOptions", {})),
        hibernates=params.get("HibernationOptions", {}).get("Configured", False),
        termination_disabled=params.get("DisableApiTermination", False),
        tenancy=params.get("Placement", {}).get("Tenancy", "default"),
        cpu_credits=params.get("CreditSpecification", {}).get("CpuCredits"),
        settings=_settings(params),
        devices=_devices(params),
        volume_tags=tuple(tag_specification(params, "volume").items()),
        others=tuple(others),
        public_address=interface.get("AssociatePublicIpAddress"),
    )


def _settings(params: Params) -> Params:
    settings = {name: params[name] for name in _DESCRIBED_AS_GIVEN if name in params}
    if params.get("Monitoring", {}).get("Enabled"):
        settings["Monitoring"] = {"State": "enabled"}
    return settings


def _devices(params: Params) -> tuple[Params, ...]:
    """The EBS mappings (EC2 API reference, EbsBlockDevice).

    Raises:
        AwsError: a parameter does not fit the volume's type, or a key is given without encryption.
    """
    devices = tuple(each for each in params.get("BlockDeviceMappings", []) if "Ebs" in each)
    for ebs in (each["Ebs"] for each in devices):
        kind = ebs.get("VolumeType", "gp2")
        for name, kinds in (("Iops", IOPS), ("Throughput", WITH_THROUGHPUT)):
            if name in ebs and kind not in kinds:
                raise AwsError(
                    "InvalidParameterCombination",
                    f"The parameter {name.lower()} is not supported for {kind} volumes.",
                )
        if kind in MULTI_ATTACH and "Iops" not in ebs:
            raise AwsError("MissingParameter", f"The parameter iops must be specified for {kind}")
        if "KmsKeyId" in ebs and not ebs.get("Encrypted"):
            raise AwsError(
                "InvalidParameterDependency", "The parameter KmsKeyId requires Encrypted to be set."
            )
    return devices


def _spot(market: Params) -> tuple[bool, str] | None:
    """Whether the Spot request is persistent, and what an interruption does; None for on demand.

    Raises:
        AwsError: a one-time request that would stop or hibernate (EC2 API reference,
            SpotMarketOptions).
    """
    if market.get("MarketType") != "spot":
        return None
    options = market.get("SpotOptions", {})
    persistent = options.get("SpotInstanceType", "one-time") == "persistent"
    interruption = str(options.get("InstanceInterruptionBehavior", "terminate"))
    if interruption != "terminate" and not persistent:
        raise AwsError(
            "InvalidParameterCombination",
            f"The interruption behavior {interruption} needs a persistent request",
        )
    return persistent, interruption


def ipv4(text: str, parameter: str) -> IPv4Address:
    """Parse an IPv4 address.

    Raises:
        AwsError: it is invalid.
    """
    try:
        return IPv4Address(text)
    except ValueError as error:
        raise invalid_value(text, parameter) from error


def tag_specification(params: Params, kind: str) -> dict[str, str]:
    """Return the tags that the call specifies for one resource type."""
    return {
        tag["Key"]: tag.get("Value", "")
        for specification in params.get("TagSpecifications", [])
        if specification.get("ResourceType") == kind
        for tag in specification.get("Tags", [])
    }


def check_tags(tags: dict[str, str], metadata: MetadataOptions) -> None:
    """Reject keys that EC2 rejects; the rules are stricter with tags in metadata.

    Raises:
        AwsError: with EC2's code for the case.
    """
    for key in tags:
        if not 1 <= len(key) <= 128 or key.startswith("aws:"):
            raise AwsError("InvalidParameterValue", f"Tag key '{key}' is not allowed")
        if metadata.tags and (not _METADATA_KEY.fullmatch(key) or key in _RESERVED_KEYS):
            raise AwsError(
                "InvalidParameterValue",
                f"'{key}' is not a valid tag key. Tag keys must match pattern"
                " ([0-9a-zA-Z\\-_+=,.@:]{1,255}), and must not be a reserved name"
                " ('.', '..', '_index')",
            )


def metadata_options(wanted: Params, present: MetadataOptions) -> MetadataOptions:
    """Return the options with a call's changes applied.

    Raises:
        AwsError: a hop limit outside 1 to 64.
    """
    hops = wanted.get("HttpPutResponseHopLimit", present.hop_limit)
    if not 1 <= hops <= 64:
        raise invalid_value(hops, "HttpPutResponseHopLimit")
    return MetadataOptions(
        tokens_required=_switch(
            wanted, "HttpTokens", "required", "optional", present.tokens_required
        ),
        enabled=_switch(wanted, "HttpEndpoint", "enabled", "disabled", present.enabled),
        tags=_switch(wanted, "InstanceMetadataTags", "enabled", "disabled", present.tags),
        hop_limit=hops,
    )


def _switch(wanted: Params, name: str, yes: str, no: str, present: bool) -> bool:
    value = wanted.get(name)
    if value is None:
        return present
    if value not in (yes, no):
        raise invalid_value(value, name)
    return bool(value == yes)


def _interfaces(params: Params) -> list[Params]:
    """What the call says of each interface, the primary one first."""
    interfaces: list[Params] = sorted(
        params.get("NetworkInterfaces", []), key=lambda each: each.get("DeviceIndex", 0)
    )
    if interfaces and interfaces[0].get("DeviceIndex", 0) != 0:
        raise AwsError("InvalidParameterValue", "A network interface must have device index 0")
    for name, what in (("SubnetId", "subnet ID"), ("SecurityGroupIds", "security groups")):
        if interfaces and params.get(name):
            raise AwsError(
                "InvalidParameterCombination",
                f"Network interfaces and an instance-level {what} may not be specified on the same"
                " request",
            )
    if len(interfaces) > 1 and any("AssociatePublicIpAddress" in each for each in interfaces):
        raise AwsError(
            "InvalidParameterCombination",
            "The associatePublicIPAddress parameter cannot be specified when launching with"
            " multiple network interfaces.",
        )
    found = dict(interfaces[0]) if interfaces else {}
    for address in found.get("PrivateIpAddresses", []):
        if address.get("Primary"):
            found["PrivateIpAddress"] = address["PrivateIpAddress"]
    return [found, *interfaces[1:]]


def _user_data(params: Params) -> bytes | None:
    text = params.get("UserData")
    if not text:
        return None
    try:
        data = base64.b64decode(text, validate=True)
    except binascii.Error as error:
        raise AwsError(
            "InvalidUserData.Malformed", "Invalid BASE64 encoding of user data."
        ) from error
    if len(data) > USER_DATA_BYTES:
        raise AwsError("InvalidParameterValue", "User data is limited to 16384 bytes")
    return data


def _profile(params: Params) -> str | None:
    """The profile's name, given as such or as the end of its ARN."""
    given: Params = params.get("IamInstanceProfile", {})
    if "Arn" in given:
        return str(given["Arn"]).rpartition("/")[2]
    return given.get("Name")
