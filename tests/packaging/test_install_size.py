"""What apt adds to an empty system for muster fits a stock image's root volume of 8 GiB."""

import re
import subprocess

import pytest

import source_tree
from debian_packages import private_apt
from muster_lab.recipe import SUITES

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]

MOST_MEGABYTES = 1000  # with recommended packages, Debian 13 needs over 3000


@pytest.mark.parametrize("suite", SUITES)
def test_dependencies_stay_small(suite):
    control = (source_tree.ROOT / "packaging/deb/control").read_text()
    depends = re.sub(r" \(.*?\)", "", re.search(r"(?m)^Depends: (.*)", control)[1])
    with private_apt(SUITES[suite], "") as (apt, _):
        # As provision.sh installs it; test_image_files.py checks that.
        words = [
            "--print-uris",
            "--no-install-recommends",
            "satisfy",
            depends,
            "chrony, logrotate, nftables",
        ]
        done = subprocess.run([*apt, *words], check=True, capture_output=True, text=True)
    size = re.search(r"After this operation, ([\d,.]+) MB", done.stdout)[1]
    assert float(size.replace(",", "")) < MOST_MEGABYTES
