"""CloudFormation, for EFS file systems, vaults and buckets: that is how data outlives `destroy`.

Sources: CloudFormation API reference; its user guide, "DeletionPolicy attribute".
"""

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any
from uuid import uuid4

from aiohttp import web

from . import query
from .backup import Backup
from .efs import Efs
from .errors import AwsError
from .estate import Estate
from .model import ACCOUNT
from .query import Answer, Params

SERVICE = "cloudformation"
_FILE_SYSTEM, _BUCKET = "AWS::EFS::FileSystem", "AWS::S3::Bucket"
_DELETED = "DELETE_COMPLETE"
_VAULT = "AWS::Backup::BackupVault"
_TYPES = {_FILE_SYSTEM, _VAULT, "AWS::Backup::BackupPlan", "AWS::Backup::BackupSelection"}
_SAME_AS_IN_API = {"Encrypted", "KmsKeyId", "ThroughputMode"}

CreateBucket = Callable[[str, dict[str, Any]], None]  # given the region and the properties


@dataclass
class _Stack:
    """A stack. `values` has what Ref returns: its parameters, and the ids of its resources."""

    body: str
    described: Answer
    values: dict[str, str] = field(default_factory=dict)

    @property
    def template(self) -> Any:
        return json.loads(self.body)

    def evaluate(self, value: Any) -> Any:
        match value:
            case {"Ref": name}:
                return self.values[name]
            case {"Fn::Equals": [first, second]}:
                return self.evaluate(first) == self.evaluate(second)
            case {"Fn::If": [condition, then, otherwise]}:
                return self.evaluate(then if self.holds(condition) else otherwise)
        return value

    def holds(self, condition: str | None) -> bool:
        return condition is None or bool(self.evaluate(self.template["Conditions"][condition]))


class Stacks:
    """Handles the requests. A stack is complete at once, and cannot be updated.

    Attributes:
        failing: a resource of this type cannot be created, and its stack is rolled back.
    """

    def __init__(self, estate: Estate, efs: Efs, backup: Backup) -> None:
        self._backup = backup
        self._estate = estate
        self._efs = efs
        self.failing = ""
        self._stacks: dict[str, _Stack] = {}
        self._actions: dict[str, Callable[[Params], Answer]] = {
            "DeleteStack": self._delete,
            "DescribeStacks": self._describe,
            "DescribeStackEvents": lambda _: {"StackEvents": []},
            "GetTemplate": lambda params: {"TemplateBody": self._stack(params).body},
        }

    def answer(
        self, action: str, form: Mapping[str, str], create_bucket: CreateBucket
    ) -> web.Response:
        """Handle one request. Raises AwsError."""
        actions = dict(self._actions)
        actions["CreateStack"] = partial(self._create, create_bucket)
        if action not in actions:
            raise AwsError("InvalidAction", f"The lab's CloudFormation has no {action}")
        found = actions[action](query.parse(action, form, SERVICE))
        return web.Response(body=query.render(action, found, SERVICE), content_type="text/xml")

    def _find(self, wanted: str) -> _Stack | None:
        """Find a stack by its id, or by its name unless it is deleted."""
        live = (each for each in self._stacks.values() if each.described["StackStatus"] != _DELETED)
        named = (each for each in live if each.described["StackName"] == wanted)
        return self._stacks.get(wanted) or next(named, None)

    def _stack(self, params: Params) -> _Stack:
        wanted = params.get("StackName", "")
        if (found := self._find(wanted)) is None:
            raise AwsError("ValidationError", f"Stack with id {wanted} does not exist")
        return found

    def _describe(self, params: Params) -> Answer:
        if "StackName" in params:
            return {"Stacks": [self._stack(params).described]}
        described = (each.described for each in self._stacks.values())
        return {"Stacks": [each for each in described if each["StackStatus"] != _DELETED]}

    def _create(self, create_bucket: CreateBucket, params: Params) -> Answer:
        name, given = params["StackName"], params.get("Parameters", [])
        if self._find(name):
            raise AwsError("AlreadyExistsException", f"Stack [{name}] already exists")
        if self._estate.required_tags - {each["Key"] for each in params.get("Tags", [])}:
            raise AwsError("AccessDenied", f"{SERVICE}:CreateStack lacks a required tag", 403)
        stack_id = f"arn:aws:{SERVICE}:{self._estate.region}:{ACCOUNT}:stack/{name}/{uuid4()}"
        described = {
            "CreationTime": self._estate.clock(),
            "Parameters": given,
            "StackId": stack_id,
            "StackName": name,
            "StackStatus": "CREATE_COMPLETE",
            "Tags": params.get("Tags", []),
        }
        values = {each["ParameterKey"]: each["ParameterValue"] for each in given}
        stack = _Stack(params.get("TemplateBody", ""), described, values)
        for logical, resource in _resources(stack).items():
            properties = resource.get("Properties", {})
            if resource["Type"] == self.failing:
                self._remove(stack, kept={"Retain"})
                described["StackStatus"] = "ROLLBACK_COMPLETE"
                self._stacks[stack_id] = stack
                return {"StackId": stack_id}
            if resource["Type"] == _BUCKET:
                create_bucket(self._estate.region, properties)
            if resource["Type"] == _VAULT:
                values[logical] = self._create_vault(
                    stack.evaluate(properties["BackupVaultName"]),
                    properties.get("BackupVaultTags", {}),
                    properties.get("EncryptionKeyArn"),
                )
            if resource["Type"] != _FILE_SYSTEM:
                continue
            wanted = {key: properties[key] for key in properties.keys() & _SAME_AS_IN_API} | {
                "Backup": properties.get("BackupPolicy") == {"Status": "ENABLED"},
                "CreationToken": f"{logical}-{uuid4()}",
                "Tags": [*described["Tags"], *properties.get("FileSystemTags", [])],
            }
            values[logical] = self._efs.create(wanted).file_system_id
        described["Outputs"] = [
            {"OutputKey": key, "OutputValue": stack.evaluate(output["Value"])}
            for key, output in stack.template.get("Outputs", {}).items()
        ]
        self._stacks[stack_id] = stack
        return {"StackId": stack_id}

    def _create_vault(self, name: str, tags: dict[str, str], key: str | None) -> str:
        if name in self._backup.vaults or not re.fullmatch(r"[\w-]{2,50}", name):
            raise AwsError("ValidationError", f"The vault name {name} is invalid or in use")
        if not self._estate.key_admits(key, "backup"):
            raise AwsError("AccessDenied", f"AWS Backup may not use the key {key}", 403)
        self._backup.vaults[name], self._backup.vault_keys[name] = tags, key
        return name

    def _delete(self, params: Params) -> Answer:
        stack = self._find(params["StackName"])
        if stack is not None and stack.described["StackStatus"] != _DELETED:
            self._remove(stack, kept={"Retain", "RetainExceptOnCreate"})
            stack.described["StackStatus"] = _DELETED
        return {}

    def _remove(self, stack: _Stack, kept: set[str]) -> None:
        """Delete the stack's resources, except those with these deletion policies."""
        for logical, resource in _resources(stack).items():
            if resource.get("DeletionPolicy") in kept or logical not in stack.values:
                continue
            if resource["Type"] == _FILE_SYSTEM:
                self._efs.delete(stack.values[logical])
            elif resource["Type"] == _VAULT:
                del self._backup.vaults[stack.values[logical]]
            del stack.values[logical]


def _resources(stack: _Stack) -> dict[str, Any]:
    """Return the resources whose condition holds. Raises AwsError."""
    try:
        declared = stack.template["Resources"]
    except (ValueError, KeyError) as error:
        raise AwsError("ValidationError", "The lab reads only templates in JSON") from error
    for each in declared.values():
        is_kept_bucket = each["Type"] == _BUCKET and each.get("DeletionPolicy") == "Retain"
        if each["Type"] not in _TYPES and not is_kept_bucket:
            raise AwsError("ValidationError", f"The lab's stacks have no {each['Type']}")
    return {name: each for name, each in declared.items() if stack.holds(each.get("Condition"))}
