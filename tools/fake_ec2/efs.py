"""EFS: file systems and their mount targets, without the files. Source: EFS API reference.

The Resource Groups Tagging API is here too, because file systems are what it mostly lists.
"""

import json
import re
from collections.abc import Callable, Mapping
from http import HTTPStatus
from typing import Any
from urllib.parse import unquote

from aiohttp import web

from .errors import AwsError
from .estate import Estate, new_id
from .hosted_zones import Answer
from .model import ACCOUNT, FileSystem, MountTarget

SERVICE = "elasticfilesystem"
_TTL = 60  # seconds
_MOST_GROUPS = 5

Json = dict[str, Any]

_FILE_SYSTEMS, _TARGETS = "/2015-02-01/file-systems", "/2015-02-01/mount-targets"
_FILE_SYSTEM = rf"{_FILE_SYSTEMS}/(?P<FileSystemId>[^/]+)"
_TARGET = rf"{_TARGETS}/(?P<MountTargetId>[^/]+)"
_TAGS = "/2015-02-01/resource-tags/(?P<FileSystemId>[^/]+)"
_ROUTES = {
    "CreateFileSystem": f"POST {_FILE_SYSTEMS}",
    "CreateMountTarget": f"POST {_TARGETS}",
    "DeleteFileSystem": f"DELETE {_FILE_SYSTEM}",
    "DeleteMountTarget": f"DELETE {_TARGET}",
    "DescribeBackupPolicy": f"GET {_FILE_SYSTEM}/backup-policy",
    "DescribeFileSystems": f"GET {_FILE_SYSTEMS}",
    "DescribeLifecycleConfiguration": f"GET {_FILE_SYSTEM}/lifecycle-configuration",
    "DescribeMountTargetSecurityGroups": f"GET {_TARGET}/security-groups",
    "DescribeMountTargets": f"GET {_TARGETS}",
    "TagResource": f"POST {_TAGS}",
    "UntagResource": f"DELETE {_TAGS}",
}


def route(method: str, path: str) -> tuple[str, dict[str, str]]:
    """Return a request's action, and the parameters in its path; no action if it is unknown."""
    for action, pattern in _ROUTES.items():
        if found := re.fullmatch(pattern, f"{method} {unquote(path)}"):
            return action, found.groupdict()
    return "", {}


class Efs:
    """Handles the requests. Resources are available at once, and are deleted at once."""

    def __init__(self, estate: Estate) -> None:
        self._estate = estate
        self._late_index: list[Json] | None = None
        self._buckets: list[Json] = []  # as last listed
        self._actions: dict[str, Callable[[Json], Json | None]] = {
            "CreateFileSystem": lambda params: self._shape(self.create(params)),
            "CreateMountTarget": self._create_target,
            "DeleteFileSystem": lambda params: self.delete(params["FileSystemId"]),
            "DeleteMountTarget": self._delete_target,
            "DescribeBackupPolicy": self._describe_backups,
            "DescribeFileSystems": self._describe,
            "DescribeLifecycleConfiguration": lambda _: {"LifecyclePolicies": []},
            "DescribeMountTargetSecurityGroups": self._describe_groups,
            "DescribeMountTargets": self._describe_targets,
            "TagResource": self._tag,
            "UntagResource": self._untag,
        }

    def answer(self, request: web.Request, body: bytes) -> web.Response:
        """Handle one request. Raises AwsError."""
        action, in_path = route(request.method, request.path)
        if not action:
            raise AwsError("BadRequest", f"The lab's EFS has no {request.method} {request.path}")
        keys = {"tagKeys": request.query.getall("tagKeys", [])}
        found = self._actions[action](
            {**request.query, **keys, **json.loads(body or b"{}"), **in_path}
        )
        if found is None:
            return web.Response(status=HTTPStatus.NO_CONTENT)
        status = HTTPStatus.CREATED if action == "CreateFileSystem" else HTTPStatus.OK
        return web.json_response(found, status=status)

    def create(self, params: Mapping[str, Any]) -> FileSystem:
        """CreateFileSystem. Raises AwsError."""
        token, known = params["CreationToken"], self._estate.file_systems
        for each in known.values():
            if each.token == token:
                message = f"File system '{each.file_system_id}' has the creation token '{token}'"
                raise AwsError("FileSystemAlreadyExists", message, HTTPStatus.CONFLICT)
        if params.get("KmsKeyId") and not params.get("Encrypted"):
            raise AwsError("BadRequest", "KmsKeyId needs Encrypted")
        if not self._estate.key_admits(params.get("KmsKeyId"), SERVICE):
            raise AwsError("BadRequest", f"Access to the KMS key {params['KmsKeyId']} is denied")
        made = FileSystem(
            file_system_id=new_id("fs"),
            token=token,
            created=self._estate.clock(),
            encrypted=params.get("Encrypted", False),
            key=params.get("KmsKeyId"),
            has_backups=params.get("Backup", False),
            throughput_mode=params.get("ThroughputMode", "bursting"),
            tags={each["Key"]: each["Value"] for each in params.get("Tags", [])},
        )
        known[made.file_system_id] = made
        return made

    def delete(self, file_system_id: str) -> None:
        """DeleteFileSystem: not while it has mount targets. Raises AwsError."""
        if self._file_system(file_system_id).mount_targets:
            message = f"File system '{file_system_id}' has mount targets created in it."
            raise AwsError("FileSystemInUse", message, HTTPStatus.CONFLICT)
        del self._estate.file_systems[file_system_id]

    def resolve(self, name: str) -> Answer | None:
        """Look up a file system's name. No machine has a target's address, so it gets the API's."""
        for each in self._estate.file_systems.values():
            if name == f"{each.file_system_id}.efs.{self._estate.region}.amazonaws.com":
                return Answer((self._estate.layout.api,), _TTL) if each.mount_targets else None
        return None

    def delay_index(self) -> None:
        """Have the tagging API answer as it would now, until `update_index`."""
        self._late_index = self._index()

    def update_index(self) -> None:
        """Have the tagging API show every change at once again."""
        self._late_index = None

    def _index(self) -> list[Json]:
        shapes = (self._shape(each) for each in self._estate.file_systems.values() if each.tags)
        return [{"ResourceARN": each["FileSystemArn"], "Tags": each["Tags"]} for each in shapes]

    def tagged(self, body: bytes, list_buckets: Callable[[], list[Json]]) -> web.Response:
        """GetResources of the tagging API: a filter without values matches any value."""
        params = json.loads(body)
        kinds = params.get("ResourceTypeFilters", [])
        if kinds == ["s3"]:
            if self._late_index is None:
                self._buckets = list_buckets()
            index = self._buckets
        elif kinds and set(kinds) <= {SERVICE, f"{SERVICE}:file-system"}:
            index = self._index() if self._late_index is None else self._late_index
        else:
            raise AwsError("InvalidParameterException", "The lab lists file systems or buckets")

        def matches(tags: list[Json], wanted: Json) -> bool:
            value = next((each["Value"] for each in tags if each["Key"] == wanted["Key"]), None)
            return value is not None and value in (wanted.get("Values") or [value])

        found = [
            each
            for each in index
            if all(matches(each["Tags"], one) for one in params.get("TagFilters", []))
        ]
        answer = {"PaginationToken": "", "ResourceTagMappingList": found}
        return web.json_response(answer, content_type="application/x-amz-json-1.1")

    def _file_system(self, wanted: str) -> FileSystem:
        if wanted not in self._estate.file_systems:
            message = f"File system '{wanted}' does not exist."
            raise AwsError("FileSystemNotFound", message, HTTPStatus.NOT_FOUND)
        return self._estate.file_systems[wanted]

    def _describe(self, params: Json) -> Json:
        wanted = params.get("FileSystemId")
        chosen = [self._file_system(wanted)] if wanted else self._estate.file_systems.values()
        token = params.get("CreationToken")
        return {"FileSystems": [self._shape(one) for one in chosen if token in (None, one.token)]}

    def _describe_backups(self, params: Json) -> Json:
        if not self._file_system(params["FileSystemId"]).has_backups:
            raise AwsError("PolicyNotFound", "No backup policy is set.", HTTPStatus.NOT_FOUND)
        return {"BackupPolicy": {"Status": "ENABLED"}}

    def _tag(self, params: Json) -> Json:
        tags = {each["Key"]: each["Value"] for each in params["Tags"]}
        self._file_system(params["FileSystemId"]).tags.update(tags)
        return {}

    def _untag(self, params: Json) -> Json:
        for key in params["tagKeys"]:
            self._file_system(params["FileSystemId"]).tags.pop(key, None)
        return {}

    def _shape(self, one: FileSystem) -> Json:
        where = f"{self._estate.region}:{ACCOUNT}"
        key = one.key or f"arn:aws:kms:{where}:key/aws-elasticfilesystem"
        return {
            "CreationTime": one.created.timestamp(),
            "CreationToken": one.token,
            "Encrypted": one.encrypted,
            "FileSystemArn": f"arn:aws:{SERVICE}:{where}:file-system/{one.file_system_id}",
            "FileSystemId": one.file_system_id,
            **({"KmsKeyId": key} if one.encrypted else {}),
            "LifeCycleState": "available",
            "NumberOfMountTargets": len(one.mount_targets),
            "OwnerId": ACCOUNT,
            "PerformanceMode": "generalPurpose",
            "SizeInBytes": {"Value": 6144},
            "Tags": [{"Key": key, "Value": value} for key, value in one.tags.items()],
            "ThroughputMode": one.throughput_mode,
        }

    # --- mount targets ---------------------------------------------------------------------------

    def _create_target(self, params: Json) -> Json:
        """CreateMountTarget: one for each zone, with an interface in the subnet."""
        estate, owner = self._estate, self._file_system(params["FileSystemId"])
        subnet, groups = estate.subnets.get(params["SubnetId"]), params.get("SecurityGroups", [])
        if subnet is None:
            raise AwsError("SubnetNotFound", f"The subnet ID '{params['SubnetId']}' is invalid")
        if unknown := set(groups) - estate.groups.keys():
            raise AwsError("SecurityGroupNotFound", f"There is no group {', '.join(unknown)}")
        if len(groups) > _MOST_GROUPS:
            raise AwsError("SecurityGroupLimitExceeded", "A mount target has five groups at most")
        if subnet.zone in owner.mount_targets:
            message = "mount target already exists in this AZ"
            raise AwsError("MountTargetConflict", message, HTTPStatus.CONFLICT)
        interface, target_id = estate.create_interface(subnet.subnet_id, groups), new_id("fsmt")
        interface.description = f"EFS mount target for {owner.file_system_id} ({target_id})"
        made = MountTarget(target_id, subnet.subnet_id, interface.interface_id, interface.primary)
        owner.mount_targets[subnet.zone] = made
        return self._target_shape(owner, subnet.zone)

    def _target(self, wanted: str) -> tuple[FileSystem, str]:
        """Return the file system and the zone of a mount target."""
        for owner in self._estate.file_systems.values():
            for zone, target in owner.mount_targets.items():
                if target.target_id == wanted:
                    return owner, zone
        message = f"Mount target '{wanted}' does not exist."
        raise AwsError("MountTargetNotFound", message, HTTPStatus.NOT_FOUND)

    def _delete_target(self, params: Json) -> None:
        owner, zone = self._target(params["MountTargetId"])
        del self._estate.unattached[owner.mount_targets.pop(zone).interface_id]

    def _describe_targets(self, params: Json) -> Json:
        if ("MountTargetId" in params) == ("FileSystemId" in params):
            raise AwsError("BadRequest", "Specify either a file system or a mount target")
        if "MountTargetId" in params:
            return {"MountTargets": [self._target_shape(*self._target(params["MountTargetId"]))]}
        owner = self._file_system(params["FileSystemId"])
        return {"MountTargets": [self._target_shape(owner, zone) for zone in owner.mount_targets]}

    def _describe_groups(self, params: Json) -> Json:
        owner, zone = self._target(params["MountTargetId"])
        interface = self._estate.unattached[owner.mount_targets[zone].interface_id]
        return {"SecurityGroups": [*interface.group_ids]}

    def _target_shape(self, owner: FileSystem, zone: str) -> Json:
        target = owner.mount_targets[zone]
        return {
            "AvailabilityZoneName": zone,
            "FileSystemId": owner.file_system_id,
            "IpAddress": str(target.address),
            "LifeCycleState": "available",
            "MountTargetId": target.target_id,
            "NetworkInterfaceId": target.interface_id,
            "OwnerId": ACCOUNT,
            "SubnetId": target.subnet_id,
            "VpcId": self._estate.vpc_id,
        }
