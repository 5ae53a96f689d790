"""AWS Backup for EFS: vaults, recovery points and jobs, without the files. No plan ever runs.

Sources: AWS Backup API reference; its guide, "Restore an Amazon EFS file system"; for the policy of
the automatic vault, repost.aws, backup-insufficient-privileges-efs; for the role's rights,
the managed policies AWSBackupServiceRolePolicyForBackup and ...ForRestores. The guide's "Encryption
for backups" says that a job without its key can succeed; that it has issues then is assumed.
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from http import HTTPStatus
from typing import Any
from urllib.parse import unquote
from uuid import uuid4

from aiohttp import web

from .errors import AwsError
from .estate import Estate
from .model import ACCOUNT
from .policy import Policy, Resource

SERVICE = "backup"
AUTOMATIC_VAULT = "aws/efs/automatic-backup-vault"
_INVALID = "InvalidParameterValueException"
_KEY_ACTIONS = ("kms:DescribeKey", "kms:CreateGrant", "kms:Decrypt", "kms:GenerateDataKey")
_ROUTES = {
    "DeleteBackupVault": "DELETE /backup-vaults/(?P<Vault>[^/]+)",
    "DeleteRecoveryPoint": "DELETE /backup-vaults/(?P<Vault>[^/]+)/recovery-points/(?P<Arn>.+)",
    "DescribeBackupJob": "GET /backup-jobs/(?P<Id>[^/]+)",
    "DescribeRestoreJob": "GET /restore-jobs/(?P<Id>[^/]+)",
    "ListBackupJobs": "GET /backup-jobs/?",
    "ListBackupVaults": "GET /backup-vaults/?",
    "ListRecoveryPointsByBackupVault": "GET /backup-vaults/(?P<Vault>.+)/recovery-points/?",
    "ListTags": "GET /tags/.*:backup-vault:(?P<Vault>.+?)/?",
    "StartBackupJob": "PUT /backup-jobs",
    "StartRestoreJob": "PUT /restore-jobs",
}

Json = dict[str, Any]


@dataclass(frozen=True)
class RecoveryPoint:
    """A backup of a file system, or with `error` only a failed job. With `issue` it lacks data."""

    arn: str
    vault: str
    resource: str
    began: datetime
    error: str = ""
    issue: str = ""
    role: str = ""


def route(method: str, path: str) -> tuple[str, dict[str, str]]:
    """Return a request's action, and the parameters in its path; no action if it is unknown."""
    for action, pattern in _ROUTES.items():
        if matched := re.fullmatch(pattern, f"{method} {unquote(path)}"):
            return action, matched.groupdict()
    return "", {}


class Backup:
    """Handles the requests.

    Args:
        estate: has the file systems.
        assume: returns the policy of a role's ARN for a service, or raises AwsError.

    Attributes:
        vaults: their tags by their names. Stacks add to them.
        vault_keys: their customer managed keys.
        points: the recovery points, by the ids of their jobs.
        restores: a job's id -> its file system, and when it began.
        job_seconds: for which a job runs.
    """

    def __init__(self, estate: Estate, assume: Callable[[str, str], Policy]) -> None:
        self._assume = assume
        self._estate = estate
        self.vaults: dict[str, dict[str, str]] = {AUTOMATIC_VAULT: {}}
        self.vault_keys: dict[str, str | None] = {}
        self.points: dict[str, RecoveryPoint] = {}
        self.restores: dict[str, tuple[str, datetime]] = {}
        self.job_seconds = 2.0
        self._actions: dict[str, Callable[[Json], Json]] = {
            "DeleteBackupVault": self._delete_vault,
            "DeleteRecoveryPoint": self._delete_point,
            "DescribeBackupJob": self._describe_backup,
            "DescribeRestoreJob": self._describe_restore,
            "ListBackupJobs": self._list_jobs,
            "ListBackupVaults": self._list_vaults,
            "ListRecoveryPointsByBackupVault": self._list_points,
            "ListTags": lambda params: {"Tags": self.vaults[self._require_vault(params["Vault"])]},
            "StartBackupJob": self._start_backup,
            "StartRestoreJob": self._start_restore,
        }

    def answer(self, request: web.Request, body: bytes) -> web.Response:
        """Handle one request. Raises AwsError."""
        action, in_path = route(request.method, request.path)
        if not action:
            raise AwsError(_INVALID, f"The lab's AWS Backup has no {request.method} {request.path}")
        params = {**request.query, **json.loads(body or b"{}"), **in_path}
        return web.json_response(self._actions[action](params))

    def _to_arn(self, resource: str) -> str:
        return f"arn:aws:backup:{self._estate.region}:{ACCOUNT}:{resource}"

    def _find_denial(self, role: str, needs: dict[str, Resource]) -> str:
        """Return the first right that a job's role lacks, as a sentence. Raises AwsError."""
        policy = self._assume(role, "backup.amazonaws.com")
        denied = (name for name, each in needs.items() if not policy.allows(name, [each], {}))
        return next((f"{role} is not authorized to perform {name}" for name in denied), "")

    def _find_key_denial(self, role: str, vault: str, file_system_id: str) -> str:
        """Return the first right on a customer's key that a role lacks. Raises AwsError."""
        policy, estate = self._assume(role, "backup.amazonaws.com"), self._estate
        keys = {
            "elasticfilesystem": estate.file_systems[file_system_id].key,
            SERVICE: self.vault_keys.get(vault),
        }
        for service, key in keys.items():
            context = {
                "kms:GrantIsForAWSResource": "true",
                "kms:ViaService": f"{service}.{estate.region}.amazonaws.com",
            }
            for action in _KEY_ACTIONS if key else ():
                is_allowed = policy.allows(action, [Resource(key or "", {})], context)
                if not (is_allowed and estate.key_admits(key, service)):
                    return f"{role} is not authorized to perform {action} on {key}"
        return ""

    def _start_backup(self, params: Json) -> Json:
        """A job starts even if its role lacks a right, and fails later."""
        vault, resource = self._require_vault(params["BackupVaultName"]), params["ResourceArn"]
        name, job = self._require_file_system(resource.partition(":file-system/")[2]), str(uuid4())
        source = Resource(resource, self._estate.file_systems[name].tags)
        arn = self._to_arn(f"recovery-point:{job}")
        needs = {
            "elasticfilesystem:Backup": source,
            "elasticfilesystem:DescribeTags": source,
            "backup:DescribeBackupVault": Resource(self._to_arn(f"backup-vault:{vault}"), {}),
        }
        if source.tags:  # they are copied
            needs["backup:TagResource"] = Resource(arn, {})
        role, now = params["IamRoleArn"], self._estate.clock()
        error, issue = self._find_denial(role, needs), self._find_key_denial(role, vault, name)
        self.points[job] = RecoveryPoint(arn, vault, resource, now, error, issue, role)
        return {"BackupJobId": job, "RecoveryPointArn": arn}

    def _describe_backup(self, params: Json) -> Json:
        if (point := self.points.get(params["Id"])) is None:
            raise AwsError("ResourceNotFoundException", "Backup job not found")
        state = "FAILED" if point.error else self._state(point.began)
        message = "" if state == "RUNNING" else point.error or point.issue
        return {
            "BackupJobId": params["Id"],
            "BackupVaultName": point.vault,
            "CreationDate": point.began.timestamp(),
            "IamRoleArn": point.role,
            "MessageCategory": "AccessDenied" if message else "SUCCESS",
            "RecoveryPointArn": point.arn,
            "State": state,
        } | ({"StatusMessage": message} if message else {})

    def _list_jobs(self, params: Json) -> Json:
        wanted = params.get("resourceArn")
        jobs = (job for job, each in self.points.items() if wanted in {None, each.resource})
        return {"BackupJobs": [self._describe_backup({"Id": job}) for job in jobs]}

    def _list_vaults(self, _params: Json) -> Json:
        vaults = [
            {"BackupVaultName": name, "BackupVaultArn": self._to_arn(f"backup-vault:{name}")}
            for name in self.vaults
        ]
        return {"BackupVaultList": vaults}

    def _delete_vault(self, params: Json) -> Json:
        if self._list_points(params)["RecoveryPoints"]:
            raise AwsError("InvalidRequestException", "The vault contains recovery points")
        del self.vaults[params["Vault"]]
        return {}

    def _delete_point(self, params: Json) -> Json:
        if self.points.pop(params["Arn"].rpartition(":")[2], None) is None:
            raise AwsError("ResourceNotFoundException", "Recovery point not found")
        return {}

    def _list_points(self, params: Json) -> Json:
        vault = self._require_vault(params["Vault"])
        points = [
            {
                "RecoveryPointArn": each.arn,
                "ResourceArn": each.resource,
                "CreationDate": each.began.timestamp(),
                "Status": self._state(each.began).replace("RUNNING", "CREATING"),
            }
            for each in self.points.values()
            if each.vault == vault and not each.error
        ]
        return {"RecoveryPoints": points}

    def _start_restore(self, params: Json) -> Json:
        arn, metadata = params["RecoveryPointArn"], params["Metadata"]
        point = next((each for each in self.points.values() if each.arn == arn), None)
        if point is None or point.error or self._state(point.began) != "COMPLETED":
            raise AwsError("ResourceNotFoundException", f"No complete recovery point {arn}")
        if point.vault == AUTOMATIC_VAULT:
            message = "Insufficient privileges to perform this action."
            raise AwsError("AccessDeniedException", message, HTTPStatus.FORBIDDEN)
        if not params.get("IamRoleArn"):
            raise AwsError("MissingParameterValueException", "IamRoleArn is required for EFS")
        if metadata.get("newFileSystem") != "false":
            raise AwsError(_INVALID, "The lab restores only to an existing file system")
        job, target = str(uuid4()), self._require_file_system(metadata.get("file-system-id", ""))
        written = Resource(f"{point.resource.rpartition('/')[0]}/{target}", {})
        actions = ("elasticfilesystem:Restore", "elasticfilesystem:DescribeFileSystems")
        denial = self._find_denial(params["IamRoleArn"], dict.fromkeys(actions, written))
        if denial := denial or self._find_key_denial(params["IamRoleArn"], point.vault, target):
            raise AwsError("AccessDeniedException", denial, HTTPStatus.FORBIDDEN)
        self.restores[job] = (target, self._estate.clock())
        return {"RestoreJobId": job}

    def _describe_restore(self, params: Json) -> Json:
        if params["Id"] not in self.restores:
            raise AwsError("ResourceNotFoundException", "Restore job not found")
        return {"Status": self._state(self.restores[params["Id"]][1])}

    def _state(self, began: datetime) -> str:
        is_over = (self._estate.clock() - began).total_seconds() >= self.job_seconds
        return "COMPLETED" if is_over else "RUNNING"

    def _require_vault(self, name: str) -> str:
        if name not in self.vaults:  # AWS does not say whether a vault exists
            message = "Insufficient privileges to perform this action."
            raise AwsError("AccessDeniedException", message, HTTPStatus.FORBIDDEN)
        return name

    def _require_file_system(self, file_system_id: str) -> str:
        if file_system_id not in self._estate.file_systems:
            raise AwsError(_INVALID, f"File system '{file_system_id}' does not exist")
        return file_system_id
