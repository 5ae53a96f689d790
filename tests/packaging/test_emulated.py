"""Runs the Arm packages in a minimal Arm Debian under QEMU.

QEMU is invoked explicitly, so the kernel needs no binfmt_misc; emulated programs start no others.
"""

import json
import shutil
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from time import time

import pytest

from muster_lab.image import APT_SOURCES, apt_sources
from muster_lab.recipe import suite
from muster_packages import deb, tree
from muster_packages.checkout import Checkout
from muster_packages.distribution import DEBIAN, Distribution, Target
from musterd.security.cluster_token import make_token

pytestmark = [
    pytest.mark.long,
    pytest.mark.timeout(1200),
]  # ten times slower than the machine

EMULATOR = Path("/usr/bin/qemu-aarch64-static")
# Graviton2's. Debian 13 would use the default one's pointer authentication, which is very slow.
PROCESSOR = "neoverse-n1"
# What musterd needs of its distribution to start.
INCLUDED = "base-files,ca-certificates,dash,python3,python3-systemd,python3-yaml"
FOLDERS = (tree.APPLICATION, tree.LIBRARIES)
IMPORT_ALL = """
import importlib, pkgutil, platform, sys
sys.path[:0] = sys.argv[1:]
for name in ("muster_common", "musterd", "muster_helper", "muster_api", "muster"):
    package = importlib.import_module(name)
    for module in pkgutil.walk_packages(package.__path__, name + "."):
        importlib.import_module(module.name)
print(platform.machine(), "{}.{}".format(*sys.version_info))
"""
# As musterd's child does it (musterd/security/issue_in_child.py).
MINT = """
import sys
sys.path[:0] = sys.argv[1:]
from musterd.security.certificates import main
main()
"""


@dataclass(frozen=True)
class Emulated:
    """A root of another processor with the package unpacked in it."""

    distribution: Distribution
    root: Path

    def run(self, *command: str, stdin: str = "") -> str:
        """Run a program that the emulator can load: no script."""
        done = subprocess.run(
            ["chroot", self.root, f"/{EMULATOR.name}", "-cpu", PROCESSOR, *command],
            env={"PATH": "/usr/sbin:/usr/bin", "LC_ALL": "C.UTF-8"},
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        assert (done.stderr, done.returncode) == ("", 0)
        return done.stdout

    def python(self, *arguments: str, stdin: str = "") -> str:
        """Run its Python, isolated as our programs are."""
        return self.run("/usr/bin/python3", "-I", *arguments, stdin=stdin)


@pytest.fixture(scope="module", params=DEBIAN, ids=lambda each: each.suite)
def arm(
    request: pytest.FixtureRequest, sources: Checkout, tmp_path_factory: pytest.TempPathFactory
) -> Emulated:
    distribution: Distribution = request.param
    folder = tmp_path_factory.mktemp(distribution.name)
    root = folder / "root"
    _make_root(distribution.suite, folder, root)
    shutil.copy(EMULATOR, root)
    package = deb.build(sources, Target(distribution, "aarch64"))
    subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
    made = Emulated(distribution, root)
    made.python("-X", "no_debug_ranges", tree.BYTE_CODE)  # as postinst does
    return made


def _make_root(name: str, folder: Path, root: Path) -> None:
    """Unpack Debian's packages; nothing is configured, so nothing is run."""
    settings: Sequence[Path] = sorted((APT_SOURCES / "apt.conf.d").glob("99*"))
    subprocess.run(
        [
            *("mmdebstrap", "--mode=root", "--variant=extract", "--architectures=arm64"),
            *("--format=directory", "--quiet", f"--include={INCLUDED}"),
            *(f"--aptopt={each}" for each in settings),
            *(name, str(root), *map(str, apt_sources(suite(name), folder))),
        ],
        check=True,
    )


def test_every_module_imports(arm: Emulated) -> None:
    assert arm.python("-c", IMPORT_ALL, *FOLDERS) == f"aarch64 {arm.distribution.python_version}\n"


def test_the_programs_start(arm: Emulated, sources: Checkout) -> None:
    assert arm.python("/usr/sbin/musterd", "--version") == f"musterd {sources.version}\n"
    assert "usage: muster VERB" in arm.python("/usr/bin/muster", "--help")


def test_a_certificate_is_minted(arm: Emulated) -> None:
    token = make_token(bytes(32)).text()
    order = {"issue": token, "trust": [token], "cluster": "web", "own_id": "i-1", "now": time()}
    made = json.loads(arm.python("-c", MINT, *FOLDERS, stdin=json.dumps(order)))
    assert made["authority"].startswith("musterd web ")
    assert made["leaf"].count("-----BEGIN") == 2
