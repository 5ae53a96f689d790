"""The sequence of a restore, on a workstation (ADR 80). Everything raises ClientError.

Before the step `switch` the service is untouched, and after it nothing is needed to keep it on the
new volume. The volume in service has the disk's tags at every moment.
"""

from collections.abc import Sequence

from muster.aws import Answer, tag
from muster.data.disk import ebs
from muster.data.disk.ebs import Ebs
from muster.data.disk.state import DiskSnapshot, DiskState
from muster.data.model import Site
from muster.errors import ClientError, FailedError
from muster_api.json_fields import Document, part, text, texts

KIND = "shared-disk"


class DiskRestore:
    """One shared disk, as it was when the command began."""

    def __init__(self, site: Site, name: str) -> None:
        aws = site.connect()
        self._site, self._name = site, name
        self.disk = DiskState.of_document(self.run("describe"))
        self.ebs = Ebs(aws, self.disk)

    def run(self, step: str, node: str = "", **arguments: object) -> Document:
        """Run a step for this disk."""
        return self._site.run(KIND, step, {"disk": self._name, **arguments}, node)

    def restore(self, snapshot: DiskSnapshot) -> list[str]:
        """Put the service on a new volume with a snapshot's data."""
        switch_id = self._begin(snapshot.point.id)
        volume = self._provide(snapshot, switch_id)
        self._prepare(volume)
        if self.disk.is_named:
            self.run("withdraw")
            raise ClientError(
                f"{volume} has the snapshot's data, but the service is still on {self.disk.volume}",
                why="the spec names its volume, so only the spec can change it",
                fix=f'write volume = "{volume}" in [[shared_disk]] {self._name}, and apply that',
            )
        return self._switch(switch_id, volume)

    def undo(self, volume: str) -> list[str]:
        """Put the service back on a volume that it has used."""
        switch_id = self._begin(volume)
        self._prepare(volume)
        return self._switch(switch_id, volume)

    def restore_beside(self, snapshot: DiskSnapshot, node: str) -> list[str]:
        """Mount a new volume with a snapshot's data on one member."""
        instance_id = self._find_instance(node)
        volume = self._provide(snapshot, ebs.BESIDE)
        self.ebs.attach(volume, [instance_id])
        directory = text(self.run("mount-beside", node, volume=volume), "directory")
        return [
            f"{snapshot.point.id} is mounted at {directory} on {node}, until that node reboots",
            f"  log in:  aws ssm start-session --target {instance_id}",
            f"  end it:  {self._site.format_command('cleanup', self._name)}",
        ]

    def tidy(self, *, ends_beside: bool) -> list[str]:
        """Make tags and attachments follow the CIB; return the volumes that are still in use."""
        self.disk = disk = DiskState.of_document(self.run("withdraw"))
        self.ebs = Ebs(self._site.connect(), disk)
        if not disk.is_named and self.ebs.describe(disk.volume) is not None:
            self.ebs.mark(disk.volume, ebs.DISK)
        others = [x for x in self.ebs.list_others() if ends_beside or not is_beside(x)]
        for volume in others:
            if tag(volume, ebs.DISK) and not disk.is_named:
                self.ebs.unmark(volume["VolumeId"])
        attached = [each["VolumeId"] for each in others if ebs.list_instance_ids(each)]
        replies = [self.run("release", node, volumes=attached) for node in disk.online if attached]
        used = {volume for reply in replies for volume in texts(reply, "used")}
        members = self._list_member_instances()
        for volume in others:
            if volume["VolumeId"] not in used:  # somebody else's instance keeps it
                self.ebs.detach(volume, members.intersection(ebs.list_instance_ids(volume)))
        return sorted(used)

    def _begin(self, source: str) -> str:
        return text(self.run("begin", old=self.disk.volume, source=source), "id")

    def _provide(self, snapshot: DiskSnapshot, purpose: str) -> str:
        """Return the volume of an interrupted attempt, or a new one."""
        earlier = (
            each["VolumeId"]
            for each in self.ebs.list_others()
            if (tag(each, ebs.PURPOSE), each.get("SnapshotId")) == (purpose, snapshot.point.id)
            if each["State"] != "error" and (purpose != ebs.BESIDE or ebs.list_instance_ids(each))
        )
        volume = next(earlier, None) or self.ebs.create(snapshot, purpose)
        self._site.say(f"preparing {volume} from {snapshot.point.id}; the service keeps running")
        self.ebs.await_volume(volume)
        return volume

    def _prepare(self, volume: str) -> None:
        """Return once every member could mount a volume, and the service could start on it."""
        members = self._list_member_instances()
        if others := sorted({*ebs.list_instance_ids(self.ebs.describe(volume) or {})} - members):
            raise ClientError(
                f"{volume} is attached to {', '.join(others)}, which is not a member",
                why="two machines that mount a volume destroy its data",
                fix="unmount it there, then"
                f" `aws ec2 detach-volume --volume-id {volume} --instance-id {others[0]}`",
            )
        self.ebs.attach(volume, members)
        for node in self.disk.online:
            self.run("await-unused", node, volume=volume)
        try:
            self.run("examine", volume=volume)
        except ClientError as error:
            if error.exit != FailedError.exit:
                raise
            self.tidy(ends_beside=False)
            raise FailedError(
                f"{error.what}, so nothing was changed",
                why=error.why,
                fix=f"look at it with --beside, or choose another point: {self._list_command}",
            ) from error

    def _switch(self, switch_id: str, volume: str) -> list[str]:
        old, undo = self.disk.volume, self._site.format_command("undo", self._name)
        self.ebs.mark(volume, ebs.DISK)
        try:
            reply = self.run("switch", id=switch_id, new=volume, checked=self.disk.online)
        except (ClientError, KeyboardInterrupt):
            self._site.say(
                f"the service is on {old} or on {volume}; to see which, and to finish:"
                f" {self._site.format_command('cleanup', self._name)}"
            )
            raise
        lines = [
            f"{self._name} is now on {volume}; the data that it replaced stays on {old}",
            f"  way back:  {undo}",
            f"  delete it: aws ec2 delete-volume --volume-id {old}   (it is billed until then)",
        ]
        try:
            lines += describe_used(self.tidy(ends_beside=False))
        except ClientError as error:
            cleanup = self._site.format_command("cleanup", self._name)
            lines += [f"warning: {old} is not yet released: {error.what}", f"  next: {cleanup}"]
        down = part(reply, "down")
        if down and "disabled" not in down.values():
            raise FailedError(
                f"{self._name} is now on {volume}, but not started are: {', '.join(down)}",
                why=f"`muster status` and `muster logs` show why. The earlier data is on {old}",
                fix=undo,
            )
        return [*lines, *([f"stopped, as before: {', '.join(down)}"] if down else [])]

    def _list_member_instances(self) -> set[str]:
        """Return those of the fence devices; other agents map none, so also the volume's own."""
        present = ebs.list_instance_ids(self.ebs.describe(self.disk.volume) or {})
        return {*self.disk.instances.values()} or {*present}

    def _find_instance(self, node: str) -> str:
        if node not in self.disk.instances:
            raise ClientError(
                f"no fence device names the instance of {node}",
                fix="create a volume from the snapshot, and attach it to another machine",
            )
        return self.disk.instances[node]

    @property
    def _list_command(self) -> str:
        return self._site.format_command("list", self._name)


def is_beside(volume: Answer) -> bool:
    """Return True for the volume of a restore beside the service."""
    return tag(volume, ebs.PURPOSE) == ebs.BESIDE


def describe_used(volumes: Sequence[str]) -> list[str]:
    """Return a warning for each volume that could not be detached."""
    return [f"warning: {each} stays attached, because a node still uses it" for each in volumes]
