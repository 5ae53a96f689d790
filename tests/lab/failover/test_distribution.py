"""The distribution's agents: fence_aws, and those of every kind of address."""

import json
import re

import pytest

from incidents import disturbances_of, failed_on, served_by, went_down
from kinds.distribution import DISTRIBUTION, NAME, OVERLAY
from kinds.web import ADDRESS
from muster_common.messages.cloud.fence_agent import SHUTDOWN_NOT_SKIPPED
from observe import status
from scaled import aws

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DISTRIBUTION)]

AWSVIP = f"privip-{ADDRESS.replace('.', '-')}"


def assert_all_lead_to(cluster, holder):
    """Assert it by the status, and from outside the cluster."""
    lab = cluster.lab

    def agree():
        now = status(lab, holder.instance_id)
        shown = [(one["node"], one["agrees"]) for one in (*now["addresses"], *now["names"])]
        return shown == [(holder.hostname, True)] * 3

    cluster.until(agree, "the views of both addresses and of the name agree", 180)
    [name] = status(lab, holder.instance_id)["names"]
    assert name["views"] == dict.fromkeys(("pacemaker", "route53", "resolver"), holder.hostname)
    assert lab.outside("dig", "+short", NAME).stdout.strip() == holder.address
    lab.outside("ping", "-c", "1", "-w", "30", OVERLAY)
    [public] = aws(lab, "ec2 describe-addresses", "Addresses[].PublicIp")
    lab.outside("ping", "-c", "1", "-w", "30", public, place="internet")


def test_addresses_and_name_lead_to_the_service_from_the_start(cluster):
    """The name's probe finds a record, so no node claims to run the name beside another one."""
    assert_all_lead_to(cluster, cluster.holder())
    for journal in cluster.everywhere("journalctl --no-pager"):
        assert re.findall(r"active on \d+ nodes", journal) == []
    assert json.loads(cluster.run(cluster.dc(), "muster plan --json"))["differences"] == []
    assert f'name = "{NAME}"' in cluster.run(cluster.dc(), "muster export")


def test_all_follow_a_failover_and_doctor_warns_of_the_slow_fence(cluster):
    [other] = cluster.others(holder := cluster.holder())
    cluster.lab.kill(holder.instance_id)
    served_by(cluster, [other], 180)
    cluster.healthy(180)
    assert_all_lead_to(cluster, other)
    assert SHUTDOWN_NOT_SKIPPED.code in cluster.run(other, "muster doctor --json || true")


def test_failing_monitors_and_probes_interrupt_nothing(cluster):
    holder, mark = cluster.holder(), cluster.mark()
    [spare] = cluster.others(holder)
    for service in ("ec2", "imds"):
        cluster.lab.fault("*", service=service, status=503)
    cluster.run(spare, f"crm_resource --refresh --node {spare.hostname}")  # as after its return
    cluster.until(lambda: holder.hostname in failed_on(cluster, AWSVIP), "a monitor fails", 180)
    cluster.lab.clear_faults()
    cluster.settle()
    cluster.run(holder, "crm_resource --refresh")
    cluster.settle()
    # The name alone may stop when its agent fails (configuration.md).
    assert set(disturbances_of(cluster, holder, mark)) <= {f"{holder.hostname}: stop dns-{NAME}"}
    assert went_down(cluster, mark) == []
