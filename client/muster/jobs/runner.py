"""Runs a job's command as if root had typed it on this node, and records its output."""

import io
import json
import os
import shutil
import syslog
import traceback
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import TextIO

from muster.cli import main as cli
from muster.cli.context import Context
from muster.cluster import names, programs
from muster.cluster.programs import pacemaker
from muster.cluster.trusted import Trusted
from muster.errors import ClientError
from muster.jobs import protocol
from muster.jobs.protocol import Request
from muster_api.constants import Exit
from muster_common.pacemaker import cluster_state
from muster_common.redaction import command_line, redact, redact_output

VERBS = (
    *("plan", "apply", "standby", "unstandby", "move", "reboot", "maintenance"),
    *("backup", "data", "drill", "logs"),
)
_REBOOT_LOG = ("journalctl", "--unit=muster-reboot", "--lines=20", "--output=cat")


class _Stream(io.StringIO):
    """Appends what is written to the job's output, under a key."""

    def __init__(self, output: TextIO, key: str) -> None:
        super().__init__()
        self._output, self._key = output, key

    def write(self, text: str, /) -> int:
        """Append the text."""
        if text:
            _append(self._output, self._key, text)
        return len(text)


def run(request: Request, folder: Path, path: Path) -> None:
    """Run a request in a new working directory, and append its output to a file."""
    line = redact(command_line(("muster", *request.words)))
    os.environ["SUDO_USER"] = "systems-manager"  # as whom status names the author of a reboot
    syslog.openlog("muster-operate")
    syslog.syslog(f"runs {line}")
    with path.open("a", encoding="ascii") as output:
        with redirect_stdout(_Stream(output, "out")), redirect_stderr(_Stream(output, "err")):
            try:
                code = _run_in(folder, request, output)
            except SystemExit as usage:  # an option that only a newer workstation knows
                code = Exit.ERROR if usage.code else Exit.OK  # to `plan`, 2 means changes
            except Exception:  # noqa: BLE001 (nobody else would see it)
                traceback.print_exc()
                code = Exit.ERROR
        shutil.rmtree(folder, ignore_errors=True)
        _append(output, "exit", int(code))
    syslog.syslog(f"{line} ended with {int(code)}")


def _run_in(folder: Path, request: Request, output: TextIO) -> int:
    folder.mkdir(mode=0o700)
    for name, content in request.files.items():
        (folder / name).write_bytes(content)
    context, (verb, *rest) = Context(), request.words
    if verb == protocol.REBOOTS:
        return _print_reboots(context, Trusted("".join(rest)))
    if verb == protocol.REBOOT_LOG:
        context.say(redact_output(programs.output(*_REBOOT_LOG)).rstrip())
        return Exit.OK
    if verb not in VERBS:
        context.complain(f"muster: this node cannot run {verb!r} for a workstation")
        return Exit.ERROR
    with chdir(folder):
        code = cli.main(request.words, context)
    if request.fetch and code == Exit.OK:
        _append(output, "file", protocol.encode((folder / request.fetch).read_bytes()))
    return code


def _print_reboots(context: Context, typed: Trusted) -> Exit:
    """Print the planned reboots of a node, or of all. Without quorum, the CIB may be outdated."""
    try:
        cluster = cluster_state.read(pacemaker().status(fence_history=True))
        wanted = names.node(typed) if typed else ""
    except ClientError as error:
        context.complain(*error.lines())
        return error.exit
    if cluster is None or not cluster.quorate:
        return Exit.UNREACHABLE
    reboots = [
        {"node": node, "stage": mark.stage, "program": mark.program}
        for node, mark in sorted(cluster.reboots.items())
        if wanted in {"", node} and not mark.event
    ]
    # crm_mon shows no attribute of a node that is down, so its mark may still be there.
    reboots += [
        {"node": node, "stage": "offline"}
        for node in sorted({*cluster.offline, *(each.name for each in cluster.remotes)})
        if wanted in {"", node} and node not in {*cluster.usable, *cluster.reboots}
    ]
    context.say(json.dumps({"reboots": reboots}))
    return Exit.OK


def _append(output: TextIO, key: str, value: str | int) -> None:
    output.write(json.dumps({key: value}) + "\n")
    output.flush()
