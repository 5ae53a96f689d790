"""Tests a cluster in a real AWS account, prints the duration of each step, and cleans up.

It forms a three-node cluster, runs `muster doctor`, fences a node, replaces another, and deletes
everything that it created, even after a failure or an interruption. The nodes report on their
serial consoles, so no login access is needed.
"""

import argparse
import re
import signal
import sys
import time
from base64 import b64encode
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn

from muster.aws import Aws, RefusedByAwsError
from muster.errors import ClientError
from muster.image.launch import members, request

HERE = Path(__file__).resolve().parent
TEMPLATE = HERE.parent / "cluster.yaml"
SIZE = 3
POLL = 5.0  # seconds; EC2 and CloudFormation must be polled
LINE = re.compile(r"muster-rehearsal (\d+) (\S+) (ok|failed|says) ?(.*)")
GONE = "terminated"
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# Everything with the cluster's name is removed at the end, so no other cluster may have it.
NAME = re.compile(r"rehearsal[A-Za-z0-9_-]{0,23}")


class RehearsalError(Exception):
    """A step failed or timed out."""


@dataclass
class Console:
    """The progress that the nodes have reported on their serial consoles.

    Attributes:
        done: step -> the instance that did it, and when (Unix time).
        failed: step -> reason.
    """

    done: dict[str, tuple[str, float]] = field(default_factory=dict)
    failed: dict[str, str] = field(default_factory=dict)

    def hear(self, instance: str, text: str) -> None:
        """Parse a console's text, which repeats earlier lines."""
        says: dict[str, list[str]] = {}
        for at, step, result, rest in LINE.findall(text):
            if result == "says":
                says.setdefault(step, []).append(rest.strip())
            elif result == "ok":
                self.done.setdefault(step, (instance, float(at)))
            else:
                why = "\n    ".join([f"{instance} ended {rest.strip()}", *says.get(step, [])])
                self.failed.setdefault(step, why)


def user_data(*, founder: bool) -> str:
    """Return the program that a node runs at its first boot."""
    text = (HERE / "node.sh").read_text(encoding="utf-8")
    return text if founder else text.replace("FOUNDER=yes", "FOUNDER=no")


class Stack:
    """Nodes from the CloudFormation template, with their own role and security group."""

    def __init__(self, aws: Aws, options: argparse.Namespace) -> None:
        self._aws = aws
        self._options = options
        self._name = f"muster-{options.cluster}"

    def launch(self, wait: "Wait") -> None:
        """Create the stack."""
        [subnet] = self._aws.call("ec2", "describe_subnets", SubnetIds=[self._options.subnet])[
            "Subnets"
        ]
        parameters = {
            "ClusterName": self._options.cluster,
            "ImageId": self._options.image,
            "InstanceType": self._options.instance_type,
            "VpcId": subnet["VpcId"],
            "SubnetId": self._options.subnet,
            "UserData": b64encode(user_data(founder=True).encode()).decode("ascii"),
        }
        self._aws.change(
            f"create the stack {self._name}",
            "cloudformation",
            "create_stack",
            StackName=self._name,
            TemplateBody=TEMPLATE.read_text(encoding="utf-8"),
            Capabilities=["CAPABILITY_IAM"],
            Parameters=[
                {"ParameterKey": key, "ParameterValue": value} for key, value in parameters.items()
            ],
        )
        wait("the stack", self._created)

    def replace(self) -> None:
        """Launch one more node from the stack's launch template."""
        outputs = (
            {}
            if self._aws.dry
            else {each["OutputKey"]: each["OutputValue"] for each in self._stack()["Outputs"]}
        )
        self._aws.change(
            "launch a replacement",
            "ec2",
            "run_instances",
            LaunchTemplate={"LaunchTemplateId": outputs.get("Template", ""), "Version": "1"},
            SubnetId=self._options.subnet,
            UserData=user_data(founder=False),
            MinCount=1,
            MaxCount=1,
        )

    def remove(self, wait: "Wait") -> None:
        """Delete the stack, if there is one."""
        try:
            stack = {"StackId": self._name} if self._aws.dry else self._stack()
        except RefusedByAwsError as refused:
            if refused.code == "ValidationError":  # it does not exist
                return
            raise
        self._aws.change(
            f"delete the stack {self._name}",
            "cloudformation",
            "delete_stack",
            StackName=stack["StackId"],
        )
        wait("the deletion of the stack", lambda: self._deleted(stack["StackId"]))

    def _stack(self, name: str = "") -> dict[str, Any]:
        asked = {"StackName": name or self._name}
        [found] = self._aws.call("cloudformation", "describe_stacks", **asked)["Stacks"]
        return dict(found)

    def _created(self) -> bool:
        status = self._stack()["StackStatus"]
        if status not in {"CREATE_IN_PROGRESS", "CREATE_COMPLETE"}:
            events = self._aws.each(
                "cloudformation", "describe_stack_events", "StackEvents", StackName=self._name
            )
            causes = [
                f"{each['LogicalResourceId']}: {each.get('ResourceStatusReason', '')}"
                for each in events
                if each.get("ResourceStatus") == "CREATE_FAILED"
            ]
            raise RehearsalError(f"the stack is {status}: {causes[-1] if causes else 'no cause'}")
        return bool(status == "CREATE_COMPLETE")

    def _deleted(self, stack_id: str) -> bool:
        status = self._stack(stack_id)["StackStatus"]
        if status == "DELETE_FAILED":
            raise RehearsalError(f"the stack {self._name} cannot be deleted; the console says why")
        return bool(status == "DELETE_COMPLETE")


class Instances:
    """Nodes with an existing instance profile and security group."""

    def __init__(self, aws: Aws, options: argparse.Namespace) -> None:
        self._aws = aws
        self._options = options

    def launch(self, _: "Wait") -> None:
        """Launch the founders."""
        self._run(SIZE, founder=True)

    def replace(self) -> None:
        """Launch one more node."""
        self._run(1, founder=False)

    def remove(self, _: "Wait") -> None:
        """Do nothing: the instances are the only resources."""

    def _run(self, count: int, *, founder: bool) -> None:
        params = request(self._options, user_data(founder=founder).encode(), count, str(SIZE))
        self._aws.change(f"launch {count} instances", "ec2", "run_instances", **params)


Wait = Callable[[str, Callable[[], bool]], None]


class Rehearsal:
    """One run in one account.

    Args:
        aws: the account.
        options: the command-line options.
        sleep: waits for a number of seconds.
    """

    def __init__(
        self, aws: Aws, options: argparse.Namespace, sleep: Callable[[float], None] = time.sleep
    ) -> None:
        self.rows: list[tuple[str, float, str]] = []
        self._aws = aws
        self._cluster = options.cluster
        self._timeout = options.timeout
        self._nodes = Instances(aws, options) if options.profile else Stack(aws, options)
        self._console = Console()
        self._sleep = sleep

    def run(self) -> None:
        """Run every step except the cleanup.

        Raises:
            RehearsalError: a step failed or timed out.
            ClientError: AWS rejected a call.
        """
        begun = time.time()
        self._nodes.launch(self._wait)
        self._row("launch", begun, time.time())
        before = begun
        for step in ("healthy", "doctor", "fence-test"):
            before = self._reported(step, before)
        begun = time.time()
        reporter = self._console.done.get("fence-test", ("", 0.0))[0]
        listed = [one["InstanceId"] for one in members(self._aws, self._cluster)]
        lost = next((each for each in listed if each != reporter), "a node")
        self._aws.change(f"terminate {lost}", "ec2", "terminate_instances", InstanceIds=[lost])
        self._nodes.replace()
        self._reported("replaced", begun)

    def refuse_taken_name(self) -> None:
        """Raise a ClientError if there are instances of this cluster already."""
        if not self._aws.dry and members(self._aws, self._cluster):
            raise ClientError(
                f"cluster {self._cluster} has instances already",
                why="another run has this name, or was killed",
                fix="another --cluster; or --remove, to remove what is left",
            )

    def remove(self) -> None:
        """Remove everything that has the cluster's name. Idempotent."""
        begun = time.time()
        if not self._aws.dry:
            self._sleep(POLL)  # EC2 lists a new instance seconds after its launch
            self._wait("the end of the instances", self._terminated)
        self._nodes.remove(self._wait)
        secret = f"musterd/{self._cluster}"
        self._aws.change(
            f"delete the secret {secret}",
            "secretsmanager",
            "delete_secret",
            SecretId=secret,
            ForceDeleteWithoutRecovery=True,  # no error if there is none
        )
        self._row("removed", begun, time.time())

    def _reported(self, step: str, begun: float) -> float:
        """Wait until a node says that a step is done; return when it was."""
        try:
            self._wait(step, lambda: self._heard(step))
        except RehearsalError:
            self.rows.append((step, time.time() - begun, "failed"))
            raise
        _, at = self._console.done.get(step, ("", begun))
        self._row(step, begun, at)
        return at

    def _heard(self, step: str) -> bool:
        for one in members(self._aws, self._cluster):
            instance = one["InstanceId"]
            asked = {"InstanceId": instance, "Latest": True}
            output = self._aws.call("ec2", "get_console_output", **asked).get("Output", "")
            self._console.hear(instance, output)
        if step in self._console.failed:
            raise RehearsalError(f"{step}: {self._console.failed[step]}")
        return step in self._console.done

    def _terminated(self) -> bool:
        wanted = [{"Name": "tag:muster:cluster", "Values": [self._cluster]}]
        reservations = self._aws.each("ec2", "describe_instances", "Reservations", Filters=wanted)
        found = [one for each in reservations for one in each["Instances"]]
        left = [one for one in found if one["State"]["Name"] != GONE]
        running = [one["InstanceId"] for one in left if one["State"]["Name"] != "shutting-down"]
        if running:
            named = ", ".join(running)
            self._aws.change(
                f"terminate {named}", "ec2", "terminate_instances", InstanceIds=running
            )
        return not left

    def _wait(self, what: str, reached: Callable[[], bool]) -> None:
        if self._aws.dry:
            print(f"would wait for {what}")
            return
        deadline = time.monotonic() + self._timeout
        while not reached():
            if time.monotonic() > deadline:
                raise RehearsalError(f"{what}: not reached within {self._timeout:.0f} s")
            self._sleep(POLL)

    def _row(self, step: str, begun: float, ended: float) -> None:
        if not self._aws.dry:
            self.rows.append((step, max(0.0, ended - begun), "ok"))
            print(f"{step}: {self.rows[-1][1]:.0f} s", flush=True)


def table(rows: list[tuple[str, float, str]]) -> str:
    """Return the steps with their times, as Markdown."""
    lines = ["| step | seconds | result |", "|---|---|---|"]
    lines += [f"| {step} | {seconds:.0f} | {result} |" for step, seconds, result in rows]
    return "\n".join(lines)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="rehearse.py", description=(__doc__ or "").split("\n")[0])
    parser.add_argument("--dry-run", action="store_true", help="only print what would be done")
    parser.add_argument("--region", help="default: boto3's own")
    parser.add_argument("--image", required=True, metavar="AMI", help="an image with muster")
    parser.add_argument("--subnet", metavar="ID", help="needed without --profile")
    parser.add_argument("--instance-type", default="t3.small", metavar="TYPE", help="a Nitro type")
    parser.add_argument(
        "--cluster",
        type=_name,
        default=f"rehearsal-{time.time():.0f}",
        metavar="NAME",
        help="begins with `rehearsal`",
    )
    parser.add_argument("--timeout", type=float, default=1200.0, metavar="S", help="of each step")
    parser.add_argument(
        "--profile", metavar="NAME", help="use this instance profile, and create no stack"
    )
    parser.add_argument("--security-group", action="append", metavar="ID", help="with --profile")
    parser.add_argument(
        "--remove", action="store_true", help="only remove what a killed run of --cluster has left"
    )
    parser.set_defaults(key_name=None)
    return parser


def _name(text: str) -> str:
    if not NAME.fullmatch(text):
        raise argparse.ArgumentTypeError(
            "it begins with `rehearsal`, and has at most 32 characters"
        )
    return text


def _told(error: Exception) -> str:
    """Return an error with what AWS said and what to do, if it is known."""
    if isinstance(error, ClientError):
        return "\n".join(error.lines()).removeprefix("muster: ")
    return str(error)


def _deaf() -> None:
    """Ignore signals: from now on nothing keeps this process from removing what it made."""
    for each in SIGNALS:
        signal.signal(each, signal.SIG_IGN)


def _interrupted(signum: int, _: object) -> NoReturn:
    _deaf()
    raise RehearsalError(f"interrupted by {signal.Signals(signum).name}")


def main(arguments: list[str] | None = None) -> int:
    """Rehearse, clean up and print the table; return 0 if every step succeeded."""
    parser = _parser()
    options = parser.parse_args(arguments)
    if not (options.profile or options.subnet):
        parser.error("--subnet is needed, or --profile")
    problems: list[str] = []
    try:
        rehearsal = Rehearsal(Aws(options.region, dry=options.dry_run), options)
        if not options.remove:
            rehearsal.refuse_taken_name()
    except ClientError as error:
        print(*error.lines(), sep="\n", file=sys.stderr)
        return 1
    print(f"cluster {options.cluster}", flush=True)
    try:
        for each in SIGNALS:
            signal.signal(each, _interrupted)
        if not options.remove:
            rehearsal.run()
    except (RehearsalError, ClientError) as error:
        problems.append(_told(error))
    finally:
        _deaf()
        try:
            rehearsal.remove()
        except (RehearsalError, ClientError) as error:
            again = f"rehearse.py --remove --cluster {options.cluster}, with the same options"
            problems.append(f"not everything is removed: {_told(error)}\n  then: {again}")
    if rehearsal.rows:
        print(table(rehearsal.rows), flush=True)
    for problem in problems:
        print(f"error: {problem}", file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
