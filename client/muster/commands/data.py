"""`muster data`: lists, takes and restores the restore points of the services' data."""

import argparse
import json
import re
from collections.abc import Callable

from muster.cli import interrupts, remote_options, times
from muster.cli.context import Context
from muster.cli.options import gibibytes
from muster.data import deletion, kinds, sites, text
from muster.data.disk.kind import plan_start
from muster.data.disk.restoring import KIND
from muster.data.model import (
    ACCEPT_IMPERFECT,
    DAMAGED,
    Change,
    DataStore,
    Report,
    RestoreRequest,
    Site,
)
from muster.errors import ClientError, FailedError, Interrupted, UsageError
from muster_api.constants import Exit

EXAMPLE = """examples; `muster backup` and `muster restore` are for the configuration:
  muster data snapshot --cluster db --label before-upgrade
  muster data restore --cluster db --time "2026-03-01 14:05"
  muster data undo --cluster db"""

_VERBS = {
    "list": "show the restore points",
    "snapshot": "take a restore point now",
    "restore": "put the service on earlier data, and keep the present data",
    "undo": "return to the data that the last restore has replaced",
    "cleanup": "cancel a restore, end one beside the service, or delete replaced data",
    "start": "start a shared disk's services after `restore --no-start`",
}
_UNFINISHED = {  # after Ctrl-C: what goes on, and what to type. A restore says so itself.
    "snapshot": ("a snapshot that AWS or another machine has begun goes on", "muster data list"),
    "grow": ("EC2 completes the changes that it has accepted", "the same command again"),
    "cleanup": ("the cleanup may be incomplete", "the same command again"),
    "start": ("a start that has begun goes on", "muster status"),
}


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the verbs."""
    parser.epilog = EXAMPLE
    parser.add_argument("--step", help=argparse.SUPPRESS)  # a workstation's, as JSON
    verbs = parser.add_subparsers(dest="verb", metavar="VERB")
    for name, summary in _VERBS.items():
        description = f"{summary[0].upper()}{summary[1:]}."
        verb = verbs.add_parser(name, help=summary, description=description)
        add = verb.add_argument
        add("store", nargs="?", default="", metavar="STORE", help="if the cluster has several")
        if name == "snapshot":
            add("--label", type=_parse_label, metavar="WORD", help="shown by `list`")
        if name == "restore":
            target = verb.add_mutually_exclusive_group().add_argument
            target("--point", metavar="ID", help="its id or label; default: the newest")
            target("--time", metavar="TIME", help='such as "2026-03-01 14:05" (UTC) or "2h ago"')
            way = verb.add_mutually_exclusive_group().add_argument
            way("--beside", action="store_true", help="make a copy, and leave the service alone")
            way("--no-start", action="store_true", help="leave a shared disk's services stopped")
        if name == "list":
            add("--replaced", action="store_true", help="show the replaced data instead")
        if name == "cleanup":
            add("--replaced", action="store_true", help="delete the replaced data instead")
            add("--only", action="append", metavar="ID", help="with --replaced; can be repeated")
        if name in {"restore", "undo"}:
            add(ACCEPT_IMPERFECT, action="store_true", help="use a copy that fails the examination")
        add("--json", action="store_true", help="print JSON")
        if name not in {"list", "snapshot"}:
            mode = verb.add_mutually_exclusive_group().add_argument
            mode("--dry-run", action="store_true", help="only show what would happen")
            mode("--yes", action="store_true", help="do not ask")
        remote_options.declare_any_node(verb)
    summary = "grow each node's data volume; for a shared disk, use `muster apply`"
    _declare_grow(verbs.add_parser("grow", help=summary, description=f"G{summary[1:]}."))


def _declare_grow(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--cluster", required=True, metavar="NAME", help="the cluster's name")
    add("--region", metavar="NAME", help="default: the AWS CLI's")
    add("--size", type=gibibytes, metavar="GIB", help="the new size; it cannot be undone")
    add("--keep-larger", action="store_true", help="accept volumes that are larger than --size")
    add("--iops", type=int, metavar="N", help="the new IOPS")
    add("--throughput", type=int, metavar="MIB", help="the new MiB/s, for gp3 and gp3a")
    add("--type", choices=("gp3", "gp3a", "io1", "io2", "io2a"), help="the new volume type")
    add("--device", metavar="NAME", help="default: /dev/sdf or /dev/sdz, as in the module")


def run(options: argparse.Namespace, context: Context) -> int:
    """Run the verb."""
    if options.step:
        return sites.serve_step(options.step, context)
    if options.verb is None:
        raise UsageError(f"name a verb: {', '.join(_VERBS)}", fix="muster data --help")
    try:
        with interrupts.raising():
            return _run_verb(options, context)
    except KeyboardInterrupt as interrupt:
        if isinstance(interrupt, Interrupted) or options.verb not in _UNFINISHED:
            raise
        what, fix = _UNFINISHED[options.verb]
        fix += f" --cluster {options.cluster}" if options.cluster and "muster" in fix else ""
        raise Interrupted(f"interrupted; {what}", fix=fix) from None


def _run_verb(options: argparse.Namespace, context: Context) -> int:
    if options.verb == "grow":
        from muster.data import grow  # lazy import: only this verb needs it

        return grow.run(options, context)
    request = _parse_request(options, context) if options.verb == "restore" else None
    if options.verb == "cleanup" and options.only and not options.replaced:
        raise UsageError("--only needs --replaced", fix="add --replaced")
    site = sites.open_site(options, context)
    if options.verb == "list":
        return (_list_replaced if options.replaced else _list)(site, options, context)
    if options.verb == "snapshot":
        return _snapshot(site, options, context)
    try:
        store = kinds.find_store(site, options.store, options.verb)
        change = _plan(site, store, options, request)
        if (code := _confirm(change, options, context)) is not None:
            return code
    except KeyboardInterrupt:
        raise Interrupted("interrupted; nothing was changed") from None
    lines = change.perform()
    seen = lines.observation if isinstance(lines, Report) else None
    result = {"store": store.name, "observed": seen and text.observation_to_json(seen)}
    context.say(*([json.dumps({**result, "notes": [*lines]})] if options.json else lines))
    return Exit.OK


def _plan(
    site: Site, store: DataStore, options: argparse.Namespace, request: RestoreRequest | None
) -> Change:
    kind = kinds.load(store.kind)
    if (options.verb == "start" or (request and request.stays_stopped)) and store.kind != KIND:
        raise UsageError(f"`start` and --no-start are for shared disks, and {store.name} is none")
    if request is not None:
        return kind.plan_restore(site, store, request)
    if options.verb == "start":
        return plan_start(site, store)
    if options.verb == "undo":
        return kind.plan_undo(site, store, accepts_imperfect=options.accept_imperfect)
    if options.replaced:
        return deletion.plan(site, store, options.only or ())
    return kind.plan_cleanup(site, store)


def _parse_label(words: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9][\w.-]{0,47}", words, re.ASCII):
        raise argparse.ArgumentTypeError(
            f"invalid label {words!r}; write at most 48 letters, digits and . _ -"
        )
    return words


def _parse_request(options: argparse.Namespace, context: Context) -> RestoreRequest:
    if options.point is not None and not options.point.strip():  # an unset variable in a script
        raise UsageError("--point is empty", fix="give an id or a label of `muster data list`")
    moment = None
    if options.time is not None:
        moment = times.parse_restore_time(options.time, context.wall(), context.complain)
    return RestoreRequest(
        (options.point or "").strip(),
        moment,
        options.beside,
        options.accept_imperfect,
        options.no_start,
    )


def _for_each_store(
    site: Site, typed: str, context: Context, act: Callable[[DataStore], None]
) -> int:
    """Act on the selected stores; one that fails does not keep the others from their turn."""
    code = Exit.OK
    for store in kinds.find_stores(site, typed):
        try:
            act(store)
        except ClientError as error:
            context.complain(*error.lines())
            code = error.exit
    return code


def _list(site: Site, options: argparse.Namespace, context: Context) -> int:
    screen, documents = context.screen(), []

    def add(store: DataStore) -> None:
        listing = kinds.load(store.kind).list_points(site, store)
        text.draw_listing(store, listing, screen)
        documents.append(text.listing_to_json(store, listing))

    code = _for_each_store(site, options.store, context, add)
    context.say(*([json.dumps({"stores": documents})] if options.json else screen.lines))
    return code


def _list_replaced(site: Site, options: argparse.Namespace, context: Context) -> int:
    screen, documents = context.screen(), []

    def add(store: DataStore) -> None:
        listed = kinds.load(store.kind).list_replaced(site, store)
        screen.line("Store", f"{store.name} ({store.kind})", plain="" if listed else ": none found")
        for each in listed:
            screen.remark(text.describe_replaced(each))
        replaced = [*map(text.replaced_to_json, listed)]
        documents.append({"name": store.name, "kind": store.kind, "replaced": replaced})

    code = _for_each_store(site, options.store, context, add)
    context.say(*([json.dumps({"stores": documents})] if options.json else screen.lines))
    return code


def _snapshot(site: Site, options: argparse.Namespace, context: Context) -> int:
    documents = []

    def take(store: DataStore) -> None:
        point = kinds.load(store.kind).take_point(site, store, options.label or "")
        documents.append({"store": store.name, **text.point_to_json(point)})
        if point.state == DAMAGED:
            raise FailedError(
                f"{point.id} is damaged, and restores of {store.name} use an earlier point",
                why="the present data has pages that fail their checksums",
                fix=site.format_command("list", store.name),
            )
        if not options.json:
            command = site.format_command("restore", store.name, "--point", point.id)
            context.say(
                f"{store.name}: {point.id} has the data of {text.format_time(point.time)}",
                f"  to restore it: {command}",
            )

    code = _for_each_store(site, options.store, context, take)
    if options.json:
        context.say(json.dumps({"points": documents}))
    return code


def _confirm(change: Change, options: argparse.Namespace, context: Context) -> int | None:
    """Show a change, and ask about its loss. Return an exit code if it is not to be made."""
    screen = context.screen()
    for sentence in change.summary:
        screen.sentence(sentence)
    if change.loss:
        screen.line("Lost", change.loss)
    (context.complain if options.json else context.say)(*screen.lines)
    if options.dry_run:
        if options.json:
            context.say(json.dumps({"summary": [*change.summary], "loss": change.loss}))
        return Exit.OK
    if change.loss and not options.yes:
        if not context.asks:
            raise UsageError(
                "nothing was changed: there is no terminal to confirm this",
                fix="the same command with --yes",
            )
        if context.ask("continue? [y/N] ") not in {"y", "yes"}:
            context.complain("nothing was changed")
            return Exit.ERROR
    return None
