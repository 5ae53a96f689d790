"""Only the holder of a balancer address takes clients, although every node has a server."""

import subprocess
import tomllib

import pytest

from armed import holder_of
from kinds.zones import FALLBACK, GROUP, PORT, TARGET_PORT, answers, clients
from muster_common.messages.cloud import balancers as messages
from muster_common.messages.cloud.aws import AWS_SERVICE_FAILED
from observe import status
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FALLBACK)]

# For each line of its input: one request on the same connection.
SESSION = """
import socket, sys
connection = socket.create_connection((sys.argv[1], int(sys.argv[2])), 20)
for _ in sys.stdin:
    try:
        connection.sendall(b"\\n")
        print(connection.recv(99).decode().strip(), flush=True)
    except OSError as error:
        print(type(error).__name__, flush=True)
"""


def is_open(cluster, node):
    return bool(answers(cluster, node.address, TARGET_PORT))


def roles(cluster):
    """Return the holder, then the others."""
    holder = holder_of(cluster)
    return [holder, *cluster.others(holder)]


def test_nodes_register_and_only_the_holder_is_healthy(cluster, front):
    holder, *standbys = roles(cluster)
    wanted = {holder.hostname: "healthy"} | {each.hostname: "unhealthy" for each in standbys}
    shown = lambda: status(cluster.lab, holder.instance_id)["balancers"][0]  # noqa: E731
    cluster.until(lambda: shown()["targets"] == wanted, "status has every target")
    assert (shown()["agrees"], shown()["dns_name"]) == (True, front.dns_name)
    assert clients(cluster, front) == {holder.hostname}
    assert not any(is_open(cluster, each) for each in standbys)
    doctor = cluster.lab.run(holder.instance_id, "muster", "doctor", "--json", check=False)
    assert messages.BALANCER_FIT.code in doctor.stdout
    cluster.run(holder, "muster plan")
    [exported] = tomllib.loads(cluster.run(holder, "muster export"))["address"]
    assert exported == {"kind": "balancer", "port": PORT}


def test_move_needs_no_api_and_resets_only_the_balancers_connections(cluster, front):
    lab, (holder, successor, _) = cluster.lab, roles(cluster)

    def session(port):
        command = ("python3", "-c", SESSION, holder.address, str(port))
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        return subprocess.Popen(lab.place_command("bastion", command), **pipes)

    def ask(client):
        print(file=client.stdin, flush=True)
        return client.stdout.readline().strip()

    for service in ("ec2", "elasticloadbalancing"):
        lab.fault("*", service=service, status=503)
    with session(TARGET_PORT) as redirected, session(PORT) as direct:
        assert ask(redirected) == ask(direct) == holder.hostname
        cluster.run(holder, f"muster move {GROUP} {successor.hostname}")
        assert (ask(redirected), ask(direct)) == ("ConnectionResetError", holder.hostname)
    cluster.until(lambda: clients(cluster, front) == {successor.hostname}, "clients follow")
    cluster.until(lambda: AWS_SERVICE_FAILED.code in codes(lab, successor), "a failed read")
    cluster.settle()  # the move returns before the services that follow the address have started
    cluster.healthy()
    shown = status(lab, successor.instance_id)
    assert shown["balancers"][0]["views"] == {"pacemaker": successor.hostname}
    assert AWS_SERVICE_FAILED.code in {each["code"] for each in shown["findings"]}
    assert [each for each in shown["findings"] if each["severity"] == "error"] == []


def test_holder_survives_flushes_and_firewalld(cluster):
    holder = roles(cluster)[0]
    cluster.run(holder, "nft flush ruleset")
    cluster.until(lambda: is_open(cluster, holder), "the monitor restores the rules")
    cluster.defer(cluster.run, holder, "systemctl stop firewalld")
    opened = ("--add-service=high-availability", "--add-port=7224/tcp")
    for rule in opened:
        cluster.run(holder, f"firewall-offline-cmd {rule}")
    cluster.run(holder, "systemctl start firewalld")
    cluster.run(holder, "firewall-cmd --reload")
    assert not answers(cluster, holder.address, PORT)
    assert is_open(cluster, holder)
    cluster.run(holder, "systemctl stop firewalld")
    assert roles(cluster)[0] == holder
    assert cluster.state().find("failures/failure") is None


def test_nftables_service_neither_closes_the_holder_nor_opens_a_standby(cluster):
    """In maintenance mode, so that no monitor repairs the rules."""
    holder, standby, _ = roles(cluster)
    cluster.run(standby, "pcs property set maintenance-mode=true")
    cluster.run(holder, "systemctl stop pacemaker")
    for verb in ("start", "reload", "restart", "stop"):
        cluster.run(holder, f"systemctl {verb} nftables")
        assert is_open(cluster, holder), verb
    cluster.write({"/etc/nftables.conf": cluster.run(holder, "nft list ruleset") + "\n"})
    cluster.defer(cluster.run, standby, "systemctl stop nftables")
    cluster.run(standby, "systemctl start nftables")
    assert not is_open(cluster, standby)
    cluster.run(holder, "systemctl start pacemaker")
    probed = f'crm_resource --locate --resource balancer-{PORT} | grep "{holder.hostname}" || true'
    cluster.until(lambda: cluster.run(standby, probed), "Pacemaker finds it")
    cluster.run(standby, "pcs property set maintenance-mode=false")
    cluster.healthy()
    assert [is_open(cluster, each) for each in (holder, standby)] == [True, False]
