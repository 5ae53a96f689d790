"""muster's agent of floating addresses."""

import pytest

from incidents import served_by, went_down
from kinds.web import ADDRESS, TRIO
from scaled import aws

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

AGENT = "/usr/lib/ocf/resource.d/muster/awsaddress"


def owners(cluster):
    """Return the host names of the instances to which EC2 has assigned the address."""
    return [node.hostname for node in cluster.lab.nodes() if ADDRESS in node.addresses]


def test_agent_conforms_to_ocf_and_its_package_cannot_be_removed(cluster):
    lab, node = cluster.lab, cluster.others(cluster.holder())[0].instance_id
    # The image lacks xmllint. pcs has checked the metadata by its own schema.
    cluster.write({"/usr/local/bin/xmllint": "#!/bin/sh\ncat > /dev/null\n"})
    assert "passed all" in cluster.run(node, f"ocf-tester -n spare -o ip=10.0.0.199 {AGENT}")
    cluster.defer(cluster.run, node, "echo muster install | dpkg --set-selections")
    refused = lab.run(node, "dpkg", "--remove", "muster", check=False)
    assert (refused.returncode, "upgrading.md" in refused.stderr) == (1, True)


def test_agent_that_is_killed_after_ec2_has_moved_the_address_does_not_lose_it(cluster):
    left = cluster.holder()
    cluster.lab.fault("AssignPrivateIpAddresses", hang=True, after=True)  # done, never answered
    cluster.run(left, "crm_standby --update on")
    cluster.until(lambda: {*owners(cluster)} - {left.hostname}, "EC2 moves the address", 30)
    cluster.run(owners(cluster)[0], "pkill -KILL -f 'muster/[a]wsaddress start'")
    cluster.lab.clear_faults()
    assert [cluster.holder().hostname] == owners(cluster) != [left.hostname]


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
