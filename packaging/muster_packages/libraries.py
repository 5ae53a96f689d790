"""The bundled libraries: installed from the lock, trimmed, cached by their inputs."""

import platform
import shutil
import subprocess
import sys
from pathlib import Path

from muster_packages import aws_models
from muster_packages.checkout import Checkout, digest
from muster_packages.distribution import DEBIAN_12, Target
from muster_packages.errors import PackagingError

PLATFORMS = ("manylinux_2_28", "manylinux_2_17", "manylinux2014")

# Never imported on a node: sources of extension modules, type stubs, tests, command line tools;
# boto3's own layer (musterd uses botocore, `muster image` runs on a workstation); dateutil's copy
# of the time zones (botocore uses only UTC and the local one).
UNUSED_FILES = ("*.pyx", "*.pxd", "*.pxi", "*.c", "*.h", "*.pyi", "*.hash")
UNUSED_FOLDERS = ("bin", "propcache/tests")
UNUSED_LIBRARIES = ("boto3", "s3transfer", "tzdata")


def pip_options(target: Target) -> list[str]:
    """Return the options that make pip select wheels for the node, not for this machine."""
    platforms = [f"--platform={each}_{target.machine}" for each in PLATFORMS]
    python = f"--python-version={target.distribution.python_version}"
    return [*platforms, python, "--implementation=cp", "--only-binary=:all:"]


def build(checkout: Checkout, target: Target) -> Path:
    """Return the directory with the libraries, rebuilding it if its inputs changed.

    Args:
        checkout: the sources.
        target: determines their Python version and architecture.

    Raises:
        PackagingError: pip could not install the locked versions.
    """
    here = Path(__file__).parent
    inputs = [checkout.lock, aws_models.OPERATIONS, here / "aws_models.py", Path(__file__)]
    options = pip_options(target)
    strip = find_strip(target.machine)
    made = checkout.build / f"libraries-{digest(inputs, *options, strip)}"
    if made.exists():
        return made
    partial = made.with_suffix(".partial")
    shutil.rmtree(partial, ignore_errors=True)
    partial.mkdir(parents=True)
    print(f"bundling the libraries of {checkout.lock.name} (once)", flush=True)
    install(checkout.lock, partial, options)
    _trim_botocore(partial / "botocore")
    _drop_unused(partial)
    if strip:
        _strip(partial, strip)
    else:
        print(f"note: without {target.machine}-linux-gnu-strip, the package is larger", flush=True)
    partial.rename(made)
    return made


def install(lock: Path, target: Path, options: list[str]) -> None:
    """Install exactly the wheels of a lock into a directory. Raises PackagingError."""
    pip = [sys.executable, "-I", "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    done = subprocess.run(  # noqa: S603 (arguments from this file)
        [
            *pip,
            "--no-compile",
            "--no-deps",
            "--require-hashes",
            f"--requirement={lock}",
            f"--target={target}",
            *options,
        ],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise PackagingError(f"pip could not install what {lock.name} names:\n{done.stderr}")


def _trim_botocore(botocore: Path) -> None:
    trimmed = botocore.with_name("botocore-data")
    aws_models.trim(botocore / "data", trimmed, aws_models.wanted())
    shutil.rmtree(botocore / "data")
    trimmed.rename(botocore / "data")
    # botocore would trust its own CA bundle; use the one that the node's administrator controls.
    (botocore / "cacert.pem").unlink()
    (botocore / "cacert.pem").symlink_to(DEBIAN_12.certificates)


def find_strip(machine: str) -> str:
    """Return the program that strips Linux's libraries for a processor; "" if there is none."""
    names = [f"{machine}-linux-gnu-strip"]
    if (sys.platform, platform.machine()) == ("linux", machine):
        names.append("strip")  # only Debian also has the long name
    return next(filter(shutil.which, names), "")


def _strip(tree: Path, program: str) -> None:
    """Drop debugging symbols, a quarter of the whole."""
    done = subprocess.run(  # noqa: S603 (files of our own build folder)
        [program, "--strip-unneeded", *sorted(map(str, tree.rglob("*.so")))],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise PackagingError(f"strip refused: {done.stderr.strip()}")


def _drop_unused(tree: Path) -> None:
    for pattern in (*UNUSED_FOLDERS, *UNUSED_LIBRARIES, *(f"{n}-*" for n in UNUSED_LIBRARIES)):
        for folder in tree.glob(pattern):
            shutil.rmtree(folder)
    for pattern in UNUSED_FILES:
        for path in tree.rglob(pattern):
            path.unlink()
    for path in tree.glob("*.dist-info/*"):
        # pip's own records of where and how it installed.
        if path.name in {"RECORD", "INSTALLER", "REQUESTED", "direct_url.json"}:
            path.unlink()
