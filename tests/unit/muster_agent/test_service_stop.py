"""A stop succeeds only if the work has ended, and kills or fails only where it must."""

import os
import signal
import socket
import subprocess
import time

import pytest

from muster_agent.ocf import ERR_GENERIC, NOT_RUNNING, SUCCESS
from muster_common.host import launchers, processes, unit_state
from muster_common.host.unit_state import State
from muster_common.messages.units import STOP_UNPROVEN
from muster_common.model.reports.kill_causes import Kill
from played_unit import HANGS, REFUSES, Node, command

TIMED_OUT = {"Result": "timeout"}


@pytest.fixture
def node(monkeypatch, tmp_path):
    return Node(monkeypatch, tmp_path)


@pytest.fixture
def started(node):
    assert node.run("start") == SUCCESS
    return node


def start_client(node, start, stop=""):
    """Start a unit whose own process listens on nothing."""
    node.listens = False
    node.shown |= {"ExecStart": command(start), "ExecStop": stop and command(stop)}
    assert node.run("start") == SUCCESS


# --- ordinary services ---


def test_unit_that_did_not_answer_is_killed_early(started):
    started.failure, started.stop_takes = HANGS, 90
    started.monitors(3)
    assert (started.run("stop"), started.kills) == (SUCCESS, [Kill.UNRESPONSIVE])
    assert started.killed_at - started.stopped_at == pytest.approx(3, abs=0.5)


@pytest.mark.parametrize("trait", [{"is_suspended": True}, {"write_rate": 1 << 20}])
@pytest.mark.parametrize(("kill_after", "kills"), [("", []), ("3", [Kill.UNRESPONSIVE])])
def test_resumed_or_flushing_unit_is_killed_only_on_request(started, trait, kill_after, kills):
    started.set(kill_after=kill_after)
    started.failure, started.stop_takes = HANGS, 20
    vars(started.main).update(trait)
    started.monitors(3)
    assert (started.run("stop"), started.kills) == (SUCCESS, kills)
    assert (signal.SIGCONT in started.main.signals) == started.main.is_suspended


@pytest.mark.parametrize(("failure", "count"), [(None, 3), (REFUSES, 3), (HANGS, 2)])
def test_unit_that_may_be_alive_gets_its_time_to_stop(started, failure, count):
    started.failure, started.stop_takes = failure, 80
    started.monitors(count)
    assert (started.run("stop"), started.killed_at) == (SUCCESS, None)


@pytest.mark.parametrize(("is_killable", "status"), [(True, SUCCESS), (False, ERR_GENERIC)])
def test_stop_of_an_ordinary_unit_fails_only_if_sigkill_does(started, is_killable, status):
    began, started.stop_takes, started.main.is_killable = started.now, 1000, is_killable
    assert (started.run("stop"), started.kills) == (status, [Kill.OPERATION_TIMEOUT])
    assert 90 < started.now - began < 102


def test_unkillable_process_does_not_use_up_a_long_timeout(started):
    started.failure, started.stop_takes, started.main.is_killable = HANGS, 900, False
    started.monitors(3)
    started.set(CRM_meta_timeout="990000")
    assert started.run("stop") == ERR_GENERIC
    assert started.now - started.stopped_at < 100


@pytest.mark.parametrize("begins_in", [0, 2.005], ids=["before the stop", "with the stop"])
def test_stop_during_a_system_shutdown_does_not_wait_for_pacemaker(started, begins_in):
    started.shutdown_at = started.now + begins_in
    assert (started.run("stop"), started.killed_at) == (SUCCESS, None)


def test_stop_fails_while_a_process_that_systemd_gave_up_hangs_in_the_kernel(started):
    started.main.is_killable = False
    started.end(**TIMED_OUT)
    assert started.run("stop") == ERR_GENERIC


def test_server_that_systemd_kills_beside_a_container_is_not_fenced(started):
    started.shown["ExecStop"], started.ends_as = command("quit", "killed"), TIMED_OUT
    started.now += 1
    container = started.spawn("docker-1.scope")
    assert (started.run("stop"), started.kills) == (SUCCESS, [Kill.UNIT_TIMEOUT])
    assert container.signals == []


def test_children_that_a_daemon_leaves_on_purpose_survive_its_crash(started):
    started.shown["KillMode"] = "process"
    child = started.spawn("web.service")
    started.crash()
    assert (started.run("stop"), child.signals) == (SUCCESS, [])


# --- work outside the control group ---


@pytest.mark.parametrize("cut_by", ["agent", "systemd"])
@pytest.mark.parametrize("stop", ["", "halt"])
@pytest.mark.parametrize(
    ("start", "group"),
    [
        ("/usr/bin/docker run db", "docker-1.scope"),
        ("/bin/su - oracle -c dbstart", "session-c1.scope"),
        ("vendorctl up", "vendor.service"),
    ],
)
def test_stop_that_was_cut_short_fails_while_work_may_remain(
    node, capsys, start, group, stop, cut_by
):
    start_client(node, start, stop)
    work = node.spawn(group)
    node.stop_takes, node.ends_as = (1000, {}) if cut_by == "agent" else (10, TIMED_OUT)
    assert (node.run("stop"), work.signals) == (ERR_GENERIC, [])
    assert STOP_UNPROVEN.code in capsys.readouterr().err


def test_cleanup_clears_a_stop_that_failed_for_another_units_container(node):
    start_client(node, "docker run db")
    node.spawn("docker-2.scope")
    node.ends_as = TIMED_OUT
    assert [node.run(each) for each in ("stop", "probe")] == [ERR_GENERIC, NOT_RUNNING]


@pytest.mark.parametrize("group", ["muster-postgresql-db-1.scope", "muster-grow.service"])
def test_musters_own_work_is_no_suspect(node, group):
    start_client(node, "docker run db")
    own, node.ends_as = node.spawn(group), TIMED_OUT
    assert (node.run("stop"), own.signals) == (SUCCESS, [])


def test_container_that_serves_another_resource_is_no_suspect(node):
    node.spawn("docker-2.scope", listens=True).started += 3
    node.patch.setenv("OCF_RESOURCE_INSTANCE", "other")
    start_client(node, "docker run other")
    node.patch.setenv("OCF_RESOURCE_INSTANCE", "web")
    start_client(node, "docker run db")
    node.ends_as = TIMED_OUT
    assert node.run("stop") == SUCCESS


def test_container_is_a_suspect_even_if_its_engine_is_a_resource(node):
    engine = node.spawn("containerd.service")
    start_client(node, "docker run db")
    (unit_state.RUNTIME / "containerd.service.d").mkdir()
    (unit_state.RUNTIME / "containerd.service.d" / "50-muster.conf").touch()
    node.spawn("docker-1.scope", parent=engine.pid)
    node.ends_as = TIMED_OUT
    assert node.run("stop") == ERR_GENERIC


def test_stop_waits_for_work_that_outlasts_systemds_timeout(node):
    start_client(node, "docker run db")
    work, node.ends_as = node.spawn("docker-1.scope", ends_at=node.now + 50), TIMED_OUT
    assert node.run("stop") == SUCCESS
    assert node.now >= work.ends_at


@pytest.mark.parametrize("link", [{"parent": 100}, {"variable": "INVOCATION_ID=abc"}])
def test_own_process_in_another_scope_is_ended(started, link):
    work = started.spawn("run-1.scope", **link)
    shared = started.spawn("run-2.scope", name="aardvark-dns", **link)
    assert (started.run("stop"), started.kills) == (SUCCESS, [Kill.OWN_STOP])
    assert (work.signals, shared.signals) == ([signal.SIGTERM, signal.SIGKILL], [])


def test_deadlocked_container_is_killed_without_its_monitor(node):
    node.shown["ExecStart"] = command("/usr/bin/podman start db")
    node.run("start")
    work = node.spawn("libpod-1.scope", parent=node.main.pid)
    node.failure, node.stop_takes = HANGS, 8
    node.monitors(3)
    assert (node.run("stop"), work.signals, node.main.signals) == (SUCCESS, [signal.SIGKILL], [])


def test_logins_other_resources_and_later_forks_are_not_the_units_work(node):
    start_client(node, "worker")
    (unit_state.RUNTIME / "other.service.d").mkdir()
    (unit_state.RUNTIME / "other.service.d" / "50-pacemaker.conf").touch()
    node.spawn("session-4.scope", is_login=True)
    node.spawn("libpod-2.scope", parent=node.spawn("other.service").pid)
    node.spawn("pacemaker.service")
    node.now += 60
    node.spawn("php-fpm.service")
    node.stop_takes = 1000
    assert node.run("stop") == SUCCESS


@pytest.mark.parametrize(("result", "status"), [("success", SUCCESS), ("exit-code", ERR_GENERIC)])
def test_stop_command_that_systemd_skipped_after_a_crash_is_run(node, result, status):
    start_client(node, "docker run db", "/usr/bin/docker stop db")
    node.spawn("docker-1.scope")
    node.crash()
    node.repeated_stop = lambda: result
    assert [node.run(each) for each in ("probe", "stop")] == [ERR_GENERIC, status]
    assert not list(unit_state.RUNTIME.glob("*/*"))


@pytest.mark.parametrize("start", ["docker run db", "worker"])
def test_exit_beside_another_container_is_not_fenced(node, start):
    start_client(node, start, "halt")
    node.spawn("docker-2.scope")
    node.end("exit-code", ExecMainCode="1")
    node.repeated_stop = lambda: "exit-code"
    assert [node.run(each) for each in ("stop", "probe")] == [SUCCESS, NOT_RUNNING]


@pytest.mark.parametrize(("result", "status"), [("success", SUCCESS), ("timeout", ERR_GENERIC)])
def test_work_that_is_no_process_needs_a_finished_stop_command(node, result, status):
    start_client(node, "exportfs -a", "exportfs -au")
    node.shown["MainPID"], node.ends_as, node.repeated_stop = "0", TIMED_OUT, lambda: result
    assert node.run("stop") == status


@pytest.mark.parametrize(
    ("line", "kinds"),
    [
        ("/bin/sh -c exec su - oracle -c dbstart", {launchers.SESSION}),
        ("/usr/local/bin/docker-compose up", {launchers.ENGINE}),
        ("systemctl --no-block start other", {launchers.MANAGER}),
        ("/bin/sh -c systemctl unset-environment X", set()),
        ("/usr/sbin/exporter --dir /var/lib/docker --issue", set()),
    ],
)
def test_launchers_are_recognized(line, kinds):
    assert launchers.used_by(State(f"ExecStart={command(line)}")) == kinds


def test_real_process_is_found_until_it_is_a_zombie():
    before = time.monotonic()
    with socket.create_server(("127.0.0.1", 0)) as server:
        port, files = server.getsockname()[1], [server.fileno()]
        child = subprocess.Popen(["/bin/sleep", "600"], pass_fds=files)
    with child:
        try:
            live = processes.table()
            found = live[child.pid]
            assert found.started >= before - 1
            assert processes.lineage(found, live)[1].pid == os.getpid()
            assert list(processes.listeners([found, live[os.getpid()]], port)) == [found]
            processes.send([found], signal.SIGKILL)
            os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
            assert child.pid not in processes.table()
        finally:
            child.kill()
