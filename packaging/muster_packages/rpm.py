"""The .rpm for RHEL: the staged tree, packaging/rpm/muster.spec, Debian's rpmbuild."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from muster_packages import libraries, tree
from muster_packages.checkout import Checkout, digest, is_intact, publish
from muster_packages.deb import inputs_of
from muster_packages.distribution import RHEL_8, Target
from muster_packages.errors import PackagingError

# Directories that only muster owns; all others belong to base packages.
OWNED = (
    "/usr/lib/muster",
    "/usr/lib/systemd/system/corosync.service.d",
    "/usr/lib/systemd/system/nftables.service.d",
    "/usr/lib/systemd/system/pacemaker.service.d",
    "/usr/lib/systemd/system/pacemaker_remote.service.d",
    "/usr/lib/systemd/system/pcsd-ruby.service.d",
    "/usr/lib/systemd/system/pcsd.service.d",
    "/usr/libexec/muster",
    "/usr/share/doc/muster",
)


def build(checkout: Checkout, target: Target | None = None) -> Path:
    """Build dist/muster-VERSION-1.el8.x86_64.rpm, unless it is up to date.

    Args:
        checkout: the sources.
        target: the build target; by default RHEL 8 and 9 on this machine's architecture.

    Raises:
        PackagingError: rpmbuild is missing or failed.
    """
    target = target or Target(RHEL_8)
    release = f"1.{target.distribution.name}"
    package = checkout.dist / f"muster-{checkout.version}-{release}.{target.machine}.rpm"
    stamp = checkout.build / f"{target.name}.inputs"
    strip = libraries.find_strip(target.machine)
    inputs = digest(inputs_of(checkout.root), checkout.version, str(checkout.epoch), strip)
    with checkout.building(target.name):
        if is_intact(package) and stamp.exists() and stamp.read_text(encoding="ascii") == inputs:
            return package
        stage = checkout.build / target.name
        tree.stage(checkout, stage, target)
        _foretell_byte_code(stage, target.distribution.python_version)
        tree.normalise(stage, checkout.epoch)
        files = checkout.build / f"{target.name}.files"
        files.write_text("".join(f"{line}\n" for line in _listed(stage)), encoding="utf-8")
        checkout.dist.mkdir(exist_ok=True)
        publish(_pack(checkout, target), package)
        stamp.write_text(inputs, encoding="ascii")
    return package


def bundled(lock: Path) -> str:
    """Return the `Provides` line for the bundled libraries, for vulnerability tracking."""
    names = [line.split(" ")[0].partition("==") for line in lock.read_text("utf-8").splitlines()]
    kept = [
        (name, version)
        for name, equals, version in names
        if equals and name not in libraries.UNUSED_LIBRARIES
    ]
    return "Provides: " + " ".join(f"bundled(python3dist({n})) = {v}" for n, v in kept)


def _foretell_byte_code(stage: Path, python: str) -> None:
    """Put an empty file where each module's byte code will be: rpm removes what it knows of."""
    tag = f"cpython-{python.replace('.', '')}"
    for source in sorted((stage / "usr/lib/muster").rglob("*.py")):
        folder = source.parent / "__pycache__"
        folder.mkdir(exist_ok=True)
        (folder / f"{source.stem}.{tag}.pyc").touch()


def _listed(stage: Path) -> Iterator[str]:
    """Yield each path as a line of %files, with its mode."""
    for path in tree.walk(stage):
        installed = f"/{path.relative_to(stage)}"
        quoted = f'"{installed}"'
        if path.is_symlink():
            yield quoted
        elif path.is_dir():
            if installed.startswith(OWNED):
                yield f"%dir %attr(0755,root,root) {quoted}"
        else:
            kind = "%doc " if installed.startswith(tree.DOCUMENTS) else ""
            if path.suffix == ".pyc":
                kind = "%ghost "  # created at installation
            yield f"{kind}%attr({path.stat().st_mode & 0o777:04o},root,root) {quoted}"


def spec_arguments(checkout: Checkout, target: Target) -> list[str]:
    """Return the target, the macros and the spec file, as rpmbuild and rpmspec take them."""
    top = checkout.build / f"rpmbuild-{target.name}"
    definitions = {
        "_topdir": top,
        "_rpmdir": top,
        "_buildhost": "reproducible",
        "source_date_epoch_from_changelog": 0,
        "use_source_date_epoch_as_buildtime": 1,
        "clamp_mtime_to_source_date_epoch": 1,
        "muster_version": checkout.version,
        "muster_release": f"1.{target.distribution.name}",
        "muster_python": target.distribution.python,
        "muster_needs": " ".join(target.distribution.needs),
        "muster_stage": checkout.build / target.name,
        "muster_files": checkout.build / f"{target.name}.files",
        "muster_pre": checkout.root / "packaging" / "deb" / "preinst",
        "muster_bundled": bundled(checkout.lock),
    }
    defined = [word for key, value in definitions.items() for word in ("-D", f"{key} {value}")]
    spec = checkout.root / "packaging" / "rpm" / "muster.spec"
    return ["--target", f"{target.machine}-redhat-linux", *defined, str(spec)]


def _pack(checkout: Checkout, target: Target) -> Path:
    top = checkout.build / f"rpmbuild-{target.name}"
    shutil.rmtree(top, ignore_errors=True)
    try:
        done = subprocess.run(  # noqa: S603 (arguments from this file)
            ["rpmbuild", "-bb", "--quiet", "--nodeps", *spec_arguments(checkout, target)],  # noqa: S607 (from PATH)
            env={**os.environ, "SOURCE_DATE_EPOCH": str(checkout.epoch), "LC_ALL": "C.UTF-8"},
            capture_output=True,
            text=True,
            check=False,
        )
    except FileNotFoundError:
        raise PackagingError(
            "cannot build an .rpm without rpmbuild: `sudo apt install rpm`,"
            " `sudo dnf install rpm-build`, or `brew install rpm`"
        ) from None
    if done.returncode:
        raise PackagingError(f"rpmbuild refused: {done.stderr.strip()}")
    [made] = top.glob(f"{target.machine}/*.rpm")
    return made
