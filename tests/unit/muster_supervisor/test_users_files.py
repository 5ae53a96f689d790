"""Shares and mail outside the store hold planned work, and one answer ends a needless question.

Shell scripts write the files of Samba and Postfix.
"""

import os
from xml.etree.ElementTree import XML

import pytest

from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.pacemaker.transition import Action
from muster_common.safety import local_data
from muster_common.safety.last_copy import Request
from observed_node import ACCOUNT, observed_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")

SHARE, SAMBA, CACHE = "/home/shares/team", "/var/lib/samba", "/var/cache/samba"
QUEUE, POSTFIX = "/var/spool/postfix", "/var/lib/postfix"
SCRIPTS = {
    "smbd": f"""exec 3<>{SAMBA}/passdb.tdb; echo x >&3; exec 4<>{CACHE}/browse.dat; echo x >&4
        setpriv --reuid=1500 sh -c 'echo x > {SHARE}/letter'""",
    "postfix": f"""exec 3<>{POSTFIX}/prng_exch; echo x >&3; echo x > {POSTFIX}/smtp_scache.db
        mkdir {QUEUE}/deferred; echo mail > {QUEUE}/deferred/4F2A1""",
}


@pytest.fixture
def node(tmp_path):
    with observed_node(tmp_path) as node:
        node.sh(f"install -d -m 777 {SHARE} {SAMBA} {CACHE} /etc/samba")
        node.sh(f"install -d -o {ACCOUNT} {QUEUE} {POSTFIX}")
        node.sh(f"echo 'path = {SHARE}' > /etc/samba/smb.conf")
        yield node


def serve(node, service, *directories):
    """Return the reports about a service that has these directories as its `data`."""
    node.configure(agent=f'class="systemd" type="{service}"')
    for each in directories:
        node.mount(each)
    node.start(":", account=0 if service == "smbd" else ACCOUNT)
    node.turns(1)
    node.tell(SCRIPTS[service])
    return node.turns(6)


def list_objections(node):
    """Return the codes that refuse a move, and the node's removal in a roll."""
    marks = local_data.read(XML(node.stored_cib()))
    move = local_data.move_objection(marks, [Action("move", "app", "a", "b")])
    removal = local_data.objection(marks, (), "a", Request.LEAVE)
    return [each and each.code for each in (move, removal)]


@pytest.mark.parametrize(
    ("service", "stored", "left"), [("smbd", SAMBA, SHARE), ("postfix", POSTFIX, QUEUE)]
)
def test_users_files_outside_the_store_hold_a_move_and_a_roll(node, service, stored, left):
    assert left in serve(node, service, stored)
    assert list_objections(node) == [ONLY_COPY.code] * 2


@pytest.mark.parametrize(
    ("service", "stored", "answer"),
    [("smbd", (SAMBA, SHARE), CACHE), ("postfix", (QUEUE,), POSTFIX)],
)
def test_right_directories_leave_no_finding_after_one_answer(node, service, stored, answer):
    assert [*serve(node, service, *stored)] == [answer]
    node.configure(local=[answer])
    assert (node.turns(6), node.warnings(), list_objections(node)) == ({}, {}, [None, None])
