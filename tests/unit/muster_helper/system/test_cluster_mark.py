"""Which nodes have root's mark, and so are supervised."""

import json
import os

import pytest

from fake_node import EMPTY_CIB, IDENTITY, LAY, FakeNode
from muster_common.host import cluster_mark
from muster_common.host.runner import RunResult
from muster_common.pacemaker.attributes import LEAVES
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.membership.join_token import offer
from muster_helper.migration.member import mark_member
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import OfferParams, StartParams, SurveyParams

NAME = IDENTITY.members[0].name
LEAVING = f"""<node uname="{NAME}"><instance_attributes>
  <nvpair name="{LEAVES}" value="true"/></instance_attributes></node>"""


def write_cib(node: FakeNode, device: str = "theirs", nodes: str = "") -> None:
    resources = f'<resources><primitive id="{device}" class="stonith"/></resources>'
    text = EMPTY_CIB.format(epoch=9, nodes=nodes).replace("<resources/>", resources)
    node.paths.cib.write_text(text)


def write_record(node: FakeNode, uuid: str = IDENTITY.uuid):
    record = node.paths.below("/var/lib/musterd/record.json")
    record.parent.mkdir(exist_ok=True)
    record.write_text(json.dumps({"uuid": uuid}))
    return record


def is_marked_after_survey(node: FakeNode, state: str) -> bool:
    for unit in ("corosync.service", "pacemaker.service"):
        node.units[unit][1] = state
    survey(node.host(), SurveyParams(None))
    return cluster_mark.is_valid(node.paths)


@pytest.fixture
def founder(node: FakeNode) -> FakeNode:
    lay(node.host(), LAY)
    start(node.host(), StartParams(IDENTITY))
    return node


@pytest.fixture
def foreign(node: FakeNode) -> FakeNode:
    """It has the files of a cluster that somebody else has set up."""
    lay(node.host(), LAY)
    node.paths.hosts.write_text("")
    write_cib(node)
    return node


def test_founder_is_marked(founder):
    assert is_marked_after_survey(founder, "active")
    assert is_marked_after_survey(founder, "inactive")


@pytest.mark.parametrize("has_offered", [True, False])
def test_new_node_is_marked_if_it_has_offered_to_join(node, has_offered):
    if has_offered:
        offer(node.host(), OfferParams(IDENTITY, "0" * 64))
    lay(node.host(), LAY)
    node.paths.cib.unlink()  # pcs sends a new node no CIB
    node.answers["pcs"], node.live = RunResult(0, "", ""), EMPTY_CIB.format(epoch=9, nodes="")
    start(node.host(), StartParams(IDENTITY))
    assert cluster_mark.is_valid(node.paths) is has_offered


def test_musterd_cannot_have_a_foreign_cluster_marked(foreign):
    write_record(foreign)
    lay(foreign.host(), LAY)
    start(foreign.host(), StartParams(IDENTITY))
    mark_member(foreign.paths, NAME)
    assert not is_marked_after_survey(foreign, "active")


def test_mark_does_not_cover_a_later_cluster(founder):
    conf = founder.paths.corosync_conf
    conf.write_text(conf.read_text().replace(IDENTITY.uuid, "cd" * 16))
    assert not cluster_mark.is_valid(founder.paths)


def test_mark_is_removed_with_the_cluster_files(founder):
    for path in (founder.paths.corosync_conf, founder.paths.corosync_key, founder.paths.cib):
        path.unlink()
    is_marked_after_survey(founder, "inactive")
    assert not founder.paths.cluster_mark.exists()


def test_node_that_was_stopped_to_leave_loses_the_mark_until_that_is_cancelled(founder):
    write_cib(founder, nodes=LEAVING)
    assert is_marked_after_survey(founder, "active")
    assert not is_marked_after_survey(founder, "inactive")
    assert not is_marked_after_survey(founder, "active")
    write_cib(founder)
    assert is_marked_after_survey(founder, "active")


@pytest.mark.parametrize("evidence", ["fence device", "hosts file"])
def test_upgrade_marks_a_member(node, evidence):
    lay(node.host(), LAY)
    if evidence == "fence device":
        node.paths.hosts.write_text("")
        write_cib(node, f"fence-{IDENTITY.name}")
    write_record(node)
    mark_member(node.paths, NAME)
    assert cluster_mark.is_valid(node.paths)


def test_upgrade_does_not_mark_a_node_whose_record_is_not_of_this_cluster(foreign):
    write_cib(foreign, f"fence-{IDENTITY.name}")
    record = write_record(foreign, "cd" * 16)
    mark_member(foreign.paths, NAME)
    record.unlink()
    os.mkfifo(record)  # must not block the upgrade
    mark_member(foreign.paths, NAME)
    assert not cluster_mark.is_valid(foreign.paths)
