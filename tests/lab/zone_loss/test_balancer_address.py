"""Only the holder of a balancer address takes clients, although every node has a server.

The tests share one cluster in three zones, under the policy of `muster policy`.
"""

import json
import subprocess
import tomllib
from dataclasses import dataclass

import pytest

import balancer
from fake_ec2.model import ACCOUNT
from muster_check import policy
from muster_common.messages import balancers as messages
from muster_common.messages.aws import AWS_SERVICE_FAILED
from muster_lab.client import Lab
from muster_lab.views import Node
from muster_spec.spec.loader import of_tables
from observe import ids, own_lab, said, spec_as_user_data, status, tags, wait_for, wait_until
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

CLUSTER, PORT, TARGET_PORT, GROUP = "web", 7000, 17_000, "networking-group"
SPEC = f"""[cluster]
name = "{CLUSTER}"
size = 3

[[address]]
kind = "balancer"
port = {PORT}
"""
# Answers each line with the node's name.
SERVER = f"""
import socket, socketserver
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for _ in self.rfile:
            self.wfile.write(socket.gethostname().encode() + b"\\n")
socketserver.ThreadingTCPServer(("", {PORT}), Handler).serve_forever()
"""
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
VISITS = """
import socket, sys
for _ in range(int(sys.argv[3])):
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), 10) as connection:
            connection.sendall(b"\\n")
            print(connection.recv(99).decode())
    except OSError:
        pass
"""


@dataclass
class Cluster:
    lab: Lab
    front: balancer.Balancer
    nodes: list[Node]

    def launch(self, subnet):
        data = spec_as_user_data(SPEC)
        self.nodes += self.lab.launch(tags=tags(CLUSTER, 3), user_data=data, subnet_id=subnet)

    def run(self, node, *command):
        return said(self.lab, node.instance_id, *command)

    def serve(self, node):
        self.run(node, "systemd-run", "python3", "-c", SERVER)
        self.until(lambda: self.answers(node.address, PORT), "the server listens")

    def until(self, wanted, what):
        wait_until(self.lab, wanted, what)

    def healthy(self):
        wait_for(self.lab, "healthy", ids(self.nodes))

    def answers(self, host, port, count=1):
        done = self.lab.outside("python3", "-c", VISITS, host, str(port), str(count))
        return set(done.stdout.split())

    def clients(self):
        """Return the nodes that answer 30 clients of the balancer."""
        return self.answers(self.front.dns_name, PORT, 30)

    def is_open(self, node):
        return bool(self.answers(node.address, TARGET_PORT))

    def roles(self):
        """Return the holder, then the others."""
        [shown] = status(self.lab, self.nodes[0].instance_id)["balancers"]
        return sorted(self.nodes, key=lambda node: node.hostname != shown["node"])


@pytest.fixture(scope="module")
def cluster():
    with own_lab("nlb") as lab:
        granted = policy.for_spec(of_tables(tomllib.loads(SPEC)), "eu-west-1", ACCOUNT)
        lab.enforce({"Statement": granted})
        made = Cluster(lab, balancer.create(lab, CLUSTER, PORT, "instance"), [])
        for subnet in json.loads(lab.aws("ec2", "describe-subnets").stdout)["Subnets"]:
            made.launch(subnet["SubnetId"])
        lab.wait_boot(timeout=600)
        for node in made.nodes:
            made.serve(node)
        yield made


@pytest.fixture(autouse=True)
def healthy(cluster):
    cluster.healthy()


def test_nodes_register_and_only_the_holder_is_healthy(cluster):
    holder, *standbys = cluster.roles()
    wanted = {holder.hostname: "healthy"} | {each.hostname: "unhealthy" for each in standbys}
    shown = lambda: status(cluster.lab, holder.instance_id)["balancers"][0]  # noqa: E731
    cluster.until(lambda: shown()["targets"] == wanted, "status has every target")
    assert (shown()["agrees"], shown()["dns_name"]) == (True, cluster.front.dns_name)
    assert cluster.clients() == {holder.hostname}
    assert not any(map(cluster.is_open, standbys))
    doctor = cluster.lab.run(holder.instance_id, "muster", "doctor", "--json", check=False)
    assert messages.BALANCER_FIT.code in doctor.stdout
    cluster.run(holder, "muster", "plan")
    [exported] = tomllib.loads(cluster.run(holder, "muster", "export"))["address"]
    assert exported == {"kind": "balancer", "port": PORT}


def test_move_needs_no_api_and_resets_only_the_balancers_connections(cluster):
    lab, (holder, successor, _) = cluster.lab, cluster.roles()

    def session(port):
        command = ("python3", "-c", SESSION, holder.address, str(port))
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        return subprocess.Popen(lab.place_command("bastion", command), **pipes)

    def ask(client):
        print(file=client.stdin, flush=True)
        return client.stdout.readline().strip()

    for service in ("ec2", "elasticloadbalancing"):
        lab.fault("*", service=service, status=503)
    try:
        with session(TARGET_PORT) as redirected, session(PORT) as direct:
            assert ask(redirected) == ask(direct) == holder.hostname
            cluster.run(holder, "muster", "move", GROUP, successor.hostname)
            assert (ask(redirected), ask(direct)) == ("ConnectionResetError", holder.hostname)
        cluster.until(lambda: cluster.clients() == {successor.hostname}, "clients follow")
        cluster.until(lambda: AWS_SERVICE_FAILED.code in codes(lab, successor), "a failed read")
        shown = status(lab, successor.instance_id)
        assert shown["balancers"][0]["views"] == {"pacemaker": successor.hostname}
        assert "error" not in {each["severity"] for each in shown["findings"]}
    finally:
        lab.clear_faults()


def test_nobody_answers_while_the_balancer_fails_open(cluster):
    holder = cluster.roles()[0]
    cluster.run(holder, "pcs", "resource", "disable", "--wait", GROUP)
    cluster.until(lambda: {*cluster.front.targets().values()} == {"unhealthy"}, "all unhealthy")
    assert cluster.clients() == set()
    cluster.run(holder, "pcs", "resource", "enable", "--wait", GROUP)


def test_holder_survives_flushes_and_firewalld(cluster):
    holder = cluster.roles()[0]
    cluster.run(holder, "nft", "flush", "ruleset")
    cluster.until(lambda: cluster.is_open(holder), "the monitor restores the rules")
    if "firewalld" in cluster.lab.suite.packages:
        opened = ("--add-service=high-availability", "--add-port=7224/tcp")
        for rule in opened:
            cluster.run(holder, "firewall-offline-cmd", rule)
        cluster.run(holder, "systemctl", "start", "firewalld")
        cluster.run(holder, "firewall-cmd", "--reload")
        assert not cluster.answers(holder.address, PORT)
        assert cluster.is_open(holder)
        cluster.run(holder, "systemctl", "stop", "firewalld")
    assert cluster.roles()[0] == holder
    assert (
        "failure" not in cluster.run(holder, "crm_mon", "--output-as=xml").partition("<node_h")[2]
    )


def test_holder_stays_open_in_maintenance_without_pacemaker(cluster):
    holder, standby, _ = cluster.roles()
    cluster.run(standby, "pcs", "property", "set", "maintenance-mode=true")
    cluster.run(holder, "systemctl", "stop", "pacemaker")
    for verb in ("start", "reload", "restart", "stop"):
        cluster.run(holder, "systemctl", verb, "nftables")
        assert cluster.is_open(holder), verb
    cluster.run(holder, "systemctl", "start", "pacemaker")
    probed = f'crm_resource --locate --resource balancer-{PORT} | grep "{holder.hostname}" || true'
    cluster.until(lambda: cluster.run(standby, "sh", "-c", probed), "Pacemaker finds it")
    cluster.run(standby, "pcs", "property", "set", "maintenance-mode=false")
    cluster.healthy()
    assert [cluster.is_open(each) for each in (holder, standby)] == [True, False]


def test_former_holder_refuses_without_pacemaker_and_after_a_boot_with_saved_rules(cluster):
    lab, holder = cluster.lab, cluster.roles()[0]
    cluster.run(holder, "sh", "-c", "nft list ruleset > /etc/nftables.conf")
    cluster.run(holder, "systemctl", "enable", "nftables")
    cluster.run(holder, "systemctl", "stop", "pacemaker")
    assert not cluster.is_open(holder)
    lab.stop(holder.instance_id)
    lab.start_node(holder.instance_id)
    lab.wait_boot(holder.instance_id, timeout=600)
    cluster.serve(holder)
    assert not cluster.is_open(holder)
    # No probe has done that: the unit has.
    assert "restored" not in cluster.run(holder, "journalctl", "--boot", "--unit=pacemaker")


def test_newcomer_registers_and_a_departed_node_is_deregistered(cluster):
    holder, departed, _ = cluster.roles()
    cluster.lab.terminate(departed.instance_id)
    cluster.nodes.remove(departed)
    subnets = json.loads(cluster.lab.aws("ec2", "describe-subnets").stdout)["Subnets"]
    cluster.launch(next(e["SubnetId"] for e in subnets if e["AvailabilityZone"] == departed.zone))
    cluster.lab.wait_boot(timeout=600)
    cluster.healthy()
    cluster.until(lambda: cluster.front.state(departed) in {"draining", ""}, "it is deregistered")
    cluster.until(lambda: cluster.front.state(cluster.nodes[-1]) == "unhealthy", "it is checked")
    assert cluster.clients() == {holder.hostname}
