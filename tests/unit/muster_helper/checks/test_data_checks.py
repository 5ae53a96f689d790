"""A node refuses `data` whose mount would hide the service's files."""

from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.messages.stores.data import DIRECTORY_IS_MOUNTED
from muster_common.messages.tables.data import DATA_MOVES, DEVICE_TAKEN, DISK_NOT_ATTACHED
from muster_helper.checks import data, founding_keys, requirements
from muster_helper.system.ec2_instance import Owned
from muster_spec.spec.loader import of_tables

SPEC = of_tables(
    {
        "cluster": {"name": "web", "size": 3},
        "shared_disk": [{"name": "d", "create": {"size": 4, "iops": 100, "format": "xfs"}}],
        "resource": [{"id": "db", "agent": "systemd:db", "data": {"directory": "/db", "on": "d"}}],
    }
)


@pytest.mark.parametrize(
    ("line", "count"),
    [("/dev/x /db/ ext4", 1), ("/dev/x /db/log xfs", 1), ("#/dev/x /db xfs", 0), ("x / xfs", 0)],
)
def test_a_directory_that_the_node_mounts_itself_is_refused(node, line, count):
    node.paths.below("/etc/fstab").write_text(f"\n{line}\n")
    codes = [each.code for each in requirements.for_data(node.host(), SPEC)]
    assert codes.count(DIRECTORY_IS_MOUNTED.code) == count


def test_the_programs_of_the_agent_and_the_format_are_required(node):
    found = " ".join(each.fix for each in requirements.for_data(node.host(), SPEC))
    assert all(name in found for name in ("psmisc", "kmod", "xfsprogs"))


@pytest.mark.parametrize(("name", "codes"), [("d-db", []), ("old-db", [DATA_MOVES.code])])
def test_data_does_not_change_its_store_while_the_old_mount_exists(name, codes):
    cib = f"""<cib><configuration><resources><primitive id="{name}" type="Filesystem">
        <instance_attributes><nvpair name="directory" value="/db"/></instance_attributes>
        </primitive></resources></configuration></cib>"""
    assert [each.code for each in data.moved(SPEC, fromstring(cib))] == codes


def test_a_plan_does_not_add_a_second_mount_of_a_stores_device():
    def cib(name, agent):
        return fromstring(f"""<cib><configuration><resources><group id="{name}">
            <primitive class="ocf" {agent}><instance_attributes>
            <nvpair name="device" value="/dev/x"/></instance_attributes></primitive>
            </group></resources></configuration></cib>""")

    store = cib("d-store", 'provider="muster" type="data"')
    own = cib("files", 'provider="heartbeat" type="Filesystem"')
    assert [*data.mounted_twice(store, store), *data.mounted_twice(own, own)] == []
    for wanted, live, other in ((store, own, "files"), (own, store, "d-store")):
        [problem] = data.mounted_twice(wanted, live)
        assert (problem.code, problem.params["other"]) == (DEVICE_TAKEN.code, other)


def test_a_running_service_is_not_stopped_for_a_disk_that_is_not_there(node):
    def codes(volumes, group=""):
        cib = f'<c><configuration><resources><group id="{group}"/></resources></configuration></c>'
        host = replace(node.host(), owned=lambda *_, **__: volumes)
        return [each.code for each in data.unattached(host, SPEC, fromstring(cib))]

    volume = Owned("vol-0a", {"muster:cluster": "web", "muster:disk": "d"})
    assert codes([]) == codes([volume]) == [DISK_NOT_ATTACHED.code]
    assert codes([], "d-store") == []
    controller = node.paths.below("/sys/class/nvme/nvme1")
    (controller / "nvme1n1").mkdir(parents=True)
    (controller / "serial").write_text("vol0a")
    assert codes([volume]) == []


def test_a_disk_keeps_its_format():
    [disk] = SPEC.shared_disk
    other = replace(SPEC, shared_disk=(replace(disk, create=replace(disk.create, format="ext4")),))
    assert [len([*founding_keys.find_in_disks(each, SPEC)]) for each in (SPEC, other)] == [0, 1]
