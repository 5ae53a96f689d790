"""The disk duties of several members in virtual time. tests/lab/scheduler covers successors."""

import signal
from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from disk_ports import DATA, ROOT, SLOW, STALLED, Channel, Disks
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.reports.disks import SWITCH, Alarm, DiskHold, Trouble
from muster_common.pacemaker.attributes import DISK_STANDBY
from muster_supervisor.disks import notes
from muster_supervisor.disks.health import GIVE_UP, STEADY, Outcome
from muster_supervisor.duties.disks import DiskWatch
from muster_supervisor.observation import Observation, Ring
from supervisor_host import ScriptedHost

VOLUME = "/var/lib/muster-data"


def device(name, agent="fence_aws", **options):
    pairs = "".join(f'<nvpair name="{k}" value="{v}"/>' for k, v in options.items())
    attributes = f"<instance_attributes>{pairs}</instance_attributes>"
    return f'<primitive id="{name}" class="stonith" type="{agent}">{attributes}</primitive>'


class Cluster:
    """Members 1 to `size`, named n1 and so on. They run no resource, and n1 is the DC."""

    def __init__(self, folder, size=3):
        self.now, self.folder, self.group = 1000.0, folder, []
        self.names = {number: f"n{number}" for number in range(1, size + 1)}
        self.defaults, self.maintenance, self.device_code = {}, "false", 0
        self.devices, self.dissenters = device("f"), set()
        self.attributes, self.suspended, self.commands = set(), {}, []
        self.disks = {number: Disks(lambda: self.now) for number in self.names}
        self.duties, self.channels, self.due = {}, {}, {}
        for number in self.names:
            self.start(number)

    def start(self, number):
        paths = Paths(self.folder / str(number))
        paths.below("/run/muster-supervisor").mkdir(parents=True, exist_ok=True)
        host = ScriptedHost(lambda argv, **_: self.tool(number, argv), lambda: self.now, paths)
        channel = self.channels[number] = Channel(self.group, number)
        host.prober, host.channel = lambda: self.disks[number], lambda _group: channel
        host.signal = lambda _unit, _programs, sent: self.suspend(number, sent)
        self.duties[number], self.due[number] = DiskWatch(host), self.now + number % 4

    def stop(self, number):
        self.channels[number].leave()
        del self.due[number]

    def suspend(self, number, sent):
        assert sent == signal.SIGSTOP
        self.suspended[number] = self.now
        self.stop(number)

    def tool(self, number, argv):
        self.commands.append(argv)
        if argv[0] == "attrd_updater":
            change = self.attributes.discard if "--delete" in argv else self.attributes.add
            change((number, argv[1].removeprefix("--name=")))
        outputs = {"cibadmin": lambda: self.cib(number), "crm_mon": self.status}
        code = self.device_code if argv[0] == "stonith_admin" else 0
        code |= any("broken" in word for word in argv)
        return RunResult(code, outputs.get(argv[0], str)(), "")

    def cib(self, number):
        """A dissenter takes the recovery for off, as 0.6.0 does under a mark below 4."""
        defaults = {SWITCH: "false"} if number in self.dissenters else self.defaults
        pairs = "".join(f'<nvpair name="{k}" value="{v}"/>' for k, v in defaults.items())
        return f"""<cib><configuration><resources>{self.devices}</resources>
        <rsc_defaults><meta_attributes>{pairs}</meta_attributes></rsc_defaults></configuration>
        <status><node_state uname="n1"><lrm><lrm_resource/></lrm></node_state></status></cib>"""

    def status(self):
        nodes = "".join(f'<node name="{name}" online="true"/>' for name in self.names.values())
        attributes = "".join(
            f'<node name="n{number}"><attribute name="{name}" value="on"/></node>'
            for number, name in self.attributes
        )
        return f"""<r><summary><current_dc name="n1" with_quorum="true"/>
        <cluster_options maintenance-mode="{self.maintenance}"/></summary><nodes>{nodes}</nodes>
        <node_attributes>{attributes}</node_attributes></r>"""

    def run(self, seconds):
        votes = dict.fromkeys(self.names.keys() - self.suspended.keys(), 1)
        quorum = 1 if len(self.names) == 2 else len(self.names) // 2 + 1
        for _ in range(int(seconds)):
            self.now += 1
            for number in [number for number, at in self.due.items() if at <= self.now]:
                ring = Ring(number, votes, len(votes), quorum, quorate=True)
                status = fromstring(self.status())
                seen = Observation(self.now, self.now, ring=ring, names=self.names, status=status)
                pause = self.duties[number].work(seen)
                if number in self.due:
                    self.due[number] = self.now + pause

    def shown(self, number):
        return {one.node: one for one in self.duties[number].host.report.current.disks}

    def set(self, numbers, device, state):
        for number in numbers:
            self.disks[number].states[device] = state


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.run(60)
    return cluster


def test_healthy_members_send_nothing_and_run_no_program(cluster):
    cluster.run(100)
    assert [each.sent for each in cluster.group] == [[], [], []]
    assert cluster.commands == []


@pytest.mark.parametrize("phase", range(5))
def test_freeze_of_twenty_seconds_is_reported_and_left_alone(cluster, phase):
    cluster.run(phase)
    cluster.set([1], ROOT, STALLED)
    cluster.run(22)
    assert all(cluster.shown(n)["n1"].alarms == (Alarm("/", Trouble.STALLED),) for n in (1, 2, 3))
    cluster.set([1], ROOT, Outcome.WRITTEN)
    cluster.run(60)
    assert (cluster.suspended, cluster.shown(2)) == ({}, {})


@pytest.mark.parametrize(("state", "trouble"), [(SLOW, "slow"), (Outcome.FULL, "space")])
def test_slow_or_full_disk_is_only_an_error(cluster, state, trouble):
    cluster.set([1], ROOT, state)
    cluster.run(300)
    [alarm] = cluster.shown(3)["n1"].alarms
    assert (alarm.trouble, alarm.is_critical, cluster.suspended) == (trouble, True, {})


@pytest.mark.parametrize("lag", [0, 3, 10, 20])
@pytest.mark.parametrize("device", [ROOT, DATA])
def test_disks_that_stall_together_may_stall_and_recover_apart(cluster, lag, device):
    cluster.set([1], device, STALLED)
    cluster.run(min(lag, 15))
    cluster.set([2, 3], device, STALLED)
    cluster.run(100)
    assert cluster.shown(2)["n1"].hold == DiskHold.NO_HEALTHY_PEER
    cluster.set([2, 3], device, Outcome.WRITTEN)
    cluster.run(lag)
    cluster.set([1], device, Outcome.WRITTEN)
    cluster.run(60)
    assert (cluster.suspended, cluster.attributes) == ({}, set())


@pytest.mark.parametrize(
    ("change", "hold"),
    [
        (lambda c: setattr(c, "maintenance", "true"), DiskHold.MAINTENANCE),
        (lambda c: setattr(c, "device_code", 1), DiskHold.FENCING),
        (lambda c: c.dissenters.add(3), DiskHold.OFF),
        (lambda c: c.defaults.update({SWITCH: "false"}), DiskHold.OFF),
        (lambda c: c.stop(3), DiskHold.QUORUM),
        (lambda c: c.set([3], DATA, Outcome.FULL), DiskHold.QUORUM),
        (lambda c: c.set([2, 3], DATA, Outcome.UNKNOWN), DiskHold.NO_HEALTHY_PEER),
    ],
)
def test_node_with_a_stalled_disk_is_held(cluster, change, hold):
    change(cluster)
    cluster.set([1], ROOT, STALLED)
    cluster.run(120)
    assert (cluster.suspended, cluster.shown(2)["n1"].hold) == ({}, hold)


@pytest.mark.parametrize(
    ("other", "is_fenced"),
    [
        ("", False),
        (device("dump", "fence_kdump"), False),
        (device("others", pcmk_host_list="n2,n3 n10"), False),
        (device("others", pcmk_host_map="n2:n1;n3:i-3"), False),
        (device("others", pcmk_host_check="static-list"), False),
        (device("own", pcmk_host_list="n2, n1"), True),
        (device("own", pcmk_host_list="n2", pcmk_host_map="n1:i-1"), True),
        (device("any", pcmk_host_map="n2:i-2", pcmk_host_check="none"), True),
    ],
    ids=range(8),
)
def test_node_leaves_only_if_a_device_that_can_fence_it_responds(cluster, other, is_fenced):
    cluster.devices = device("broken", pcmk_host_map="n1:i-1") + other
    cluster.set([1], ROOT, STALLED)
    cluster.run(120)
    assert bool(cluster.suspended) is is_fenced
    assert is_fenced or cluster.shown(2)["n1"].hold == DiskHold.FENCING


def test_approval_of_a_peer_that_has_fallen_silent_expires(cluster):
    cluster.set([1], ROOT, STALLED)
    cluster.run(22)
    cluster.due[1] += 15
    del cluster.due[3]  # it stays in the group
    cluster.run(120)
    assert cluster.suspended == {}


def test_pause_of_the_whole_machine_is_no_stall(cluster):
    cluster.set([1], ROOT, STALLED)
    cluster.run(5)
    cluster.due[1] += 100
    cluster.run(106)
    assert cluster.shown(1) == {}


@pytest.mark.parametrize("size", [2, 3, 5])
@pytest.mark.parametrize("state", [STALLED, Outcome.READ_ONLY, Outcome.FAILED])
def test_node_with_a_bad_root_disk_has_itself_fenced(tmp_path, size, state):
    cluster = Cluster(tmp_path, size)
    cluster.run(60)
    cluster.set([1], ROOT, state)
    cluster.run(GIVE_UP - 1)
    assert cluster.suspended == {}
    cluster.run(10)
    assert list(cluster.suspended) == [1]
    [repair] = cluster.duties[size].host.report.current.repairs
    assert repair.parts == ("n1", "/", "n2")
    assert cluster.shown(2)["n1"].alarms  # Pacemaker may not have noticed the loss yet
    cluster.run(20)
    assert cluster.shown(2) == {}


def test_recovery_continues_when_its_hold_ends(cluster):
    cluster.set([1, 2, 3], ROOT, STALLED)
    cluster.run(60)
    cluster.set([2, 3], ROOT, Outcome.WRITTEN)
    cluster.run(STEADY + 15)
    assert list(cluster.suspended) == [1]


def test_disk_that_has_not_worked_since_the_boot_causes_no_fence(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.set([1], ROOT, Outcome.READ_ONLY)
    cluster.run(120)
    assert (cluster.suspended, cluster.shown(2)["n1"].hold) == ({}, DiskHold.SINCE_BOOT)


def test_restarted_supervisor_remembers_that_a_disk_has_worked(cluster):
    cluster.set([1], ROOT, STALLED)
    cluster.stop(1)
    cluster.start(1)
    cluster.run(40)
    assert list(cluster.suspended) == [1]


@pytest.mark.parametrize(
    "end", [lambda c: c.set([1], DATA, Outcome.WRITTEN), lambda c: [c.stop(2), c.stop(3)]]
)
def test_idle_node_with_a_bad_volume_is_on_standby_while_peers_are_better(cluster, end):
    cluster.set([1], DATA, STALLED)
    cluster.run(200)
    assert cluster.attributes == {(1, "standby"), (1, DISK_STANDBY)}
    assert cluster.shown(3)["n1"].is_on_standby
    end(cluster)
    cluster.run(70)
    assert (cluster.suspended, cluster.attributes) == ({}, set())


@pytest.mark.parametrize("state", [Outcome.FAILED, Outcome.READ_ONLY])
def test_idle_node_is_fenced_to_mount_a_failed_volume_again(cluster, state):
    cluster.device_code = 1
    cluster.set([1], DATA, state)
    cluster.run(200)
    assert (cluster.suspended, cluster.shown(3)["n1"].is_on_standby) == ({}, True)
    cluster.device_code = 0
    cluster.run(20)
    assert list(cluster.suspended) == [1]


def test_volume_that_fails_again_after_the_boot_causes_no_second_fence(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.set([1], DATA, Outcome.FAILED)
    cluster.run(200)
    assert (cluster.suspended, cluster.shown(3)["n1"].is_on_standby) == ({}, True)


def test_shortage_reaches_every_member_even_a_restarted_one(cluster):
    for used, is_critical in ((86, False), (99, True)):
        cluster.disks[1].used[DATA] = used
        cluster.stop(2)
        cluster.start(2)
        cluster.run(20)
        assert cluster.shown(2)["n1"].alarms == (Alarm(VOLUME, Trouble.SPACE, used, is_critical),)


def test_unmounted_volume_is_no_longer_checked(cluster):
    cluster.set([1], DATA, Outcome.FAILED)
    cluster.run(21)
    cluster.disks[1].table = cluster.disks[1].table.splitlines()[0]
    cluster.run(60)
    assert (cluster.shown(2), cluster.attributes) == ({}, set())


@pytest.mark.parametrize("message", [b"", b"[]", b"{}", b"\xff", b'{"request": 1}'])
def test_malformed_note_is_ignored(message):
    assert notes.decode(message) is None


def test_note_of_a_later_release_is_understood():
    note = notes.Note(request=notes.Request(("db",)), verdicts=(notes.Verdict(1, 2.0, "x", (3,)),))
    note = replace(note, alarms=(Alarm("/", "quota"),))
    assert notes.decode(notes.encode(note).replace(b'{"', b'{"new":1,"')) == note
