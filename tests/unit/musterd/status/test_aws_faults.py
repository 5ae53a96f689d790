"""Which findings about AWS make a cluster of an earlier edition unhealthy."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed

from muster_common.aws import aws_errors
from muster_common.messages.aws import PROFILE_MISSING
from muster_common.messages.cluster.aws_changes import TAG_MISSING
from muster_common.messages.tables.addresses import SOURCE_DEST_CHECK_ON
from muster_spec.protocol.aws_fault import AwsFault, Need
from muster_spec.spec.loader import of_tables
from musterd.state.node_state import Topic, Trouble
from musterd.status import aws_faults, problems


@pytest.mark.parametrize("edition", [4, 5])
@pytest.mark.parametrize(
    ("need", "cause", "agent", "before_edition_5"),
    [
        (Need.ADDRESS, TAG_MISSING(resources="eni-1"), "muster", "warning"),
        (Need.ADDRESS, TAG_MISSING(resources="rtb-1"), "muster", "error"),
        (Need.ADDRESS, PROFILE_MISSING(instance="i-1"), "muster", "error"),
        (Need.ADDRESS, PROFILE_MISSING(instance="i-1"), "distribution", "warning"),
        (Need.ADDRESS, SOURCE_DEST_CHECK_ON(), "distribution", "error"),
        (Need.FENCE, TAG_MISSING(resources="i-1"), "distribution", "error"),
    ],
)
def test_guess_is_an_error_only_from_edition_5_on(edition, need, cause, agent, before_edition_5):
    cluster = {"name": "web", "size": 3, "edition": edition}
    spec = of_tables({"cluster": cluster, "address": [{"private_ip": "10.0.0.90", "agent": agent}]})
    state, faults = formed(), {"instances": (AwsFault.of(need, cause),)}
    state = replace(state, settings=replace(state.settings, spec=spec), aws_faults=faults)
    [finding] = aws_faults.findings(state)
    assert finding.severity == ("error" if edition == 5 else before_edition_5)


def test_role_that_may_not_read_snapshots_gets_only_a_warning():
    denial = aws_errors.refused("ec2:DescribeSnapshots", "UnauthorizedOperation", "", 403)
    state = replace(formed(), troubles={Topic("snapshots"): Trouble.of(denial)})
    [finding] = [each for each in problems.findings(state, 0.0) if each.code == denial.code]
    assert finding.severity == "warning"
