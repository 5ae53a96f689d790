"""The copy of the working tree in which guards are removed. It is kept for its bytecode."""

import shutil
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

PACKAGES = ("common", "daemon", "client")


def update(root: Path, copy: Path) -> None:
    """Copy every file that git does not ignore, and delete those that are gone."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    listed = subprocess.check_output(command, cwd=root, text=True).split("\0")
    names = {name for name in listed if (root / name).is_file()}
    index = copy / ".copied"
    for name in set(index.read_text().splitlines() if index.exists() else ()) - names:
        (copy / name).unlink(missing_ok=True)
    for name in names:
        source, target = root / name, copy / name
        if not target.exists() or target.read_bytes() != source.read_bytes():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(source, target)
            _delete_bytecode(target)
    index.write_text("\n".join(names))
    _create_virtualenv(copy)


def python(copy: Path) -> Path:
    """Return an interpreter that imports the copy, even with -I or an empty environment."""
    return copy / ".venv/bin/python"


@contextmanager
def edited(path: Path, text: str) -> Iterator[None]:
    """Replace a file's contents for the duration of the block."""
    original = path.read_text()
    try:
        path.write_text(text)
        _delete_bytecode(path)
        yield
    finally:
        path.write_text(original)
        _delete_bytecode(path)


def _delete_bytecode(path: Path) -> None:
    # Python misses an edit of the same size within the same second.
    for cached in path.parent.glob(f"__pycache__/{path.stem}.*.pyc"):
        cached.unlink()


def _create_virtualenv(copy: Path) -> None:
    venv.create(copy / ".venv", symlinks=True)
    libraries = Path(sysconfig.get_path("purelib"))
    paths = [*(copy / name for name in PACKAGES), libraries]
    own = copy / ".venv" / libraries.relative_to(sys.prefix)
    (own / "copy.pth").write_text("".join(f"{path}\n" for path in paths))
