"""The agents for units and checks, in virtual time. The lab runs them with the real systemd."""

import subprocess
import sys
import time

import pytest

from muster_agent import grace, ocf
from muster_agent.service import __main__ as agent
from muster_agent.service import systemd
from muster_common import health_probes, process, tcp_sockets
from muster_common.messages import services as messages

HANGS, REFUSES = (
    health_probes.CheckError("silent", timed_out=True),
    health_probes.CheckError("status 503"),
)


class Node:
    """One unit under systemd, its check, and the clock."""

    def __init__(self, monkeypatch, folder):
        self.patch, self.now, self.calls = monkeypatch, 1000.0, []
        self.state, self.result, self.since = "inactive", "success", 0.0
        self.silent_until = self.healthy_at = self.upgrades_until = 0.0
        self.returns_at, self.failure, self.stop_takes, self.is_killable = None, None, 0.0, True
        self.stopped_at, self.killed_at = None, None
        self.shutdown_at, self.loaded_drop_ins = float("inf"), ""
        monkeypatch.setattr(time, "monotonic", lambda: self.now)
        monkeypatch.setattr(time, "sleep", self.sleep)
        monkeypatch.setattr(process, "run", self.systemctl)
        monkeypatch.setattr(health_probes, "run", self.check)
        monkeypatch.setattr(systemd, "RUNTIME", folder / "system")
        monkeypatch.setattr(systemd, "is_upgrading", lambda: self.now < self.upgrades_until)
        monkeypatch.setattr(grace, "FOLDER", str(folder / "state"))
        self.set(unit="web", health="http://localhost/", CRM_meta_timeout="100000")
        monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "web")

    def set(self, **options):
        for name, value in options.items():
            self.patch.setenv(f"OCF_RESKEY_{name}", value)

    def sleep(self, seconds):
        self.now += seconds

    def check(self, _target, _timeout):
        if self.now < self.healthy_at or self.state != "active":
            raise REFUSES
        if self.failure:
            raise self.failure

    def activate(self):
        self.state, self.since, self.returns_at = "active", self.now, None

    def systemctl(self, command, timeout, **_):
        verb, shown = " ".join(command[1:]).partition(" -- ")[0], ""
        if self.now < self.silent_until:
            return subprocess.CompletedProcess(command, 1, "", "Connection reset by peer")
        if self.returns_at is not None and self.now >= self.returns_at:
            self.activate()
        is_queued = self.now >= self.shutdown_at and self.state == "active"
        if verb.startswith("show"):
            shown = f"LoadState=loaded\nActiveState={self.state}\nResult={self.result}\n"
            shown += f"ActiveEnterTimestampMonotonic={int(self.since * 1e6)}\n"
            shown += f"Job={'7' * is_queued}\nDropInPaths={self.loaded_drop_ins}\n"
        else:
            self.calls.append(verb)
        if verb in {"start", "daemon-reload"}:
            self.loaded_drop_ins = " ".join(map(str, systemd.RUNTIME.glob("*/*.conf")))
        if verb == "start":
            self.activate()
        elif verb == "stop" and self.loaded_drop_ins and self.now + 0.01 >= self.shutdown_at:
            self.now += timeout  # the job waits for Pacemaker's
            raise TimeoutError
        elif verb == "kill --signal=SIGKILL" and self.is_killable:
            self.state, self.killed_at = "failed", self.now
        elif verb == "stop" and self.state != "failed":
            self.state, self.stopped_at = "deactivating", self.stopped_at or self.now
            self.now += min(timeout, self.stop_takes)
            if self.now < self.stopped_at + self.stop_takes:
                raise TimeoutError
            self.state = "inactive"
        return subprocess.CompletedProcess(command, 0, shown, "")

    def run(self, action, name="muster-service"):
        self.set(CRM_meta_interval="2000" if action == "monitor" else "0")
        self.patch.setattr(sys, "argv", [name, action.replace("probe", "monitor")])
        self.now += 2
        return agent.main()

    def monitors(self, count, name="muster-service"):
        return [self.run("monitor", name) for _ in range(count)]


@pytest.fixture
def node(monkeypatch, tmp_path):
    return Node(monkeypatch, tmp_path)


@pytest.fixture
def started(node):
    assert node.run("start") == ocf.SUCCESS
    return node


def test_drop_in_exists_while_the_unit_runs(started):
    [drop_in] = systemd.RUNTIME.glob("web.service.d/*")
    assert "Restart=no" in drop_in.read_text()
    assert (started.run("stop"), started.run("probe")) == (ocf.SUCCESS, ocf.NOT_RUNNING)
    assert not drop_in.exists()


def test_only_consecutive_failures_fail_the_monitor(started, capsys):
    started.failure = REFUSES
    assert started.monitors(2) == [0, 0]
    started.failure = None
    assert started.monitors(1) == [0]
    started.failure = HANGS
    assert started.monitors(3) == [0, 0, ocf.ERR_GENERIC]
    assert messages.HEALTH_FAILED.code in capsys.readouterr().err


def test_failures_are_counted_without_a_writable_state_folder(started):
    started.patch.setattr(grace, "FOLDER", "/dev/null/state")
    started.now += 100
    started.failure = HANGS
    assert (started.run("monitor"), started.run("stop")) == (ocf.ERR_GENERIC, ocf.SUCCESS)


def test_probe_ignores_the_check(started):
    started.set(health_failures="1")
    started.failure = HANGS
    assert started.run("probe") == ocf.SUCCESS


@pytest.mark.parametrize(("takes", "status"), [(90, ocf.SUCCESS), (110, ocf.ERR_GENERIC)])
def test_start_waits_for_the_check_until_its_timeout(node, takes, status):
    began, node.healthy_at = node.now, node.now + takes
    assert node.run("start") == status
    assert 90 <= node.now - began <= 100


@pytest.mark.parametrize("action", ["start", "monitor", "stop"])
def test_reexecution_of_systemd_is_no_failure(started, action):
    started.silent_until = started.now + 20
    assert started.run(action) == ocf.SUCCESS
    assert started.killed_at is None


def test_start_that_systemd_dropped_is_repeated(node):
    node.silent_until = node.now + 5
    assert (node.run("start"), node.state) == (ocf.SUCCESS, "active")


def test_silent_systemd_never_means_stopped(started):
    started.silent_until = started.now + 1000
    assert [started.run(each) for each in ("probe", "stop")] == [ocf.ERR_GENERIC] * 2


def test_restart_outside_the_cluster_gets_the_time_of_a_start(started):
    started.state, started.returns_at = "activating", started.now + 10
    started.healthy_at = float("inf")
    assert set(started.monitors(45)) == {ocf.SUCCESS}
    assert ocf.ERR_GENERIC in started.monitors(10)


@pytest.mark.parametrize(
    ("result", "upgrades", "away", "status"),
    [
        ("success", 500, 30, ocf.SUCCESS),
        ("success", 500, 90, ocf.NOT_RUNNING),
        ("success", 0, 30, ocf.NOT_RUNNING),
        ("signal", 500, 30, ocf.NOT_RUNNING),
    ],
)
def test_only_a_clean_stop_during_an_upgrade_is_waited_for(started, result, upgrades, away, status):
    started.state, started.result = "inactive", result
    started.upgrades_until, started.returns_at = started.now + upgrades, started.now + away
    assert started.run("monitor") == status


def test_unit_that_did_not_answer_is_killed_early(started):
    started.failure, started.stop_takes = HANGS, 90
    started.monitors(3)
    assert started.run("stop") == ocf.SUCCESS
    assert started.killed_at - started.stopped_at == pytest.approx(3, abs=0.5)
    assert started.calls.index("kill --signal=SIGCONT") < started.calls.index("stop")


@pytest.mark.parametrize(("failure", "count"), [(None, 3), (REFUSES, 3), (HANGS, 2)])
def test_unit_that_may_be_alive_gets_its_time_to_stop(started, failure, count):
    started.failure, started.stop_takes = failure, 80
    started.monitors(count)
    assert (started.run("stop"), started.killed_at) == (ocf.SUCCESS, None)


@pytest.mark.parametrize(("is_killable", "status"), [(True, 0), (False, ocf.ERR_GENERIC)])
def test_stop_fails_only_if_sigkill_does(started, is_killable, status):
    began, started.stop_takes, started.is_killable = started.now, 1000, is_killable
    assert started.run("stop") == status
    assert 90 < started.now - began < 102


@pytest.mark.parametrize("begins_in", [0, 2.005], ids=["before the stop", "with the stop"])
def test_stop_during_a_system_shutdown_does_not_wait_for_pacemaker(started, begins_in):
    started.shutdown_at = started.now + begins_in
    assert (started.run("stop"), started.killed_at) == (ocf.SUCCESS, None)


def test_stop_fails_while_a_process_hangs_in_the_kernel(started):
    started.state, started.result = "failed", "timeout"
    started.patch.setattr(systemd, "has_processes", lambda _: True)
    assert started.run("stop") == ocf.ERR_GENERIC


@pytest.mark.parametrize("option", [{"health": "ftp://a"}, {"unit": "*"}, {"kill_after": "x"}])
def test_invalid_option_fails_the_start_and_never_the_stop(node, option):
    node.set(**option)
    found = [node.run(each) for each in ("probe", "start", "stop")]
    assert (found, node.calls) == ([ocf.NOT_RUNNING, ocf.ERR_CONFIGURED, ocf.SUCCESS], [])


def test_check_of_another_resource_resumes_its_listener_before_the_stop(node):
    resumed = []
    node.patch.setattr(tcp_sockets, "resume_listeners", resumed.append)
    node.activate()
    assert [node.run(each, "health") for each in ("probe", "start", "probe")] == [7, 0, 0]
    node.failure = HANGS
    assert node.monitors(3, "health") == [0, 0, ocf.ERR_GENERIC]
    assert [node.run(each, "health") for each in ("stop", "probe")] == [0, 7]
    assert (resumed, node.calls) == ([80], [])


def test_lock_of_a_package_manager_is_detected(monkeypatch, tmp_path):
    lock = tmp_path / "lock"
    monkeypatch.setattr(systemd, "PACKAGE_LOCKS", (str(lock),))
    hold = f"import fcntl; fcntl.lockf(f := open('{lock}', 'w'), fcntl.LOCK_EX); print(); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-uc", hold], **pipes) as holder:
        holder.stdout.readline()
        assert systemd.is_upgrading()
        holder.communicate(b"\n")
    assert not systemd.is_upgrading()
