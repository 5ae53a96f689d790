"""Runs Pacemaker's command-line tools."""

import os
import subprocess

from muster.errors import ClientError

SECONDS = 60.0


def environment() -> dict[str, str]:
    """Return the environment for programs whose output is parsed: untranslated English."""
    return {**os.environ, "LC_ALL": "C"}


def output(
    *words: str,
    said: str = "",
    codes: frozenset[int] = frozenset({0}),
    seconds: float = SECONDS,
    folder: str | None = None,
) -> str:
    """Run a program and return its output.

    Args:
        words: the command.
        said: its standard input.
        codes: the exit codes of success.
        seconds: its timeout.
        folder: its working directory.

    Raises:
        ClientError: it failed or timed out.
    """
    line = " ".join(words)
    try:
        done = subprocess.run(  # noqa: S603 (no shell)
            words,
            input=said.encode(),
            capture_output=True,
            check=False,
            timeout=seconds,
            env=environment(),
            cwd=folder,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        late = isinstance(error, subprocess.TimeoutExpired)
        why = f"no response within {seconds:.0f} s" if late else str(error)
        raise ClientError(f"`{line}` failed", why=why, fix=f"sudo {line}") from error
    if done.returncode not in codes:
        why = done.stderr.decode("utf-8", "replace").strip()[-500:]
        raise ClientError(f"`{line}` failed", why=why, fix=f"sudo {line}")
    return done.stdout.decode("utf-8", "replace")
