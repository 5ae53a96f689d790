"""`muster check` judges a spec alike whichever agents its cluster keeps."""

import json
import re

import pytest
from tests.unit.muster.commands.test_check import check as check
from tests.unit.muster.commands.test_check import muster as muster

from source_tree import ROOT
from typed_specs import service

RELEASED = sorted((ROOT / "tests/released/specs").glob("*.toml"))
ON_EFS = """\
group = "networking-group"
health = "tcp://localhost:8080"
data = { directory = "/srv/jenkins", on = "home" }
[[efs]]
name = "home"
[[address]]
kind = "balancer"
port = 8080
[fencing]
fallback = "watchdog"
"""


def severities(report):
    return {each["code"]: each["severity"] for each in report["problems"]}


@pytest.mark.parametrize("edition", [None, 1, 4, 6])
def test_guess_about_a_directory_fails_any_check(check, edition):
    text = service(ON_EFS, "systemd:jenkins", edition)
    text = text.replace("[fencing]", '[fencing]\nagent = "fence_muster"')
    assert severities(check(text, "--zones=a,b,c"))["storage-usual-directory-stays"] == "error"
    report = check(text, "--strict", "--zones=a,b,c")
    assert (severities(report)["storage-usual-directory-stays"], report["valid"]) == (
        "error",
        False,
    )
    assert {each["survives"] for each in report["zones"]} == {"no"}


def test_guess_does_not_excuse_another_gap_in_the_loss_of_a_zone(check):
    report = check(service(ON_EFS, "systemd:jenkins"), "--strict", "--zones=b,a")
    assert severities(report)["zone-loss-not-survived"] == "error"


@pytest.mark.parametrize("command", ["a & b", "curl -f localhost?a=1&b=2", "a &", "a & b; true"])
def test_check_in_the_background_fails_a_strict_check(check, command):
    report = check(service(f"health = {json.dumps(command)}"), "--strict")
    assert (severities(report), report["valid"]) == ({"health-unreliable": "error"}, False)


def is_of_agents(number, code, _severity, key):
    """Return True for the refusal of a feature that the agents of this number lack."""
    return (number == 1 and code == "fallback-unsafe") or (
        number <= 2 and key.endswith(".kill_after")
    )


@pytest.mark.parametrize("file", RELEASED, ids=lambda file: file.stem)
def test_released_spec_has_the_same_findings_with_every_number(check, file):
    unnamed = re.sub(r"(?m)^edition *=.*\n", "", file.read_text())

    def findings(line):
        text, count = re.subn(r"(?m)^\[cluster\].*\n", f"[cluster]\n{line}\n", unnamed)
        report = check(text if count else f"[cluster]\n{line}\n{text}", "--strict")
        return [(each["code"], each["severity"], each["key"]) for each in report["problems"]]

    found = {
        number: [x for x in findings(f"edition = {number}") if not is_of_agents(number, *x)]
        for number in range(1, 7)
    }
    assert found == dict.fromkeys(found, findings(""))
