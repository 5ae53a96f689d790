"""The tables of a spec reach Corosync and Pacemaker at the founding, and when they change."""

import json
import re
from xml.etree import ElementTree

import pytest

from clusters import Kind
from kinds.features import FEATURES, TABLES
from kinds.web import spec
from muster_cli import SAME, plan

pytestmark = [pytest.mark.lab, pytest.mark.long]

IDLE = "ip-10-0-0-13"  # a founder
NOT_STARTED = frozenset({"resource-unmanaged-down"})
# These would get in the way of the other tests of FEATURES.
INTRUSIVE = f"""
[founding]
maintenance = true
[quorum]
last_man_standing = true
last_man_standing_window = 20000
wait_for_all = true
[[stonith]]
id = "spare"
agent = "fence_dummy"
options.power_timeout = 30
[[fencing.level]]
level = 1
devices = ["fence-demo"]
[[fencing.level]]
level = 2
devices = ["spare"]
target = "attrib%zone=eu-west-1a"
[[node]]
tag = "spare=yes"
standby = true
[[node]]
name = "{IDLE}"
standby = true
[[alert]]
id = "hook"
path = "muster:webhook"
options.kinds = "resource"
recipient = [{{ value = "http://127.0.0.1:8099/" }}]
"""
RECEIVER = """
from http.server import BaseHTTPRequestHandler, HTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with open("/run/alerts", "ab") as file:
            file.write(self.rfile.read(int(self.headers["content-length"])) + b"\\n")
        self.send_response(200)
        self.end_headers()

HTTPServer(("127.0.0.1", 8099), Handler).serve_forever()
"""
CHANGES = {"join = 60": "join = 70", "sha512": "sha256", "20000": "15000", "out = 30": "out = 40"}
ELEMENTS = (
    "op_defaults//nvpair[@value='77s']",
    "clone/meta_attributes/nvpair[@name='interleave']",
    "clone/group[@id='apps']/meta_attributes/nvpair[@name='priority'][@value='5']",
    "primitive[@id='app']//op[@name='monitor'][@interval='17s'][@timeout='19s']",
    "primitive[@id='app']//nvpair[@name='migration-threshold'][@value='5']",
    "rsc_location[@rsc='later']//expression[@attribute='site']",
    "acl_target[@id='anna']/role[@id='operator']",
    "tag[@id='shop']/obj_ref[@id='later']",
)


def corosync(cluster, key):
    """Return the value that Corosync uses, which must be the same on all nodes."""
    [line] = set(cluster.everywhere(f"corosync-cmapctl -g {key}"))
    return line.split()[-1]


def assert_tables(cluster):
    cib = ElementTree.XML(cluster.run(cluster.nodes[0], "cibadmin --query"))
    assert [path for path in ELEMENTS if not cib.findall(f".//{path}")] == []
    for node in cluster.nodes:
        pairs = cib.findall(f".//node[@uname='{node.hostname}']//nvpair")
        values = {pair.get("name"): pair.get("value") for pair in pairs}
        assert values.items() >= {"site": "main", "zone": node.zone, "cpu": "2"}.items()
    plan(cluster, cluster.dc(), SAME)


@pytest.mark.kind(FEATURES)
def test_founded_cluster_matches_its_tables(cluster):
    assert_tables(cluster)
    assert corosync(cluster, "totem.join") == "60"
    assert corosync(cluster, "totem.crypto_hash") == "sha512"
    assert len(cluster.state().findall(".//resource[@id='app'][@role='Started']")) == 3
    assert cluster.state().findall(".//resource[@id='later'][@role='Stopped']")
    assert "resource-disabled" in cluster.codes(cluster.nodes[0])


@pytest.mark.soak
@pytest.mark.timeout(1200)
@pytest.mark.kind(Kind("tables", spec(more=TABLES + INTRUSIVE), address=None, errors=NOT_STARTED))
def test_cluster_is_founded_in_maintenance_mode_and_then_changed_and_enlarged(cluster):
    node = cluster.nodes[0]
    assert "maintenance-mode" in cluster.codes(node)
    assert not cluster.state().findall(".//resource[@id='app'][@role='Started']")
    levels = cluster.run(node, "pcs stonith level")
    assert re.search("Level 1( -|:) fence-demo", levels)  # pcs 0.11, 0.12
    assert "zone=eu-west-1a" in levels
    cluster.lab.run(node.instance_id, "systemd-run", "python3", "-c", RECEIVER)
    assert_tables(cluster)

    def start_is_reported():
        alerts = map(json.loads, cluster.run(node, "cat /run/alerts || true").splitlines())
        return ("start", "app") in {(one.get("task"), one.get("rsc")) for one in alerts}

    cluster.run(node, "pcs property set maintenance-mode=false")
    cluster.until(start_is_reported, "the webhook is called")
    cluster.healthy()

    changed = cluster.kind.spec + '[[fencing.level]]\nlevel = 3\ndevices = ["spare"]\n'
    for old, new in CHANGES.items():
        changed = changed.replace(old, new)
    cluster.configure(changed)
    cluster.healthy()
    keys = ("totem.join", "totem.crypto_hash", "quorum.last_man_standing_window")
    assert [corosync(cluster, key) for key in keys] == ["70", "sha256", "15000"]

    [spare] = cluster.launch(tags={**cluster.kind.options["tags"], "spare": "yes"})
    cluster.healthy()
    assert_tables(cluster)
    idle = cluster.state().findall("nodes/node[@standby='true']")
    assert {each.get("name") for each in idle} == {IDLE, spare.hostname}
