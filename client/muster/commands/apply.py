"""`muster apply`: run the commands that `muster plan` shows, and nothing else."""

import argparse
import os
import re
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

from muster.cli import maintenance, proposing, prune, remote_options
from muster.cli.context import Context, require_root
from muster.cluster import cluster_change, under_way
from muster.commands import plan, wait
from muster.errors import ClientError, UsageError
from muster.spec import proposal
from muster_api.constants import Exit
from muster_api.json_fields import Document, flag, rows, text, texts
from muster_common.messages.cluster.running import NOT_DC, SPEC_NOT_APPLIED
from muster_common.safety.holds import Action

POLL = 0.1  # seconds between progress requests
FLAGS = ("plan", "allow_restart", "wait", "timeout", "prune")

EXAMPLE = """examples; a plan that is no longer the reviewed one is refused:
  sudo muster apply                     # on the conductor, with its spec
  muster apply --cluster web --plan 5f1c09a7d2e4 muster.toml"""


class _NotAppliedError(ClientError):
    """All commands have run, but a change of the spec needs a manual step."""

    exit = Exit.FAILED


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "source", nargs="?", metavar="FILE", help="a muster.toml for all nodes, or a plan's name"
    )
    parser.add_argument(
        "--plan", metavar="NAME", help="the reviewed plan (default: the present one)"
    )
    parser.add_argument(
        "--allow-restart", action="store_true", help="allow a plan that stops the whole cluster"
    )
    parser.add_argument(
        "--prune",
        nargs="*",
        action="extend",
        metavar="ID",
        help="then delete what the spec lacks; without ID, ask",
    )
    parser.add_argument(
        "--wait", action="store_true", help="then wait until the cluster is healthy"
    )
    maintenance.add_timeout(parser)
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Apply the plan; then, if requested, delete objects that are not in the spec, and wait."""
    file = _take_file(options)
    if remote_options.is_forwarded(options):
        return _forward(options, file, context)
    try:
        code = _apply(options, file, context)
        if code == Exit.OK and options.prune is not None:
            code = prune.run(options.prune, context)
    except _NotAppliedError:
        if options.prune is None:
            raise
        code = prune.run(options.prune, context)  # that may be the missing step
        if code == Exit.OK:
            _require_applied(context.client.plan())
    return _wait(options.timeout, context) if code == Exit.OK and options.wait else code


def _apply(options: argparse.Namespace, file: str | None, context: Context) -> int:
    if file is None:
        require_root("change the cluster")
        return _apply_spec(options, context)
    with proposing.propose(file, context, partial(_announce, context)) as proposed:
        return _apply_file(options, proposed, context)


def _announce(context: Context, step: str) -> None:
    """Say that a step begins; standard output keeps only the plan and the result."""
    context.complain(f"muster: {step}")


def _take_file(options: argparse.Namespace) -> str | None:
    """Return the argument if it is a file; a plan's name becomes `--plan`. Raises UsageError."""
    source: str | None = options.source
    if options.plan is not None and not re.fullmatch(r"[0-9a-f]{12,64}", options.plan):
        raise UsageError(  # an empty variable must not skip the review
            f"{options.plan!r} is not the name of a plan",
            fix="give the name that `muster plan` prints, or `plan` of its --json",
        )
    word = r"\w+" if options.cluster else r"\w*"
    if source is None or options.plan or not re.fullmatch(word, source) or os.path.isfile(source):
        return source
    options.plan = source
    return None


def _forward(options: argparse.Namespace, file: str | None, context: Context) -> int:
    """Have the DC do all steps as one command, so that they do not depend on this machine."""
    from muster.workstation import operations  # lazy import: it loads boto3

    if options.prune == []:
        raise UsageError("with --cluster, --prune needs the IDs", fix="`muster plan` lists them")
    if context.asks and not options.plan:
        code, document = plan.fetch(options, file, context)
        if document is None:
            return code
        context.say(*plan.draw(document, context.screen(), "not applied yet"))
        if plan.has_changes(document) and context.ask("apply it? [y/N] ") != "y":
            return Exit.ERROR
        options.plan = text(document, "plan")
    request = operations.with_spec(operations.command_line("apply", options, FLAGS), file)
    _announce(context, f"looking for the DC of {options.cluster}")
    return operations.Cluster("apply", options, context).run(request, on_dc=True).code


def _apply_spec(options: argparse.Namespace, context: Context) -> int:
    """Apply this node's spec; show the plan unless it is named."""
    name = options.plan
    _announce(context, "comparing the spec with the cluster")
    document, consents = proposal.with_trials(context.client.plan(), Path(context.spec_file))
    if not name:
        context.say(*plan.draw(document, context.screen()))
        if not rows(document, "commands"):
            _require_applied(document)
            return Exit.OK
        if _lacks_permission(document, options, context):
            return Exit.ERROR
        name = text(document, "plan")
    elif re.fullmatch(r"[0-9a-f]{12,63}", name):  # as `muster plan` prints it
        present = text(document, "plan")
        if not present.startswith(name):
            return _refuse_stale(name, context)
        name = present
    if name == text(document, "plan"):
        proposal.give(consents)
    return _run_plan(name, options, context)


def _apply_file(options: argparse.Namespace, proposed: proposal.Proposal, context: Context) -> int:
    """Distribute a file and apply it. Every refusal comes before the first change."""
    name = text(proposed.plan, "plan")
    if proposed.elsewhere:
        problem = NOT_DC(dc=proposed.elsewhere)
        raise ClientError(problem.what, why=problem.why, fix=problem.fix)
    if not options.plan:
        context.say(*plan.draw(proposed.plan, context.screen(), "applying"))
    elif not name.startswith(options.plan) and not proposed.is_applied:
        return _refuse_stale(options.plan, context)
    if _lacks_permission(proposed.plan, options, context):
        return Exit.ERROR
    status = context.client.status()  # musterd must run the plan afterwards
    under_way.require_no_hold(Action.APPLY, under_way.reported(status))
    _announce(context, "distributing the file to the nodes")
    if missed := proposal.install(proposed, Path(context.spec_file), context.say):
        context.complain(f"muster apply: {', '.join(missed)} will take the file once online")
    proposal.give(proposed.consents)
    # Without commands too: musterd then reads the file, and records it as applied.
    return _run_plan(proposed.commands, options, context, shown=name)


def _require_applied(document: Document) -> None:
    if keys := texts(document, "unapplied"):
        problem = SPEC_NOT_APPLIED(keys=", ".join(keys))
        raise _NotAppliedError(problem.what, why=problem.why, fix=problem.fix)


def _refuse_stale(name: str, context: Context) -> Exit:
    context.complain(
        f"muster apply: plan {name[:12]} is stale; nothing was changed",
        "  why:  the spec or the cluster has changed since",
        "  next: run `muster plan` again, and review it",
    )
    return Exit.FAILED


def _lacks_permission(document: Document, options: argparse.Namespace, context: Context) -> bool:
    """Return True, and say so, if the plan stops the cluster without --allow-restart."""
    if options.allow_restart or not any(flag(one, "restart") for one in rows(document, "commands")):
        return False
    context.complain(
        "muster apply: the plan stops the whole cluster",
        "  next: the same command with --allow-restart",
    )
    return True


def _run_plan(name: str, options: argparse.Namespace, context: Context, shown: str = "") -> int:
    """Have musterd run a plan, and print the result; the user knows the plan as `shown`."""
    _announce(context, "changing the cluster")
    operation = context.client.apply(name, restart=options.allow_restart)
    step = text(operation, "detail")
    while text(operation, "state") == "running":
        if text(operation, "detail") != step:
            step = text(operation, "detail")
            _announce(context, step)
        time.sleep(POLL)
        operation = context.client.operation(text(operation, "id"))
    done = text(operation, "state") == "done"
    detail = text(operation, "detail").replace(name[:12], (shown or name)[:12])
    if text(operation, "code") == SPEC_NOT_APPLIED.code:
        raise _NotAppliedError(detail)
    (context.say if done else context.complain)(detail)
    return Exit.OK if done else Exit.FAILED


def _wait(timeout: float, context: Context) -> int:
    """Wait for health, but first for Pacemaker: until it has acted, the old state looks healthy."""
    deadline = time.monotonic() + timeout
    _announce(context, "waiting until Pacemaker has acted")
    with suppress(ClientError):  # the wait for health reports what is missing
        cluster_change.run(cluster_change.await_idle(timeout))
    _announce(context, "waiting until the cluster is healthy")
    return wait.until(context, "healthy", max(round(deadline - time.monotonic()), 1), None)
