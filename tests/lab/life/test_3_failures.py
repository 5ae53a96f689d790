"""The pair survives a restart of musterd, an outage of AWS, a killed service and a power cut."""

from itertools import groupby

import pytest

from clusters import Cluster
from grown import assert_one_cluster, events, helper_steps, holder_of, identity
from muster_lab.client import Lab
from observe import boot_id, configuration, epoch, ids, said, stops, until, wait_for, wait_until
from vault import ADDRESS, Vault, serves

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

CANARIES = "cd /root; echo synced > canary-1; sync canary-1 .; echo unsynced > canary-2"


def service_pid(lab: Lab, node: str) -> str:
    return said(lab, node, "systemctl", "show", "--value", "--property=MainPID", "nginx")


def test_restarted_daemon_changes_nothing(web: Cluster) -> None:
    lab, node, here = web.lab, web.nodes[0], web.nodes[0].instance_id
    before = identity(web, node), configuration(lab, here), epoch(lab, here)
    lab.run(here, "systemctl", "restart", "musterd")
    wait_for(lab, "healthy", [here])
    assert (identity(web, node), configuration(lab, here), epoch(lab, here)) == before
    assert helper_steps(web, node) == []


def test_an_outage_of_the_api_and_imds_interrupts_nothing(web: Cluster) -> None:
    lab, holder = web.lab, holder_of(web, ADDRESS).instance_id
    before, address = service_pid(lab, holder), f"vip-{ADDRESS.replace('.', '-')}"
    for service in ("ec2", "imds"):
        lab.fault("*", service=service, status=503)
    # Exits 0 only if the agent finds the address running.
    lab.run(holder, "crm_resource", "--force-check", "--resource", address)
    lab.run(holder, "crm_resource", "--refresh", "--resource", address)
    lab.run(holder, "crm_resource", "--wait")
    lab.clear_faults()
    # The service follows the address in its group, and would have been restarted with it.
    assert (holder_of(web, ADDRESS).instance_id, service_pid(lab, holder)) == (holder, before)


def test_a_killed_service_is_restarted_on_its_node(web: Cluster) -> None:
    lab, holder = web.lab, holder_of(web, ADDRESS).instance_id
    before = service_pid(lab, holder)
    lab.run(holder, "systemctl", "kill", "--signal=KILL", "nginx")
    until(lab, holder, lambda _: service_pid(lab, holder) not in {"0", before})
    assert holder_of(web, ADDRESS).instance_id == holder
    wait_until(lab, lambda: serves(lab, ADDRESS), "the site answers again", 30)
    # The fence device may have failed in the outage above, and its own retry takes minutes.
    lab.run(holder, "crm_resource", "--cleanup")
    wait_for(lab, "healthy", ids(web.nodes))


def test_every_member_shows_the_holders_log_of_the_killed_service(web: Cluster) -> None:
    holder = holder_of(web, ADDRESS).instance_id
    own = said(web.lab, holder, "muster", "logs", "--local", "nginx").splitlines()[-1]
    for node in ids(web.nodes):
        log = said(web.lab, node, "muster", "logs", "nginx")
        assert own in log
        assert "status=9/KILL" in log


def test_a_crashed_holder_is_fenced_before_the_failover_and_returns(
    web: Cluster, vault: Vault
) -> None:
    lab, victim = web.lab, holder_of(web, ADDRESS)
    [survivor] = [node for node in web.nodes if node != victim]
    web.nodes[:] = survivor, victim  # later tests read the survivor's events of this crash
    boot, earlier = boot_id(lab, victim.instance_id), len(lab.calls(service="ec2"))

    lab.run(victim.instance_id, "sh", "-euc", CANARIES)
    lab.kill(victim.instance_id)
    wait_until(lab, lambda: serves(lab, ADDRESS), "the site answers again")
    wait_until(lab, lambda: serves(lab, vault.elastic_ip, "internet"), "the Elastic IP follows")
    done = [call.action for call in lab.calls(service="ec2")[earlier:] if call.outcome == "ok"]
    assert done.index("StopInstances") < done.index("AssignPrivateIpAddresses")

    wait_for(lab, "healthy", ids(web.nodes))
    assert boot_id(lab, victim.instance_id) != boot
    canaries = said(lab, victim.instance_id, "sh", "-c", "cat /root/canary-*")
    assert canaries == "synced", "the crash was no power cut"
    power = [action for action, _ in groupby(stops(lab, victim.instance_id))]
    assert power == ["StopInstances", "StartInstances"]
    assert stops(lab, survivor.instance_id) == []
    assert holder_of(web, ADDRESS) == survivor
    [failover] = [each["fields"] for each in events(web, survivor) if each["kind"] == "failover"]
    assert (failover["from"], failover["to"]) == (victim.hostname, survivor.hostname)
    assert_one_cluster(web)
