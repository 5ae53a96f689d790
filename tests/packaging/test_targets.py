"""Every package: its libraries are for its Python and processor, and rpm installs it.

Run by `make packages`.
"""

import re
import subprocess
from pathlib import Path

import pytest

from muster_packages import libraries, rpm, tree
from muster_packages.checkout import Checkout
from muster_packages.distribution import RED_HAT, Target, everything

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]

MACHINES = {62: "x86_64", 183: "aarch64"}  # e_machine of elf(5)
OLDEST_GLIBC = (2, 28)  # RHEL 8's


@pytest.mark.parametrize("target", everything(), ids=lambda each: each.name)
def test_compiled_modules_fit_the_target(sources: Checkout, target: Target) -> None:
    modules = list(libraries.build(sources, target).rglob("*.so"))
    assert len(modules) > 8
    python = f"cpython-{target.distribution.python_version.replace('.', '')}-{target.machine}"
    needed = set()
    for module in modules:
        assert python in module.name or module.name.endswith(("abi3.so", "_cffi_backend.so"))
        assert MACHINES[int.from_bytes(module.read_bytes()[18:20], "little")] == target.machine
        symbols = subprocess.run(
            [f"{target.machine}-linux-gnu-objdump", "-T", module],
            check=True,
            capture_output=True,
            text=True,
        ).stdout
        needed |= {(int(a), int(b)) for a, b in re.findall(r"GLIBC_(\d+)\.(\d+)", symbols)}
    assert (2, 0) < max(needed) <= OLDEST_GLIBC


@pytest.mark.parametrize(
    "target",
    [each for each in everything() if each.distribution in RED_HAT],
    ids=lambda each: each.name,
)
def test_rpm_installs_and_verifies_it(sources: Checkout, target: Target, tmp_path: Path) -> None:
    """In a scratch root, without what it requires; test_rpm looks at one of them closely."""
    on = ["rpm", "--root", str(tmp_path), "--nodeps", "--noscripts"]
    package = rpm.build(sources, target)
    subprocess.run([*on, "--ignoreos", "--ignorearch", "--install", str(package)], check=True)
    subprocess.run([*on, "--verify", "muster"], check=True)
    python = target.distribution.python
    for program in ("/usr/bin/muster", "/usr/sbin/musterd", f"{tree.STARTED}/muster-helper"):
        text = (tmp_path / program.removeprefix("/")).read_text(encoding="utf-8")
        assert text.startswith(f"#!{python} -IS\n")
