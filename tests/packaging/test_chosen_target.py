"""RELEASE and ARCH of `make deb` and `make rpm`."""

import pytest

from muster_packages.distribution import chosen
from muster_packages.errors import PackagingError


@pytest.mark.parametrize(
    ("words", "name"),
    [
        ("deb 12 amd64", "deb12-x86_64"),
        ("deb trixie aarch64", "deb13-aarch64"),
        ("rpm 9 x86_64", "el8-x86_64"),
        ("rpm 10 arm64", "el10-aarch64"),
    ],
)
def test_release_and_processor_choose_the_target(words, name):
    assert chosen(*words.split()).name == name


@pytest.mark.parametrize("words", ["deb 9 amd64", "rpm 12 amd64", "rpm 9 s390x"])
def test_unsupported_target_is_refused(words):
    with pytest.raises(PackagingError):
        chosen(*words.split())
