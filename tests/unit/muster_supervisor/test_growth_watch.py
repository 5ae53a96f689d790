"""Which file systems the supervisor has grown, and when."""

from xml.etree.ElementTree import XML

import pytest

from muster_common import nvme
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.reports.disks import Alarm, NodeDisks, Trouble
from muster_supervisor.duties import growth
from muster_supervisor.observation import Observation
from supervisor_host import ScriptedHost

STORE, VOLUME = "/mnt/muster/data", "/var/lib/muster-data"
DEVICES = {STORE: f"{nvme.LINK_PREFIX}vol0a", "/srv/drbd": "/dev/drbd0"}
FSTAB = f"/dev/x {VOLUME} auto nofail,x-muster.data-volume 0 0\n/dev/y /srv/own xfs defaults 0 0\n"


class Node:
    def __init__(self, root):
        self.paths, self.now, self.code, self.grown = Paths(root), 0.0, 0, []
        self.duty = growth.GrowthWatch(ScriptedHost(self.run, lambda: self.now, self.paths))
        primitives = "".join(
            f"""<primitive id="fs{index}" class="ocf" provider="heartbeat" type="Filesystem">
            <instance_attributes><nvpair name="device" value="{device}"/>
            <nvpair name="directory" value="{point}"/></instance_attributes></primitive>"""
            for index, (point, device) in enumerate(DEVICES.items())
        )
        cib = f"<cib><configuration><resources>{primitives}</resources></configuration></cib>"
        self.write(f"/{self.paths.cib.relative_to(root)}", cib)
        self.write("/etc/fstab", FSTAB)
        self.mount(STORE)

    def write(self, path, text):
        self.paths.below(path).parent.mkdir(parents=True, exist_ok=True)
        self.paths.below(path).write_text(text)

    def mount(self, *points, mode="rw"):
        rows = (f"9 1 259:1 / {point} rw - xfs /dev/x {mode}\n" for point in points)
        self.write("/proc/self/mountinfo", "".join(rows))
        self.resize(8)

    def resize(self, sectors):
        self.write("/sys/dev/block/259:1/size", f"{sectors}\n")

    def run(self, words, **_):
        self.grown.append(words[-1])
        return RunResult(self.code, "", "")

    def turn(self, status="<status/>", **seen):
        self.grown = []
        self.duty.seen = Observation(0.0, 0.0, status=XML(status), **seen)
        self.duty.work(self.duty.seen)
        return self.grown


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path)


def test_file_systems_of_others_are_left_alone(node):
    node.mount("/", "/srv/own", "/srv/drbd", STORE, VOLUME)
    assert node.turn() == [STORE, VOLUME]


def test_read_only_unmanaged_or_stalled_file_system_is_left_alone(node):
    assert node.turn(managed=False) == []
    unmanaged = '<s><resources><resource id="fs0" managed="false"/></resources></s>'
    assert node.turn(unmanaged) == []
    node.duty.host.report.update(disks=(NodeDisks("", (Alarm(STORE, Trouble.STALLED),)),))
    assert node.turn() == []
    node.duty.host.report.update(disks=(NodeDisks("", (Alarm(STORE, Trouble.SPACE),)),))
    node.mount(STORE, mode="ro")
    assert node.turn() == []
    node.mount(STORE)
    assert node.turn() == [STORE]


def test_each_size_of_a_mount_is_looked_at_once(node):
    assert (node.turn(), node.turn()) == ([STORE], [])
    node.resize(16)
    assert (node.turn(), node.turn()) == ([STORE], [])


def test_failure_is_reported_until_a_retry_succeeds(node):
    node.code = 1
    assert (node.turn(), node.turn()) == ([STORE], [])
    assert node.duty.host.report.current.ungrown == (STORE,)
    node.code, node.now = 0, growth.RETRY
    assert node.turn() == [STORE]
    assert node.duty.host.report.current.ungrown == ()
