"""The Debian release of the lab's nodes, and its package sources."""

import os
from pathlib import Path

import pytest

from fake_ec2.ports import MachineError
from muster_lab import image, recipe

DEBIAN = "URIs: http://mirror.example.org/debian\nSuites: bookworm bookworm-updates\n"
FOREIGN = "deb https://packages.example.org/apt tools-bookworm main\n"


@pytest.fixture
def apt(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An /etc/apt of Debian 12 with somebody else's repository."""
    lists = tmp_path / "sources.list.d"
    lists.mkdir()
    (lists / "debian.sources").write_text(DEBIAN)
    (lists / "tools.list").write_text(FOREIGN)
    monkeypatch.setattr(image, "APT_SOURCES", tmp_path)
    return tmp_path


def test_the_environment_names_the_suite(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("MUSTER_SUITE", raising=False)
    assert recipe.suite().release == 12
    monkeypatch.setenv("MUSTER_SUITE", "trixie")
    assert recipe.suite().release == 13
    assert recipe.suite("bookworm").release == 12


def test_an_unknown_suite_is_refused() -> None:
    with pytest.raises(MachineError, match="bookworm and trixie"):
        recipe.suite("bullseye")


def test_one_machines_debian_mirror_serves_both_suites(apt: Path) -> None:
    [found] = image.apt_sources(recipe.suite("trixie"), apt)
    assert found.read_text() == DEBIAN.replace("bookworm", "trixie")


def test_missing_debian_sources_are_reported(apt: Path) -> None:
    (apt / "sources.list.d/debian.sources").unlink()
    with pytest.raises(MachineError, match="no apt source here is Debian's"):
        image.apt_sources(recipe.suite("trixie"), apt)


def test_a_given_layer_lies_below_the_package_which_follows_its_changes(tmp_path, monkeypatch):
    monkeypatch.setattr(image, "apt_sources", lambda *_: [])
    monkeypatch.setattr(image, "_build_base", lambda _, __, target: target.mkdir())
    monkeypatch.setattr(image, "_build_layer", lambda target, *_: target.mkdir())
    monkeypatch.delenv("MUSTER_LAYER", raising=False)
    file, given = tmp_path / "file", tmp_path / "given"
    file.touch()

    def layers():
        inputs = {"package": file, "ca_certificate": file, "cache": tmp_path / "cache"}
        return image.build(recipe.suite(), say=print, **inputs).layers

    plain = layers()
    monkeypatch.setenv("MUSTER_LAYER", str(given))
    with pytest.raises(MachineError, match="MUSTER_LAYER"):
        layers()
    given.mkdir()
    first = layers()
    assert first[1:] == (given, *plain[1:])
    os.utime(given, (0, 0))
    assert len({plain[0], first[0], layers()[0]}) == 3
