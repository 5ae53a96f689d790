"""`avoid`: root marks a node only for events that it reads from the metadata service itself."""

from pathlib import Path

import pytest

from fake_member import FakeMember
from fake_node import EMPTY_CIB, IDENTITY, LAY, MEMBERS, NO_TAGS
from muster_common.host.runner import RunResult
from muster_common.messages.cloud.aws import EVENT_NOT_OVER, EVENT_UNKNOWN
from muster_common.messages.cluster import running as messages
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.pacemaker.attributes import REBOOTS
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.maintenance.avoid_interruption import avoid
from muster_helper.maintenance.reboot_node import reboot, resume
from muster_spec.protocol.helper_protocol import AvoidParams, Done, RebootParams, StartParams
from refused import failed, refused

OWN = MEMBERS[0].name
HERE = RebootParams(IDENTITY, OWN)
STOPS = {"spot": '{"action": "stop", "time": "2027-01-21T09:00:00Z"}'}


@pytest.fixture
def member(tmp_path: Path) -> FakeMember:
    """A running member whose spec lets muster avoid interruptions, shortly before one."""
    node = FakeMember(tmp_path / "node", quorate=True)
    node.nodes = {each.name: {"online": "true"} for each in MEMBERS}
    node.answers["crm_attribute"] = RunResult(0, "", "")
    lay(node.host(), LAY)
    start(node.host(), StartParams(IDENTITY))
    node.live = EMPTY_CIB.format(epoch=1, nodes="")
    allow(node, "standby")
    node.announcements = STOPS
    return node


def allow(member: FakeMember, mode: str) -> None:
    """Write the mode into root's spec."""
    spec = member.root / "etc/muster/muster.toml"
    before = spec.read_text().partition("[scheduled-events]")[0]
    spec.write_text(f'{before}[scheduled-events]\nmode = "{mode}"\n')


def params(member: FakeMember) -> AvoidParams:
    """What musterd asks for, by the spec that is there."""
    return AvoidParams(IDENTITY, NO_TAGS, member.configure_params().spec_digest)


def marked(member: FakeMember, stage: Stage) -> None:
    """Have the cluster show the node's mark for an event."""
    text = RebootMark.of_event("spot", 1.0).at(stage).text
    pair = f'<nvpair name="{REBOOTS}" value="{text}"/>'
    node = f'<node uname="{OWN}"><instance_attributes>{pair}</instance_attributes></node>'
    member.live = EMPTY_CIB.format(epoch=2, nodes=node)


def test_the_node_is_marked_for_the_conductor(member: FakeMember) -> None:
    assert avoid(member.host(), params(member)).changed
    mark = RebootMark.parse(member.ran("crm_attribute")[-1][-1])
    assert mark is not None
    assert (mark.stage, mark.event) == (Stage.ASKED, "spot")


def test_musterd_alone_cannot_empty_a_node(member: FakeMember) -> None:
    member.announcements = {}
    with refused(EVENT_UNKNOWN):
        avoid(member.host(), params(member))
    member.announcements = STOPS
    allow(member, "tell")
    with refused(EVENT_UNKNOWN):
        avoid(member.host(), params(member))
    assert not member.ran("crm_attribute")


def test_manual_standby_is_not_taken_over(member: FakeMember) -> None:
    member.nodes[OWN]["standby"] = "true"
    assert avoid(member.host(), params(member)) == Done()
    assert not member.ran("crm_attribute")


def test_the_node_never_reboots_itself_for_an_event(member: FakeMember) -> None:
    marked(member, Stage.DRAINED)
    with refused(messages.NOT_ASKED_TO_REBOOT):
        reboot(member.host(), HERE)


def test_standby_ends_when_imds_reports_the_event_as_over(
    member: FakeMember,
) -> None:
    marked(member, Stage.DRAINED)
    with failed(EVENT_NOT_OVER):
        resume(member.host(), HERE)
    member.announcements = {}
    resume(member.host(), HERE)
    assert member.ran("pcs")[-1] == ("pcs", "node", "unstandby", OWN)
    assert member.ran("crm_attribute")[-1][-1] == "--delete"
