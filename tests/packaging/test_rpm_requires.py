"""Each requirement of each RPM exists in the oldest RHEL releases that the package is for."""

import re
import subprocess
import tomllib
from pathlib import Path

import pytest

from muster_packages import rpm
from muster_packages.distribution import RED_HAT, everything
from muster_rehearsal.deployment import SPEC

RECORDED = tomllib.loads(Path(__file__).with_name("rhel_packages.toml").read_text())
TARGETS = [target for target in everything() if target.distribution in RED_HAT]


def provided(release, machine):
    listed = RECORDED["release"][release]["provides"]
    return {name: each for name, each in listed.items() if each.get("only", machine) == machine}


def is_met(requirement, packages):
    if conditional := re.fullmatch(r"\((.+) if (.+)\)", requirement):
        return is_met(conditional[1], packages) or not is_met(conditional[2], packages)
    name, _, least = requirement.partition(" >= ")
    if name not in packages:
        return False
    return not least or numbers(packages[name]["version"]) >= numbers(least)


def numbers(version):
    return [int(part) for part in version.split(".")]


def requirements(sources, target, option="--requires"):
    query = ["rpmspec", "--query", option, *rpm.spec_arguments(sources, target)]
    return subprocess.run(query, check=True, capture_output=True, text=True).stdout.splitlines()


@pytest.mark.parametrize("target", TARGETS, ids=lambda each: each.name)
@pytest.mark.system
def test_the_release_provides_every_requirement(sources, target):
    required = requirements(sources, target)
    assert "pcs >= 0.10.16" in required
    name = target.distribution.name
    releases = [release for release, each in RECORDED["release"].items() if each["package"] == name]
    assert releases
    for release in releases:
        packages = provided(release, target.machine)
        assert [each for each in required if not is_met(each, packages)] == [], release
        # The stand-in for systemd-python is shipped only where the real one is missing.
        assert ("python3-systemd" in required) == ("python3-systemd" in packages)
        assert ("python3-systemd" in required) != bool(target.distribution.stand_ins)


@pytest.mark.parametrize("target", TARGETS, ids=lambda each: each.name)
@pytest.mark.system
def test_the_package_brings_what_the_rehearsal_needs_and_the_images_lack(sources, target):
    needed = {"nftables" for each in SPEC["address"] if each["kind"] == "balancer"}
    lacking = needed & set(RECORDED["images"]["lack"])
    assert lacking
    recommended = requirements(sources, target, "--queryformat=[%{RECOMMENDNAME}\n]")
    assert lacking <= {*requirements(sources, target), *recommended}


@pytest.mark.parametrize(
    "requirement",
    ["fence-agents-aws", "(resource-agents-cloud if resource-agents >= 4.10)", "pcs >= 0.12"],
)
def test_a_requirement_that_arm_lacks_is_found(requirement):
    assert not is_met(requirement, provided("9.4", "aarch64"))


def test_every_recorded_package_has_a_source():
    for release in RECORDED["release"].values():
        assert {each["source"] for each in release["provides"].values()} <= set(RECORDED["sources"])
