"""Runs a drill on a member, through Systems Manager. The client polls there too."""

import argparse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from muster.cli import interrupts
from muster.cli.context import Context
from muster.drill import files
from muster.drill.console import Console
from muster.errors import ClientError, UnreachableError
from muster.jobs.protocol import Request
from muster.workstation import operations
from muster.workstation.jobs import Job, Result
from muster_api.constants import Exit
from muster_api.json_fields import Document, decode

_FLAGS = ("target", "steps", "probe", "timeout")
_WATCH = 0.5  # seconds


class NodeRefusedError(ClientError):
    """The node has printed its own error; `exit` is its exit code."""

    def lines(self) -> list[str]:
        """Return nothing more to print."""
        return []


class Remote:
    """The member that runs the drill: if possible one that serves nothing. Raises ClientError."""

    def __init__(self, options: argparse.Namespace, context: Context, console: Console) -> None:
        self._options, self._context, self._console = options, context, console
        self._cluster = operations.Cluster("drill", options, context)
        self.aws = self._cluster.aws
        self._candidates = self._cluster.candidates(idle=True)

    def stop(self) -> None:
        """Ask the cluster's drill to stop."""
        result = self._job().run(Request(["drill", "--stop"]))
        self._console.say(*self._unless_refused(result).out.splitlines())

    def survey(self) -> Document:
        """Return the document of the plan."""
        result = self._job().run(self._request("--dry-run"))
        return decode(self._unless_refused(result).out) or {}

    def run(self, confirmed: str, finish: Callable[[Document], int]) -> int:
        """Run the plan with this name, and return what `finish` makes of the report.

        A signal here becomes `--stop` there, and the report still arrives.
        """
        job, console = self._job(), self._console
        request = self._request("--yes", f"--plan={confirmed}")
        with interrupts.deferred() as signals, ThreadPoolExecutor(1) as worker:
            running = worker.submit(job.run, request, None, self._relay)
            is_delivered = False
            while not running.done():
                if signals.wait(_WATCH):
                    console.stop.set()
                    console.line("stop", "asking the node to stop; waiting for its report")
                if console.stop.is_set() and not is_delivered:
                    with suppress(ClientError):  # repeated: the drill may not have begun yet
                        is_delivered = self._job().run(Request(["drill", "--stop"])).code == 0
            try:
                result = running.result()
            except UnreachableError as error:
                raise UnreachableError(
                    error.what,
                    why=f"{error.why}. A drill restores the cluster by itself",
                    fix=f"muster status --cluster {self._cluster.name};"
                    f" {files.copy_hint(job.instance_id)}",
                ) from error
            if (report := decode(result.out)) is None:
                raise _refused(result.code or 1)
            return finish(report)

    def _job(self) -> Job:
        job = Job(self._cluster.aws, self._cluster.name, self._candidates)
        self._candidates = [job.instance_id]  # the plan holds for this node only
        return job

    def _request(self, *more: str) -> Request:
        verb, *rest = operations.command_line("drill", self._options, _FLAGS, self._options.service)
        return Request([verb, "--json", *more, *rest])

    def _relay(self, printed: str) -> None:
        self._console.say(*printed.splitlines())

    def _unless_refused(self, result: Result) -> Result:
        self._context.complain(*result.err.splitlines())
        if result.code:
            raise _refused(result.code)
        return result


def _refused(code: int) -> NodeRefusedError:
    error = NodeRefusedError("the node has refused the drill")
    error.exit = Exit(code) if code in set(Exit) else Exit.ERROR
    return error
