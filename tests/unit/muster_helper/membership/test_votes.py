"""Membership changes with a quorum device, whose vote root reads from Corosync itself."""

from pathlib import Path

import pytest

from fake_member import FakeMember
from fake_node import MEMBERS
from fake_quorumtool import quorumtool_output
from formed import NEWCOMER, admission, departure, form, host
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.membership import QUORUM_AT_RISK
from muster_helper.checks import preconditions
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import pcs_tokens
from muster_helper.membership.add_node import admit
from muster_helper.membership.remove_node import expel
from muster_spec.spec.sections.cluster_tables import QuorumDevice
from refused import refused

DEVICE = "quorum {\n device {\n  net {\n   host: 10.9.0.5\n   algorithm: lms\n  }\n }\n}\n"
VOTES = RunResult(0, quorumtool_output({1: "a"}, device=1), "")
SILENT = RunResult(0, quorumtool_output({1: "a"}, device=0), "")


@pytest.fixture
def conductor(tmp_path: Path) -> FakeMember:
    node = form(tmp_path / "node")
    with node.paths.corosync_conf.open("a") as file:
        file.write(DEVICE)
    return node


def test_device_is_authenticated_before_its_certificate_is_requested(
    conductor: FakeMember,
) -> None:
    with conductor.paths.spec.open("a") as file:
        file.write('[quorum]\ndevice = { host = "10.9.0.5", algorithm = "lms" }\n')
    token = conductor.root / "etc/muster/qnetd-token"
    token.write_text("a token")
    token.chmod(0o600)
    admit(host(conductor), admission(conductor, NEWCOMER, *MEMBERS))
    order = [call[:4] for call in conductor.calls]
    known = order.index(("pcs", "host", "auth", "10.9.0.5"))
    assert known < order.index(("pcs", "cluster", "node", "add"))
    token.unlink()
    conductor.calls.clear()
    pcs_tokens.authorize_device(conductor.host(), QuorumDevice("10.9.0.5"))
    assert conductor.calls == []  # pcs remembers it


def test_removal_is_refused_while_a_silent_devices_vote_is_needed(conductor: FakeMember) -> None:
    """One of three is left then: without the device's votes that is no majority."""
    admit(host(conductor), admission(conductor, NEWCOMER, *MEMBERS))
    leaving = MEMBERS[1]
    conductor.nodes[leaving.name] = {"online": "false", "unclean": "false"}
    conductor.nodes[NEWCOMER.name] = {"online": "false", "unclean": "false"}
    asked = departure(
        conductor,
        admission(conductor, NEWCOMER, *MEMBERS).identity,
        leaving.instance_id,
        asked=False,
    )
    conductor.answers["corosync-quorumtool"] = SILENT
    with refused(QUORUM_AT_RISK):
        expel(host(conductor), asked)


def test_no_member_may_be_away_while_the_device_is_silent(
    conductor: FakeMember,
) -> None:
    def missing():
        return preconditions.missing(preconditions.activities(Snapshot(conductor.host())))

    conductor.answers["corosync-quorumtool"] = SILENT
    assert missing() == "the vote of the quorum device"
    conductor.answers["corosync-quorumtool"] = VOTES
    assert missing() == ""
