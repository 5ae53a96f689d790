"""`muster timeline`: cluster formation from boot to formed, across all nodes."""

import argparse
from pathlib import Path

from muster.cli.context import Context
from muster.display.node_activity import OWN, History
from muster.errors import ClientError, UnreachableError
from muster.timeline import lanes, sources
from muster_api.constants import Exit
from muster_api.json_fields import Document, part, text

EXAMPLE = """examples:
  sudo muster timeline
  muster timeline --svg founding.svg
  muster timeline node-1.json node-2.json    # `muster events --json` of each

For other nodes it shows only the steps that they reported to this one; pass
each node's events for the full picture. After a restart of musterd, it reads
the events from the journal."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("files", nargs="*", metavar="FILE", help="events, one file per node")
    parser.add_argument("--svg", metavar="FILE", help="write an SVG picture")


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the timeline, or write the SVG."""
    title, timeline = _files(options.files) if options.files else here(context)
    if options.svg:
        from muster.timeline import svg

        try:
            Path(options.svg).write_text(svg.draw(timeline, title), encoding="utf-8")
        except OSError as error:
            raise ClientError(
                f"cannot write {options.svg}",
                why=error.strerror or str(error),
                fix="muster timeline --svg ANOTHER-FILE",
            ) from error
        context.say(timeline.summary(), f"wrote {options.svg}")
        return Exit.OK
    from muster.timeline import text as drawing

    context.say(*drawing.draw(timeline, context.screen()))
    return Exit.OK


def _files(paths: list[str]) -> tuple[str, lanes.Timeline]:
    histories = [(Path(path).stem, sources.of_file(path)) for path in paths]
    for path, (_, history) in zip(paths, histories, strict=True):
        if not history.tracks[OWN].bars:
            raise ClientError(
                f"{path} contains no events",
                why="it must be the output of `muster events --json`",
                fix="on that node: muster events --json > events.json",
            )
    now = max(history.last for _, history in histories)
    return "founding", lanes.build(histories, boot=None, now=now)


def here(context: Context) -> tuple[str, lanes.Timeline]:
    """Return the timeline of this node's events; after a restart of musterd, from the journal."""
    document: Document = {}
    try:
        document = context.client.status()
        history: History | None = sources.of_musterd(context.client)
    except UnreachableError:
        history = None
    if history is None or not lanes.tells_founding(history):
        history = sources.of_journal()
    name = text(part(document, "self"), "name") or "this node"
    title = text(part(document, "cluster"), "name") or "founding"
    boot, now = None, history.last
    if history.start is not None:
        boot = sources.uptime_at(history.start, context.wall())
        now = context.wall() - history.start
    return title, lanes.build([(name, history)], boot=boot, now=now)
