"""Runs the `aws` command for the distribution's agents."""

import os
import sys

from muster_common import process
from muster_common.aws import aws_errors
from muster_common.redaction import redact

_TIMED_OUT, _NOT_FOUND = 124, 127  # as timeout(1)


def run(command: list[str], seconds: float | None, *, quiet: bool = False) -> tuple[int, str]:
    """Return the exit status and the redacted errors, which are also printed unless `quiet`."""
    try:
        done = process.run(command, timeout=seconds, passthrough=True)
        status, errors = done.returncode, redact(done.stderr.rstrip())
    except TimeoutError:
        status, errors = _TIMED_OUT, f"{command[0]} did not finish within {seconds:.0f} s"
    except OSError as failed:
        status, errors = _NOT_FOUND, str(failed)
    if errors and (invalid := aws_errors.invalid_proxy(os.environ)):
        errors = f"{invalid.sentence}; {invalid.fix}"
    if errors and not quiet:
        print(errors, file=sys.stderr)
    return status, errors
