"""Runs an alert program for a notification, with the variables that Pacemaker would set.

Source: "Pacemaker Administration", "Writing an Alert Agent".
"""

import os
import re
import signal
import subprocess
import tempfile
import time
from contextlib import suppress

from muster_common.redaction import redact, redact_echo
from muster_common.text import durations
from muster_monitor.notices import Notice
from muster_monitor.settings import Target

_TIMEOUT = 40.0  # seconds; covers the three attempts of muster's own programs
_STAMP = "%H:%M:%S.%06N"  # Pacemaker's default
_INHERITED = re.compile(r"PATH|LANG|TZ|HOME|AWS_\w+|\w+_proxy", re.IGNORECASE)
_QUOTED = 400  # characters quoted from a failed program's output


def wants(target: Target, notice: Notice) -> bool:
    """Return False if the option `kinds` excludes the notification."""
    kinds = target.options.get("kinds", "").replace(",", " ").split()
    return not kinds or notice.kind in kinds


def variables(target: Target, notice: Notice, at: float, cluster: str) -> dict[str, str]:
    """Return the program's environment; `at` is in seconds since 1970."""
    micro = f"{int(at % 1 * 1e6):06d}"
    pattern = target.meta.get("timestamp-format", _STAMP)
    pattern = re.sub(r"%0?([1-6]?)N", lambda found: micro[: int(found[1] or 6)], pattern)
    given = {
        "kind": notice.kind,
        "node": notice.node or os.uname().nodename,
        "desc": notice.text,
        "recipient": target.recipient,
        "timestamp": time.strftime(pattern, time.localtime(at)),
        "timestamp_epoch": str(int(at)),
        "timestamp_usec": str(int(micro)),
        "version": "muster",  # Pacemaker's sample agents refuse to run without one
        "cluster": cluster,
        "code": notice.code,
        "severity": notice.severity,
        "fix": notice.fix,
    }
    inherited = {name: value for name, value in os.environ.items() if _INHERITED.fullmatch(name)}
    return {**inherited, **target.options, **{f"CRM_alert_{k}": v for k, v in given.items()}}


def run(target: Target, notice: Notice, at: float, cluster: str) -> str:
    """Run the program; return why it failed, "" if it succeeded."""
    seconds = (durations.milliseconds(target.meta.get("timeout", "")) or 0) / 1000 or _TIMEOUT
    try:
        # A file, not a pipe: a child that the program leaves behind would keep a pipe open.
        with tempfile.TemporaryFile() as output:
            process = subprocess.Popen(  # noqa: S603 (from root's spec)
                [target.program],
                env=variables(target, notice, at, cluster),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
            try:
                code = process.wait(seconds)
            except subprocess.TimeoutExpired:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
                return f"{target.program} timed out after {seconds:g} s"
            output.seek(max(output.seek(0, os.SEEK_END) - 4096, 0))
            last = output.read().decode(errors="replace").strip().rpartition("\n")[2]
    except (OSError, ValueError) as error:
        return f"cannot run {target.program}: {error}"
    if target.recipient:
        last = last.replace(target.recipient, "RECIPIENT")  # a webhook's URL is a secret
    last = redact_echo(last, target.recipient, *target.options.values())
    return f"{target.program} exited with {code}: {redact(last)[:_QUOTED]}" if code else ""
