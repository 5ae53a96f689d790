"""The two places in which `muster data` runs: a member, and a workstation."""

import argparse
import json
import shlex
from contextlib import suppress
from functools import cached_property

from muster.aws import Aws
from muster.cli import remote_options
from muster.cli.context import Context, require_root
from muster.cluster.programs import pacemaker
from muster.data import cancellation, kinds
from muster.data.model import Site
from muster.errors import ClientError
from muster.jobs.protocol import Request
from muster.workstation import instances, operations
from muster.workstation.jobs import Job
from muster_api.constants import Exit
from muster_api.json_fields import Document, decode, number, part, text


class _Terminal:
    def __init__(self, context: Context) -> None:
        self._context = context

    def say(self, line: str) -> None:
        """Print progress to standard error, which leaves standard output to the result."""
        with suppress(OSError):  # a lost terminal must not end a step halfway
            self._context.complain(line.removesuffix("\n"))

    def now(self) -> float:
        """Return seconds since 1970."""
        return self._context.wall()


class MemberSite(_Terminal):
    """This node. Raises ClientError."""

    def __init__(self, context: Context) -> None:
        require_root("reach the cluster's data")
        super().__init__(context)

    def run(self, kind: str, step: str, arguments: Document, node: str = "") -> Document:
        """Run a step here. Arguments and result pass through JSON, as from a workstation."""
        if node and node != pacemaker().node_name():
            raise ClientError(
                f"this must run on {node}",
                fix="the same command there, or on a workstation with --cluster NAME",
            )
        result = kinds.run_step(kind, step, json.loads(json.dumps(arguments)), self.say)
        return decode(json.dumps(result)) or {}

    def connect(self) -> Aws:
        """Refuse: a node has only the nodes' role."""
        raise ClientError(
            "this needs an operator's AWS credentials",
            why="the nodes' role may not change snapshots or backups",
            fix="the same command on a workstation, with --cluster NAME",
        )

    def format_command(self, *words: str) -> str:
        """Return a command for root."""
        return shlex.join(("sudo", "muster", "data", *words))


class WorkstationSite(_Terminal):
    """The cluster that `--cluster` names. Each step is a job. Raises ClientError."""

    def __init__(self, options: argparse.Namespace, context: Context) -> None:
        super().__init__(context)
        self._options, self._cluster = options, operations.Cluster("data", options, context)
        self._chosen: list[str] = []
        self._operations: dict[str, str] = {}  # the instance of each

    def run(self, kind: str, step: str, arguments: Document, node: str = "") -> Document:
        """Run a step on a member, and raise its error here."""
        cluster, operation = self._cluster, cancellation.OPERATION.get()
        if operation in self._operations:  # no other node can confirm its cancellation
            instance_ids = [self._operations[operation]]
        else:
            instance_ids = self._locate(node) if node else self._chosen or self._ranked
        job = Job(cluster.aws, cluster.name, instance_ids)
        if operation:
            self._operations[operation] = job.instance_id
        if not node:
            self._chosen = [job.instance_id, *(x for x in self._ranked if x != job.instance_id)]
        call = json.dumps(
            {"kind": kind, "step": step, "arguments": arguments, "operation": operation}
        )
        ended = job.run(Request(["data", f"--step={call}"]), None, self.say)
        if (reply := decode(ended.out)) is None:
            raise ClientError(
                f"{job.instance_id} has not run the step {step}",
                why="see above",
                fix="run `muster doctor` on that node",
            )
        if failure := part(reply, "error"):
            what, why, fix = (text(failure, key) for key in ("what", "why", "fix"))
            error = ClientError(what, why=why, fix=self._adapt(fix))
            error.exit = Exit(int(number(failure, "exit")))
            raise error
        return part(reply, "result")

    def connect(self) -> Aws:
        """Return the account of `--region` and the environment's credentials."""
        return self._cluster.aws

    def format_command(self, *words: str) -> str:
        """Return a command with this one's `--cluster` and `--region`."""
        region = ("--region", self._options.region) if self._options.region else ()
        return shlex.join(("muster", "data", *words, "--cluster", self._cluster.name, *region))

    def _locate(self, node: str) -> list[str]:
        return [node] if node in self._running else self._members.get(node, [])

    def _adapt(self, fix: str) -> str:
        """Return a node's advice for this machine, if it is one command of `muster data`."""
        words = fix.split()
        is_own = words[:3] == ["sudo", "muster", "data"] and shlex.join(words) == fix
        return self.format_command(*words[3:]) if is_own else fix

    @property
    def _running(self) -> list[str]:
        return instances.running(instances.of_cluster(self._cluster.aws, self._cluster.name))

    @cached_property
    def _ranked(self) -> list[str]:
        return self._cluster.candidates(idle=True)

    @cached_property
    def _members(self) -> dict[str, list[str]]:
        return {name: [instance_id] for name, instance_id in self._cluster.map_nodes().items()}


def open_site(options: argparse.Namespace, context: Context) -> Site:
    """Return the site that `--cluster` selects. Raises ClientError."""
    if remote_options.is_forwarded(options):
        return WorkstationSite(options, context)
    return MemberSite(context)


def serve_step(call: str, context: Context) -> int:
    """Run a workstation's step on this member, and print its result or its error as JSON."""
    request = decode(call) or {}
    cancellation.OPERATION.set(text(request, "operation"))
    try:
        site = MemberSite(context)
        result = site.run(text(request, "kind"), text(request, "step"), part(request, "arguments"))
    except ClientError as error:
        failure = {"what": error.what, "why": error.why, "fix": error.fix, "exit": error.exit}
        context.say(json.dumps({"error": failure}))
        return error.exit
    context.say(json.dumps({"result": result}))
    return Exit.OK
