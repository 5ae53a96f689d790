"""Which of musterd's failed actions fail `muster doctor`."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed

from muster_common.aws import aws_errors
from musterd.actions.observe import INSTANCES
from musterd.actions.run_preflight import list_troubles
from musterd.actions.snapshots import SNAPSHOTS
from musterd.state.node_state import Topic, Trouble


@pytest.mark.parametrize(
    ("action", "call", "severity"),
    [(SNAPSHOTS, "DescribeSnapshots", "warning"), (INSTANCES, "DescribeInstances", "error")],
)
def test_denial_is_an_error_only_if_the_cluster_needs_the_call(action, call, severity):
    denial = aws_errors.refused(f"ec2:{call}", "UnauthorizedOperation", "", 403)
    state = replace(formed(), troubles={Topic(action.kind): Trouble.of(denial)})
    assert [(x.code, x.severity) for x in list_troubles(state)] == [(denial.code, severity)]
