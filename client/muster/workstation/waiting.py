"""Waits from a workstation. Any node may answer, so nodes can reboot or be replaced meanwhile."""

import argparse
import shlex
import time
from contextlib import suppress
from math import inf

from muster.aws import Aws
from muster.cli.context import Context
from muster.display.humanize import span
from muster.errors import ClientError, FailedError, TimedOutError, UnreachableError
from muster.jobs import protocol
from muster.workstation import instances, launches, ssm
from muster.workstation.jobs import Job
from muster_api import goals
from muster_api.constants import Exit
from muster_api.json_fields import Document, decode, flag, part, rows, text
from muster_common import polling
from muster_common.messages.cluster.running import WORK_DONE
from muster_common.model import reboot_mark
from muster_common.model.reboot_mark import Stage

INTERVAL = 5.0  # seconds between queries
LAUNCH_INTERVAL = 30.0  # seconds between two searches for failed launches


def for_goal(options: argparse.Namespace, context: Context, *, progress: bool) -> Document:
    """Return a status that meets `options.goal`. The instances need not exist yet.

    Raises:
        TimedOutError: the goal was not reached in time.
        UnreachableError: no node answered at the end of that time.
        FailedError: the phase of the best node is `failed`.
        ClientError: AWS rejects the request.
    """
    aws, cluster = instances.connect(options, "wait", ssm.POLICY), options.cluster
    deadline, shown = time.monotonic() + (options.timeout or inf), ""
    causes: list[str] = []
    searched = -inf
    while True:
        status, silence, summary = _query_status(aws, cluster)
        why = silence or "; ".join(goals.missing(options.goal, status))
        if not why:
            return status
        if text(status, "phase") == "failed":
            node, reason = text(part(status, "self"), "instance_id"), text(status, "reason")
            raise FailedError(f"{node} failed", why=reason, fix=text(status, "next"))
        if progress and (summary or why) != shown:
            context.say(shown := summary or why)
        if time.monotonic() - searched >= LAUNCH_INTERVAL:
            known, causes, searched = causes, _causes(aws, cluster, status), time.monotonic()
            if not options.quiet:
                context.complain(*(f"muster: {each}" for each in causes if each not in known))
        if not polling.pause(INTERVAL, deadline):
            raise (UnreachableError if silence else TimedOutError)(
                f"{cluster} is not {options.goal} after {span(options.timeout)}",
                why="; ".join([*causes, why]),
                fix=f"muster status --cluster {cluster}",
            )


def _causes(aws: Aws, cluster: str, status: Document) -> list[str]:
    online = {text(each, "instance_id") for each in rows(status, "nodes") if flag(each, "online")}
    return [
        *launches.failed_launches(aws, cluster),
        *launches.failed_installations(aws, cluster, online),
    ]


def _query_status(aws: Aws, cluster: str) -> tuple[Document, str, str]:
    """Return a current status, or why there is none; and what progress shows instead of that."""
    try:
        running = instances.running(instances.tagged(aws, cluster))
        outcome = ssm.Inquiry(aws, cluster, {"report": "status"}).ask(running)
        if outcome.document is None and outcome.refusal is not None:
            raise outcome.refusal
    except ClientError as error:
        if not ssm.is_transient(error):
            raise
        return {}, error.what, ""
    if outcome.document is None:
        # Until the timeout, these errors are a normal part of an installation.
        expected = dict.fromkeys(outcome.unstarted, "muster is not installed or not started yet")
        failures, summary = (
            "; ".join(f"{name}: {why}" for name, why in sorted(each.items()))
            for each in (outcome.failures, {**outcome.failures, **expected})
        )
        return {}, failures or f"no running instance in {aws.region} has the cluster's tag", summary
    if flag(outcome.document, "stale"):
        return {}, "musterd does not answer on any node", ""
    return outcome.document, "", ""


def for_reboots(aws: Aws, cluster: str, node: str, timeout: float, context: Context) -> Exit:
    """Print the progress of the planned reboots of a node ("": of all) until they end.

    Raises:
        FailedError: the program that runs before a reboot has failed.
        TimedOutError: they continue.
        ClientError: AWS rejects the request.
    """
    deadline, shown, first = time.monotonic() + timeout, "", ""
    while True:
        reboots, first = _query_reboots(aws, cluster, node, first)
        if reboots == []:
            context.say(WORK_DONE().what)
            return Exit.OK
        for each in reboots or ():
            if text(each, "stage") == Stage.FAILED:
                _show_log(aws, cluster, text(each, "node"), context)
                raise _failure(cluster, text(each, "node"), text(each, "program"))
        line = ", ".join(f"{text(each, 'node')} {text(each, 'stage')}" for each in reboots or ())
        if line not in {"", shown}:
            context.say(shown := line)
        if not polling.pause(INTERVAL, deadline):
            raise TimedOutError(
                f"not finished after {span(timeout)}; reboot continues",
                fix=f"muster status --cluster {cluster}",
            )


def _show_log(aws: Aws, cluster: str, node: str, context: Context) -> None:
    """Print the end of the failed program's output, if its node answers."""
    with suppress(ClientError):
        nodes = rows(_query_status(aws, cluster)[0], "nodes")
        named = {text(each, "instance_id") for each in nodes if text(each, "name") == node}
        running = instances.running(instances.tagged(aws, cluster))
        job = Job(aws, cluster, [each for each in running if each in named])
        context.complain(*job.run(protocol.Request([protocol.REBOOT_LOG])).out.splitlines())


def _failure(cluster: str, node: str, program: str) -> FailedError:
    target = ["--cluster", cluster, node]
    repeat = ["muster", "reboot", *reboot_mark.options_for(program), *target]
    return FailedError(
        reboot_mark.describe_failure(node, program).what,
        fix=f"correct the cause, then `{shlex.join(repeat)}`; or skip the node with"
        f" `{shlex.join(['muster', 'unstandby', *target])}`",
    )


def _query_reboots(
    aws: Aws, cluster: str, node: str, first: str
) -> tuple[list[Document] | None, str]:
    """Return the reboots, None if they are unknown; and the instance to ask first next time."""
    try:
        running = instances.running(instances.tagged(aws, cluster))
        start = running.index(first) if first in running else 0
        job = Job(aws, cluster, running[start:] + running[:start])
        job.outage = 0.0  # another node can answer as well
        result = job.run(protocol.Request([protocol.REBOOTS, node]))
    except ClientError as error:
        if not ssm.is_transient(error):
            raise
        return None, ""
    document = decode(result.out)
    if result.code or document is None:
        return None, running[(running.index(job.instance_id) + 1) % len(running)]
    return rows(document, "reboots"), job.instance_id
