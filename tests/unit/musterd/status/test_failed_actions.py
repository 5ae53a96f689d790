"""Status says whether a failed resource will be retried, and if not, why."""

from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.messages import phases
from muster_common.messages.cluster import retries as messages
from muster_common.model.reports.retries import Outlook
from muster_common.pacemaker import cluster_state
from muster_monitor import notices
from musterd.status.subjects import failed_actions


def cluster(marks):
    return cluster_state.read(
        fromstring(f"""<r><summary><current_dc name="n1" with_quorum="true"/></summary>
<nodes><node name="n1" online="true"/></nodes>
<node_attributes><node name="n1"><attribute name="muster-retries" value="{marks}"/></node>
</node_attributes><failures><failure op_key="my_web_start_0" node="n1"/></failures></r>""")
    )


def advice(state):
    [problem] = failed_actions.findings(state)
    assert problem.code == phases.RESOURCE_FAILED.code
    return problem.params.get("retry")


def test_each_outlook_has_its_own_advice():
    outlooks = set(Outlook) - {Outlook.NONE, Outlook.CLEARED}  # a cleared failure is omitted
    codes = {advice(cluster(f"my_web,{each},0,0")) for each in outlooks}
    assert len(codes - {None}) == len(outlooks)


@pytest.mark.parametrize("marks", ["", "other,retry,1,0", "my_web,none,1,0", "my_web,novel,1,0"])
def test_no_retry_is_promised_without_the_supervisors_report(marks):
    assert advice(cluster(marks)) is None


@pytest.mark.parametrize(
    "change", [{"maintained": True}, {"quorate": False}, {"being_fenced": frozenset({"n2"})}]
)
def test_delayed_retry_is_reported(change):
    assert advice(replace(cluster("my_web,retry,0,0"), **change)) == messages.RETRY_SUSPENDED.code


def test_a_stopped_resource_is_not_advised_a_cleanup_on_every_node():
    stopped = phases.RESOURCE_NOT_RUNNING(resource="my_web", state="stopped")
    found = failed_actions.with_retry(stopped, cluster("my_web,retry,0,0"))
    assert (found.code, found.params["retry"]) == (stopped.code, messages.RETRY_PLANNED.code)


@pytest.mark.parametrize("message", [messages.RESOURCE_RETRIED, messages.FAILURE_CLEARED])
def test_a_retry_is_not_sent_to_alerts(message):
    assert notices.repair({"kind": "repair", "fields": {"code": message.code}}) is None
