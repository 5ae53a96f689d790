"""Trouble of EC2's API or of instance metadata, with muster's agents and the distribution's.

On Debian 13, whose agents fail in every action without instance metadata.
"""

import pytest

from incidents import disturbances_of, failed_on, served_by, stays, went_down
from kinds.web import ADDRESS, DISTRIBUTION, GROUP, TRIO13
from muster_common.messages.cluster.retries import RETRY_WOULD_DISTURB
from muster_common.messages.phases import RESOURCE_FAILED
from observe import ids, status
from scaled import aws

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

AWSVIP = f"privip-{ADDRESS.replace('.', '-')}"
TWO_MONITORS = 120  # seconds; the distribution's agents are monitored once a minute
OUTAGES = {
    "unavailable": lambda lab, _: [lab.fault("*", service=s, status=503) for s in ("ec2", "imds")],
    "silent": lambda lab, nodes: [lab.partition(*nodes, cut=cut) for cut in ("api", "imds")],
}


@pytest.fixture(
    params=[
        pytest.param("muster", marks=pytest.mark.kind(TRIO13)),
        pytest.param("distribution", marks=[pytest.mark.kind(DISTRIBUTION), pytest.mark.soak]),
    ]
)
def _either_agent():
    """Run the test with muster's agents, and in the soak also with the distribution's."""


def begin(cluster, outage):
    """Begin an outage, and probe a spare node during it, as after that node's return."""
    spare = cluster.others(cluster.holder())[0]
    OUTAGES[outage](cluster.lab, ids(cluster.nodes))
    cluster.run(spare, f"crm_resource --refresh --node {spare.hostname}")


@pytest.mark.usefixtures("_either_agent")
def test_address_that_was_moved_in_ec2_is_taken_back(cluster):
    lab, mark = cluster.lab, cluster.mark()
    thief = cluster.others(cluster.holder())[0].instance_id
    query = "Reservations[].Instances[].NetworkInterfaces[].NetworkInterfaceId"
    [interface] = aws(lab, "ec2 describe-instances", query, "--instance-ids", thief)
    lab.aws("ec2", "assign-private-ip-addresses", "--allow-reassignment",
            "--network-interface-id", interface, "--private-ip-addresses", ADDRESS)  # fmt: skip
    served_by(cluster, cluster.nodes, 150)
    assert ADDRESS in lab.node(cluster.holder().instance_id).addresses
    assert went_down(cluster, mark) == []


@pytest.mark.kind(DISTRIBUTION)
def test_failing_monitors_and_probes_of_the_distributions_agents_interrupt_nothing(cluster):
    holder, mark = cluster.holder(), cluster.mark()
    begin(cluster, "unavailable")
    cluster.until(lambda: holder.hostname in failed_on(cluster, AWSVIP), "a monitor fails", 180)
    cluster.lab.clear_faults()
    cluster.settle()
    cluster.run(holder, "crm_resource --refresh")
    cluster.settle()
    assert (disturbances_of(cluster, holder, mark), went_down(cluster, mark)) == ([], [])


@pytest.mark.soak
@pytest.mark.kind(TRIO13)
@pytest.mark.parametrize("lost", ["api", "imds"])
def test_address_does_not_stay_with_a_node_that_cannot_start_it(cluster, lost):
    lab, holder, mark = cluster.lab, cluster.holder(), cluster.mark()
    cut_off, other = cluster.others(holder)
    if lost == "api":
        lab.partition(cut_off.instance_id, cut="api")
    else:
        lab.fault("*", service="imds", status=503, caller=cut_off.instance_id)
    cluster.run(other, f"pcs constraint location {GROUP} prefers {cut_off.hostname}=50")
    cluster.run(other, f"pcs constraint location {GROUP} avoids {holder.hostname}")
    served_by(cluster, [other], 300)
    assert cluster.state().findall(f"failures/failure[@node='{cut_off.hostname}']")
    lab.clear_faults()
    lab.heal()
    cluster.healthy(240)
    assert (disturbances_of(cluster, other, mark), went_down(cluster, mark)) == ([], [])


@pytest.mark.soak
@pytest.mark.usefixtures("_either_agent")
def test_long_outage_interrupts_nothing_and_leaves_no_failure(cluster):
    holder, mark = cluster.holder(), cluster.mark()
    begin(cluster, "silent")
    stays(lambda: disturbances_of(cluster, holder, mark) == [], TWO_MONITORS)
    cluster.lab.clear_faults()
    cluster.lab.heal()
    cluster.healthy(240)
    kept = RETRY_WOULD_DISTURB(resource=AWSVIP, node="").what

    def are_cleared():
        findings = status(cluster.lab, holder.instance_id)["findings"]
        return all(
            e["cure"].startswith(kept) for e in findings if e["code"] == RESOURCE_FAILED.code
        )

    cluster.until(are_cleared, "every failure is cleared that safely can be", 600)
    assert (disturbances_of(cluster, holder, mark), went_down(cluster, mark)) == ([], [])
