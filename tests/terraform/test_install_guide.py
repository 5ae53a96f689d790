"""`muster init` takes a service as its install guide describes it. Nothing is changed on a node."""

import json
import subprocess
from pathlib import Path

import pytest

from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import wait_until
from scaled import aws, members, settled
from typed import type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

GUIDE = Path(__file__).with_name("install_guide.sh")
ORDERS, STOCK, UDP = "8080", "8081", "7001/udp"
TIMER = """
[[resource]]
id = "report"
agent = "systemd:report.timer"
data = { directory = "/var/lib/shop", on = "data" }
"""
CLIENT = """
import socket, sys
host, port, request = sys.argv[1:]
with socket.socket(type=socket.SOCK_DGRAM if "udp" in port else socket.SOCK_STREAM) as client:
    client.settimeout(3)
    client.connect((host, int(port.partition("/")[0])))
    client.send(request.encode())
    print(client.recv(999).decode())
"""


@pytest.fixture
def desk(tmp_path):
    with workstation(tmp_path, "guide", extra=["xfsprogs"]) as prepared:
        yield prepared


def test_script_installs_all_ports_answer_and_both_directories_follow_a_move(desk):
    lab, shell = desk
    type_in(
        shell,
        f"muster init shop --vpc $VPC --package dist/{newest_package(CHECKOUT).name}"
        f" --port {ORDERS} --port {STOCK},7000-7002/udp --script {GUIDE}"
        " --data /srv/shop --data /var/lib/shop",
    )
    file = shell.folder / "shop/muster.toml"
    file.write_text(file.read_text() + TIMER)
    type_in(shell, f"muster check --strict {file}")
    type_in(shell, "tofu -chdir=shop init")
    type_in(shell, "tofu -chdir=shop apply")
    state = json.loads((shell.folder / "shop/terraform.tfstate").read_text())
    address = state["outputs"]["address"]["value"]

    def send(port, request):
        """Return the host that answers, and what it has stored."""
        command = lab.place_command("bastion", ("python3", "-c", CLIENT, address, port, request))
        return subprocess.check_output(command, text=True).split()

    for node in members(lab):
        answers = lab.run(node.instance_id, "cat", "/etc/shop-answers").stdout
        assert answers.split() == ["corner", "noninteractive"]
        assert "Assume-Yes" not in lab.run(node.instance_id, "apt-config", "dump").stdout
    first, *_ = send(ORDERS, "a")
    assert (send(UDP, "b"), send(STOCK, "c")) == ([first, "a", "b"], [first, "c"])
    # The lab does not enforce security groups.
    query = "SecurityGroupRules[?Description=='Clients'].[IpProtocol,FromPort,ToPort]"
    rules = sorted(aws(lab, "ec2 describe-security-group-rules", query))
    assert rules == [["tcp", 8080, 8080], ["tcp", 8081, 8081], ["udp", 7000, 7002]]

    type_in(shell, "muster move --cluster shop shop")
    settled(lab)
    second, *orders = send(ORDERS, "e")
    assert (second != first, orders) == (True, [*"abe"])
    assert (send(UDP, "f"), send(STOCK, "g")) == ([second, *"abef"], [second, *"cg"])

    def reports(node):
        return lab.run(
            node.instance_id, "sh", "-c", "cat /var/lib/shop/reports || :"
        ).stdout.split()

    [holder] = (node for node in members(lab) if node.hostname == second)
    wait_until(lab, lambda: reports(holder) == [first, second], "the timer has run on both", 60)
    assert [node.hostname for node in members(lab) if reports(node)] == [second]

    [route_tables] = (x for x in file.read_text().splitlines() if x.startswith("route_tables"))
    with file.open("a") as spec:
        spec.write(f'[[address]]\nkind = "overlay"\nprivate_ip = "192.168.100.99"\n{route_tables}')
    type_in(shell, "tofu -chdir=shop plan")
