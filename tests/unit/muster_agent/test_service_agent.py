"""The agents for units and checks, in virtual time. The lab runs them with the real systemd."""

import signal
import subprocess
import sys

import pytest

from muster_agent import cluster, ocf
from muster_agent.service import systemd
from muster_common.health import checks as health_checks
from muster_common.host import mounts, package_locks, unit_state
from muster_common.messages import services as messages
from played_unit import HANGS, REFUSES, Node


@pytest.fixture
def node(monkeypatch, tmp_path):
    return Node(monkeypatch, tmp_path)


@pytest.fixture
def started(node):
    assert node.run("start") == ocf.SUCCESS
    return node


def test_drop_in_exists_while_the_unit_runs(started):
    order, drop_in = sorted(unit_state.RUNTIME.glob("web.service.d/*"))
    # After a downgrade only the first is removed, and a leftover ordering would block a shutdown.
    assert (order.name, "Before=" in drop_in.read_text()) == ("50-muster.conf", False)
    assert "Restart=no" in drop_in.read_text()
    assert drop_in.name > "zzz-local.conf" > "override.conf"
    assert (started.run("stop"), started.run("probe")) == (ocf.SUCCESS, ocf.NOT_RUNNING)
    assert not drop_in.exists()


@pytest.mark.parametrize(("point", "follows"), [("/mnt/muster/files", True), ("/mnt/own", False)])
def test_unit_beside_a_store_stops_before_network_mounts(node, monkeypatch, point, follows):
    monkeypatch.setattr(mounts, "read", lambda: f"40 1 0:50 / {point} rw - nfs4 server:/ rw\n")
    assert node.run("start") == ocf.SUCCESS
    order = (unit_state.RUNTIME / "web.service.d/50-muster.conf").read_text().splitlines()
    assert ("After=remote-fs.target" in order) is follows


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize("name", ["web.socket", "web.path", "web.mount"])
def test_unit_that_precedes_the_network_gets_no_ordering_cycle(monkeypatch, name):
    monkeypatch.setattr(mounts, "read", lambda: "40 1 0:50 / /mnt/muster/a rw - nfs4 server:/ rw")
    systemd.Unit(name, 0).add_drop_in()
    assert "After=" not in (unit_state.RUNTIME / f"{name}.d/50-muster.conf").read_text()


def test_only_consecutive_failures_fail_the_monitor(started, capsys):
    started.failure = REFUSES
    assert started.monitors(2) == [0, 0]
    started.failure = None
    assert started.monitors(1) == [0]
    started.failure = HANGS
    assert started.monitors(3) == [0, 0, ocf.ERR_GENERIC]
    assert messages.HEALTH_FAILED.code in capsys.readouterr().err


def test_failures_are_counted_without_a_writable_state_folder(started):
    started.patch.setattr(ocf, "STATE", "/dev/null/state")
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


def test_restart_loop_does_not_renew_its_time(started):
    started.healthy_at, results = float("inf"), []
    for _ in range(3):
        started.now += 1
        started.activate()
        results += started.monitors(22)
    assert 50 <= results.index(ocf.ERR_GENERIC) <= 54


def test_each_successful_restart_gets_the_whole_time(started):
    for _ in range(3):
        started.now += 1
        started.activate()
        started.healthy_at = started.now + 80
        assert set(started.monitors(45)) == {ocf.SUCCESS}


@pytest.mark.parametrize(
    ("state", "option", "shown"),
    [
        ("activating", {"start_timeout": "600"}, {}),
        ("activating", {"CRM_meta_timeout": "600000"}, {}),
        ("activating", {"health": ""}, {"TimeoutStartUSec": "10min"}),
        ("deactivating", {}, {"TimeoutStopUSec": "10min"}),
    ],
)
def test_slow_restart_has_its_timeout_across_monitors(node, state, option, shown):
    node.set(**option)
    node.run("start")
    node.set(CRM_meta_timeout="100000")
    node.state, node.shown = state, node.shown | shown
    assert set(node.monitors(295)) == {ocf.SUCCESS}
    assert node.monitors(10)[-1] == ocf.ERR_GENERIC


@pytest.mark.parametrize("failures", ["1", "3"])
@pytest.mark.parametrize("name", ["muster-service", "health"])
def test_busy_service_starts_and_is_left_alone(node, name, failures):
    node.set(health_failures=failures)
    node.activate()
    node.answer_takes = 8
    assert {node.run("start", name), *node.monitors(20, name)} == {ocf.SUCCESS}
    node.answer_takes = 11
    assert ocf.ERR_GENERIC in node.monitors(3, name)


def test_long_default_timeout_does_not_prolong_a_check_that_never_passes(node):
    node.set(CRM_meta_timeout=str(health_checks.UNIT_TIMEOUT * 1000))
    began, node.healthy_at = node.now, float("inf")
    assert node.run("start") == ocf.ERR_GENERIC
    assert node.now - began == pytest.approx(health_checks.START_TIMEOUT, abs=5)


def test_start_limit_is_reset_before_the_start(node):
    node.state, node.result = "failed", "exit-code"
    node.shown["StateChangeTimestampMonotonic"] = 1
    assert (node.run("start"), node.calls) == (ocf.SUCCESS, ["reset-failed", "start"])


def test_monitor_takes_control_of_a_unit_that_was_running_already(node):
    node.activate()
    old = unit_state.RUNTIME / "web.service.d" / "50-muster.conf"
    old.parent.mkdir(parents=True)
    old.touch()
    assert (node.run("probe"), node.calls) == (ocf.SUCCESS, [])
    assert (node.monitors(2), node.calls) == ([0, 0], ["daemon-reload"])
    assert old.with_name("zzzz-muster.conf").exists()


@pytest.mark.parametrize("name", ["muster-service", "health"])
def test_stored_command_false_is_no_check(node, name):
    node.set(health="false")
    node.failure = REFUSES
    actions = ("start", *["monitor"] * 4, "stop", "probe")
    assert [node.run(each, name) for each in actions] == [0] * 6 + [ocf.NOT_RUNNING]


@pytest.mark.parametrize("option", [{"health": "ftp://a"}, {"unit": "*"}, {"kill_after": "x"}])
def test_invalid_option_fails_the_start_and_never_the_stop(node, option):
    node.set(**option)
    found = [node.run(each) for each in ("probe", "start", "stop")]
    assert (found, node.calls) == ([ocf.NOT_RUNNING, ocf.ERR_CONFIGURED, ocf.SUCCESS], [])


def test_check_of_another_resource_resumes_its_listener_before_the_stop(node):
    node.activate()
    assert [node.run(each, "health") for each in ("probe", "start", "probe")] == [7, 0, 0]
    node.failure, node.main.is_suspended = HANGS, True
    assert node.monitors(3, "health") == [0, 0, ocf.ERR_GENERIC]
    assert [node.run(each, "health") for each in ("stop", "probe")] == [0, 7]
    assert (node.main.signals, node.calls) == ([signal.SIGCONT], [])


def test_check_pauses_while_its_resource_is_in_maintenance(node):
    node.set(CRM_meta_container="back")
    node.patch.setattr(cluster, "is_managed", {"back": False}.get)
    node.activate()
    node.failure, node.main.is_suspended = HANGS, True
    actions = ("start", *["monitor"] * 5, "stop")
    assert ({node.run(each, "health") for each in actions}, node.main.signals) == ({0}, [])


def test_lock_of_a_package_manager_is_detected(monkeypatch, tmp_path):
    lock = tmp_path / "lock"
    monkeypatch.setattr(package_locks, "PACKAGE_LOCKS", (str(lock),))
    hold = f"import fcntl; fcntl.lockf(f := open('{lock}', 'w'), fcntl.LOCK_EX); print(); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-uc", hold], **pipes) as holder:
        holder.stdout.readline()
        assert package_locks.is_upgrading()
        holder.communicate(b"\n")
    assert not package_locks.is_upgrading()
