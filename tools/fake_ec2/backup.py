"""AWS Backup for EFS: vaults, recovery points and jobs, without the files. No plan ever runs.

Sources: AWS Backup API reference; its guide, "Restore an Amazon EFS file system"; for the policy of
the automatic vault, repost.aws, backup-insufficient-privileges-efs.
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

SERVICE = "backup"
AUTOMATIC_VAULT = "aws/efs/automatic-backup-vault"
_INVALID = "InvalidParameterValueException"
_ROUTES = {
    "DescribeBackupJob": "GET /backup-jobs/(?P<Id>[^/]+)",
    "DescribeRestoreJob": "GET /restore-jobs/(?P<Id>[^/]+)",
    "ListRecoveryPointsByBackupVault": "GET /backup-vaults/(?P<Vault>.+)/recovery-points/?",
    "StartBackupJob": "PUT /backup-jobs",
    "StartRestoreJob": "PUT /restore-jobs",
}

Json = dict[str, Any]


@dataclass(frozen=True)
class RecoveryPoint:
    """A backup of a file system."""

    arn: str
    vault: str
    resource: str
    began: datetime


def route(method: str, path: str) -> tuple[str, dict[str, str]]:
    """Return a request's action, and the parameters in its path; no action if it is unknown."""
    for action, pattern in _ROUTES.items():
        if matched := re.fullmatch(pattern, f"{method} {unquote(path)}"):
            return action, matched.groupdict()
    return "", {}


class Backup:
    """Handles the requests.

    Attributes:
        vaults: their names. Stacks add to them.
        points: the recovery points, by the ids of their jobs.
        restores: a job's id -> its file system, and when it began.
        job_seconds: for which a job runs.
    """

    def __init__(self, estate: Estate) -> None:
        self._estate = estate
        self.vaults = {AUTOMATIC_VAULT}
        self.points: dict[str, RecoveryPoint] = {}
        self.restores: dict[str, tuple[str, datetime]] = {}
        self.job_seconds = 2.0
        self._actions: dict[str, Callable[[Json], Json]] = {
            "DescribeBackupJob": self._describe_backup,
            "DescribeRestoreJob": self._describe_restore,
            "ListRecoveryPointsByBackupVault": self._list_points,
            "StartBackupJob": self._start_backup,
            "StartRestoreJob": self._start_restore,
        }

    def answer(self, request: web.Request, body: bytes) -> web.Response:
        """Handle one request. Raises AwsError."""
        action, in_path = route(request.method, request.path)
        if not action:
            raise AwsError(_INVALID, f"The lab's AWS Backup has no {request.method} {request.path}")
        return web.json_response(self._actions[action]({**json.loads(body or b"{}"), **in_path}))

    def _start_backup(self, params: Json) -> Json:
        vault, resource = self._require_vault(params["BackupVaultName"]), params["ResourceArn"]
        self._require_file_system(resource.partition(":file-system/")[2])
        job, arn = str(uuid4()), f"arn:aws:backup:{self._estate.region}:{ACCOUNT}:recovery-point:"
        self.points[job] = RecoveryPoint(arn + job, vault, resource, self._estate.clock())
        return {"BackupJobId": job, "RecoveryPointArn": arn + job}

    def _describe_backup(self, params: Json) -> Json:
        if (point := self.points.get(params["Id"])) is None:
            raise AwsError("ResourceNotFoundException", "Backup job not found")
        return {"RecoveryPointArn": point.arn, "State": self._state(point.began)}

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
            if each.vault == vault
        ]
        return {"RecoveryPoints": points}

    def _start_restore(self, params: Json) -> Json:
        arn, metadata = params["RecoveryPointArn"], params["Metadata"]
        point = next((each for each in self.points.values() if each.arn == arn), None)
        if point is None or self._state(point.began) != "COMPLETED":
            raise AwsError("ResourceNotFoundException", f"No complete recovery point {arn}")
        if point.vault == AUTOMATIC_VAULT:
            message = "Insufficient privileges to perform this action."
            raise AwsError("AccessDeniedException", message, HTTPStatus.FORBIDDEN)
        if not params.get("IamRoleArn"):
            raise AwsError("MissingParameterValueException", "IamRoleArn is required for EFS")
        if metadata.get("newFileSystem") != "false":
            raise AwsError(_INVALID, "The lab restores only to an existing file system")
        job, target = str(uuid4()), self._require_file_system(metadata.get("file-system-id", ""))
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
