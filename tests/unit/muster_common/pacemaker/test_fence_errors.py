"""The errors that fence_muster leaves in node attributes."""

from xml.etree.ElementTree import fromstring

from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import FENCE_ERROR


def test_a_failed_fence_has_the_errors_that_nodes_report_for_its_target():
    reports = (("a", "c", "denied"), ("b", "c", "denied"), ("b", "d", "old"))
    nodes = "".join(
        f'<node name="{node}"><attribute name="{FENCE_ERROR}{target}" value="{error}"/></node>'
        for node, target, error in reports
    )
    events = "".join(
        f'<fence_event target="{target}" status="{status}" completed="2026-12-25 20:30:38Z"/>'
        for target, status in (("c", "failed"), ("d", "success"), ("e", "failed"))
    )
    parts = f"<node_attributes>{nodes}</node_attributes><fence_history>{events}</fence_history>"
    state = cluster_state.read(fromstring(f"<r><summary/><nodes/>{parts}</r>"))
    assert state.fence_failures == {"c": "on a, b: denied", "e": ""}
