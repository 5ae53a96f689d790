"""The sequence of a restore, on a workstation (ADR 80). Everything raises ClientError.

Before the step `switch` the service is untouched, and after it nothing is needed to keep it on the
new volume. The volume in service has the disk's tags at every moment.
"""

from contextlib import suppress

from muster.aws import Answer, tag
from muster.data.disk import ebs
from muster.data.disk.ebs import Ebs
from muster.data.disk.state import DiskSnapshot, DiskState
from muster.data.model import Site
from muster.errors import ClientError, FailedError, UnreachableError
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
        directory = text(self.run("mount-beside", instance_id, volume=volume), "directory")
        return [
            f"{snapshot.point.id} is mounted at {directory} on {node}, until that node reboots",
            f"  log in:  aws ssm start-session --target {instance_id}",
            f"  end it:  {self._site.format_command('cleanup', self._name)}",
        ]

    def tidy(self, *, ends_beside: bool) -> list[str]:
        """Make tags and attachments follow the CIB; return a sentence for each that stays."""
        self.disk = disk = DiskState.of_document(self.run("begin-cleanup"))
        try:
            self.ebs = Ebs(self._site.connect(), disk)
            if not disk.is_named and self.ebs.describe(disk.volume) is not None:
                self.ebs.mark(disk.volume, ebs.DISK)
            others = [x for x in self.ebs.list_others() if ends_beside or not is_beside(x)]
            for volume in others:
                if tag(volume, ebs.DISK) and not disk.is_named:
                    self.ebs.unmark(volume["VolumeId"])
            return [obstacle for volume in others for obstacle in self._release(volume)]
        finally:
            with suppress(ClientError):  # the mark expires
                self.run("end-cleanup")

    def _release(self, volume: Answer) -> list[str]:
        """Detach a volume from the members that are proven not to use it."""
        volume_id, obstacles = volume["VolumeId"], {}
        attached = self._list_member_instances().intersection(ebs.list_instance_ids(volume))
        for instance in sorted(attached - self.ebs.list_stopped(attached)):
            try:
                if texts(self.run("release", instance, volumes=[volume_id]), "used"):
                    obstacles[instance] = "still uses it"
            except ClientError:
                obstacles[instance] = "does not say if it uses it"
        if unused := attached - obstacles.keys():
            # No mark is written while a resource has failed, and a slow step outlasts one.
            present = DiskState.of_document(self.run("continue-cleanup"))
            if volume_id in present.configured:
                raise ClientError(
                    f"{volume_id} has gone into service in the meantime",
                    fix=self._site.format_command("cleanup", self._name),
                )
            self.ebs.detach(volume, unused)
        return [f"{volume_id} stays attached to {x}, which {why}" for x, why in obstacles.items()]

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
        attached = {*ebs.list_instance_ids(self.ebs.await_detachments(volume))}
        if others := sorted(attached - members):
            raise ClientError(
                f"{volume} is attached to {', '.join(others)}, which is not a member",
                why="two machines that mount a volume destroy its data",
                fix="unmount it there, then"
                f" `aws ec2 detach-volume --volume-id {volume} --instance-id {others[0]}`",
            )
        self.ebs.attach(volume, members)
        # A member without Pacemaker keeps its mounts.
        online = {self.disk.instances.get(node, node) for node in self.disk.online}
        for member in sorted(online | (attached - self.ebs.list_stopped(attached))):
            self._require_unused(volume, member)
        try:
            self.run("examine", volume=volume)
        except ClientError as error:
            if error.exit != FailedError.exit:
                raise
            with suppress(ClientError):
                self.tidy(ends_beside=False)
            raise FailedError(
                f"{error.what}, so nothing was changed",
                why=error.why,
                fix=f"look at it with --beside, or choose another point: {self._list_command}",
            ) from error

    def _require_unused(self, volume: str, member: str) -> None:
        try:
            self.run("await-unused", member, volume=volume)
        except UnreachableError as error:
            raise UnreachableError(
                f"{member} does not say if it has mounted {volume}, so nothing was changed",
                why=error.why,
                fix="repair or stop that instance; then this command again",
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
            lines += (f"warning: {each}" for each in self.tidy(ends_beside=False))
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
