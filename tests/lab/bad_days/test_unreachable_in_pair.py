"""Unreachable addresses in a pair, where a single peer is the witness.

An overlay address follows a promoted resource, and has no client.
"""

import json
import time

import pytest

from address_faults import filtered, fresh_story, moves, wait_for_finding
from bad_day import ADDRESS, GROUP, Day, record, spec
from muster_bench.visits import visited
from muster_common.messages.cluster import address_moves as messages
from muster_demo.cluster import CLUSTER, with_spec
from observe import ids, own_lab, status, tags, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

OVERLAY, DATABASE = "192.168.10.10", "database"
MORE = f"""
[[address]]
private_ip = "{OVERLAY}"
kind = "overlay"
route_tables = ["{{table}}"]
agent = "{{agent}}"
group = "{DATABASE}"
with = "db"
with-role = "Promoted"

[[resource]]
id = "db"
agent = "ocf:pacemaker:Stateful"
clone = {{{{ promotable = true }}}}
"""
SETUPS = {"muster": "a pair", "distribution": "a pair, distribution's agents"}


@pytest.fixture(scope="module", params=SETUPS)
def agent(request):
    return request.param


@pytest.fixture(scope="module")
def cluster(agent):
    with own_lab("witness") as lab:
        [table] = json.loads(lab.aws("ec2", "describe-route-tables").stdout)["RouteTables"]
        more = MORE.format(table=table["RouteTableId"], agent=agent)
        data = with_spec(spec(size=2, distribution=agent != "muster", more=more)).encode()
        nodes = lab.launch(2, tags=tags(CLUSTER, 2), user_data=data)
        for node in ids(nodes):
            lab.aws(
                "ec2", "modify-instance-attribute", "--instance-id", node, "--no-source-dest-check"
            )
        lab.aws("ec2", "create-route", "--route-table-id", table["RouteTableId"],
                "--destination-cidr-block", f"{OVERLAY}/32",
                "--instance-id", nodes[0].instance_id)  # fmt: skip
        lab.wait_boot()
        wait_for(lab, "healthy", ids(nodes))
        with visited(lab, ADDRESS) as visits:
            yield Day(lab, nodes, visits, data, 2)


@pytest.fixture
def day(cluster):
    with fresh_story(cluster, GROUP, DATABASE):
        yield cluster


def primary(day):
    resources = status(day.lab, day.nodes[0].instance_id)["resources"]
    names = {one["node"] for one in resources if one.get("role") == "Promoted"}
    return next((node for node in day.nodes if node.hostname in names), None)


def answers(day):
    return day.lab.outside("ping", "-c", "1", "-W", "1", OVERLAY, check=False).returncode == 0


def test_one_address_moves_and_the_other_stays(day, agent):
    holder, promoted, since = day.holder(), primary(day), time.time()
    with filtered(day, [holder], "input", f"iifname eth0 ip daddr {ADDRESS} drop"):
        outage = day.outage(since, 180)
        assert (day.holder(), primary(day)) == (*day.others(holder), promoted)
    record(
        "the holder drops the packets for the address", f"back after {outage:.0f} s", SETUPS[agent]
    )


def test_a_witness_with_a_broken_firewall_demotes_nothing(day, agent):
    promoted, since = primary(day), time.time()
    with filtered(day, day.others(promoted), "input", f"ip saddr {OVERLAY} drop"):
        wait_for_finding(day, messages.STAYS_UNCONFIRMED)
    assert (primary(day), moves(day, promoted, since)) == (promoted, [])
    record("only the peer cannot reach an idle address", "nothing moves", SETUPS[agent])


def test_the_primary_follows_its_address_once_the_replica_can_be_promoted(day, agent):
    promoted, since = primary(day), time.time()
    [replica] = day.others(promoted)
    score = ("attrd_updater", "--name", "master-db", "--update")
    day.lab.run(replica.instance_id, *score, "-1")
    with filtered(day, [promoted], "output", f"ip saddr {OVERLAY} drop"):
        wait_for_finding(day, messages.STAYS_NO_SUCCESSOR)
        assert primary(day) == promoted
        day.lab.run(replica.instance_id, *score, "5")
        took = day.until(lambda: answers(day), "the overlay address answers", 180)
        day.until(lambda: primary(day) == replica, "the replica is promoted", 30)
    assert day.interruptions(since) == []  # of the other group
    record(
        "the primary drops the packets from its overlay address, and the replica is not ready",
        f"nothing is demoted until it is; back {took:.0f} s later",
        SETUPS[agent],
    )
