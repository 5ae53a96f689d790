"""Builds the launch request for an instance identical to another except for its image.

Settings that cannot be copied are rejected before anything is launched.
Source: EC2 API reference, RunInstances.
"""

import base64
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from muster.aws import Answer, Aws, RefusedByAwsError, tag
from muster.errors import ClientError
from muster.image.volumes import PERFORMANCE, describe_image, encrypt_all

REPLACES = "replaces"  # the tag; muster.aws adds the prefix
POLL = 2.0  # seconds
VISIBLE = 60.0  # seconds for a new interface to propagate in EC2

_INTERFACE_TYPES = {"interface", "efa"}
# Described and requested in the same shape.
_SAME = ("InstanceType", "KeyName", "EbsOptimized")
# Requested only if set: some instance types reject the parameter itself.
_SWITCHES = ("EnclaveOptions", "HibernationOptions", "PrivateDnsNameOptions")
_PLACEMENT = ("GroupName", "PartitionNumber", "Tenancy", "Affinity", "HostResourceGroupArn")
_METADATA = ("HttpPutResponseHopLimit", "HttpProtocolIpv6", "InstanceMetadataTags")


@dataclass(frozen=True)
class Successor:
    """The instance that replaces `old`, which is an item of DescribeInstances."""

    aws: Aws
    old: Answer

    def request(self, image_id: str) -> Answer:
        """Return the parameters of RunInstances, after a dry run of all privileged calls.

        Raises:
            ClientError: the instance cannot be copied, or EC2 would reject the request.
        """
        self._refuse_foreign()
        image, volumes = describe_image(self.aws, image_id), self._volumes()
        copied = {each["DeviceName"]: each for each in self._devices(volumes, image)}
        params = {
            "ImageId": image_id,
            "MinCount": 1,
            "MaxCount": 1,
            "InstanceInitiatedShutdownBehavior": "stop",  # a fenced node is started again
            "MaintenanceOptions": {"AutoRecovery": "disabled"},
            **self._settings(),
            **self._processor(),
            "NetworkInterfaces": self._interfaces(),
            "BlockDeviceMappings": list((encrypt_all(image) | copied).values()),
            "TagSpecifications": self._tags(volumes),
        }
        if user_data := self._attribute("userData").get("UserData", {}).get("Value"):
            params["UserData"] = base64.b64decode(user_data)  # boto3 encodes it again
        self._dry_run("run_instances", params)
        for interface in self._unchecked().values():
            self._dry_run("modify_network_interface_attribute", _check_off(interface))
        return params

    def complete(self, new: Answer, sleep: Callable[[float], None]) -> None:
        """Turn off the source/destination check where the old instance has it off.

        A launch cannot do that, and a node does not join without it if there is an overlay address.
        """
        unchecked, deadline = self._unchecked(), time.monotonic() + VISIBLE
        for each in new.get("NetworkInterfaces", []):
            while _slot(each) in unchecked and each.get("SourceDestCheck", True):
                what = f"turn off the source/destination check of {each['NetworkInterfaceId']}"
                try:
                    self.aws.change(
                        what, "ec2", "modify_network_interface_attribute", **_check_off(each)
                    )
                    break
                except RefusedByAwsError as refused:
                    if not refused.code.endswith("NotFound") or time.monotonic() > deadline:
                        raise
                sleep(POLL)

    def _refusal(self, why: str, fix: str) -> ClientError:
        return ClientError(
            f"cannot launch a successor of {self.old['InstanceId']}", why=why, fix=fix
        )

    def _refuse_foreign(self) -> None:
        """Refuse an instance that something else would launch again, or that cannot be replaced."""
        named = self.old["InstanceId"]
        by_hand = (
            f"launch the new instance yourself, then run `sudo muster leave {named}` on a node"
        )
        is_of_terraform = tag(self.old, "managed-by") == "terraform"
        if group := _tags(self.old.get("Tags", [])).get("aws:autoscaling:groupName"):
            refresh = (
                "put the image into the launch template, then: aws autoscaling"
                f" start-instance-refresh --auto-scaling-group-name {group} --preferences"
                " MinHealthyPercentage=100,MaxHealthyPercentage=101,InstanceWarmup=0"
            )
            raise self._refusal(
                f"it is in Auto Scaling group {group}, which rolls an image itself if the spec has"
                " [auto-scaling]",
                "set image_id, then: tofu apply" if is_of_terraform else refresh,
            )
        if is_of_terraform:
            raise self._refusal(
                "Terraform manages it, and its next apply would launch a second replacement",
                "set image_id, then for one node at a time:"
                " tofu apply -replace='module.NAME.aws_instance.node[INDEX]'",
            )
        if lifecycle := self.old.get("InstanceLifecycle"):
            raise self._refusal(f"its purchase option, {lifecycle}, cannot be copied", by_hand)
        for each in self.old["NetworkInterfaces"]:
            kind, public = each.get("InterfaceType", "interface"), each.get("Association", {})
            if kind not in _INTERFACE_TYPES:
                raise self._refusal(f"{each['NetworkInterfaceId']} is of type {kind}", by_hand)
            if public.get("IpOwnerId", "amazon") != "amazon":
                why = f"Elastic IP {public['PublicIp']} is associated with its own private address"
                raise self._refusal(why, by_hand)
        if self._attribute("disableApiTermination")["DisableApiTermination"]["Value"]:
            raise self._refusal(
                "it has termination protection, so it would stay beside its successor",
                f"aws ec2 modify-instance-attribute --instance-id {named}"
                " --no-disable-api-termination",
            )

    def _attribute(self, name: str) -> Answer:
        named = self.old["InstanceId"]
        return self.aws.call("ec2", "describe_instance_attribute", InstanceId=named, Attribute=name)

    def _dry_run(self, operation: str, params: Answer) -> None:
        try:
            self.aws.call("ec2", operation, **params, DryRun=True)
        except RefusedByAwsError as refused:
            if refused.code != "DryRunOperation":
                raise

    def _settings(self) -> Answer:
        old = self.old
        placement = _only(old["Placement"], _PLACEMENT)
        if "HostResourceGroupArn" not in placement:
            placement |= _only(old["Placement"], ("HostId",))
        metadata = _only(old.get("MetadataOptions", {}), _METADATA)
        found = {
            **_only(old, _SAME),
            **{name: old[name] for name in _SWITCHES if any(old.get(name, {}).values())},
            "Placement": placement,
            "MetadataOptions": {**metadata, "HttpEndpoint": "enabled", "HttpTokens": "required"},
            "IamInstanceProfile": _only(old.get("IamInstanceProfile", {}), ("Arn",)),
            "LicenseSpecifications": old.get("Licenses"),
            "CapacityReservationSpecification": old.get("CapacityReservationSpecification"),
        }
        if old.get("Monitoring", {}).get("State") in {"enabled", "pending"}:
            found["Monitoring"] = {"Enabled": True}
        return {name: value for name, value in found.items() if value}

    def _processor(self) -> Answer:
        """Return CPU options that differ from the type's, and a burstable type's credit mode."""
        old, found = self.old, {}
        types = self.aws.call("ec2", "describe_instance_types", InstanceTypes=[old["InstanceType"]])
        [kind] = types["InstanceTypes"]
        cpus = {
            key: value for key, value in old.get("CpuOptions", {}).items() if value != "disabled"
        }
        usual = {
            "CoreCount": kind["VCpuInfo"].get("DefaultCores"),
            "ThreadsPerCore": kind["VCpuInfo"].get("DefaultThreadsPerCore"),
        }
        if cpus and cpus != usual and not kind.get("BareMetal"):
            found["CpuOptions"] = cpus
        if kind.get("BurstablePerformanceSupported"):
            [credit] = self.aws.call(
                "ec2", "describe_instance_credit_specifications", InstanceIds=[old["InstanceId"]]
            )["InstanceCreditSpecifications"]
            found["CreditSpecification"] = {"CpuCredits": credit["CpuCredits"]}
        return found

    def _interfaces(self) -> list[Answer]:
        """Return the interfaces without secondary addresses, which belong to the cluster."""
        old, found = sorted(self.old["NetworkInterfaces"], key=_slot), []
        for each in old:
            card, device = _slot(each)
            optional = {
                "NetworkCardIndex": card,
                "InterfaceType": "efa" if each.get("InterfaceType") == "efa" else None,
                "Ipv6AddressCount": len(each.get("Ipv6Addresses", [])),
                "Ipv4PrefixCount": len(each.get("Ipv4Prefixes", [])),
                "Ipv6PrefixCount": len(each.get("Ipv6Prefixes", [])),
            }
            found.append(
                {
                    "DeviceIndex": device,
                    "SubnetId": each["SubnetId"],
                    "Groups": sorted(group["GroupId"] for group in each["Groups"]),
                    "DeleteOnTermination": True,
                    **_only(optional, tuple(optional)),
                }
            )
        if len(old) > 1 and "Association" in old[0]:
            raise self._refusal(
                "EC2 assigns no public address at a launch with several interfaces",
                "give the nodes another route to AWS's APIs, and remove the public address",
            )
        if len(old) == 1 and self.old["State"]["Name"] == "running":  # a stop releases the address
            found[0]["AssociatePublicIpAddress"] = "Association" in old[0]
        return found

    def _unchecked(self) -> dict[tuple[int, int], Answer]:
        interfaces = self.old["NetworkInterfaces"]
        return {_slot(each): each for each in interfaces if not each.get("SourceDestCheck", True)}

    def _volumes(self) -> dict[str, Answer]:
        """Return the instance's own volumes by device. musterd attaches shared disks itself."""
        mappings = {each["Ebs"]["VolumeId"]: each for each in self.old["BlockDeviceMappings"]}
        if not mappings:
            return {}
        return {
            mappings[volume["VolumeId"]]["DeviceName"]: volume | mappings[volume["VolumeId"]]["Ebs"]
            for volume in self.aws.each("ec2", "describe_volumes", "Volumes", VolumeIds=[*mappings])
            if not volume.get("MultiAttachEnabled")
        }

    def _devices(self, volumes: dict[str, Answer], image: Answer) -> Iterator[Answer]:
        imaged = {each["DeviceName"]: each for each in image.get("BlockDeviceMappings", [])}
        for name, volume in sorted(volumes.items()):
            device = image["RootDeviceName"] if name == self.old["RootDeviceName"] else name
            from_image = device == image["RootDeviceName"] or device in imaged
            if not from_image and (volume["SnapshotId"] or not volume["DeleteOnTermination"]):
                raise self._refusal(
                    f"the data of {volume['VolumeId']} ({name}) is not in the image, and the volume"
                    " is from a snapshot or meant to outlive the instance",
                    "add the device to the image, or detach the volume",
                )
            least = imaged.get(device, {}).get("Ebs", {}).get("VolumeSize", 0)
            kind = volume["VolumeType"]
            ebs = {
                "VolumeType": kind,
                "VolumeSize": max(volume["Size"], least),
                "DeleteOnTermination": volume["DeleteOnTermination"],
                "Encrypted": True,
                **_only(volume, ("KmsKeyId", *PERFORMANCE.get(kind, ()))),
            }
            yield {"DeviceName": device, "Ebs": ebs}

    def _tags(self, volumes: dict[str, Answer]) -> list[Answer]:
        """Return the tags by resource type; a launch applies the same tags to all of one type."""
        old, primary = self.old, min(self.old["NetworkInterfaces"], key=_slot)
        [interface] = self.aws.call(
            "ec2",
            "describe_network_interfaces",
            NetworkInterfaceIds=[primary["NetworkInterfaceId"]],
        )["NetworkInterfaces"]
        cluster = {"muster:cluster": tag(old, "cluster")}
        wanted = {
            "instance": _tags(old["Tags"]) | {f"muster:{REPLACES}": old["InstanceId"]},
            "network-interface": _tags(interface.get("TagSet", [])) | cluster,
            "volume": _tags(volumes.get(old["RootDeviceName"], {}).get("Tags", [])) | cluster,
        }
        return [
            {
                "ResourceType": kind,
                "Tags": [
                    {"Key": key, "Value": value}
                    for key, value in sorted(tags.items())
                    if not key.startswith("aws:")
                ],
            }
            for kind, tags in wanted.items()
        ]


def _only(source: Answer, names: tuple[str, ...]) -> Answer:
    return {name: source[name] for name in names if source.get(name)}


def _tags(listed: list[Answer]) -> dict[str, str]:
    return {each["Key"]: each.get("Value", "") for each in listed}


def _slot(interface: Answer) -> tuple[int, int]:
    attachment = interface["Attachment"]
    return attachment.get("NetworkCardIndex", 0), attachment["DeviceIndex"]


def _check_off(interface: Answer) -> Answer:
    return {
        "NetworkInterfaceId": interface["NetworkInterfaceId"],
        "SourceDestCheck": {"Value": False},
    }
