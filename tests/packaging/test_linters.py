"""Runs lintian and rpmlint; each remaining warning is explained next to the sources."""

import subprocess
from pathlib import Path

import pytest

from muster_packages import deb, rpm
from muster_packages.checkout import Checkout
from muster_packages.distribution import DEBIAN, RED_HAT, Target, everything

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]  # 15 s each on a quiet machine

PACKAGING = Path(__file__).resolve().parents[2] / "packaging"

DEBS, RPMS = (
    [target for target in everything() if target.distribution in family]
    for family in (DEBIAN, RED_HAT)
)


def named(target: Target) -> str:
    return target.name


@pytest.mark.parametrize("target", DEBS, ids=named)
def test_lintian_reports_nothing_new(sources: Checkout, target: Target) -> None:
    """Its overrides are in the package: packaging/deb/lintian-overrides."""
    package = deb.build(sources, target)
    done = subprocess.run(
        ["lintian", "--no-tag-display-limit", "--fail-on=error,warning", str(package)],
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.stdout, done.returncode) == ("", 0)


@pytest.mark.parametrize("target", RPMS, ids=named)
def test_rpmlint_reports_nothing_new(sources: Checkout, target: Target) -> None:
    config = PACKAGING / "rpm" / "rpmlint.toml"
    done = subprocess.run(
        ["rpmlint", "--strict", "--config", str(config), str(rpm.build(sources, target))],
        capture_output=True,
        text=True,
        check=False,
    )
    finds = [line for line in done.stdout.splitlines() if line.startswith("muster.")]
    assert finds == []
    assert "0 errors, 0 warnings" in done.stdout
