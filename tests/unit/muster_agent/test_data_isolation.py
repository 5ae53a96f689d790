"""When a failed start of one directory may move its store, and with it the other services."""

import shutil

import pytest

from data_node import DataNode
from muster_agent import ocf
from muster_agent.data import directory, record
from muster_common.messages.stores import data as messages
from muster_common.pacemaker.attributes import LACKS

STAYS, MOVES = (ocf.ERR_CONFIGURED, True), (ocf.ERR_GENERIC, False)


def describe_status(lacks="", failed="", standby="false", banned=""):
    return f"""<crm_mon><nodes><node name="a" online="true"/>
    <node name="b" online="true" standby="{standby}"/></nodes>
    <node_attributes><node name="b"><attribute name="{LACKS}" value="{lacks}"/></node>
    </node_attributes><failures><failure op_key="{failed}_start_0" node="b"/></failures>
    <bans><ban resource="{banned}" node="b" weight="-1000000"/></bans></crm_mon>"""


@pytest.fixture
def node(tmp_path, monkeypatch):
    created = DataNode(tmp_path, monkeypatch)
    created.status = describe_status()
    for name in ("db", "web"):
        created.add(name, "file", path=f"/{name}")
    return created


def fail(node, message):
    """Return the exit status, and whether the directory has made way for the later ones."""
    assert node.start("db") == message.code
    return node.exit_status, any("--patch" in each for each in node.commands)


def mount_other_disk(node):
    directory.FSTAB.write_text(f"/dev/sdz {node.image}/db ext4 defaults 0 0\n")


@pytest.mark.parametrize(("is_alone", "result"), [(False, STAYS), (True, MOVES)])
def test_refusal_that_every_node_would_repeat_moves_no_other_service(node, is_alone, result):
    node.start("db")
    shutil.rmtree(node.store / "db")
    if is_alone:
        node.remove("web")
    assert fail(node, messages.PATH_GONE) == result


def test_damaged_record_moves_no_other_service(node):
    record.file_of(node.store, "/db").write_text("damaged")
    assert fail(node, messages.PREPARATION_FAILED) == STAYS


@pytest.mark.parametrize(
    ("other", "result"),
    [
        ({}, MOVES),
        ({"lacks": "other-mount,db-copy,/srv"}, STAYS),
        ({"failed": "db-copy"}, STAYS),
        ({"banned": "web"}, STAYS),
        ({"failed": "web"}, STAYS),
        ({"standby": "true"}, STAYS),
    ],
)
def test_failover_goes_on_only_to_a_node_without_the_fault(node, other, result):
    node.start("db")
    node.mark_as_run("web")
    mount_other_disk(node)
    node.status = describe_status(**other)
    assert fail(node, messages.DIRECTORY_IS_MOUNTED) == result


def test_failed_first_copy_moves_the_store_only_until_another_service_has_run(node):
    mount_other_disk(node)
    assert fail(node, messages.DIRECTORY_IS_MOUNTED) == MOVES
    node.mark_as_run("web")
    assert fail(node, messages.DIRECTORY_IS_MOUNTED) == STAYS


@pytest.mark.parametrize(("source", "result"), [("b", MOVES), ("offline", STAYS)])
def test_store_goes_to_the_node_with_the_files_of_a_first_copy(node, source, result):
    node.mark_as_run("web")
    node.mark_as_run("db", source)
    assert fail(node, messages.DIRECTORY_ELSEWHERE) == result


def test_retry_moves_nothing_although_a_node_has_become_available(node):
    node.status = describe_status(standby="true")
    mount_other_disk(node)
    assert fail(node, messages.DIRECTORY_IS_MOUNTED) == STAYS
    node.status = describe_status()
    assert fail(node, messages.DIRECTORY_IS_MOUNTED) == STAYS
    directory.FSTAB.unlink()
    assert node.start("db") == ""
    node.commands.clear()
    mount_other_disk(node)
    assert fail(node, messages.DIRECTORY_IS_MOUNTED) == MOVES


def test_services_on_its_other_store_do_not_move_either(node):
    node.add("logs", users="db")
    for name in ("web", "logs"):
        node.cib.find(f".//*[@id='{name}-copy']//*[@name='store']").set("value", "/mnt/other")
    record.file_of(node.store, "/db").write_text("damaged")
    assert fail(node, messages.PREPARATION_FAILED) == STAYS
