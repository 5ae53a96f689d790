"""A snapshot's copy on one member: for its owner to read, or as a proof. Raises ClientError.

It never goes into service, so it needs no entry in the CIB, and holds up no other work.
"""

from functools import partial

from muster.data import cancellation
from muster.data.disk import ebs
from muster.data.disk.restoring import DiskRestore, to_observation
from muster.data.disk.state import DiskSnapshot
from muster.data.model import Observation, Report
from muster.data.text import describe_observation
from muster.errors import ClientError, FailedError, Interrupted
from muster_api.json_fields import Document, text, texts


class DiskCopy:
    """One copy of a snapshot on a node."""

    def __init__(self, work: DiskRestore, snapshot: DiskSnapshot, node: str) -> None:
        if node not in work.disk.instances:
            raise ClientError(
                f"no fence device names the instance of {node}",
                fix="create a volume from the snapshot, and attach it to another machine",
            )
        self._work, self._snapshot, self._node = work, snapshot, node
        self._instance_id, self._may_be_mounted = work.disk.instances[node], False

    def mount(self) -> list[str]:
        """Examine it, and leave it mounted."""
        work, point = self._work, self._snapshot.point
        try:
            accepts = work.request.accepts_imperfect
            # A member that is not upgraded yet examines the copy only on request.
            reply = self._run("mount-beside", ebs.BESIDE, examines=True, accepts_imperfect=accepts)
        except KeyboardInterrupt:
            work.delete_created(self._detach)
            raise Interrupted(cancellation.describe(work.disk.name)) from None
        except ClientError as error:
            if error.exit != FailedError.exit or not self._may_be_mounted:
                raise
            work.delete_created(self._detach)
            raise work.explain_refusal(error, point) from error
        directory = text(reply, "directory")
        lines = [
            f"{point.id} is mounted at {directory} on {self._node}, until that node reboots",
            *describe_observation(seen := to_observation(point, reply)),
            f"  log in:    aws ssm start-session --target {self._instance_id}",
            f"  end it:    {work.format_command('cleanup')}",
        ]
        return Report(lines, seen)

    def prove(self) -> Observation:
        """Examine it, and delete it in any case."""
        try:
            return to_observation(self._snapshot.point, self._run("prove", ebs.PROOF))
        finally:
            self._work.delete_created(self._detach)

    def _run(self, step: str, purpose: str, **arguments: object) -> Document:
        work = self._work
        volume = work.provide(self._snapshot, purpose)
        work.ebs.attach(volume, [self._instance_id])
        self._may_be_mounted = True
        call = partial(work.run, step, self._instance_id, volume=volume, **arguments)
        return cancellation.run(work.site, work.disk.name, call)

    def _detach(self) -> None:
        work, volume = self._work, self._work.created
        release = partial(work.run, "release", self._instance_id, volumes=[volume])
        if self._may_be_mounted and texts(release(), "used"):
            raise ClientError(f"{self._node} still uses it")
        work.ebs.detach({"VolumeId": volume}, [self._instance_id])
