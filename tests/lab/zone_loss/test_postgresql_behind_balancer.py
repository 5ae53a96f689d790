"""PostgreSQL in three zones survives the loss of one, with the watchdog fallback and a balancer.

A client commits through the balancer, which checks as fast as AWS can. The tests share one cluster,
and each leaves it healthy with every acknowledged row.
"""

import json
import subprocess
import time
from itertools import pairwise

import pytest

import balancer
import postgresql
from bad_day import record
from muster.display.humanize import parse
from muster_bench.commits import committing
from observe import boot_id, said, status, stops
from postgresql import CLUSTER, RESOURCE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

SETUP = "PostgreSQL"
SPEC = postgresql.spec(more='[fencing]\nfallback = "watchdog"').replace(
    f'private_ip = "{postgresql.ADDRESS}"', 'kind = "balancer"\nport = 5432'
)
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


@pytest.fixture(scope="module")
def db():
    with postgresql.database("zone", SPEC, count=0, zones=True) as made:
        made.route_table = ""  # no address is routed
        yield made


@pytest.fixture(scope="module")
def front(db):
    return balancer.create(db.lab, CLUSTER, 5432)


@pytest.fixture(scope="module")
def commits(db, front):
    db.launch(3)
    db.lab.wait_boot(timeout=600)
    db.healthy(1200)
    with committing(db.lab, [front.dns_name], db.login()) as client:
        client.wait_for_commits(1)
        yield client


@pytest.fixture(autouse=True)
def nothing_is_lost(db, commits):
    def armed():
        return [each["armed"] for each in status(db.lab, db.nodes[0].instance_id)["nodes"]]

    db.until(lambda: armed() == [True] * 3, "all nodes are armed")
    yield
    db.healthy(1200)
    commits.wait_for_commits()
    db.assert_nothing_lost(commits)


def outage(commits, since):
    """Wait for commits; return the longest pause since a moment."""
    commits.wait_for_commits(100)
    seconds = max(commits.pauses(since), default=0.0)
    print(f"pauses: {commits.pauses(since)}")
    return f"{seconds:.0f} s"


def fail_over(db, commits, lost, since):
    """Assert that an assumed fence lets another zone take over; return the outage."""
    db.until(lambda: db.promoted() not in (None, lost), "another primary")
    seconds, primary = outage(commits, since), db.primary()
    assert primary.zone != lost.zone
    assert db.lab.node(lost.instance_id).state != "stopped"
    history = json.loads(said(db.lab, primary.instance_id, "muster", "history", "--json"))
    [*_, failover] = (each for each in history["happenings"] if each["kind"] == "failover")
    assert (failover["node"], failover["assumed"]) == (lost.hostname, True)
    db.assert_nothing_lost(commits)
    return seconds


def survives(db, node):
    """Return doctor's verdict on the loss of each zone."""
    told = db.lab.run(node.instance_id, "muster", "doctor", "--json", check=False).stdout
    return {each["zone"]: each["survives"] for each in json.loads(told)["zones"]}


def test_doctor_says_that_any_zone_may_be_lost(db):
    assert survives(db, db.primary()) == {node.zone: "yes" for node in db.nodes}


def test_planned_move(db, commits):
    former = db.primary()
    target, since = db.others(former)[0], time.time()
    said(db.lab, former.instance_id, "muster", "move", RESOURCE, target.hostname)
    assert db.primary() == target
    seconds = outage(commits, since)
    assert not any(db.lab.resets(node.instance_id) for node in db.nodes)
    record("muster move of a primary behind a balancer", f"commits resume after {seconds}", SETUP)


def test_drill_agrees_with_a_client_that_opens_new_connections(db, front, commits, tmp_path):
    lab, own, since = db.lab, db.others(db.primary())[0].instance_id, time.time()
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
    print("outages, by the drill and by the client:", pairs, "commits:", commits.pauses(since))
    assert {name for name, ours, _ in pairs if ours} >= {"move", "kill", "crash"}
    assert all(abs(ours - theirs) <= 1 for _, ours, theirs in pairs), pairs


def test_zone_of_the_primary_goes_dark_and_returns_before_the_stop_lands(db, commits):
    lab, lost, since = db.lab, db.primary(), time.time()
    boots = {node.instance_id: boot_id(lab, node.instance_id) for node in db.others(lost)}
    lab.lose_zone(lost.zone)
    seconds = fail_over(db, commits, lost, since)
    assert "StopInstances" in stops(lab, lost.instance_id)  # EC2's stop came first
    primary = db.primary()
    assert survives(db, primary)[primary.zone] == "no"

    lab.restore_zone(lost.zone, land=False)
    # It must not join while its stop can land. Its unit says so once the fixed delay has passed.
    gate = ("journalctl", "--boot", "--unit=muster-watchdog", "--grep=stopping", "--quiet")
    db.until(lambda: lab.run(lost.instance_id, *gate, check=False).returncode == 0, "it waits")
    assert lab.run(lost.instance_id, "pgrep", "corosync", check=False).returncode == 1
    lab.land_stops(lost.instance_id)
    db.until(lambda: lab.node(lost.instance_id).state == "running", "muster starts it")
    lab.wait_boot(lost.instance_id, timeout=600)
    db.healthy(1200)
    assert db.primary() == primary
    assert boots == {each: boot_id(lab, each) for each in boots}
    record("the primary's zone goes dark", f"commits resume after {seconds}", SETUP)


def test_primary_is_lost_while_all_apis_are_down(db, commits):
    lab, lost = db.lab, db.primary()
    for service in ("ec2", "elasticloadbalancing"):
        lab.fault("*", service=service, status=503)
    since = time.time()
    lab.kill(lost.instance_id)
    try:
        seconds = fail_over(db, commits, lost, since)
    finally:
        lab.clear_faults()
    lab.boot(lost.instance_id)  # a killed guest has no watchdog, and EC2 says that it runs
    lab.wait_boot(lost.instance_id, timeout=600)
    fault = "the primary crashes while EC2's API is down"
    record(fault, f"commits resume after {seconds}", SETUP)
