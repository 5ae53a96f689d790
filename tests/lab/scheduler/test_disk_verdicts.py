"""A healthy peer's verdict on a node with a bad disk, with Pacemaker's real scheduler."""

import pytest
from tests.lab.scheduler.test_address_bans import (
    DATABASE,
    A,
    B,
    C,
    arranged,
    avoids,
    meta,
    scores,
    standby,
)

from muster_common.host.runner import RunResult
from muster_common.model.reports.disks import SWITCH, DiskHold
from muster_supervisor.disks.judge import Judge
from muster_supervisor.disks.notes import Note, Remedy, Request
from muster_supervisor.observation import Observation, Ring
from supervisor_host import ScriptedHost

pytestmark = [
    pytest.mark.lab,
    pytest.mark.no_nodes,
    pytest.mark.long,
    pytest.mark.parametrize("suite", ["bookworm", "trixie"]),
]

IDS = {A: 1, B: 2, C: 3}
ON = f"crm_attribute -N {A} -t rsc_defaults -n {SWITCH} -v true"
WEB, DB, ROOT = Request(("web",)), Request(("db",)), Request(("",))
NODE_MAINTENANCE = f"crm_attribute -N {C} -n maintenance -v true"
BEHIND = "--update=-1"
# name -> the answer, the node that asks, its request, and the cluster
CASES = {
    "holder": (Remedy.FENCE, A, WEB, []),
    "idle node, root disk": (Remedy.FENCE, C, ROOT, []),
    "idle node, data disk": (Remedy.STANDBY, C, WEB, []),
    "disk of a resource that is elsewhere": (Remedy.STANDBY, A, DB, []),
    "failed volume beside a working service": (
        Remedy.STANDBY,
        A,
        Request(("other",), needs_mount=True),
        [],
    ),
    "disk that has never worked": (Remedy.STANDBY, A, Request(("web",), has_worked=False), []),
    "peers on standby": (DiskHold.NO_SUCCESSOR, A, WEB, standby(B, C)),
    "peers banned": (DiskHold.NO_SUCCESSOR, A, DB, avoids("g", B, C)),
    "unmanaged": (DiskHold.NO_SUCCESSOR, A, ROOT, [meta("is-managed", "false")]),
    "node in maintenance": (DiskHold.MAINTENANCE, A, WEB, [NODE_MAINTENANCE]),
    "no fencing": (DiskHold.FENCING, A, WEB, ["crm_attribute -n stonith-enabled -v false"]),
    "primary": (Remedy.FENCE, A, DB, [*DATABASE, *scores(BEHIND, C)]),
    "last copy": (DiskHold.LAST_COPY, A, DB, [*DATABASE, *scores(BEHIND, B, C)]),
    "replica": (Remedy.FENCE, C, DB, DATABASE),
}


def answer(cluster, node, request, healthy, device_votes=0):
    def run(argv, **options):
        return RunResult(0, "", "") if argv[0] == "stonith_admin" else cluster(argv, **options)

    ring = Ring(IDS[B], dict.fromkeys(IDS.values(), 1), 3 + device_votes, 2, quorate=True)
    seen = Observation(0, 0, ring=ring, names={number: name for name, number in IDS.items()})
    peers = {IDS[name]: Note(is_steady=True) for name in healthy}
    [verdict] = Judge(ScriptedHost(run)).verdicts(seen, {**peers, IDS[node]: Note(request=request)})
    return verdict.answer


@pytest.mark.parametrize("case", CASES)
def test_verdict(tmp_path, suite, case):
    expected, node, request, parts = CASES[case]
    cluster = arranged(tmp_path, [ON, *parts], suite)
    assert answer(cluster, node, request, {A, C} - {node}) is expected


def test_service_must_arrive_on_a_node_whose_disks_are_proven(tmp_path, suite):
    cluster = arranged(tmp_path, [ON, *avoids("g", B)], suite)
    assert answer(cluster, A, WEB, [], device_votes=1) is DiskHold.NO_SUCCESSOR
    assert answer(cluster, A, WEB, [C]) is Remedy.FENCE
