"""Two file servers on one node, whose sessions run as the same users."""

import os

import pytest

from muster_common.model.reports.local_data import Cause
from observed_node import observed_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")

SHARE, HOME = "/home/shares/team", "/home/anna/uploads"
AS_ANNA = "setpriv --reuid=1500"
LOG = "sh -c 'echo x >> /home/app.log'"


@pytest.fixture
def node(tmp_path):
    """`other` names its share in the settings of a product that has another name, as smbd does."""
    with observed_node(tmp_path) as node:
        node.sh(f"install -d -m 777 {SHARE} {HOME} /etc/samba")
        node.sh(f"printf '[team]\n path = {SHARE}/%%U\n; path = {HOME}\n' > /etc/samba/smb.conf")
        node.mount("/var/lib/stored")
        node.start(":", account=0)
        node.start_neighbour("PIDFile=/run/samba/smbd.pid")
        yield node


def upload(node, directory, become=AS_ANNA):
    node.turns()
    node.tell(LOG)
    node.tell(f"{become} sh -c 'echo x > {directory}/letter'", is_neighbour=True)
    node.turns()


@pytest.mark.parametrize("become", [AS_ANNA, "setpriv --reuid=65534", ""])
def test_file_of_another_services_session_is_not_reported(node, become):
    upload(node, SHARE, become)
    assert node.blame() == [["other", SHARE, Cause.STORE_UNUSED]]


def test_user_who_is_logged_in_to_one_service_is_seen_to_write_through_the_other(node):
    node.tell(f"{AS_ANNA} sh -c ': > {HOME}/in; exec sleep 600' &")
    node.sh(f"until [ -e {HOME}/in ]; do sleep .05; done")
    upload(node, SHARE)
    assert node.blame() == [["other", SHARE, Cause.STORE_UNUSED]]


def test_file_that_either_may_have_written_holds_no_failover(node):
    upload(node, HOME)
    assert node.blame() == [["app", HOME, Cause.BESIDE], ["other", HOME, Cause.BESIDE]]


def test_service_that_only_reads_a_directory_does_not_hide_its_writer(node):
    node.turns()
    node.tell(f"{AS_ANNA} sh -c 'echo x > {SHARE}/letter'")
    node.turns()
    assert node.blame() == [["app", SHARE, Cause.STORE_UNUSED]]
