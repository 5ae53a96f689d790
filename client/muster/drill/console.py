"""A drill's dialogue with the user. A lost terminal or pipe stops it, but not its cleanup."""

import json
import os
import threading
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from muster.cli.context import Context
from muster.cli.main import INTERRUPTED
from muster.drill import document, files, text
from muster.errors import ClientError
from muster_api import json_fields
from muster_api.constants import Exit
from muster_api.json_fields import Document
from muster_common.messages.message import Problems

_EXIT = {document.PASSED: Exit.OK, document.INTERRUPTED: INTERRUPTED}


class Console:
    """With `as_json`, standard output gets only the document, and standard error the rest.

    Attributes:
        stop: set once the drill is to stop.
        warnings: are added to the plan and to the report, and leave the verdict as it is.
    """

    def __init__(self, context: Context, *, as_json: bool) -> None:
        self._context, self._as_json = context, as_json
        self.stop = threading.Event()
        self.warnings: Problems = ()

    def say(self, *lines: str) -> None:
        """Print progress."""
        self._print(lines, is_error=self._as_json)

    def line(self, label: str, words: str, painted: str = "", paint: str = "") -> None:
        """Print a line of `text.labelled`."""
        self.say(*text.labelled(label, words, self._context.screen(), painted, paint))

    def interrupt(self) -> None:
        """Take a request to stop."""
        self.stop.set()
        self.line("stop", "the drill finishes this step, and then restores the cluster")

    def show_plan(self, plan: Document) -> None:
        """Print a plan, before the drill."""
        self.say(*text.plan(document.add_warnings(plan, self.warnings), self._context.screen()))

    def show_dry_run(self, plan: Document) -> None:
        """Print a plan as the command's result."""
        if self._as_json:
            shown = document.add_warnings(plan, self.warnings)
            self._print([json.dumps(shown, indent=2)], is_error=False)
        else:
            self.show_plan(plan)

    def confirm(self, plan: Document) -> None:
        """Print a plan, and ask. Raises ClientError unless the answer is yes."""
        self.show_plan(plan)
        if not self._context.asks:
            raise ClientError(
                "the drill has not begun, and nothing was changed",
                why="there is no terminal to confirm the plan",
                fix="run it again with --yes",
            )
        if self._context.ask("Run this drill? [y/N] ") not in {"y", "yes"}:
            raise ClientError("the drill was declined, and nothing was changed")

    def finish(self, report: Document, stem: Path | None) -> int:
        """Write the files, print the verdict, and return the exit code. Raises ClientError."""
        report = document.add_warnings(report, self.warnings)
        try:
            written = files.write(stem, report, json_fields.text(report, "node")) if stem else []
        finally:
            if self._as_json:
                self._print([json.dumps(report, indent=2)], is_error=False)
            else:
                self.say(*text.verdict(report, self._context.screen()))
        for path in written:
            self.line("report", str(path))
        return _EXIT.get(json_fields.text(report, "verdict"), Exit.FAILED)

    def _print(self, lines: Sequence[str], *, is_error: bool) -> None:
        context = self._context
        try:
            (context.complain if is_error else context.say)(*lines)
        except OSError:
            self.stop.set()
            with suppress(OSError):  # or Python would fail to flush it, and change the exit code
                stream = context.err if is_error else context.out
                os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
