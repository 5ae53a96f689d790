"""`muster image roll`: replaces one instance at a time: launch, join, leave, terminate.

With remote nodes the old instance leaves first, so that the new one gets its role.

Progress is read from EC2 and the cluster, so the same command resumes after any interruption. A new
instance is tagged with the id of the one that it replaces.
"""

import argparse
import base64
import shlex
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from muster.aws import Answer, Aws, tag
from muster.cli import checking
from muster.cli.context import Context
from muster.cluster import last_copy, under_way
from muster.cluster.root_helper import PROGRAM
from muster.errors import ClientError
from muster.image import launch, members
from muster.image.remote import Nodes
from muster.image.successor import REPLACES, Successor
from muster_api.constants import Exit
from muster_api.json_fields import Document
from muster_common.safety import holds
from muster_common.safety.holds import Action

POLL = 5.0  # seconds between polls of the cluster
PATIENCE = 900.0  # seconds for a node to join, or to leave
GRACE = 60.0  # seconds for a cluster to be healthy before anything begins
MOST = 16  # members of a cluster
# The roll goes on even if the node cannot set its mark.
_MARK, _UNMARK = (
    f"{PROGRAM} roll {word} >/dev/null 2>&1 || true; " for word in ("goes-on", "ends")
)


def run(
    options: argparse.Namespace,
    context: Context,
    sleep: Callable[[float], None] = time.sleep,
) -> int:
    """Replace every instance that has another image, or the first one with --canary."""
    aws = Aws(options.region, dry=options.dry_run, say=context.say)
    rolling = Rolling(aws, Nodes(aws, sleep), options.cluster, options.image, context.say, sleep)
    rolling.accepts_loss = options.accept_data_loss
    old = rolling.outdated()
    if not options.no_check:
        _check(aws, old, options.cluster, context)
    begun = {tag(one, REPLACES) for one in launch.members(aws, options.cluster)}
    for one in old:
        if one["InstanceId"] not in begun:  # refuse now rather than halfway
            Successor(aws, one).request(options.image)
    if options.dry_run:
        for one in old:
            context.say(f"would replace {_described(one)}")
        return Exit.OK
    try:
        return _replace_all(rolling, old, options, context)
    finally:
        rolling.unmark()


def _replace_all(
    rolling: "Rolling", old: list[Answer], options: argparse.Namespace, context: Context
) -> int:
    while old:
        rolling.replace(old[0])
        old = rolling.outdated()
        if options.canary and old:
            context.say(
                f"{len(old)} instances have another image still; nothing more is replaced now",
                "  next: watch the new one, then run this command again without --canary",
            )
            return Exit.OK
    context.say(f"every instance of cluster {options.cluster} has image {options.image}")
    return Exit.OK


def _check(aws: Aws, old: list[Answer], cluster: str, context: Context) -> None:
    """Validate the user data that the new instances will inherit. Raises ClientError."""
    fix = (
        "correct that instance's user data while it is stopped, or replace it with `muster image"
        " launch`; --no-check reuses it as it is"
    )
    distinct = {_user_data(aws, str(one["InstanceId"])): one for one in reversed(old)}
    for encoded, one in distinct.items():
        if encoded:
            name, size = f"user data of {one['InstanceId']}", launch.size_of([one])
            content = base64.b64decode(encoded)
            checking.require_valid_user_data(
                content, name, cluster, size, context, fix=fix, joins=True
            )


def _user_data(aws: Aws, instance_id: str) -> str:
    """Return an instance's user data in base64, "" for none."""
    answer = aws.call(
        "ec2", "describe_instance_attribute", InstanceId=instance_id, Attribute="userData"
    )
    return str(answer.get("UserData", {}).get("Value", ""))


class Rolling:
    """The rolling replacement of one cluster's instances with a new image.

    Args:
        aws: the account.
        nodes: run commands.
        cluster: its name.
        image: the id of the new image.
        say: prints a line.
        sleep: sleeps for a number of seconds.

    Attributes:
        accepts_loss: whether to continue although too few current copies of data remain.
    """

    accepts_loss = False

    def __init__(
        self,
        aws: Aws,
        nodes: Nodes,
        cluster: str,
        image: str,
        say: Callable[..., None],
        sleep: Callable[[float], None],
    ) -> None:
        self._aws = aws
        self._nodes = nodes
        self._cluster = cluster
        self._image = image
        self._say = say
        self._sleep = sleep
        self._is_marked = False
        self._has_successor = False

    def unmark(self) -> None:
        """Remove the roll's mark, which would otherwise expire."""
        if self._is_marked:
            with suppress(ClientError):
                self._nodes.run(_running(launch.members(self._aws, self._cluster)), _UNMARK)

    def outdated(self) -> list[Answer]:
        """Return the instances with another image, in the order in which to replace them.

        One whose replacement has begun comes first.

        Raises:
            ClientError: there is no cluster of this name, or Systems Manager reaches no node.
        """
        instances = launch.members(self._aws, self._cluster)
        if not instances:
            raise ClientError(
                f"there is no cluster {self._cluster} in {self._aws.region}",
                why=f"no instance has the tag muster:cluster={self._cluster}",
                fix="muster image launch; or the same command with another --region",
            )
        old = [one for one in instances if one["ImageId"] != self._image]
        if not old:
            return []
        status = self._nodes.status(_running(instances))
        begun = {tag(one, REPLACES) for one in instances}
        return sorted(
            old,
            key=lambda one: (
                one["InstanceId"] not in begun and members.member(status, one["InstanceId"]) != "",
                members.cost(status, one["InstanceId"]),
            ),
        )

    def replace(self, old: Answer) -> None:
        """Replace one instance, skipping steps that are already complete.

        Raises:
            ClientError: a step failed. No further changes are made.
        """
        old_id = str(old["InstanceId"])
        instances = launch.members(self._aws, self._cluster)
        new = next((one for one in instances if tag(one, REPLACES) == old_id), None)
        others = [one for one in _running(instances) if one != old_id]
        self._has_successor = any(
            tag(one, REPLACES) and one["ImageId"] == self._image for one in instances
        )
        successor = Successor(self._aws, old)
        if new is None:
            asked = [*others, old_id]
            wanted = self._is_well, lambda now: not _holds(now)
            status = self._until("the cluster is healthy", asked, *wanted, patience=GRACE)
            leaves_first = members.has_remotes(status)
            if len(instances) >= MOST and not leaves_first:
                raise ClientError(
                    f"cluster {self._cluster} has {MOST} instances, and none can join before"
                    " another has left",
                    fix=f"sudo muster leave on a node, for {old_id}; terminate it, which deletes"
                    " its root volume; then this command again",
                )
            params = successor.request(self._image)
            self._say(f"replacing {_described(old)}")
            self._mark(asked)
            if leaves_first:
                self._remove(old_id, status, others, judges=others)
            new = self._launch(old_id, params)
            self._has_successor = True
        else:
            self._mark([*others, old_id])
        successor.complete(new, self._sleep)
        new_id = str(new["InstanceId"])
        joined = partial(self._has_joined, new_id)
        status = self._until(f"{new_id} has joined", [*others, old_id], joined, self._is_well)
        others = [one for one in others if one != new_id] + [new_id]
        self._remove(old_id, status, others, judges=others[::-1])
        self._await_copies(old_id, others[::-1])
        self._aws.change(f"terminate {old_id}", "ec2", "terminate_instances", InstanceIds=[old_id])

    def _mark(self, asked: list[str]) -> None:
        """Show the roll to the cluster; from now on each poll renews the mark."""
        self._is_marked = True
        with suppress(ClientError):
            self._nodes.run(asked, _MARK)

    def _has_joined(self, new_id: str, status: Document) -> bool:
        """Return True if the successor has joined. Raises ClientError if it never will."""
        if members.has_joined(status, new_id):
            return True
        named = [{"Name": "instance-id", "Values": [new_id]}]  # an unknown id is not an error
        for each in self._aws.each("ec2", "describe_instances", "Reservations", Filters=named):
            [new] = each["Instances"]
            if new["State"]["Name"] in launch.GONE:
                raise ClientError(
                    f"{new_id} was terminated before it joined",
                    why=new.get("StateReason", {}).get("Message", ""),
                    fix="if the volumes have a customer managed key, attach"
                    " packaging/aws/volume-key-policy.json to your user or role; then run this"
                    " command again",
                )
        return False

    def _remove(
        self, old_id: str, status: Document, others: list[str], *, judges: list[str]
    ) -> None:
        """Remove an instance from the cluster, if it is still in it. Raises ClientError."""
        if name := members.member(status, old_id):
            self._await_copies(old_id, judges)
            override = f" {last_copy.OPTION}" if self.accepts_loss else ""
            # Use the instance id: the name comes from musterd, and may be another node's.
            self._nodes.run(others, f"muster leave {shlex.quote(old_id)}{override}")
            self._until(
                f"{name} has left",
                others,
                lambda now: not members.member(now, old_id),
                self._is_well,
            )

    def _await_copies(self, old_id: str, judges: list[str]) -> None:
        """Wait until root on a node finds that an instance's data is not needed.

        Args:
            old_id: the instance.
            judges: the nodes to ask, the one with the newest release first.

        Raises:
            ClientError: it is still needed.
        """
        # A release without the option exits with a usage error; it cannot count copies.
        script = f"muster leave --check {shlex.quote(old_id)} || [ $? -eq {Exit.USAGE:d} ]"
        deadline = time.monotonic() + PATIENCE
        while not self.accepts_loss:
            try:
                self._nodes.run(judges, _MARK + script)
            except ClientError as error:
                if time.monotonic() > deadline:
                    raise ClientError(
                        f"{old_id} is kept, because its data may be needed",
                        why=error.why or error.what,
                        fix="muster status on a node; then this command again, which continues."
                        f" {last_copy.OPTION} replaces the instance regardless",
                    ) from error
                self._sleep(POLL)
            else:
                return

    def _is_well(self, status: Document) -> bool:
        # A replaced instance keeps its shared disks until its termination has ended. No successor
        # joins while a non-member has them, so that error needs no wait of its own.
        return not self._troubles(
            members.without_attachments(status) if self._has_successor else status
        )

    def _troubles(self, status: Document) -> list[str]:
        return members.troubles(status, accepts_loss=self.accepts_loss)

    def _launch(self, old_id: str, params: Answer) -> Answer:
        """Launch the successor of an instance."""
        what = f"launch an instance of {self._image} in place of {old_id}"
        made = launch.run_once(self._aws, what, [old_id], params)
        if made is None:
            raise ValueError("a dry run replaces nothing")
        return Answer(made["Instances"][0])

    def _until(
        self,
        goal: str,
        asked: list[str],
        *wanted: Callable[[Document], bool],
        patience: float = PATIENCE,
    ) -> Document:
        """Wait until the cluster's status meets a goal, and return it. Raises ClientError."""
        deadline = time.monotonic() + patience
        while True:
            why = ""
            try:
                status = self._nodes.status(asked, _MARK if self._is_marked else "")
            except ClientError as error:  # a node may be leaving, or musterd restarting
                why = error.why or error.what
            else:
                if all(each(status) for each in wanted):
                    self._say(goal)
                    return status
                why = "; ".join((*self._troubles(status), *_holds(status)))
            if time.monotonic() > deadline:
                raise ClientError(
                    f"not after {patience:.0f} s: {goal}",
                    why=why or "the cluster is well otherwise",
                    fix="muster status on a node; then this command again, which continues",
                )
            self._sleep(POLL)


def _holds(status: Document) -> list[str]:
    return [one.description for one in holds.reasons(Action.ROLL, under_way.reported(status))]


def _running(instances: list[Answer]) -> list[str]:
    return [str(one["InstanceId"]) for one in instances if one["State"]["Name"] == "running"]


def _described(one: Answer) -> str:
    return f"{one['InstanceId']} ({one.get('PrivateIpAddress', '')}, {one['ImageId']})"
