"""The rehearsal's second cluster: a shared disk, EFS and a database, which are all restored."""

import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from muster.aws import Answer, Aws
from muster.errors import ClientError
from muster.image.remote import Nodes
from muster.workstation import instances
from muster_api.json_fields import rows, text
from muster_common.text import toml_writer
from muster_rehearsal.clock import Clock
from muster_rehearsal.deployment import (
    DATABASE,
    DIRECTORY,
    DISK,
    DISK_GIB,
    EFS_DIRECTORY,
    SERVICE,
)

_LABEL = "rehearsal"
_SUCCESS = frozenset({"", "SUCCESS"})  # any other category means "completed with issues"
_RUNNING = frozenset({"CREATED", "PENDING", "RUNNING"})  # states of AWS Backup's jobs


class DataSteps:
    """Each step raises ClientError if a command fails, or the data is not as it should be.

    Args:
        aws: the account.
        cluster: its name.
        muster: runs a command with `--cluster`, and raises ClientError if it fails.
        timeout: seconds for each wait.
    """

    def __init__(
        self, aws: Aws, cluster: str, muster: Callable[..., object], timeout: float
    ) -> None:
        self._aws, self._muster, self._timeout = aws, muster, timeout
        self._nodes, self._members = Nodes(aws), instances.running(instances.tagged(aws, cluster))

    def restore_disk(self) -> None:
        """Take a snapshot between two writes, restore it beside and into the service, and undo."""
        self._run_on_holder("touch earlier")
        self._muster("data", "snapshot", DISK, f"--label={_LABEL}")
        self._run_on_holder("touch later")
        self._muster("data", "restore", DISK, f"--point={_LABEL}", "--beside")
        self._muster("data", "cleanup", DISK)
        self._restore_and_undo(DISK, partial(self._run_on_holder, "ls"))

    def grow_disk(self, larger_spec: dict[str, Any]) -> None:
        """Apply a larger size, and move the service: every attached node must see that size."""

        def has_grown() -> bool:
            sizes = self._run_on_holder("df --block-size=1M --output=size . | tail -n 1")
            return any(int(size) > DISK_GIB * 1024 for size in sizes)

        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "muster.toml")
            file.write_text("\n".join(toml_writer.format_lines(larger_spec)), encoding="utf-8")
            self._muster("apply", str(file))
        Clock().wait("the file system's growth", has_grown, self._timeout)
        former = self._run_on_holder("touch grown && uname -n")
        self._muster("move", SERVICE)
        if self._run_on_holder("uname -n") == former or not has_grown():
            raise ClientError("no other node has mounted the grown disk")
        _require("after the move", self._run_on_holder("ls"), "earlier", "grown", "later")

    def restore_efs(self, file_system: str, vault: str, role: str) -> None:
        """Run a backup job and a restore job with the module's role, as the manual does."""
        self._run_on_holder(f"touch {EFS_DIRECTORY}/earlier")
        [found] = self._aws.call("efs", "describe_file_systems", FileSystemId=file_system)[
            "FileSystems"
        ]
        start = partial(self._aws.call, "backup", IamRoleArn=role)
        job = start("start_backup_job", BackupVaultName=vault, ResourceArn=found["FileSystemArn"])
        backup = self._await_job("backup", "State", BackupJobId=job["BackupJobId"])
        job = start(
            "start_restore_job",
            RecoveryPointArn=backup["RecoveryPointArn"],
            ResourceType="EFS",
            Metadata={"file-system-id": file_system, "newFileSystem": "false"},
        )
        self._await_job("restore", "Status", RestoreJobId=job["RestoreJobId"])

    def restore_database(self) -> None:
        """Back up between two commits, restore from the archive, and undo that."""
        self._query("CREATE TABLE rehearsal AS SELECT text 'earlier' AS name")
        self._muster("data", "snapshot", DATABASE, f"--label={_LABEL}")
        self._query("INSERT INTO rehearsal VALUES ('later')")
        self._restore_and_undo(DATABASE, partial(self._query, "TABLE rehearsal ORDER BY 1"))

    def await_backups(self, *stores: str) -> None:
        """Wait until status shows a backup of each store, which it reads with the nodes' role."""

        def are_shown() -> bool:
            points = rows(self._nodes.status(self._members), "restore_points")
            return {*stores} <= {text(each, "store") for each in points if text(each, "id")}

        Clock().wait(f"the backups of {', '.join(stores)} in status", are_shown, self._timeout)

    def _restore_and_undo(self, store: str, read: Callable[[], list[str]]) -> None:
        self._muster("data", "restore", store, f"--point={_LABEL}", "--yes")
        _require("after the restore", read(), "earlier")
        self._muster("data", "undo", store, "--yes")
        _require("after the undo", read(), "earlier", "later")

    def _await_job(self, kind: str, state: str, **job_id: str) -> Answer:
        def read_ended() -> Answer | None:
            job = self._aws.call("backup", f"describe_{kind}_job", **job_id)
            return None if job[state] in _RUNNING else job

        job = Clock().wait(f"the {kind} job", read_ended, self._timeout)
        if job[state] != "COMPLETED" or job.get("MessageCategory", "").upper() not in _SUCCESS:
            raise ClientError(f"the {kind} job is {job[state]}", why=job.get("StatusMessage", ""))
        return job

    def _run_on_holder(self, command: str) -> list[str]:
        return self._run_where(f"mountpoint -q {DIRECTORY}", f"cd {DIRECTORY} && {command}")

    def _query(self, sql: str) -> list[str]:
        psql = "runuser -u postgres -- psql -qAtc"
        return self._run_where(
            f"{psql} 'SELECT pg_is_in_recovery()' | grep -qx f", f'{psql} "{sql}"'
        )

    def _run_where(self, condition: str, command: str) -> list[str]:
        script = f"cd /; if {condition}; then {command}; fi"
        return [word for each in self._members for word in self._nodes.run([each], script).split()]


def _require(when: str, present: list[str], *names: str) -> None:
    if present != [*names]:
        why = f"it has {', '.join(present) or 'nothing'}, and should have {', '.join(names)}"
        raise ClientError(f"the service has the wrong data {when}", why=why)
