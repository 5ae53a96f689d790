"""The placeholders against Pacemaker's real scheduler, after the loss of the CIB's status."""

import re
from xml.etree.ElementTree import SubElement, parse, tostring

import pytest
from tests.lab.scheduler.test_retries import NODES, dummy, prefers

from file_cluster import FileCluster
from muster_common.host import cluster_mark
from muster_common.host.paths import Paths
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.placeholder import has_history
from muster_supervisor import placeholders
from muster_supervisor.duties.placeholders import CRASH_FILE, PlaceholderWatch
from muster_supervisor.liveness import Process
from supervisor_host import ScriptedHost

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

HOLDER = NODES[0]
PENDING = {"in_ccm": "true", "crmd": "offline", "join": "down"}
LEFT = PENDING | {"in_ccm": "false"}
FENCE = f"Fencing {HOLDER}"
DATABASE = dummy("db", clone={"promotable": True})


class Restarted(FileCluster):
    """The first node has run `web`. The supervisor is that of the second."""

    def begin(self, *resources):
        constraints = [prefers("web", HOLDER, 50)]
        self.found({"resource": [dummy("web"), *resources], "constraint": constraints})
        self.before, self.manager = self.cib(), Process(7, suspended=False, started=1)
        paths = Paths(self.folder)
        for file in (paths.corosync_conf, paths.cluster_mark, paths.below(CRASH_FILE)):
            file.parent.mkdir(parents=True, exist_ok=True)
        paths.corosync_conf.write_text("totem {\n cluster_uuid: 1\n}\n")
        cluster_mark.write(paths, "1")
        self.host = ScriptedHost(self, paths=paths)
        self.host.processes = lambda *_: [self.manager]
        self.duty = PlaceholderWatch(self.host)
        self.supervise()

    def cib(self):
        return parse(self.file).getroot()

    def change(self, words):
        assert self.tool("crm_attribute", *words.split()).code == 0

    def supervise(self):
        assert any(self.duty.work(self.duty.seen) > 1 for _ in range(8)), "it keeps writing"

    def crash(self):
        cib = self.cib()
        cib.find("status").clear()
        del cib.attrib["dc-uuid"]
        self.file.write_bytes(tostring(cib))
        self.manager = Process(8, suspended=False, started=2)

    def elect(self, holder):
        """Let the other nodes join and be probed, as a DC would record it."""
        cib = self.cib()
        cib.set("dc-uuid", "2")
        status = cib.find("status")
        state = status[0] if len(status) else SubElement(status, "node_state", id="1", uname=HOLDER)
        state.attrib |= holder
        status[1:] = self.before.find("status")[1:]
        self.file.write_bytes(tostring(cib))

    def recover(self, holder):
        self.crash()
        self.supervise()
        self.elect(holder)
        return self.actions()

    def actions(self):
        ran = self.tool("crm_simulate", "--simulate", f"--xml-file={self.file}")
        assert "Revised Cluster Status" in ran.out, ran.err
        found = re.findall(r"Fencing \S+|(?<= )(?:web|db) +(?:start|stop|promote)", ran.out)
        return [" ".join(each.split()) for each in found]


@pytest.fixture
def played(tmp_path):
    return Restarted(tmp_path)


def test_plain_pacemaker_starts_the_service_of_a_holder_that_left_before_its_join(played):
    played.begin()
    played.crash()
    played.elect(LEFT)
    assert played.actions() == ["web start"]
    played.supervise()  # a supervisor that is late
    assert played.actions() == [FENCE, "web start"]


def test_holder_is_awaited_while_it_is_pending_and_fenced_when_it_leaves(played):
    played.begin()
    assert played.recover(PENDING) == []
    assert {each.id for each in crm_mon.resources(played.status())} == {"fence-web", "web"}
    assert [has_history(played.cib(), each) for each in NODES] == [False, True, True]
    played.elect(LEFT | {"expected": "down"})  # as a DC assumes of a lost node that it never knew
    assert played.actions() == [FENCE, "web start"]


@pytest.mark.parametrize("switch", ["-n maintenance-mode", f"-N {HOLDER} -n maintenance"])
def test_maintenance_puts_off_the_fence_and_the_start(played, switch):
    played.begin(DATABASE)
    played.change(f"{switch} -v true")
    played.duty = PlaceholderWatch(played.host)
    assert played.recover(LEFT) == []
    played.change(f"{switch} -D")
    assert played.actions()[0] == FENCE


def test_holder_that_is_put_in_maintenance_while_it_is_pending_keeps_its_service(played):
    played.begin()
    played.recover(PENDING)
    played.change(f"-N {HOLDER} -n maintenance -v true")
    played.supervise()
    played.elect(LEFT)
    assert played.actions() == []


def test_holder_is_fenced_although_removed_resources_are_left_running(played):
    played.begin()
    played.change("-n stop-orphan-resources -v false")
    assert played.recover(LEFT) == [FENCE, "web start"]


def test_replica_is_not_promoted_beside_a_pending_holder(played):
    played.begin(DATABASE)
    actions = played.recover(PENDING)
    assert actions.index(FENCE) < actions.index("db promote")


def test_pending_member_is_not_fenced_after_a_requested_stop(played):
    played.begin(DATABASE)
    played.duty = PlaceholderWatch(played.host)
    assert FENCE not in played.recover(PENDING)


def test_crash_is_forgotten_once_all_have_joined_so_a_requested_stop_fences_nobody(played):
    played.begin(DATABASE)
    played.recover(PENDING)
    played.file.write_bytes(tostring(played.before))  # Pacemaker has deleted the placeholder
    played.supervise()
    played.duty = PlaceholderWatch(played.host)
    assert FENCE not in played.recover(PENDING)


def test_running_cluster_with_a_fenced_member_is_changed_by_no_upgrade_and_no_newcomer(played):
    played.begin()
    played.crash()
    of_newcomer = placeholders.next_write(played.cib(), has_crashed=False)
    played.elect(LEFT | {"expected": "down"})
    before = played.file.read_bytes()
    assert played.tool(*of_newcomer).code == 105
    played.supervise()
    assert played.file.read_bytes() == before
    played.commands.clear()
    played.supervise()
    assert played.commands == []


@pytest.mark.parametrize("name", ["stonith-enabled", "startup-fencing", None])
def test_nothing_is_written_without_fencing_or_in_a_foreign_cluster(played, name):
    played.begin()
    played.change(f"-n {name} -v false") if name else played.host.paths.cluster_mark.unlink()
    played.crash()
    played.supervise()
    assert len(played.cib().find("status")) == 0


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="Pacemaker has no earlier hook")
def test_service_does_not_start_beside_its_holder_before_any_supervisor_has_acted(played):
    played.begin()
    played.crash()
    played.elect(LEFT)
    assert played.actions()[:1] != ["web start"]


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="nothing proves that it is idle")
def test_idle_member_that_is_absent_is_not_fenced(played):
    played.begin()
    played.change(f"-N {HOLDER} -n standby -v on")
    assert FENCE not in played.recover(LEFT)
