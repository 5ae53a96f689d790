"""What crm_mon printed in running clusters, with Pacemaker 2.1.7 as RHEL 8 builds it."""

from xml.etree import ElementTree

from muster_common.pacemaker.placement import read_placement, service_nodes
from muster_supervisor import successor
from stacks import STACKS


def status(name):
    return ElementTree.parse(STACKS / f"pacemaker/rhel8/{name}.xml").getroot()


def test_agents_and_roles_get_their_current_names():
    assert [(each.agent, each.role) for each in read_placement(status("life")).resources] == [
        ("stonith:fence_muster", "Started"),
        ("ocf:muster:awsaddress", "Started"),
        ("ocf:muster:service", "Started"),
        ("ocf:pacemaker:Stateful", "Promoted"),
        *[("ocf:pacemaker:Stateful", "Unpromoted")] * 2,
    ]


def test_the_connection_to_a_remote_node_is_no_service_but_needs_a_successor():
    root, remote = status("remote"), "ip-10-0-0-13"
    assert remote not in service_nodes(read_placement(root).resources)
    assert remote in successor.services(root)
