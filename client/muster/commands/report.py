"""`muster report`: collects diagnostic data into one archive, without secrets."""

import argparse
import json
import os
import time
from collections.abc import Callable
from pathlib import Path

from muster.cli.context import Context
from muster.client import plain_files
from muster.commands import config, doctor, history, plan, timeline
from muster.display import status_view
from muster.display.layout import Screen
from muster.errors import ClientError, UnreachableError
from muster.history import sources as happened
from muster.history import text as history_text
from muster.report import archive, index, machine
from muster.report.hiding import Hider
from muster.report.parts import Part, Source, collect
from muster.timeline import svg
from muster_api.constants import Exit
from muster_api.json_fields import Document, part, rows, text

EXAMPLE = """example:
  sudo muster report --from 2d

The archive contains the status of every member, the plan, configuration and
history, this node's journals, and the state of Pacemaker and Corosync. Start
with its index.html. Secrets are hidden; names and addresses are not."""
DAY = 86_400.0  # seconds


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "--from",
        dest="begin",
        metavar="TIME",
        default="1d",
        help=f"start of the journals: {history.TIME}; default: 1d",
    )
    parser.add_argument("--output", metavar="FILE", help="the archive, a new .tar.gz file")


def run(options: argparse.Namespace, context: Context) -> int:
    """Collect everything, and write the archive."""
    begin = history.begin(options.begin, context)
    moment = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(context.wall()))
    folder = f"muster-report-{os.uname().nodename}-{moment}"
    path = Path(options.output or f"{folder}.tar.gz")
    files, missing = _Report(context).files(begin)
    archive.write(path, folder, files, context.wall())
    context.say(f"wrote {path}: open {folder}/index.html in it first")
    if missing:
        names = ", ".join(one.file for one in missing)
        context.say(f"missing: {names}; index.html explains why")
        if os.geteuid() != 0:
            context.say("  next: sudo muster report")
    return Exit.OK


class _Report:
    """Asks musterd, the journal and the cluster, once each."""

    def __init__(self, context: Context) -> None:
        self._context, self._hider = context, Hider()
        self._status: Document = {}
        self._down = ""
        self._history = happened.History([], None, [])
        self._members: list[Document] = []

    def files(self, begin: float) -> tuple[dict[str, str], list[Part]]:
        """Return the archive's files by name, and the parts that are missing."""
        self._ask_status()
        parts = collect([*self._sources(), *machine.sources(begin)], self._hider)
        found = {one.file: one.text for one in parts if not one.why}
        missing = [one for one in parts if one.why]
        page = index.page(
            index.Report(
                status=self._hider.hide_document(self._status),
                down=self._hider.hide_text(self._down),
                incidents=self._history.incidents,
                parts=parts,
                picture=found.get("timeline.svg", ""),
                members=self._members,
                made=self._context.wall(),
            )
        )
        return {"index.html": self._hider.hide_echoes(page), **found}, missing

    def _ask_status(self) -> None:
        """Ask musterd; if it is down, take the last status that it wrote."""
        try:
            self._status = self._context.client.status()
        except ClientError as error:
            self._down = error.why or error.what
            if isinstance(error, UnreachableError):
                self._status = plain_files.document(self._context.status_file) or {}

    def _sources(self) -> list[Source]:
        client, drawn = self._context.client, self._drawn
        return [
            Source("status.txt", "cluster status", self._status_text),
            Source("status.json", "cluster status as JSON", self._status_json),
            Source("members.txt", "status as reported by each other member", self._members_text),
            Source("cloud.json", "instance metadata and EC2 data known to musterd", self._cloud),
            Source("history.txt", "failovers, fences and moves", self._history_text),
            Source("timeline.svg", "timeline of the founding", self._timeline),
            Source("events.json", "events since musterd started", self._events),
            Source("plan.txt", "differences from the spec", drawn(client.plan, plan.draw)),
            Source("config.toml", "the spec, with its sources", drawn(client.config, config.draw)),
            Source(
                "doctor.txt",
                "checks of network, permissions and limits",
                drawn(
                    client.preflight, lambda found, screen: doctor.draw(found, screen, every=True)
                ),
            ),
        ]

    def _known_status(self) -> Document:
        if not self._status:
            raise ClientError(
                "no status is available", why=self._down, fix="systemctl status musterd"
            )
        return self._status

    def _status_text(self) -> str:
        screen = Screen(self._context.wall())
        document = self._hider.hide_document(self._known_status())
        return "\n".join(status_view.status(document, screen, unreachable=self._down))

    def _status_json(self) -> str:
        return self._json(self._known_status())

    def _members_text(self) -> str:
        """Have musterd ask the other members; keep their answers for the page."""
        answer = self._context.client.members()
        self._members = list(map(self._hider.hide_document, rows(answer, "members")))
        screen = Screen(self._context.wall())
        lines = []
        for one in self._members:
            name, why = text(one, "name"), text(one, "why")
            shown = [why] if why else status_view.status(part(one, "status"), screen)
            lines += [f"=== {name} ===", "", *shown, ""]
        return "\n".join(lines)

    def _history_text(self) -> str:
        found = happened.read(self._context.client, 0.0)
        cleaned = [one.cleaned(self._hider.hide_text) for one in found.incidents]
        self._history = happened.History(cleaned, found.begins, found.gaps)
        return "\n".join(history_text.draw(self._history, Screen(self._context.wall())))

    def _timeline(self) -> str:
        title, drawn = timeline.here(self._context)
        return svg.draw(drawn, title)

    def _events(self) -> str:
        events = map(self._hider.hide_document, self._context.client.recorded_events())
        return "\n".join(map(json.dumps, events))

    def _cloud(self) -> str:
        """Return the parts of the status that come from instance metadata and from EC2."""
        status = self._known_status()
        keys = ("instance_id", "name", "address", "zone")
        return self._json(
            {
                "metadata": part(status, "self"),
                "ec2": [{key: text(one, key) for key in keys} for one in rows(status, "nodes")],
                "addresses": rows(status, "addresses"),
                "balancers": rows(status, "balancers"),
                "fencing": part(part(status, "fencing"), "map"),
            }
        )

    def _json(self, document: Document) -> str:
        return json.dumps(self._hider.hide_document(document), indent=2)

    def _drawn(
        self, ask: Callable[[], Document], draw: Callable[[Document, Screen], list[str]]
    ) -> Callable[[], str]:
        """Return what reads a document and draws it as text."""
        return lambda: "\n".join(draw(self._hider.hide_document(ask()), Screen(0.0)))
