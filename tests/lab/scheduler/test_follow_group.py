"""`take-over` and `depart` against Pacemaker's real scheduler and tools, on a CIB file."""

from dataclasses import replace
from xml.etree import ElementTree

import pytest
from tests.lab.scheduler.test_only_copy import finding, publish
from tests.lab.scheduler.test_retries import DATABASE, NODES, dummy, group, prefers

from fake_node import IDENTITY
from file_cluster import FileCluster
from formed import TAGS, form
from muster_common.host.runner import RunResult
from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.scaling_group import Takeover
from muster_common.pacemaker import cluster_state
from muster_helper.maintenance import follow_group
from muster_spec.protocol.helper_protocol import DepartParams, TakeOverParams
from muster_spec.spec.loader import of_tables
from refused import failed

pytestmark = pytest.mark.lab

OLD, OTHER, NEW = NODES
SPEC = of_tables({"cluster": {"name": "web", "size": 2}, "auto-scaling": {"enabled": True}})


class Rolled(FileCluster):
    """A pair with a third member, as root sees it on the DC, which is the first."""

    def prepare(self, tables, monkeypatch):
        self.found(tables)
        self.executed, self.is_stopped = [], False
        node = form(self.folder / "node")
        node._pcs(["cluster", "node", "add", NEW, "addr=10.0.0.13"], b"")
        node.announcements = {"group": "Terminated"}
        self.host = replace(node.host(), run=self._run)
        monkeypatch.setattr(follow_group, "_spec", lambda *_: SPEC)

    def _run(self, argv, *, stdin=b"", environment=None, **_):
        match argv:
            case ["crm_resource", "--wait", *_]:
                self.executed += self.settle()
            case ["pcs", "node", "standby", name]:
                return self.tool("crm_attribute", "--node", name, "-n", "standby", "-v", "on")
            case ["pcs", "cluster", "stop"]:
                self.is_stopped = True
            case _:
                return self.tool(*argv, stdin=stdin, environment=environment)
        return RunResult(0, "", "")

    def take_over(self, source):
        follow_group.take_over(self.host, TakeOverParams(IDENTITY, TAGS, "0" * 64, NEW, source))
        self.executed += self.settle()
        assert "cli-" not in self.constraints()
        return cluster_state.read(self.status()).takeovers[NEW]

    def depart(self):
        follow_group.depart(self.host, DepartParams(IDENTITY, TAGS, "0" * 64))

    def constraints(self):
        section = ElementTree.parse(self.file).find("configuration/constraints")
        return ElementTree.tostring(section, encoding="unicode")

    def place(self, resource, role="Started"):
        [node] = (n for (name, n), has in self.roles.items() if (name, has) == (resource, role))
        return node


@pytest.fixture
def prepared(tmp_path, monkeypatch):
    def prepare(resources, *constraints):
        cluster = Rolled(tmp_path)
        cluster.prepare({"resource": resources, "constraint": [*constraints]}, monkeypatch)
        return cluster

    return prepare


def test_group_moves_once(prepared):
    cluster = prepared(group(), prefers("g", OLD, 10))
    assert cluster.take_over(OLD) is Takeover.DONE
    assert [each.node for each in cluster.executed if each.action == "start"] == [NEW, NEW]


def test_promoted_role_moves_with_its_address(prepared):
    cluster = prepared(DATABASE["resource"], *DATABASE["constraint"])
    source = cluster.place("db", "Promoted")
    assert source != NEW
    assert cluster.take_over(source) is Takeover.DONE
    assert cluster.place("db", "Promoted") == cluster.place("vip") == NEW
    assert sum(each.action == "promote" for each in cluster.executed) == 1


def test_service_that_cannot_start_goes_back(prepared):
    cluster = prepared(group(), prefers("g", OLD, 10))
    cluster.faults["web", "start_0", NEW] = 1
    assert cluster.take_over(OLD) is Takeover.FAILED
    assert cluster.place("web") == cluster.place("vip") != NEW


APART = {"type": "colocation", "resource": "cache", "with": "g", "score": "-INFINITY"}
ONLY_ON_NEW = [prefers("cache", name, "-INFINITY") for name in (OLD, OTHER)]


@pytest.mark.parametrize(
    "constraints",
    [[prefers("g", NEW, "-INFINITY")], [prefers("g", OLD, 1000)], [APART, *ONLY_ON_NEW]],
    ids=["banned", "would come back", "would stop another"],
)
def test_service_stays(prepared, constraints):
    cluster = prepared(group(dummy("cache")), prefers("g", OLD, 10) | {"id": "near"}, *constraints)
    assert cluster.take_over(cluster.place("web")) is Takeover.DONE
    assert not [each for each in cluster.executed if each.resource in {"vip", "web"}]


def test_dc_hands_its_primary_over_and_stops(prepared):
    cluster = prepared(DATABASE["resource"], *DATABASE["constraint"], prefers("vip", OLD, 10))
    assert cluster.place("db", "Promoted") == OLD
    cluster.depart()
    assert cluster.is_stopped
    assert cluster.place("db", "Promoted") == cluster.place("vip") != OLD


def test_node_stays_while_no_other_could_run_its_service(prepared):
    cluster = prepared(group(), *(prefers("g", name, "-INFINITY") for name in (OTHER, NEW)))
    with failed(messages.DEPARTURE_STOPS_SERVICE, resources="vip, web"):
        cluster.depart()
    assert not cluster_state.read(cluster.status()).leaving


def test_roll_waits_at_a_service_that_is_held_with_its_files(prepared):
    cluster = prepared(group(), prefers("g", OLD, 50))
    publish(cluster, OLD, finding(OLD, resource="web"))
    with failed(ONLY_COPY):
        cluster.take_over(OLD)
    assert (cluster.settle(), cluster.place("web")) == ([], OLD)
