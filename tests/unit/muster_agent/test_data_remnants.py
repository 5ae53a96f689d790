"""Starts on a hidden remnant, on an older copy of the store, and with `DynamicUser=`."""

import json
import shutil
import time
from subprocess import CompletedProcess
from xml.etree.ElementTree import XML

import pytest
from tests.unit.muster_agent.test_data_starts import ROWS, use

from data_node import DataNode, drain, fill
from muster_agent import disabled_data
from muster_agent.data import private_directory
from muster_common import nvme, process
from muster_common.messages.stores.data import PATH_EMPTIED, PREPARATION_FAILED
from muster_common.records import volume_switches
from muster_common.records.volume_switches import VolumeSwitch


@pytest.fixture
def node(tmp_path, monkeypatch):
    return DataNode(tmp_path, monkeypatch)


def remove_visible(place):
    for name in ROWS:
        (place / name).unlink(missing_ok=True)


@pytest.mark.parametrize("is_mounted", [False, True])
def test_hidden_file_is_not_the_data_that_a_stop_has_left(node, is_mounted):
    place = use(node, "db", ".profile", ROWS[0])
    if is_mounted:
        disabled_data.note_files(str(node.image / "db"))
        remove_visible(place)
    node.stop("db")
    remove_visible(place)
    assert [node.start("db"), node.start("db")] == [PATH_EMPTIED.code] * 2
    node.add("db", fresh_start="again")
    assert [node.start("db"), node.start("db")] == ["", ""]


@pytest.mark.parametrize("is_stopped", [False, True])
def test_spool_with_a_hidden_file_fails_over_once_it_is_drained(node, is_stopped):
    remove_visible(use(node, "spool", ".keep"))
    if is_stopped:
        node.stop("spool")
    assert node.start("spool") == ""


def test_snapshot_with_only_a_hidden_file_is_not_restored(node):
    remove_visible(use(node, "db", ".profile"))
    [problem] = json.loads(node.call("examine", str(node.store), str(node.store)))["objections"]
    assert problem["code"] == PATH_EMPTIED.code


@pytest.mark.parametrize(
    ("copied", "reports"),
    [
        ("running", 1),
        ("stopped", 0),
        ("restored", 0),
        ("by 0.4.0", 0),
        ("before a reboot", 1),
    ],
)
def test_start_on_an_older_copy_is_reported_once(node, copied, reports):
    use(node, "db")
    if copied == "stopped":
        node.stop("db")
    snapshot = shutil.copytree(node.store, node.store.with_name("snapshot"))
    if copied == "restored":
        switch = VolumeSwitch("1", node.store.name, "vol-0a", "snap-1", "vol-0b", time.time())
        node.cib.find(".//crm_config").append(volume_switches.to_element(switch))
    node.stop("db")
    shutil.rmtree(node.store)
    snapshot.rename(node.store)
    if copied == "before a reboot":
        drain(node.state)
    if copied == "by 0.4.0":
        node.downgrade()
    assert [node.start("db"), node.start("db")] == ["", ""]
    assert count_reports(node) == reports


def count_reports(node):
    return sum("--name=muster-older-copy" in words for words in node.commands)


def mount_from(node, device):
    """Configure the resources of the store itself."""
    node.remove("store")
    options = f'<nvpair name="device" value="{device}"/>'
    for name, agent, more in (
        ("store", 'provider="muster" type="data"', ""),
        (
            "store-copy",
            'provider="heartbeat" type="Filesystem"',
            f'<nvpair name="directory" value="{node.store}"/>',
        ),
    ):
        held = f"<instance_attributes>{options}{more}</instance_attributes>"
        primitive = f'<primitive id="{name}" class="ocf" {agent}>{held}</primitive>'
        node.cib.find(".//group").append(XML(primitive))


VOLUMES = [nvme.to_link(each) for each in ("vol-0a", "vol-0b")]
FILE_SYSTEMS = [f"{each}.efs.eu-west-1.amazonaws.com:/" for each in ("fs-0a", "fs-0b")]


@pytest.mark.parametrize("devices", [VOLUMES, FILE_SYSTEMS])
@pytest.mark.parametrize("end", ["crash", "stop after the change"])
def test_replaced_store_is_reported_by_a_node_that_has_never_had_it(node, devices, end):
    mount_from(node, devices[0])
    use(node, "db")
    snapshot = shutil.copytree(node.store, node.store.with_name("snapshot"))
    mount_from(node, devices[1])
    if end != "crash":
        node.stop("db")
    shutil.rmtree(node.store)
    snapshot.rename(node.store)
    for folder in (node.state, node.notes):
        drain(folder)
    assert [node.start("db"), node.start("db"), count_reports(node)] == ["", "", 1]


def test_volume_of_a_restore_is_not_reported(node):
    mount_from(node, VOLUMES[0])
    use(node, "db")
    mount_from(node, VOLUMES[1])
    switch = VolumeSwitch("1", node.store.name, "vol-0a", "snap-1", "vol-0b", 1)
    node.cib.find(".//crm_config").append(volume_switches.to_element(switch))
    assert (node.start("db"), count_reports(node)) == ("", 0)


def test_moves_on_the_same_store_do_not_change_the_cib(node):
    use(node, "db")  # as by a release that does not record the store's id
    mount_from(node, VOLUMES[0])
    assert node.start("db") == ""
    node.commands.clear()
    node.stop("db")
    assert node.start("db") == ""
    assert [words for words in node.commands if "--modify" in words] == []


def show_unit(node, monkeypatch, dynamic):
    run, shown = process.run, f"DynamicUser={dynamic}\nStateDirectory=dav\n"

    def answer(words, **options):
        is_asked = words[-1] == "dav.service"
        return CompletedProcess(words, 0, shown, "") if is_asked else run(words, **options)

    node.cib.find(".//primitive[@id='dav']").attrib |= {"class": "systemd", "type": "dav"}
    monkeypatch.setattr(private_directory, "BASES", {"StateDirectory": str(node.image)})
    monkeypatch.setattr(process, "run", answer)


@pytest.mark.parametrize("image", [None, (), ("seed",)])
@pytest.mark.parametrize("dynamic", ["yes", "no"])
def test_state_directory_of_a_dynamic_user_is_mounted_behind_its_link(
    node, monkeypatch, dynamic, image
):
    place, local = node.add("dav", *image or ()), node.image / "dav"
    if image is None:
        local.rmdir()
    show_unit(node, monkeypatch, dynamic)
    assert [node.start("dav"), node.start("dav")] == ["", ""]
    assert local.resolve() == node.image / ("private/dav" if dynamic == "yes" else "dav")
    assert [each.name for each in place.iterdir()] == [*(image or ())]


def test_files_in_both_the_public_and_the_private_directory_are_kept(node, monkeypatch):
    node.add("dav", "public")
    private = fill(node.image / "private/dav", "own")
    show_unit(node, monkeypatch, "yes")
    assert node.start("dav") == PREPARATION_FAILED.code
    assert [(node.image / "dav/public").exists(), (private / "own").exists()] == [True, True]
