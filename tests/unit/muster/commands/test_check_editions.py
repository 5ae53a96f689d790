"""A finding is shown in every edition, and fails `muster check` only from its own on."""

import json

import pytest
from tests.unit.muster.commands.test_check import check as check
from tests.unit.muster.commands.test_check import muster as muster

from typed_specs import service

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


@pytest.mark.parametrize(("edition", "severity"), [(4, "warning"), (None, "warning"), (5, "error")])
def test_guess_about_a_directory_fails_only_a_spec_that_names_edition_5(check, edition, severity):
    report = check(service(ON_EFS, "systemd:jenkins", edition), "--strict", "--zones=a,b,c")
    assert severities(report)["storage-usual-directory-stays"] == severity
    assert report["valid"] == (severity == "warning")
    assert {each["first_edition"] for each in report["problems"]} == {5}
    assert {each["survives"] for each in report["zones"]} == {"no"}


def test_guess_does_not_excuse_another_gap_in_the_loss_of_a_zone(check):
    report = check(service(ON_EFS, "systemd:jenkins"), "--strict", "--zones=b,a")
    assert severities(report)["zone-loss-not-survived"] == "error"


@pytest.mark.parametrize("edition", [4, None, 5])
@pytest.mark.parametrize(
    ("command", "is_old"),
    [("a & b", False), ("curl -f localhost?a=1&b=2", False), ("a &", True), ("a & b; true", True)],
)
def test_only_the_new_cases_of_an_old_warning_wait_for_their_edition(
    check, command, is_old, edition
):
    report = check(service(f"health = {json.dumps(command)}", edition=edition), "--strict")
    assert severities(report).keys() == {"health-unreliable"}
    assert report["valid"] == (not is_old and edition != 5)


def test_strict_check_names_the_edition_that_enforces_its_advice(muster):
    code, out, _ = muster("check", service(ON_EFS, "systemd:jenkins"), "--strict")
    assert (code, "edition = 5" in out) == (0, True)
