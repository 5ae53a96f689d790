"""The agents of floating addresses, and what status shows when the views of an address differ."""

import re
import shlex

import pytest

from clusters import Cluster
from kinds.web import ADDRESS, GROUP, TRIO
from observe import configuration, own_lab, spec_as_user_data, status, tags, until
from outages import watched
from scaled import aws
from troubled import waits_with

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

AGENT, OVERLAY = "/usr/lib/ocf/resource.d/muster/awsaddress", "192.168.10.10"
EVERY_KIND = f"""[[address]]
private_ip = "{ADDRESS}"
elastic_ip = "allocate"
agent = "distribution"
[[address]]
private_ip = "{OVERLAY}"
kind = "overlay"
route_tables = ["RTB"]
agent = "distribution"
"""


def owners(cluster):
    """Return the host names of the instances to which EC2 has assigned the address."""
    return [node.hostname for node in cluster.lab.nodes() if ADDRESS in node.addresses]


def assert_flagged(cluster, node, **views):
    def is_flagged(now):
        is_reported = any(each["code"] == "address-views-differ" for each in now["findings"])
        return is_reported and views.items() <= now["addresses"][0]["views"].items()

    cluster.everywhere("muster join --no-check")  # or musterd looks a minute later
    until(cluster.lab, node.instance_id, is_flagged, 90)


def test_agent_conforms_to_ocf_and_its_package_cannot_be_removed(cluster):
    lab, node = cluster.lab, cluster.others(cluster.holder())[0].instance_id
    # The image lacks xmllint. pcs has checked the metadata by its own schema.
    cluster.write({"/usr/local/bin/xmllint": "#!/bin/sh\ncat > /dev/null\n"})
    assert "passed all" in cluster.run(node, f"ocf-tester -n spare -o ip=10.0.0.199 {AGENT}")
    cluster.defer(cluster.run, node, "echo muster install | dpkg --set-selections")
    refused = lab.run(node, "dpkg", "--remove", "muster", check=False)
    assert (refused.returncode, "upgrading.md" in refused.stderr) == (1, True)


def test_disabled_address_is_free_in_ec2(cluster):
    cluster.run(cluster.dc(), f"pcs resource disable {GROUP} --wait=60")
    assert owners(cluster) == []
    cluster.run(cluster.dc(), f"pcs resource enable {GROUP} --wait=60")
    assert [cluster.holder().hostname] == owners(cluster)


def test_agent_that_is_killed_after_ec2_has_moved_the_address_does_not_lose_it(cluster):
    left = cluster.holder()
    cluster.lab.fault("AssignPrivateIpAddresses", hang=True, after=True)  # done, never answered
    cluster.run(left, "crm_standby --update on")
    cluster.until(lambda: {*owners(cluster)} - {left.hostname}, "EC2 moves the address", 30)
    cluster.run(owners(cluster)[0], "pkill -KILL -f 'muster/[a]wsaddress start'")
    cluster.lab.clear_faults()
    assert [cluster.holder().hostname] == owners(cluster) != [left.hostname]


def test_each_view_that_differs_is_flagged(cluster):
    lab, holder = cluster.lab, cluster.holder()
    other = cluster.others(holder)[0]
    here, there = holder.hostname, other.hostname

    def assign(node):
        query = "Reservations[0].Instances[0].NetworkInterfaces[0].NetworkInterfaceId"
        interface = aws(lab, "ec2 describe-instances", query, "--instance-ids", node.instance_id)
        words = ("--network-interface-id", interface, "--private-ip-addresses", ADDRESS)
        lab.aws("ec2", "assign-private-ip-addresses", "--allow-reassignment", *words)

    cluster.run(holder, "muster maintenance on --wait")  # or Pacemaker would repair it
    cluster.run(holder, f"ip address del {ADDRESS}/32 dev eth0")
    cluster.defer(cluster.run, holder, f"ip address replace {ADDRESS}/32 dev eth0")
    assert_flagged(cluster, other, pacemaker=here, kernel="", ec2=here)
    assign(other)
    cluster.defer(cluster.everywhere, "muster join --no-check")
    cluster.defer(assign, holder)
    assert_flagged(cluster, other, pacemaker=here, kernel="", ec2=there)


def assert_moves_once(cluster):
    lab, node = cluster.lab, cluster.nodes[0].instance_id
    left = status(lab, node)["addresses"][0]["node"]

    def has_moved(now):
        return all(one["node"] not in {"", left} and one["agrees"] for one in now["addresses"])

    with watched(lab, ADDRESS) as secondary, watched(lab, OVERLAY) as overlay:
        cluster.run(node, f"pcs node standby {left}")
        until(lab, node, has_moved)
    for outages in (secondary, overlay):
        assert (len(outages.seconds) <= 1, outages.recovered) == (True, True)
    [public] = aws(lab, "ec2 describe-addresses", "Addresses[].PublicIp")
    lab.outside("ping", "-c", "1", "-W", "5", public, place="internet")
    cluster.run(node, f"pcs node unstandby {left}")


@pytest.mark.soak
def test_every_kind_of_address_works_after_the_printed_fixes_and_with_both_agents():
    with own_lab("kinds") as lab:
        [table] = aws(lab, "ec2 describe-route-tables", "RouteTables[].RouteTableId")
        spec = EVERY_KIND.replace("RTB", table)
        nodes = lab.launch(2, tags=tags("web", 2), user_data=spec_as_user_data(spec))
        cluster, first = Cluster(lab, nodes), nodes[0]
        checks = [f"EC2 drops traffic sent to {node.instance_id}" for node in nodes]
        now = waits_with(lab, first.instance_id, *checks, "no route of its own")
        fixes = " ".join((now["next"], *(finding["cure"] for finding in now["findings"])))
        for command in set(re.findall(r"`aws ([^`]*)`", fixes)):
            lab.aws(*shlex.split(command.replace("RTB", table)))
        cluster.healthy()
        assert_moves_once(cluster)

        cluster.configure(spec.replace("distribution", "muster"))
        assert "heartbeat" not in configuration(lab, first.instance_id)
        cluster.healthy()
        assert_moves_once(cluster)

        cluster.run(first, "muster maintenance on --wait")
        [association] = aws(lab, "ec2 describe-addresses", "Addresses[].AssociationId")
        lab.aws("ec2", "disassociate-address", "--association-id", association)
        assert_flagged(cluster, first, elastic="")
