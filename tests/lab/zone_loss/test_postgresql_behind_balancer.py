"""PostgreSQL in three zones survives the loss of one, behind a balancer."""

import json
import subprocess
import time
from itertools import pairwise

import pytest

import balancer
import postgresql
from armed import survives
from kinds.databases import database_kind
from muster.display.humanize import parse
from muster_bench.commits import committing
from postgresql import CLUSTER
from repairs import await_failover

SPEC = postgresql.spec().replace(
    f'private_ip = "{postgresql.ADDRESS}"', 'kind = "balancer"\nport = 5432'
)
ONLY_WATCHDOG = '[fencing]\nfallback = "watchdog"\noptions = { wait_for_stop = true }\n'
# Opens ten connections a second, each with an SSLRequest; prints the time of each that fails.
NEW_CONNECTIONS = """
import socket, struct, sys, threading, time

def connect(began):
    try:
        with socket.create_connection((sys.argv[1], 5432), timeout=2) as connection:
            connection.sendall(struct.pack("!ii", 8, 80877103))
            if connection.recv(1) in (b"S", b"N"):
                return
    except OSError:
        pass
    sys.stdout.write(f"{began}\\n")

while True:
    threading.Thread(target=connect, args=(time.time(),)).start()
    time.sleep(0.1)
"""


def zoned_kind(name, spec, **options):
    def launch(lab):
        balancer.create(lab, CLUSTER, 5432)
        for subnet in balancer.subnets(lab).values():
            lab.launch(subnet_id=subnet, **kind.options)

    kind = database_kind(name, spec, launch=launch, **options)
    return kind


BALANCED = zoned_kind("pg-zones", SPEC + ONLY_WATCHDOG)
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.kind(BALANCED)]


@pytest.fixture
def db(cluster):
    return postgresql.Database.of(cluster)


@pytest.fixture
def commits(db, front):
    with committing(db.lab, [front.dns_name], db.login()) as client:
        client.wait_for_commits(1, timeout=120)
        yield client


@pytest.mark.timeout(1500)
def test_drill_agrees_with_a_client_that_opens_new_connections(db, front, commits, tmp_path):
    lab, own = db.lab, db.others(db.primary())[0].instance_id
    client = lab.place_command("bastion", ("python3", "-uc", NEW_CONNECTIONS, front.dns_name))
    drill = ("muster", "drill", "--yes", "--json", "--output=-")
    output = tmp_path / "failures"
    with output.open("w") as file, subprocess.Popen(client, stdout=file) as process:
        try:
            report = json.loads(lab.run(own, *drill, timeout=1200).stdout)
        finally:
            process.terminate()
    failures = sorted(map(float, output.read_text().split()))

    def failing(step):
        began, ended = parse(step["began"]), parse(step["ended"])
        return sum(b - a for a, b in pairwise(failures) if b - a < 3 and began <= a <= ended)

    pairs = [(s["name"], s["outage_seconds"], failing(s)) for s in report["steps"]]
    assert {name for name, ours, _ in pairs if ours} >= {"move", "kill", "crash"}
    assert all(abs(ours - theirs) <= 1 for _, ours, theirs in pairs), pairs
    db.assert_recovers(commits)


@pytest.mark.parametrize("outage", ["zone", "apis"])
def test_primary_that_ec2_cannot_stop_is_replaced_with_every_row(cluster, db, commits, outage):
    lab, lost = db.lab, db.primary()
    assert survives(cluster, lost) == {node.zone: "yes" for node in db.nodes}
    began = time.time()
    if outage == "zone":
        lab.lose_zone(lost.zone)
    else:
        for service in ("ec2", "elasticloadbalancing"):
            lab.fault("*", service=service, status=503)
        lab.kill(lost.instance_id)
    db.until(lambda: db.promoted() not in (None, lost), "another primary")
    commits.wait_for_commits(100, timeout=120)
    assert lab.node(lost.instance_id).state != "stopped"
    assert await_failover(cluster, db.primary(), lost, began)["assumed"] is True
    db.assert_nothing_lost(commits)
