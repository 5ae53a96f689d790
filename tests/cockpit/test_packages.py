"""The packages that `make cockpit` builds."""

import subprocess
from pathlib import Path

import pytest
from tests.cockpit.conftest import ROOT

from muster_packages import checkout, cockpit
from muster_packages.unpacked import unpack

pytestmark = pytest.mark.long


def output(*command: str | Path) -> str:
    """Return what a command prints; linters also say a lot on standard error."""
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def test_unit_tests_of_the_page_pass() -> None:
    subprocess.run(["npm", "test"], cwd=ROOT / "client/cockpit-muster", check=True)


def test_linters_report_nothing() -> None:
    sources = checkout.load(ROOT)
    assert output("lintian", cockpit.build_deb(sources)) == ""
    config = ROOT / "packaging" / "rpm" / "rpmlint.toml"
    found = output("rpmlint", "--config", config, cockpit.build_rpm(sources))
    assert "0 errors, 0 warnings" in found, found


def test_both_install_the_same_page(tmp_path: Path) -> None:
    sources = checkout.load(ROOT)
    folder = unpack(cockpit.build_deb(sources), tmp_path).at(f"/{cockpit.PAGE}")
    installed = sorted(f"/{cockpit.PAGE}/{path.name}" for path in folder.iterdir())
    listed = output("rpm", "-qlp", cockpit.build_rpm(sources)).splitlines()
    assert [path for path in listed if path.startswith(f"/{cockpit.PAGE}/")] == installed
    assert f"/{cockpit.PAGE}/index.js.gz" in installed
