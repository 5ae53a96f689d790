"""Lets root edit a copy of the spec."""

import os
import shlex
import subprocess
import tempfile
from pathlib import Path

from muster.errors import ClientError


def edited(path: Path, content: bytes) -> bytes:
    """Return the content after the user has edited it. Raises ClientError if the editor fails."""
    editor = os.environ.get("VISUAL") or os.environ.get("EDITOR") or "vi"
    with tempfile.TemporaryDirectory() as folder:
        draft = Path(folder, path.name)
        draft.write_bytes(content)
        done = subprocess.run([*shlex.split(editor), str(draft)], check=False)  # noqa: S603
        if done.returncode:
            raise ClientError(
                f"{editor} ended with {done.returncode}", why="nothing was changed", fix="EDITOR=vi"
            )
        return draft.read_bytes()
