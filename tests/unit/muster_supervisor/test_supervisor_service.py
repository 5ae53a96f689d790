"""The supervisor's loop, with scripted tools and a virtual clock."""

import json
import signal
from dataclasses import dataclass, field
from itertools import pairwise

import pytest

from fake_quorumtool import quorumtool_output
from muster_common.host import cluster_mark
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model import migration
from muster_common.model.reports.disks import NodeDisks
from muster_common.model.reports.supervision import REPORT_FILE
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.attributes import DRILL_KILL
from muster_common.paths import CRM_MON_FILE
from muster_supervisor import liveness, own_fence
from muster_supervisor.duties import backups
from muster_supervisor.duties.drill import DrillKill
from muster_supervisor.duties.expiry import ExpiryWatch
from muster_supervisor.duties.retries import Retrier
from muster_supervisor.loop import Loop
from muster_supervisor.rejoin_delay import read_pause
from supervisor_host import ScriptedHost

UUID = "ab" * 16
CONF = f"totem {{\n cluster_uuid: {UUID}\n}}\nnodelist {{\n" + "".join(
    f" node {{\n name: {name}\n nodeid: {at}\n ring0_addr: 10.0.0.{at}\n }}\n"
    for at, name in ((1, "a"), (2, "b"))
)
RING = quorumtool_output({1: "a", 2: "b"}, quorum=1)
STARTED = (
    '<resource_history id="web"><operation_history call="10" task="start"/></resource_history>'
)
FAILURE = '<failure op_key="web_monitor_2000" node="b" call="12"/>'
NEWS = "[ 9.0] a pacemaker-controld[7]: crit: We were allegedly just fenced by b for c!"


def status(holder="b", managed="true", failure=""):
    history = STARTED.replace(">", ' fail-count="1">', 1) if failure else STARTED
    return f"""<r><summary><current_dc present="true" name="a"/></summary>
    <nodes><node name="a" online="true" pending="false"/></nodes>
    <resources><resource id="web" managed="{managed}"><node name="{holder}"/></resource></resources>
    <node_history><node name="b">{history}</node></node_history>
    <failures>{failure}</failures></r>"""


@dataclass
class Node:
    """Node `a` of a pair, and its supervisor."""

    paths: Paths
    now: float = 1000.0
    silent: tuple = ()
    pacemaker: str = "ActiveState=active"
    status: str = status()
    journal: str = ""
    peer_group: str = "muster-ok"
    watchers: tuple = ()
    on_sleep: object = None
    actions: list = field(default_factory=list)

    def start(self):
        host = ScriptedHost(self.run, lambda: self.now, self.paths)
        host.sleep, self.drill = self.sleep, DrillKill(host)
        self.announcers = host.announcers
        self.supervisor = Loop(host, [ExpiryWatch, Retrier, lambda _: self.drill])

    @property
    def state(self):
        return self.announcers[0]

    @property
    def second(self):
        return self.announcers[1]

    def boot(self):
        for file in self.paths.below(REPORT_FILE).parent.iterdir():
            file.unlink()
        self.silent, self.journal = (), ""
        self.start()

    def play(self, seconds):
        for _ in range(seconds // 10):
            self.supervisor.turn()
            self.now += 10

    def sleep(self, _seconds):
        if self.on_sleep:
            self.on_sleep()

    def run(self, words, **_):
        if words[0] in {"systemd-run", "crm_resource"} or words[:2] == ("systemctl", "start"):
            self.actions.append((self.now, words[0]))
        outputs = {
            "corosync-quorumtool": RING,
            "corosync-cpgtool": f"{self.state.group}\n 5 1\n{self.peer_group}\n 5 2\n",
            "crm_mon": self.status,
            "journalctl": self.journal,
            "systemctl": "Id=corosync.service\nActiveState=active\n\nId=pacemaker.service\n"
            f"ExecMainStartTimestampMonotonic=5000000\n{self.pacemaker}\n",
        }
        return RunResult(0, outputs.get(words[0], ""), "")

    def done(self):
        return [action for _, action in self.actions]

    def report(self):
        return json.loads(self.paths.below(REPORT_FILE).read_text())


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = Node(Paths(tmp_path))
    paths = made.paths
    for file in (paths.corosync_conf, paths.cluster_mark, paths.rejoin_delay):
        file.parent.mkdir(parents=True)
    for name in (REPORT_FILE, CRM_MON_FILE):
        paths.below(name).parent.mkdir(parents=True)
    paths.corosync_conf.write_text(CONF + "}\n")
    cluster_mark.write(paths, UUID)
    monkeypatch.setattr("os.fsync", lambda _: None)
    monkeypatch.setattr(
        liveness, "unresponsive", lambda names, _: tuple(one for one in made.silent if one in names)
    )
    monkeypatch.setattr(ScriptedHost, "processes", lambda *_: made.watchers)
    monkeypatch.setattr(
        ScriptedHost, "signal", lambda *given: made.actions.append((made.now, given[3]))
    )
    made.start()
    made.play(10)
    return made


def test_it_announces_that_the_cib_may_be_migrated(node):
    assert any(migration.is_ready(each.group) for each in node.announcers)


def test_hung_pacemaker_is_killed(node):
    node.silent = ("pacemakerd",)
    node.play(70)
    assert node.done() == [signal.SIGKILL]


def test_hung_corosync_is_killed(node, monkeypatch):
    monkeypatch.setattr(ScriptedHost, "signal", lambda _, *given: node.actions.append(given))
    node.silent = ("corosync",)
    node.play(70)
    assert node.actions == [("corosync.service", ("corosync",), signal.SIGKILL)]


@pytest.mark.parametrize(("hold", "done"), [("no-healthy-peer", []), ("off", [signal.SIGKILL])])
def test_hung_pacemaker_is_spared_while_all_disks_are_bad(node, hold, done):
    node.drill.host.report.update(disks=(NodeDisks("a", hold=hold),))
    node.silent = ("pacemakerd",)
    node.play(70)
    assert node.done() == done


def test_record_of_musterd_allows_nothing(node):
    node.paths.cluster_mark.unlink()
    record = node.paths.below("/var/lib/musterd/record.json")
    record.parent.mkdir()
    record.write_text(json.dumps({"uuid": UUID}))
    node.silent = ("pacemakerd",)
    node.play(200)
    assert (node.done(), node.report()["hold"]) == ([], "unmanaged")


def test_pacemaker_that_answers_the_last_probe_is_not_killed(node):
    node.silent, node.on_sleep = ("pacemakerd",), lambda: setattr(node, "silent", ())
    node.play(90)
    assert (node.done(), node.report()["repairs"]) == ([], [])


def test_objection_during_a_stalled_turn_averts_the_kill(node, monkeypatch):
    node.silent = ("pacemakerd",)
    node.play(60)
    groups = iter(["muster-ok", "muster-successors:-1"])

    def probe(*_):
        node.peer_group = next(groups)
        return node.silent

    monkeypatch.setattr(liveness, "unresponsive", probe)
    node.play(10)
    assert (node.done(), node.report()["hold"]) == ([], "no-successor")


def test_restarted_supervisor_remembers_that_its_node_serves(node):
    node.status = status(holder="a")
    node.play(10)
    node.silent = ("pacemakerd",)
    node.start()
    node.play(200)
    assert (node.done(), node.second.group) == ([], "muster-held")
    node.peer_group = "muster-successors:+1"
    node.play(20)
    assert node.done() == [signal.SIGKILL]


def test_service_that_started_just_before_the_hang_counts(node):
    node.paths.below(CRM_MON_FILE).write_text(status(holder="a"))
    node.silent = ("pacemakerd",)
    node.play(200)
    assert node.done() == []


@pytest.mark.parametrize(
    "unit",
    ["ActiveState=active", "ActiveState=failed", "ActiveState=inactive\nExecMainStatus=0"],
)
def test_logged_fence_reboots_the_node_in_any_unit_state(node, unit):
    node.silent, node.pacemaker, node.journal = ("pacemaker-controld",), unit, NEWS
    node.play(10)
    assert node.done() == ["systemd-run"]
    assert node.paths.below(own_fence.MARK_FILE).exists()
    node.journal = ""
    node.start()
    node.play(200)
    assert set(node.done()) == {"systemd-run"}


@pytest.mark.parametrize(("respawns", "expected"), [(0, "systemctl"), (1, "systemd-run")])
def test_fatal_exit_after_a_requested_start_is_no_fence(node, respawns, expected):
    node.silent = ("pacemakerd",)
    node.pacemaker = f"ActiveState=inactive\nExecMainStatus=100\nNRestarts={respawns}"
    node.start()
    node.play(30)
    assert set(node.done()) == {expected}


def test_repeated_reboots_delay_the_rejoin_until_the_node_has_stayed_healthy(node):
    delays = []
    for _ in range(4):
        node.silent, node.journal = ("pacemakerd",), NEWS
        node.play(10)
        node.boot()
        delays.append(read_pause(node.paths))
    assert delays == [0, 20, 40, 80]
    assert [one["remedy"] for one in node.report()["repairs"]] == ["reboot"]
    node.play(800)
    assert read_pause(node.paths) == 0


def test_pauses_grow_although_each_kill_ends_in_a_fence(node):
    for count in range(1, 7):
        node.silent = ("pacemakerd",)
        while len(node.actions) < count:
            node.play(10)
        node.boot()
    pauses = [later - at for (at, _), (later, _) in pairwise(node.actions)]
    assert pauses == [70, 70, 90, 170, 330]


@pytest.mark.parametrize(("state", "remedy"), [("active", "kill"), ("failed", "start")])
def test_restart_that_ends_in_a_fence_is_reported_again_after_the_boot(node, state, remedy):
    """The fence is a power cut, which loses musterd's line in the journal."""
    node.silent, node.pacemaker = ("pacemakerd",), f"ActiveState={state}"
    while not node.actions:
        node.play(10)
    node.boot()
    node.play(10)
    assert [one["remedy"] for one in node.report()["repairs"]] == [remedy]


def test_pauses_survive_a_restart_of_the_supervisor(node):
    node.silent, node.pacemaker = ("pacemakerd",), "ActiveState=failed"
    for _ in range(12):
        node.play(30)
        node.start()
    assert [later - at for (at, _), (later, _) in pairwise(node.actions)] == [30, 60, 90]
    assert len(node.report()["repairs"]) == 4


def test_stale_watcher_is_restarted_with_growing_pauses(node):
    node.watchers = (liveness.Process(7, suspended=True, started=0),)
    node.play(700)
    assert [later - at for (at, _), (later, _) in pairwise(node.actions)] == [30, 40, 80, 160, 320]


def test_expired_failure_of_an_unmanaged_resource_is_refreshed_only_afterwards(node):
    node.status = status(failure=FAILURE)
    node.play(10)
    node.status = status(managed="false")
    node.play(60)
    assert node.done() == []
    node.status = status()
    node.play(60)
    assert node.done() == ["crm_resource"]


@pytest.mark.parametrize("hold", ["", "other DC", "hung peer", "no mark"])
def test_retries_need_the_dc_of_a_managed_cluster_without_a_hung_node(node, monkeypatch, hold):
    asked = []
    monkeypatch.setattr(Retrier, "step", lambda *_: asked.append(True) or ())
    node.status = status(failure=FAILURE)
    if hold == "other DC":
        node.status = node.status.replace('present="true" name="a"', 'present="true" name="b"')
    elif hold == "hung peer":
        node.peer_group = "muster-hung"
    elif hold == "no mark":
        node.paths.cluster_mark.unlink()
    node.play(20)
    assert bool(asked) is (hold == "")


@pytest.mark.parametrize("hold", ["", "another DC", "no quorum", "foreign cluster", "hung"])
def test_only_a_working_dc_of_our_cluster_writes_backups(node, hold, monkeypatch):
    if hold == "another DC":
        node.status = node.status.replace('present="true" name="a"', 'present="true" name="b"')
    elif hold == "no quorum":
        monkeypatch.setitem(globals(), "RING", RING.replace("Yes", "No"))
        node.state.changed.set()
    elif hold == "foreign cluster":
        node.paths.cluster_mark.unlink()
    elif hold == "hung":
        node.silent = ("pacemakerd",)
    node.play(10)
    assert backups.role_of(node.drill.seen).writes is (not hold)


def test_drill_kills_nothing_beside_a_hung_peer_or_in_a_foreign_cluster(node):
    def request():
        value = kill_request.format_request("web", node.now)
        attribute = f'<node name="a"><attribute name="{DRILL_KILL}" value="{value}"/></node>'
        node.status = status(holder="a").replace(
            "</r>", f"<node_attributes>{attribute}</node_attributes></r>"
        )
        node.status = node.status.replace("<current_dc", '<current_dc with_quorum="true"')
        node.play(10)
        return any(line.startswith("drill: web") for line in node.drill.host.lines)

    node.peer_group = "muster-hung"
    assert not request()
    node.peer_group = "muster-ok"
    node.paths.cluster_mark.unlink()
    assert not request()
    cluster_mark.write(node.paths, UUID)
    assert request()


@pytest.mark.parametrize(("numbers", "reads"), [((0,), 2), ((0, 1), 6)])
def test_a_single_link_is_read_again_only_after_a_change_of_membership(node, numbers, reads):
    shown, asked = "".join(f"LINK ID {n}\n nodeid: 2: connected\n" for n in numbers), []

    def run(words, **_):
        if words[0] != "corosync-cfgtool":
            return node.run(words)
        asked.append(words)
        return RunResult(0, shown, "")

    node.supervisor._host.run = run
    for _ in range(2):
        node.state.changed.set()
        node.play(30)
    assert len(asked) == reads


def test_announcements_are_read_in_every_turn_unless_corosync_would_tell_of_a_change(node):
    asked = []

    def count_reads():
        asked.clear()
        node.play(30)
        return asked.count("corosync-cpgtool")

    node.supervisor._host.run = lambda words, **_: asked.append(words[0]) or node.run(words)
    node.peer_group = "muster-ok"
    assert count_reads() == 3
    node.state.is_joined = True
    assert (count_reads(), count_reads()) == (1, 0)
    for group in ("muster-hung", "muster-maintenance", "no-supervisor"):
        node.peer_group = group
        node.state.changed.set()
        assert count_reads() == 3
    node.peer_group = "muster-ok"
    assert count_reads() == 1
    node.silent = ("pacemaker-controld",)
    assert count_reads() == 3
