"""Which findings about AWS make a cluster unhealthy."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed

from muster_common.aws import aws_errors
from muster_common.messages.cloud.aws import PROFILE_MISSING
from muster_common.messages.cluster.aws_changes import TAG_MISSING
from muster_common.messages.tables.addresses import SOURCE_DEST_CHECK_ON
from muster_spec.protocol.aws_fault import AwsFault, Need
from muster_spec.spec.loader import of_tables
from musterd.state.node_state import Topic, Trouble
from musterd.status import problems
from musterd.status.subjects import aws_faults


@pytest.mark.parametrize(
    ("need", "cause", "agent"),
    [
        (Need.ADDRESS, TAG_MISSING(resources="eni-1"), "muster"),
        (Need.ADDRESS, TAG_MISSING(resources="rtb-1"), "muster"),
        (Need.ADDRESS, PROFILE_MISSING(instance="i-1"), "muster"),
        (Need.ADDRESS, PROFILE_MISSING(instance="i-1"), "distribution"),
        (Need.ADDRESS, SOURCE_DEST_CHECK_ON(), "distribution"),
        (Need.FENCE, TAG_MISSING(resources="i-1"), "distribution"),
    ],
)
def test_fault_that_may_fail_a_failover_is_an_error(need, cause, agent):
    cluster = {"name": "web", "size": 3}
    spec = of_tables({"cluster": cluster, "address": [{"private_ip": "10.0.0.90", "agent": agent}]})
    state, faults = formed(), {"instances": (AwsFault.of(need, cause),)}
    state = replace(state, settings=replace(state.settings, spec=spec), aws_faults=faults)
    [finding] = aws_faults.findings(state)
    assert finding.severity == "error"


def test_role_that_may_not_read_snapshots_gets_only_a_warning():
    denial = aws_errors.refused("ec2:DescribeSnapshots", "UnauthorizedOperation", "", 403)
    state = replace(formed(), troubles={Topic("snapshots"): Trouble.of(denial)})
    [finding] = [each for each in problems.findings(state, 0.0) if each.code == denial.code]
    assert finding.severity == "warning"
