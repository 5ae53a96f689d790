"""`muster leave`: musterd checks who may leave, and root marks it in the cluster."""

import os
from dataclasses import asdict
from pathlib import Path

import pytest
from tests.unit.muster.conftest import Musterd, counted, printed

import played_pacemaker
from muster.cli import main as cli
from muster.cli.context import Context
from muster.client import Client
from muster_api.models import ClusterStatus
from muster_common.pacemaker.attributes import LEAVES

ACCEPTED = {
    "id": "a1",
    "verb": "leave",
    "state": "running",
    "asked_by": "uid 0",
    "at": "2026-01-01T00:00:00Z",
    "detail": "db3",
    "member": "db3",
}


@pytest.fixture
def pacemaker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The file with the commands that were run."""
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return played_pacemaker.pacemaker(tmp_path, monkeypatch)


def test_a_member_is_named_to_musterd_and_marked_in_the_cluster(
    musterd: Musterd, context: Context, pacemaker: Path
) -> None:
    musterd.raw["/v1/leave"] = counted(ACCEPTED, "202 Accepted")
    assert cli.main(["leave", "db3"], context) == 0
    words = pacemaker.read_text().split()[1:]
    assert words == ["--node", "db3", "--name", LEAVES, "--update", "true"]
    assert "POST /v1/leave?node=db3 HTTP/1.1" in musterd.asked
    assert printed(context.out).splitlines() == [
        "leaving: db3",
        "  next: muster status --watch",
    ]


def test_the_dc_hands_over_first_since_it_cannot_remove_itself(
    musterd: Musterd, context: Context, pacemaker: Path
) -> None:
    musterd.raw["/v1/leave"] = counted(ACCEPTED, "202 Accepted")
    musterd.status["cluster"] = asdict(ClusterStatus(dc="db3"))  # crm_mon says db1
    assert cli.main(["leave", "i-01"], context) == 0
    marked, stopped = pacemaker.read_text().splitlines()
    assert marked.startswith("crm_attribute --node db1 ")
    assert stopped == "pcs cluster stop db1"


def test_script_marks_its_own_node_regardless_of_musterds_response(
    musterd: Musterd, pacemaker: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    musterd.raw["/v1/leave"] = counted(ACCEPTED, "202 Accepted")
    monkeypatch.setattr(os, "uname", lambda: os.uname_result(("", "db2", "", "", "")))
    Client(admin_socket=musterd.sockets[1]).leave()
    assert pacemaker.read_text().startswith("crm_attribute --node db2 ")


@pytest.mark.usefixtures("pacemaker")
def test_it_can_be_waited_for(
    musterd: Musterd, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("muster.cli.operation.POLL", 0.01)
    musterd.raw["/v1/leave"] = counted(ACCEPTED, "202 Accepted")
    musterd.raw["/v1/operations/a1"] = counted({**ACCEPTED, "state": "done"})
    assert cli.main(["leave", "db3", "--wait"], context) == 0
    assert "GET /v1/operations/a1 HTTP/1.1" in musterd.asked


def test_pacemaker_error_is_reported(musterd: Musterd, context: Context, pacemaker: Path) -> None:
    musterd.raw["/v1/leave"] = counted(ACCEPTED, "202 Accepted")
    pacemaker.with_suffix(".broken").touch()
    assert cli.main(["leave", "db3"], context) == 1
    assert "no quorum" in printed(context.err)


def test_node_that_may_not_leave_is_not_marked(
    musterd: Musterd, context: Context, pacemaker: Path
) -> None:
    musterd.raw["/v1/leave"] = counted({"detail": "it cannot leave"}, "409 Conflict")
    assert cli.main(["leave", "db3"], context) == 1
    assert not pacemaker.exists()


def test_only_root_removes_members(
    musterd: Musterd, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert cli.main(["leave", "db3"], context) == 1
    assert musterd.asked == []
