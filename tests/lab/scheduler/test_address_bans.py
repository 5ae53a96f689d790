"""What Pacemaker's real scheduler says about the ban of an unreachable address, on a CIB file."""

import time
from xml.etree.ElementTree import parse, tostring

import pytest
from tests.lab.scheduler.test_retries import NODES, dummy, group, prefers

from file_cluster import FileCluster
from muster_supervisor.addresses import bans
from muster_supervisor.addresses.cluster import Address
from muster_supervisor.addresses.tools import Tools
from supervisor_host import ScriptedHost

pytestmark = pytest.mark.lab

A, B, C = NODES
ADDRESS = Address("10.0.0.100", "vip", "g")
OTHER, HOME = dummy("other"), prefers("g", A, "INFINITY")
FOLLOWS = {"type": "colocation", "resource": "other", "with": "g"}
APART = {**FOLLOWS, "score": "-INFINITY"}
DATABASE = (
    dummy("db", clone={"promotable": True}),
    {"type": "colocation", "resource": "g", "with": "db", "with-role": "Promoted"},
    {"type": "order", "first": "db", "first-action": "promote", "then": "g"},
)


def avoids(resource, *nodes):
    return [prefers(resource, node, "-INFINITY") for node in nodes]


def standby(*nodes):
    return [f"crm_attribute -N {node} -n standby -v on" for node in nodes]


def scores(change, *nodes):
    return [f"crm_attribute -N {node} -l reboot -n master-db {change}" for node in nodes]


def meta(name, value):
    return f"crm_resource -r web --meta -p {name} -v {value}"


def arranged(folder, parts, suite=None):
    """Return a cluster whose group began on A. `parts` are resources, constraints and commands."""
    cluster = FileCluster(folder, suite=suite)
    tables = [one for one in parts if isinstance(one, dict)]
    constraints = [one for one in tables if "type" in one]
    if not any((one.get("resource"), one.get("node")) == ("g", A) for one in constraints):
        constraints.append(prefers("g", A, 50))
    cluster.found(
        {"resource": group(*(e for e in tables if "agent" in e)), "constraint": constraints}
    )
    assert ("vip", A) in cluster.roles
    for command in (one for one in parts if isinstance(one, str)):
        assert cluster.tool(*command.split()).code == 0
    cluster.settle()
    return cluster


def read(cluster):
    return parse(cluster.file).getroot(), Tools(ScriptedHost(cluster)).schedule


CASES = {
    "plain": ({B, C}, []),
    "infinite stickiness": ({B, C}, [meta("resource-stickiness", "INFINITY")]),
    "a colocated resource follows": ({B, C}, [OTHER, FOLLOWS]),
    "an ordered one restarts": ({B, C}, [OTHER, {"type": "order", "first": "g", "then": "other"}]),
    "peers in standby": (set(), standby(B, C)),
    "peers banned": (set(), avoids("g", B, C)),
    "a member runs only here": (set(), avoids("web", B, C)),
    "a dependent runs only here": (set(), [OTHER, FOLLOWS, *avoids("other", B, C)]),
    "another resource would be displaced": (
        {C},
        [OTHER, APART, prefers("other", B, 10), prefers("g", A, 50_000), prefers("g", B, 10_000)],
    ),
    "another resource would stop": (set(), [OTHER, APART, *avoids("other", A), *standby(C)]),
    "a replica is promotable": ({B, C}, [*DATABASE, *scores("--update=-INFINITY", C)]),
    "no replica is promotable": (set(), [*DATABASE, *scores("--update=-1", B, C)]),
    "no replica has a score": (set(), [*DATABASE, *scores("--delete", B, C)]),
}


@pytest.mark.parametrize("case", CASES)
def test_a_group_is_confined_only_to_nodes_where_it_runs_without_harm(tmp_path, case):
    allowed, parts = CASES[case]
    cib, schedule = read(arranged(tmp_path, parts))
    assert not bans.is_busy(cib, schedule)
    assert set(bans.confine(cib, ADDRESS, A, frozenset({B, C}), time.time(), schedule)) == allowed


def test_a_move_in_progress_counts_as_busy(tmp_path):
    cluster = arranged(tmp_path, [])
    cluster.tool(*standby(A)[0].split())
    assert bans.is_busy(*read(cluster))


@pytest.mark.parametrize(
    ("is_needed", "parts"),
    [
        (False, []),
        (True, [HOME]),
        (False, [HOME, *standby(B, C)]),
        (False, [HOME, *avoids("web", B, C)]),
        (False, [HOME, *standby(A)]),
    ],
)
def test_a_ban_is_needed_only_to_keep_a_running_group_from_returning(tmp_path, is_needed, parts):
    cluster, ban = arranged(tmp_path, parts), tostring(bans.create("g", [B, C], time.time()))
    assert cluster.tool("cibadmin", "-C", "--scope=constraints", "--xml-pipe", stdin=ban).code == 0
    cluster.settle()
    cib, schedule = read(cluster)
    assert bans.is_needed(cib, "g", schedule) == is_needed
