"""Writes the locks in packaging/: the exact versions that pip resolves, with hashes."""

import json
import subprocess
import sys
import tomllib

from muster_packages.checkout import Checkout
from muster_packages.distribution import everything
from muster_packages.errors import PackagingError
from muster_packages.libraries import pip_options

NOT_BUNDLED = (
    "botocore[crt]",  # only a workstation needs it
    "pyyaml",  # only muster-user-data and `muster check` need it
)
HEADER = """\
# What the packages bundle, exactly: written by `make lock` from the dependencies in pyproject.toml.
# One hash for each wheel of the packages' Pythons and processors; pip refuses any other file.
"""
TOOLS_HEADER = """\
# What writes the packages' manual pages and completions: written by `make lock` from the group
# `pages` in pyproject.toml. One hash for each wheel of the systems that can build a package.
"""
WORKSTATIONS = (
    *(
        f"{system}_{machine}"
        for system in ("manylinux2014", "musllinux_1_2")
        for machine in ("x86_64", "aarch64")
    ),
    "macosx_14_0_x86_64",
    "macosx_14_0_arm64",
)


def write(checkout: Checkout) -> None:
    """Resolve the project's dependencies for the nodes, and the tools for the workstations.

    Raises:
        PackagingError: pip found no set of wheels, or different versions for some target.
    """
    project = tomllib.loads((checkout.root / "pyproject.toml").read_text(encoding="utf-8"))
    dependencies: list[str] = project["project"]["dependencies"]
    wanted = [each for each in dependencies if not each.startswith(NOT_BUNDLED)]
    nodes = [pip_options(target) for target in everything()]
    checkout.lock.write_text(HEADER + _entries(nodes, wanted), encoding="utf-8")
    hosts = [[f"--platform={each}", "--only-binary=:all:"] for each in WORKSTATIONS]
    tools = _entries(hosts, project["dependency-groups"]["pages"])
    checkout.tools_lock.write_text(TOOLS_HEADER + tools, encoding="utf-8")


def _entries(platforms: list[list[str]], wanted: list[str]) -> str:
    """Return the lines of a lock for some platforms, each given as pip's options."""
    first, *others = platforms
    found = _resolved(first, wanted)
    pinned = [f"{name}=={version}" for name, version in found]
    for options in others:
        # The same options give the same wheels, which pip takes from its cache.
        for library, hashes in _resolved(options, pinned).items():
            found[library] |= hashes
    return "".join(map(_entry, sorted(found.items())))


def _resolved(options: list[str], wanted: list[str]) -> dict[tuple[str, str], set[str]]:
    """Return what pip would install on a platform: name and version, to the hash of the wheel."""
    pip = [sys.executable, "-I", "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    resolve = ["--dry-run", "--ignore-installed", "--report=-", "--target=."]
    done = subprocess.run(  # noqa: S603 (arguments from the project)
        [*pip, *resolve, *options, *wanted], capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise PackagingError(f"pip found no wheels for {' '.join(options)}:\n{done.stderr}")
    return {
        (
            entry["metadata"]["name"].lower().replace("_", "-"),
            entry["metadata"]["version"],
        ): {entry["download_info"]["archive_info"]["hashes"]["sha256"]}
        for entry in json.loads(done.stdout)["install"]
    }


def _entry(entry: tuple[tuple[str, str], set[str]]) -> str:
    (name, version), hashes = entry
    return (
        " \\\n    ".join([f"{name}=={version}", *(f"--hash=sha256:{h}" for h in sorted(hashes))])
        + "\n"
    )
