"""`fence`: a real fence by Pacemaker, only ever of another member of this cluster."""

from pathlib import Path

import pytest

from fake_member import FakeMember
from fake_node import EMPTY_CIB, IDENTITY, LAY, MEMBERS, FakeNode
from muster_common.host.runner import RunResult
from muster_common.messages.cloud.fallback import TEST_ONLY_ASSUMED
from muster_common.messages.cluster.files import CLUSTER_DIFFERS
from muster_common.messages.cluster.running import (
    CLUSTER_NOT_RUNNING,
    FENCE_FAILED,
    FENCE_OF_ITSELF,
    FENCE_OF_STRANGER,
    FENCE_UNSAFE,
)
from muster_common.messages.message import Message
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.cluster.agent_metadata import fence_agent
from muster_helper.maintenance.fence_node import fence
from muster_helper.maintenance.probe_fencing import probe
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import FenceParams, ProbeParams, StartParams, SurveyParams
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Tags
from refused import failed, refused

OTHER = FenceParams(IDENTITY, MEMBERS[1].instance_id)
DEVICE = (
    '<resources><primitive id="fence-web" class="stonith" type="fence_muster">'
    '<instance_attributes id="a"><nvpair id="b" name="pcmk_host_map" value="{map}"/>'
    "</instance_attributes></primitive></resources>"
)
GOOD = ";".join(f"{member.name}:{member.instance_id}" for member in MEMBERS)


@pytest.fixture
def member(tmp_path: Path) -> FakeMember:
    """A running member of the cluster."""
    node = FakeMember(tmp_path / "node", quorate=True)
    node.nodes = {each.name: {"online": "true"} for each in MEMBERS}
    lay(node.host(), LAY)
    start(node.host(), StartParams(IDENTITY))
    return configured(node, GOOD)


def configured(member: FakeMember, host_map: str) -> FakeMember:
    """The same with this map in the running cluster's stonith device."""
    device = DEVICE.format(map=host_map)
    member.live = EMPTY_CIB.format(epoch=1, nodes="").replace("<resources/>", device)
    member.answers["fence_muster"] = RunResult(0, "", "")
    return member


def test_fence_is_requested_from_pacemaker_and_awaited(member: FakeMember) -> None:
    assert fence(member.host(), OTHER).changed == ("ip-10-0-0-12 is fenced",)
    [call] = member.ran("stonith_admin")
    assert call == ("stonith_admin", "--reboot", "ip-10-0-0-12", "--timeout=540")


def test_a_remote_node_that_the_device_knows_can_be_fenced(member: FakeMember) -> None:
    remote = Member("i-00000000000000004", "ip-10-0-0-14", "10.0.0.14")
    configured(member, f"{GOOD};{remote.name}:{remote.instance_id}")
    member(["pcs", "cluster", "node", "add-remote", remote.name, remote.address], timeout=1.0)
    member.answers["stonith_admin"] = RunResult(0, "", "")
    fence(member.host(), FenceParams(IDENTITY, remote.instance_id))
    assert member.ran("stonith_admin", "--reboot", remote.name)


@pytest.mark.parametrize("why", ["ip-10-0-0-13", MEMBERS[0].name, "quorum"])
def test_two_nodes_are_never_fenced_at_once(member: FakeMember, why: str) -> None:
    """Two nodes may have been asked for a fence at the same time: the others could lose quorum."""
    member.nodes["ip-10-0-0-13"] = {"online": "false" if why == "ip-10-0-0-13" else "true"}
    member.fences = {MEMBERS[0].name: "pending" if why == MEMBERS[0].name else "success"}
    member.quorate = why != "quorum"
    with failed(FENCE_UNSAFE, missing=why):
        fence(member.host(), OTHER)
    assert not member.ran("stonith_admin")


def test_pacemakers_failure_reason_is_reported(member: FakeMember) -> None:
    member.answers["stonith_admin"] = RunResult(
        1, "", "Operation reboot of ip-10-0-0-12 failed: Timer"
    )
    with failed(FENCE_FAILED) as caught:
        fence(member.host(), OTHER)
    assert "failed: Timer" in caught.value.why


@pytest.mark.parametrize(
    ("target", "message"),
    [(MEMBERS[0].instance_id, FENCE_OF_ITSELF), ("i-0000000000000dead", FENCE_OF_STRANGER)],
)
def test_fencing_self_or_a_non_member_is_refused(
    member: FakeMember, target: str, message: Message
) -> None:
    with refused(message):
        fence(member.host(), FenceParams(IDENTITY, target))
    assert not member.ran("stonith_admin")


def test_not_where_the_cluster_does_not_run(node: FakeNode) -> None:
    lay(node.host(), LAY)
    with refused(CLUSTER_NOT_RUNNING):
        fence(node.host(), OTHER)
    (node.root / "etc/corosync/corosync.conf").unlink()
    with refused(CLUSTER_DIFFERS):
        fence(node.host(), OTHER)


@pytest.mark.parametrize(
    ("host_map", "fault"),
    [
        (GOOD, ""),
        (GOOD.replace(";", "&#10;"), ""),
        (GOOD.replace("i-", "&#10;i-"), "not a list"),
        (f"ip-10-0-0-11:{MEMBERS[1].instance_id};ip-10-0-0-12:{MEMBERS[0].instance_id}", "is"),
        ("ip-10-0-0-11:i-00000000000000001", "leaves out ip-10-0-0-12"),
        # One who is being admitted or taken out is in the map, and not in corosync.conf.
        (f"{GOOD};ip-10-0-0-13:i-00000000000000003", ""),
    ],
)
def test_the_running_devices_map_is_read(member: FakeMember, host_map: str, fault: str) -> None:
    configured(member, host_map)
    probed = probe(member.host(), ProbeParams(IDENTITY, Tags()))
    assert [fault in each.params["fault"] for each in probed.map_faults] == [True] * bool(fault)
    assert survey(member.host(), SurveyParams(IDENTITY)).map_faults == probed.map_faults


def test_survey_says_why_a_failed_host_needs_its_stop(member: FakeMember) -> None:
    configured(member, GOOD)
    [obstacle] = survey(member.host(), SurveyParams(IDENTITY)).commit_obstacles
    assert "no ocf:muster:postgresql" in obstacle


def test_unconfigured_cluster_has_no_host_map(member: FakeMember) -> None:
    member.live = EMPTY_CIB.format(epoch=1, nodes="")
    assert survey(member.host(), SurveyParams(IDENTITY)).map_faults == ()


def test_metadata_of_a_fence_agent_is_read_once(node: FakeNode) -> None:
    first = fence_agent(node.host(), "fence_aws")
    assert {"region", "power_timeout"} <= first.parameters
    assert fence_agent(node.host(), "fence_aws") == first
    assert len(node.ran("fence_aws")) == 1
    (node.root / "usr/sbin/fence_aws").write_text("another version")
    assert fence_agent(node.host(), "fence_aws") == first
    assert len(node.ran("fence_aws")) == 2


def test_kept_metadata_that_is_broken_is_read_again(node: FakeNode) -> None:
    kept = node.root / "var/lib/muster-helper/metadata-fence_aws.json"
    for words in ("", "[]", "{}", '{"key": 1', '{"key": "x", "metadata": 3}'):
        kept.write_text(words)
        assert "region" in fence_agent(node.host(), "fence_aws").parameters


def test_assumed_fence_is_no_proof(member: FakeMember, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("muster_common.pacemaker.fallback.is_assumed", lambda *_: True)
    member.fences[MEMBERS[1].name] = "success"
    monkeypatch.setattr("muster_spec.spec.sections.fencing.Fencing.has_fallback", True)
    with failed(TEST_ONLY_ASSUMED):
        fence(member.host(), OTHER)
