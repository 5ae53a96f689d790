"""`muster drill`: moves, kills and crashes a service, and judges the outages."""

import argparse
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from muster.cli import maintenance, remote_options, repeats
from muster.cli.context import Context, require_root
from muster.cli.options import seconds
from muster.cluster import names
from muster.drill import files, on_node
from muster.drill.console import Console
from muster.drill.plan import TESTS, Action, Request
from muster.errors import UsageError
from muster_api.constants import Exit
from muster_api.json_fields import Document, text
from muster_common.health import commands as health_commands
from muster_common.health.checks import COMMAND, Target, is_off
from muster_common.messages.message import Problems, Severity

if TYPE_CHECKING:
    from muster.aws import Aws

EXAMPLE = """example; it exits with 0 if passed, 4 if failed, and 130 if interrupted:
  sudo muster drill --target 60s"""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog, parser.usage = EXAMPLE, "%(prog)s [options] [SERVICE]"
    add = parser.add_argument
    add("service", nargs="?", default="", metavar="SERVICE", help="a resource, group or address")
    add("--target", type=seconds, metavar="S", help="the longest acceptable outage, such as 60s")
    text = "some of move,kill,crash; default: all"
    add("--steps", type=_steps, action=repeats.Joined, metavar="LIST", help=text)
    add("--probe", type=_probe, metavar="CHECK", help="what the client polls: a URL or a command")
    add(
        "--timeout",
        type=seconds,
        default=maintenance.TIMEOUT,
        metavar="S",
        help="for each recovery; default: 15m",
    )
    add("--backup", action="store_true", help="instead, restore and examine a copy of the data")
    add("--output", default="", metavar="FILE", help="FILE.json and FILE.html, a folder, or -")
    add("--json", action="store_true", help="print the report, or the plan, as JSON")
    mode = parser.add_mutually_exclusive_group().add_argument
    mode("--dry-run", action="store_true", help="only show the plan")
    mode("--yes", action="store_true", help="do not ask")
    mode("--stop", action="store_true", help="interrupt the running drill")
    add("--plan", default="", help=argparse.SUPPRESS)  # the one that a workstation has confirmed
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Show the plan, ask, run the drill, and write its report."""
    console = Console(context, as_json=options.json)
    if options.json and not (options.yes or options.dry_run):
        raise UsageError("--json cannot ask for confirmation", fix="add --yes or --dry-run")
    if options.backup:
        return _prove_backups(options, context, console)
    survey: Callable[[], Document]
    perform: Callable[[str, Callable[[Document], int]], int]
    if remote_options.is_forwarded(options):
        from muster.drill.from_workstation import Remote  # lazy import: it loads boto3

        remote = Remote(options, context, console)
        stop, survey, perform = remote.stop, remote.survey, remote.run
    else:
        require_root("run a drill")
        context.client.status()  # it explains a machine that is no node
        actions = tuple(map(Action, options.steps.split(","))) if options.steps else ()
        service = names.group_of_address(options.service)
        request = Request(service, actions, options.target, options.probe or "")
        stop, survey = partial(on_node.stop, console), partial(on_node.survey, context, request)
        perform = partial(on_node.run, context, console, request, options.timeout)
    if options.stop:
        stop()
        return Exit.OK
    if options.plan and options.yes:
        return perform(options.plan, partial(console.finish, stem=None))
    plan = survey()
    if remote_options.is_forwarded(options):
        console.warnings = _check_alarms(remote.aws, options.cluster)
    if options.dry_run:
        console.show_dry_run(plan)
        return Exit.OK
    stem = files.choose(options.output, options.cluster or names.cluster(), context.wall())
    (console.show_plan if options.yes else console.confirm)(plan)
    return perform(text(plan, "plan"), partial(console.finish, stem=stem))


def _prove_backups(options: argparse.Namespace, context: Context, console: Console) -> int:
    from muster.data import sites  # lazy import: only this option needs them
    from muster.drill import backups

    if options.stop:
        raise UsageError(
            "--stop cannot be used with --backup", fix="Ctrl-C, or muster data cleanup"
        )
    is_timed = options.target is not None or options.timeout != maintenance.TIMEOUT
    if is_timed or options.steps or options.probe:
        raise UsageError(
            "--target, --steps, --probe and --timeout cannot be used with --backup",
            why="they are for the failover, which is a drill of its own",
            fix="run the two drills one after the other",
        )
    site = sites.open_site(options, context)
    plan = backups.survey(site, options.cluster or names.cluster(), options.service)
    if remote_options.is_forwarded(options):
        console.warnings = _check_alarms(site.connect(), options.cluster)
    if options.dry_run:
        console.show_dry_run(plan)
        return Exit.OK
    stem = files.choose(options.output, text(plan, "cluster"), context.wall())
    (console.show_plan if options.yes else console.confirm)(plan)
    return backups.run(site, plan, partial(console.finish, stem=stem))


def _check_alarms(aws: "Aws", cluster: str) -> Problems:
    """Return why nobody might hear of a real failure. Only a workstation can look."""
    from muster.workstation import alarms  # lazy import: only a workstation needs it

    found = alarms.check(aws, cluster)
    return () if found is None or found.severity is Severity.OK else (found,)


def _steps(words: str) -> str:
    """Validate --steps. argparse reports the error."""
    typed = [each.strip() for each in words.split(",")]
    if not set(typed) <= set(TESTS):
        raise argparse.ArgumentTypeError(f"invalid steps {words!r}; write some of move,kill,crash")
    return ",".join(typed)


def _probe(words: str) -> str:
    """Validate --probe. argparse reports the error."""
    try:
        target = Target(words)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
    if is_off(words):
        raise argparse.ArgumentTypeError("write a URL or a command, or omit the option")
    if target.kind == COMMAND and (why := health_commands.error(target.text)):
        raise argparse.ArgumentTypeError(why)
    return target.text
