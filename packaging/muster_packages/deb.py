"""The .deb: the staged tree, control files from packaging/deb, dpkg-deb."""

import gzip
import hashlib
import os
import shutil
import subprocess
from datetime import UTC, datetime
from email.utils import format_datetime
from pathlib import Path

from muster_packages import libraries, pages, tree
from muster_packages.checkout import Checkout, digest, is_intact, publish
from muster_packages.distribution import Target
from muster_packages.errors import PackagingError

SCRIPTS = ("preinst", "postinst", "prerm", "postrm")
CHANGELOG = """\
muster ({version}) {suite}; urgency=medium

  * What changed is in CHANGELOG.md.

 -- muster maintainers <muster@localhost>  {date}
"""
# Takes a second where xz takes ten; the size differs by a tenth. Debian 12's dpkg reads it.
COMPRESSION = ("-Zzstd", "-z12")


def build(checkout: Checkout, target: Target) -> Path:
    """Build dist/muster_VERSION+deb12_amd64.deb, unless it is up to date.

    Args:
        checkout: the sources.
        target: its distribution and processor.

    Raises:
        PackagingError: dpkg-deb is missing or failed.
    """
    # Higher for a later release of Debian: an upgrade of the system replaces the package.
    version = f"{checkout.version}+{target.distribution.name}"
    package = checkout.dist / f"muster_{version}_{target.architecture}.deb"
    stamp = checkout.build / f"{target.name}.inputs"
    strip = libraries.find_strip(target.machine)
    inputs = digest(inputs_of(checkout.root), checkout.version, str(checkout.epoch), strip)
    with checkout.building(target.name):
        if is_intact(package) and stamp.exists() and stamp.read_text(encoding="ascii") == inputs:
            return package
        stage = checkout.build / target.name
        tree.stage(checkout, stage, target)
        _changelog(checkout, stage, version, target)
        _control(checkout, stage, version, target)
        tree.normalise(stage, checkout.epoch)
        for name in SCRIPTS:
            (stage / "DEBIAN" / name).chmod(0o755)
        checkout.dist.mkdir(exist_ok=True)
        # Build under a temporary name, so that a concurrent installation gets a complete package.
        partial = checkout.build / package.name
        _pack(stage, partial, checkout.epoch)
        publish(partial, package)
        stamp.write_text(inputs, encoding="ascii")
    return package


def inputs_of(root: Path) -> list[Path]:
    """Return every input file and directory of a package."""
    documents = ("docs", "README.md", "CHANGELOG.md", "LICENSE")
    named = [*tree.PACKAGES, "units", "packaging", pages.GENERATOR, *documents]
    return [root / name for name in named if (root / name).exists()]


def _changelog(checkout: Checkout, stage: Path, version: str, target: Target) -> None:
    """Write what Debian's tools read (deb-changelog(5)); people read CHANGELOG.md beside it."""
    text = CHANGELOG.format(
        version=version,
        suite=target.distribution.suite,
        date=format_datetime(datetime.fromtimestamp(checkout.epoch, UTC)),
    )
    path = stage / tree.DOCUMENTS.removeprefix("/") / "changelog.gz"
    path.write_bytes(gzip.compress(text.encode(), compresslevel=9, mtime=0))


def _control(checkout: Checkout, stage: Path, version: str, target: Target) -> None:
    source = checkout.root / "packaging" / "deb"
    files = [path for path in tree.walk(stage) if path.is_file() and not path.is_symlink()]
    size = sum(path.stat().st_size for path in files)
    sums = "".join(f"{_md5(path)}  {path.relative_to(stage)}\n" for path in files)
    control = stage / "DEBIAN"
    control.mkdir()
    fields = (source / "control").read_text(encoding="utf-8")
    python = target.distribution.python_version
    major, minor = map(int, python.split("."))
    (control / "control").write_text(
        fields.format(
            version=version,
            architecture=target.architecture,
            installed_size=-(-size // 1024),
            python=python,
            next_python=f"{major}.{minor + 1}",
        ),
        encoding="utf-8",
    )
    (control / "md5sums").write_text(sums, encoding="utf-8")
    for name in SCRIPTS:
        shutil.copyfile(source / name, control / name)


def _md5(path: Path) -> str:
    # dpkg's format (deb-md5sums(5)): it detects corruption, but not tampering.
    return hashlib.md5(path.read_bytes(), usedforsecurity=False).hexdigest()


def _pack(stage: Path, package: Path, epoch: int) -> None:
    command = ["dpkg-deb", "--root-owner-group", *COMPRESSION, "--build", str(stage), str(package)]
    try:
        done = subprocess.run(  # noqa: S603 (arguments from this file)
            command,
            env={**os.environ, "SOURCE_DATE_EPOCH": str(epoch)},
            capture_output=True,
            text=True,
            check=False,
        )
    except FileNotFoundError:
        raise PackagingError(
            "cannot build a .deb without dpkg-deb: install the package dpkg, also in Homebrew"
        ) from None
    if done.returncode:
        raise PackagingError(f"dpkg-deb refused: {done.stderr.strip()}")
