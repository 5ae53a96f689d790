"""The package as a user gets it: built from the checkout, unpacked."""

import fcntl
from pathlib import Path

import pytest

import host_debian
from muster_packages import checkout, deb
from muster_packages.unpacked import Unpacked, unpack


@pytest.fixture(scope="session")
def sources() -> checkout.Checkout:
    return checkout.load(Path(__file__).resolve().parents[2])


@pytest.fixture(scope="session")
def unpacked(sources: checkout.Checkout, tmp_path_factory: pytest.TempPathFactory) -> Unpacked:
    """Build (a fraction of a second when nothing changed) and unpack.

    Two processes that test at the same time must not build in the same folder.
    """
    sources.build.mkdir(exist_ok=True)
    with (sources.build / "tests.lock").open("w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        package = deb.build(sources, host_debian.TARGET)
    return unpack(package, tmp_path_factory.mktemp("package"))
