"""What muster has hidden in its output never replaces the real value in a cluster."""

import pytest
from tests.unit.muster_helper.checks.test_runnable_services import add
from tests.unit.muster_helper.maintenance.test_apply_plan import change_spec, params, run_cluster

from fake_member import FakeMember
from fake_node import NO_TAGS
from muster_check import checker
from muster_common.messages import spec as messages
from muster_common.redaction import redact_recipient
from muster_helper.maintenance.diff_config import compare
from refused import refused

EXPORTED = f"""
[[alert]]
id = "pager"
path = "muster:webhook"
[[alert.recipient]]
value = "{redact_recipient("https://events.example.com/tulip")}"
"""


@pytest.fixture
def member(tmp_path):
    return FakeMember(tmp_path / "node")


def test_check_refuses_an_export_unless_its_cluster_runs():
    report = checker.check(EXPORTED.encode(), "muster.toml", checker.Given("web", 3), build=False)
    assert not report.valid
    assert "spec-value-hidden" in [each.code for each in report.problems]
    assert report.for_running_cluster().valid


def test_plan_refuses_to_write_it(member):
    run_cluster(member)
    change_spec(member, EXPORTED)
    with refused(messages.VALUE_HIDDEN):
        compare(member.host(), params(member, "alert"))


def test_cluster_that_has_it_reports_it_and_applies_other_changes(member):
    change_spec(member, EXPORTED)
    run_cluster(member)
    add(member, "", "other")
    [mistake] = member.host().settings(NO_TAGS).mistakes
    assert mistake.params["key"] == "alert.0.recipient.0.value"
    [command] = compare(member.host(), params(member, "resource")).commands
    assert command.argv[:3] == ("resource", "create", "other")
