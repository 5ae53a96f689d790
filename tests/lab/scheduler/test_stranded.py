"""Which services Pacemaker's real scheduler finds without a successor, on a CIB file."""

from xml.etree.ElementTree import parse

import pytest
from tests.lab.scheduler.test_address_bans import (
    DATABASE,
    FOLLOWS,
    OTHER,
    A,
    B,
    C,
    arranged,
    avoids,
    meta,
    standby,
)

from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import LACKS
from muster_supervisor.readiness import prediction, relevance

pytestmark = [
    pytest.mark.lab,
    pytest.mark.no_nodes,
    pytest.mark.long,
    pytest.mark.parametrize("suite", ["bookworm", "trixie"]),
]


def attribute(name, value, *nodes):
    return [f"crm_attribute -N {node} -l reboot -n {name} -v {value}" for node in nodes]


def lacks(resource, *nodes):
    return attribute(LACKS, f"unit,{resource},some.service", *nodes)


RED = ["crm_attribute -n node-health-strategy -v migrate-on-red"]
CASES = {
    "one of two lacks it": (False, lacks("web", B)),
    "both lack it": (True, lacks("web", B, C)),
    "each lacks a part": (True, [*lacks("web", B), *lacks("vip", C)]),
    "the other is in standby": (True, [*lacks("web", B), *standby(C)]),
    "both are in standby": (False, [*lacks("web", B), *standby(B, C)]),
    "pinned": (False, [*avoids("g", B, C), *lacks("web", B, C)]),
    "unmanaged": (False, [meta("is-managed", "false"), *lacks("web", B, C)]),
    "forgotten bans": (True, [f"crm_resource --ban -r g -N {node}" for node in (B, C)]),
    "bad health": (True, [*RED, *attribute("#health-disk", "red", B, C)]),
    "the replicas lack their agent": (True, [*DATABASE, *lacks("db", B, C)]),
}


def is_stranded(cluster):
    status, cib = cluster.status(), parse(cluster.file).getroot()
    assert prediction.faults(status, A)
    return "web" in prediction.stranded(live.Tools(cluster, 60), cib, status, A)


@pytest.mark.parametrize("case", CASES)
def test_only_a_fault_strands_a_service(tmp_path, suite, case):
    expected, parts = CASES[case]
    assert is_stranded(arranged(tmp_path, parts, suite)) is expected


def test_a_probe_that_found_nothing_installed_is_a_lack(tmp_path, suite):
    cluster = arranged(tmp_path, [*standby(C), *attribute(LACKS, "probe,web,", B)], suite)
    cluster.settle(f"--op-inject=web_monitor_0@{B}=5")
    assert [each.unit for each in prediction.failed_probes(cluster.status(), B)] == ["web"]
    assert is_stranded(cluster)


def test_what_follows_a_pinned_service_is_not_missed_elsewhere(tmp_path, suite):
    cluster = arranged(tmp_path, [OTHER, FOLLOWS, *avoids("g", B)], suite)
    colocated = relevance.colocations(parse(cluster.file).getroot())
    assert relevance.excluded(cluster.status(), B, colocated) >= {"web", "vip", "other"}
    assert relevance.excluded(cluster.status(), C, colocated) == set()
