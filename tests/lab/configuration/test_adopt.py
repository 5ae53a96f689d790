"""Adopts the cluster of Red Hat's guide, which an administrator has built by hand."""

import re
import shlex

import pytest

from clusters import SCALED, Cluster
from guides import read_recipe
from metadata_access import has_role
from muster_cli import SAME, plan, refusal
from observe import own_lab, status, until
from spec_changes import FILE
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

DRY_RUN, ADOPT = read_recipe("reference/migrating", "Adopt a running cluster")
ADDRESS, REGION, PASSWORD = "10.0.0.68", "eu-west-1", "guided-by-hand"
# Debian's packages leave a stub cluster, which the guide's distribution has not; the profile is
# what `aws configure` writes (4.3).
READY = f"""
rm -f /etc/corosync/corosync.conf
printf '[default]\\nregion = {REGION}\\n' > /root/.aws/config
echo hacluster:{PASSWORD} | chpasswd
systemctl enable --now pcsd
"""
# Like the agents of databases, it keeps its promotion score in a permanent node attribute.
AGENT = """#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE.role
score() { crm_attribute --promotion --lifetime forever --update "$1"; }
case $1 in
start | demote) echo unpromoted > $state; score 1000 ;;
promote) echo promoted > $state; score 1001 ;;
stop) rm -f $state ;;
monitor) [ -e $state ] || exit 7; grep -q ^un $state || exit 8 ;;
meta-data) echo '<resource-agent name="primary"><version>1.0</version><parameters/><actions>'
    for each in start stop monitor promote demote; do
        echo "<action name=\\"$each\\" timeout=\\"60s\\"/>"
    done
    echo '</actions></resource-agent>' ;;
esac
"""
INSTALL = "install -D /dev/stdin /usr/lib/ocf/resource.d/lab/primary"
# 4.8, 4.9, 4.11 of the guide; $1: names, $2: the map, $3 and $4: the Elastic IP.
GUIDE = f"""
pcs host auth $1 -u hacluster -p {PASSWORD}
pcs cluster setup web $1
pcs cluster enable --all
pcs cluster start --all --wait=180
pcs stonith create clusterfence fence_aws region={REGION} pcmk_host_map="$2" \
    power_timeout=240 pcmk_reboot_timeout=480 pcmk_reboot_retries=4
pcs resource create privip awsvip secondary_private_ip={ADDRESS} --group networking-group
pcs resource create vip IPaddr2 ip={ADDRESS} --group networking-group
pcs resource create elastic awseip elastic_ip="$3" allocation_id="$4" --group networking-group
pcs resource create db ocf:lab:primary promotable
pcs stonith level add 1 {{first}} clusterfence
pcs node attribute {{first}} rack=1
crm_resource --wait --timeout=180
"""


@pytest.fixture
def guided():
    with own_lab("adopt") as lab:
        nodes = lab.launch(3, tags={"Name": "by-hand"}, files=SCALED)
        lab.wait_boot()
        cluster = Cluster(lab, nodes)
        cluster.everywhere(f"{INSTALL}; mkdir -p /root/.aws; {READY}", AGENT)
        allocated = lab.aws("ec2", "allocate-address", "--output", "text", "--query",
                            "[PublicIp, AllocationId]").stdout.split()  # fmt: skip
        names = " ".join(node.hostname for node in nodes)
        targets = ";".join(f"{node.hostname}:{node.instance_id}" for node in nodes)
        script = GUIDE.replace("$1", names).replace("{first}", nodes[0].hostname)
        made = ("sh", "-euxc", script, "sh", names, targets, *allocated)
        lab.run(nodes[0].instance_id, *made, timeout=400)
        lab.sync()
        yield cluster


def adopt(cluster):
    first = cluster.nodes[0]
    advice = refusal(cluster, first, DRY_RUN.removeprefix("sudo "))
    [command] = re.findall(r"`aws (ec2 create-tags .*)`", advice)
    cluster.lab.aws(*shlex.split(command))
    # musterd finds the tag, and another cluster's files: it must not found over them.
    until(cluster.lab, first.instance_id, lambda now: now["phase"] == "failed")
    type_on(cluster.lab, first, DRY_RUN)
    for node in cluster.nodes:
        type_on(cluster.lab, node, ADOPT)
    cluster.healthy()


def primary(cluster):
    cluster.settle()
    return cluster.state().find(".//resource[@role='Promoted']/node").get("name")


def test_adoption_stops_nothing_and_leaves_the_agents_state_out_of_the_spec(guided):
    first, mark, former = guided.nodes[0], guided.mark(), primary(guided)
    adopt(guided)
    assert {each.partition(": ")[2] for each in guided.disturbances(mark)} == {"stop clusterfence"}
    assert status(guided.lab, first.instance_id)["fencing"]["device"] == "fence-web"
    assert "master-db" not in guided.run(first, f"cat {FILE}")
    plan(guided, guided.dc(), SAME)
    assert primary(guided) == former
    assert all(has_role(guided, node, "www-data") for node in guided.nodes)
    guided.until(lambda: "role-open-to-all" in guided.codes(first), "status asks for the users")
