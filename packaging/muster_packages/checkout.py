"""The checkout being packaged, and its metadata."""

import fcntl
import hashlib
import os
import subprocess
import tomllib
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Checkout:
    """The source directory, the build directories and the version."""

    root: Path
    version: str
    epoch: int  # Unix timestamp of every packaged file

    @property
    def build(self) -> Path:
        """Intermediate files, safe to delete."""
        return self.root / "build"

    @contextmanager
    def building(self, name: str) -> Iterator[None]:
        """Wait for any other build of this target: both would use the same folders."""
        self.build.mkdir(exist_ok=True)
        with (self.build / f"{name}.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    @property
    def dist(self) -> Path:
        """Finished packages."""
        return self.root / "dist"

    @property
    def lock(self) -> Path:
        """The exact bundled libraries, with hashes."""
        return self.root / "packaging" / "requirements.lock"

    @property
    def tools_lock(self) -> Path:
        """The exact tools that write the manual pages and completions, with hashes."""
        return self.root / "packaging" / "page-tools.lock"


def load(root: Path) -> Checkout:
    """Read the version and the date of the sources.

    The date is SOURCE_DATE_EPOCH, or that of the last commit, or (outside git) of pyproject.toml.
    """
    project = tomllib.loads((root / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    return Checkout(root, project["version"], _epoch(root))


def _epoch(root: Path) -> int:
    if given := os.environ.get("SOURCE_DATE_EPOCH"):
        return int(given)
    try:
        asked = subprocess.run(  # noqa: S603 (fixed arguments)
            ["git", "-C", str(root), "log", "-1", "--format=%ct"],  # noqa: S607 (from PATH)
            capture_output=True,
            text=True,
            check=False,
        )
    except FileNotFoundError:
        asked = None
    if asked is not None and asked.returncode == 0 and asked.stdout.strip():
        return int(asked.stdout)
    return int((root / "pyproject.toml").stat().st_mtime)


def _checksum(package: Path) -> bytes:
    """Return a package's line for `sha256sum --check`."""
    return f"{hashlib.sha256(package.read_bytes()).hexdigest()}  {package.name}\n".encode()


def publish(built: Path, package: Path) -> None:
    """Move a package into place, and write its checksum."""
    built.replace(package)
    Path(f"{package}.sha256").write_bytes(_checksum(package))


def is_intact(package: Path) -> bool:
    """Return True if a package and its checksum exist, and match."""
    try:
        return Path(f"{package}.sha256").read_bytes() == _checksum(package)
    except FileNotFoundError:
        return False


def digest(paths: Iterable[Path], *words: str) -> str:
    """Return a digest of files (recursively for directories) and strings."""
    whole = hashlib.sha256()
    for word in words:
        whole.update(word.encode() + b"\0")
    for path in paths:
        below = sorted(path.rglob("*")) if path.is_dir() else [path]
        for each in below:
            if each.is_file() and "__pycache__" not in each.parts:
                whole.update(str(each.relative_to(path.parent)).encode() + b"\0")
                whole.update(hashlib.sha256(each.read_bytes()).digest())
    return whole.hexdigest()[:20]
