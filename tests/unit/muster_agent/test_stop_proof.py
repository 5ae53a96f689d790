"""Each way in which a unit's work can outlast its stop, and what a stop must not cut short."""

import re
import signal
from subprocess import CompletedProcess

import pytest
from tests.unit.muster_agent.test_service_stop import TIMED_OUT, start_client

from muster_agent.ocf import ERR_GENERIC, NOT_RUNNING, SUCCESS
from muster_agent.service import systemd
from muster_common.health import probes as health_probes
from muster_common.host import launchers, unit_state
from played_unit import HANGS, Node, command

NEVER_ACTIVE = {"ActiveEnterTimestampMonotonic": "0"}


class NodeWithOthers(Node):
    """`others` are further units with their states, and `stops` the order of all requests."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.others, self.stops, self.others_end_as = {}, [], "inactive"
        self.drop_ins_at_start, self.partial = None, None

    def systemctl(self, words, timeout, **_):
        verb, name = words[1], words[-1]
        self.stops += [name] * (verb == "stop")
        if name in self.others:
            self.others[name] = self.others_end_as if verb == "stop" else self.others[name]
            return CompletedProcess(words, 0, f"Id={name}\nActiveState={self.others[name]}\n", "")
        if verb == "show" and self.partial:
            return CompletedProcess(words, *self.partial, "")
        loaded, done = self.loaded_drop_ins, super().systemctl(words, timeout)
        if verb == "start":  # systemd reads no files for a unit that it has loaded
            self.drop_ins_at_start = self.loaded_drop_ins = loaded
        return done


@pytest.fixture
def node(monkeypatch, tmp_path):
    return NodeWithOthers(monkeypatch, tmp_path)


def make_resource(unit):
    (unit_state.RUNTIME / f"{unit}.d").mkdir(parents=True)
    (unit_state.RUNTIME / f"{unit}.d/50-muster.conf").touch()


# --- systemd must not start it again ---


@pytest.mark.parametrize("relation", ["TriggeredBy", "Triggers", "ConsistsOf"])
@pytest.mark.parametrize(("state", "status"), [("inactive", SUCCESS), ("active", ERR_GENERIC)])
def test_related_units_must_stop_too(node, relation, state, status):
    node.run("start")
    node.set(CRM_meta_timeout="5000")
    make_resource("db.service")
    node.others, node.others_end_as = {"other.socket": "active", "db.service": "active"}, state
    node.shown[relation] = " ".join(node.others)
    assert node.run("stop") == status
    assert node.others == {"other.socket": state, "db.service": "active"}
    assert (node.stops[0] == "other.socket") == (relation == "TriggeredBy")


@pytest.mark.parametrize("restart", ["always", "no"])
def test_restarts_by_systemd_are_off_from_the_start(node, restart):
    node.shown["Restart"] = restart
    node.run("start")
    [_, last] = sorted(
        (node.loaded_drop_ins if restart == "no" else node.drop_ins_at_start).split()
    )
    with open(last) as drop_in:
        assert "Restart=no" in drop_in.read()


def test_unit_that_was_found_running_is_taken_under_control(node):
    node.activate()
    escaped = node.spawn("run-1.scope", parent=node.main.pid)
    node.monitors(1)
    assert "muster.conf" in node.loaded_drop_ins
    escaped.parent = 1
    node.crash()
    assert (node.run("stop"), signal.SIGKILL in escaped.signals) == (SUCCESS, True)


@pytest.mark.parametrize("cut", [{"ends_as": TIMED_OUT}, {"failure": HANGS, "stop_takes": 20}])
def test_repeated_stop_command_never_starts_the_service(node, monkeypatch, cut):
    def fail(*_):
        raise OSError(28, "No space left on device")

    start_client(node, "exportfs -a", "exportfs -au")
    monkeypatch.setattr(systemd.Unit, "_write_drop_in", fail)
    vars(node).update(cut, calls=[])
    node.monitors(3)
    assert node.run("stop") == ERR_GENERIC
    assert not [call for call in node.calls if call.startswith("start")]


@pytest.mark.parametrize("answer", [(1, "ActiveState=inactive\n"), (0, "")])
def test_incomplete_answer_of_systemd_is_no_proof(node, answer):
    node.run("start")
    node.set(CRM_meta_timeout="5000")
    node.partial = answer
    assert (node.run("stop"), node.stops) == (ERR_GENERIC, [])


# --- work that may remain ---

DOUBTS = {
    "crash": Node.crash,
    "detached": lambda x: (x.shown.update(MainPID="0"), x.ends_as.update(Result="exit-code")),
    "aborted-start": lambda x: (x.shown.update(NEVER_ACTIVE), setattr(x, "state", "activating")),
    "start-timeout": lambda x: x.end("timeout", **NEVER_ACTIVE),
    "killed-command": lambda x: x.end("exit-code", ExecStopPost=command("halt", "killed")),
}


@pytest.mark.parametrize("doubt", DOUBTS)
@pytest.mark.parametrize("listens", [False, True])
def test_stop_fails_while_a_container_may_remain(node, doubt, listens):
    node.listens, node.shown["ExecStart"] = listens, command("docker run db")
    node.run("start")
    node.spawn("docker-1.scope")
    DOUBTS[doubt](node)
    assert node.run("stop") == ERR_GENERIC


@pytest.mark.parametrize(
    ("start", "group"),
    [
        ("su - oracle -c dbstart", "session-c1.scope"),
        ("systemd-run db", "run-1.service"),
        ("lxc-start db", "lxc.payload.db"),
        ("supervisorctl start db", "supervisor.service"),
    ],
)
def test_work_of_each_launcher_is_suspected_after_a_crash(node, start, group):
    (unit_state.RUNTIME.parent / "transient/run-1.service").mkdir(parents=True)
    start_client(node, start)
    node.spawn(group)
    node.crash()
    assert [node.run("probe"), node.run("stop")] == [ERR_GENERIC] * 2


@pytest.mark.parametrize(("name", "head"), [("start", "#!/bin/sh"), ("start.sh", "set -e")])
def test_launcher_in_the_units_script_counts(node, tmp_path, monkeypatch, name, head):
    (script := tmp_path / name).write_text(f"{head}\ndocker run db\n")
    monkeypatch.setattr(launchers, "_SCRIPT", re.compile(re.escape(str(script))))
    test_work_of_each_launcher_is_suspected_after_a_crash(node, str(script), "docker-1.scope")


def test_stop_command_whose_failure_is_ignored_confirms_nothing(node):
    start_client(node, "docker run db", "/usr/bin/docker stop db")
    node.shown["ExecStop"] = node.shown["ExecStop"].replace("errors=no", "errors=yes")
    node.spawn("docker-1.scope")
    node.crash()
    assert node.run("stop") == ERR_GENERIC


def test_late_container_below_a_users_manager_is_suspected(node, monkeypatch):
    start_client(node, "podman run db")
    node.now += 60
    monkeypatch.setattr(type(node.spawn("user@7.service")), "cgroup", "user@7.service/pod-1.scope")
    node.crash()
    assert node.run("stop") == ERR_GENERIC


def test_server_that_an_unknown_launcher_has_started_is_suspected(node):
    node.spawn("vendor.service", listens=True).started += 3
    start_client(node, "vendorctl up")
    node.crash()
    assert [node.run("probe"), node.run("stop")] == [ERR_GENERIC] * 2


@pytest.mark.parametrize("result", ["success", "exit-code"])
def test_skipped_stop_command_of_an_unknown_client_runs_without_a_check(node, result):
    node.set(health="")
    start_client(node, "vendorctl up", "vendorctl down")
    node.crash()
    repeated = []
    node.repeated_stop = lambda: repeated.append(result) or result
    assert (node.run("stop"), len(repeated)) == (SUCCESS, 1)


def count_repeated_stops(node):
    repeated = []
    node.repeated_stop = lambda: repeated.append(1) or "success"
    assert node.run("stop") == SUCCESS
    return len(repeated)


@pytest.mark.parametrize(("result", "status"), [("exit-code", "1"), ("success", "0")])
def test_unknown_client_that_exits_with_an_error_gets_its_stop_command(node, result, status):
    """Only after a clean exit does systemd run ExecStop itself."""
    node.set(health="")
    start_client(node, "vendorctl up", "vendorctl down")
    node.end(result, ExecMainCode="1", ExecMainStatus=status)
    expected = (NOT_RUNNING, 0) if result == "success" else (ERR_GENERIC, 1)
    assert (node.run("probe"), count_repeated_stops(node)) == expected


def test_start_that_reports_its_failure_gets_no_stop_command(node):
    """It may have failed on a lock of another owner, which ExecStop would remove."""
    node.set(health="")
    start_client(node, "vendorctl up", "vendorctl down")
    node.end("exit-code", ExecMainCode="1", ExecMainStatus="1", **NEVER_ACTIVE)
    assert count_repeated_stops(node) == 0


def test_skipped_stop_command_runs_if_systemd_is_still_cleaning_up(node):
    node.set(health="")
    start_client(node, "vendorctl up", "vendorctl down")
    node.crash()
    node.state, node.ends_as = "deactivating", {"Result": "signal"}
    assert count_repeated_stops(node) == 1


@pytest.mark.parametrize(
    ("listens", "stop", "status"),
    [(False, "halt", ERR_GENERIC), (False, "", NOT_RUNNING), (True, "halt", NOT_RUNNING)],
)
def test_probe_asks_for_the_skipped_stop_command_of_an_unknown_client(node, listens, stop, status):
    node.set(health="")
    node.listens, node.shown["ExecStop"] = listens, stop and command(stop)
    node.run("start")
    node.crash()
    assert [node.run(x) for x in ("probe", "stop", "probe")] == [status, SUCCESS, NOT_RUNNING]


@pytest.mark.parametrize("starter", ["nobody", "administrator", "pacemaker"])
def test_stop_command_does_not_run_on_a_standby(node, starter):
    """It may reach the service on another node, or remove the files of that."""
    node.shown["ExecStop"] = command("dbctl --host db.example shutdown")
    if starter == "administrator":
        node.activate()
        node.crash()
    elif starter == "pacemaker":
        node.run("start")
        node.crash()
        assert count_repeated_stops(node) == 0
    assert (node.run("probe"), count_repeated_stops(node)) == (NOT_RUNNING, 0)


def test_skipped_stop_command_that_hangs_gets_no_node_fenced(node):
    node.set(health="")
    start_client(node, "worker", "tail --pid=$MAINPID -f /dev/null")
    node.crash()
    node.repeated_stop = lambda: node.sleep(90) or "timeout"
    assert node.run("stop") == SUCCESS


def test_container_is_suspected_although_its_engine_is_another_resource(node):
    engine = node.spawn("engine.service")
    node.shown["Requires"] = engine.unit
    make_resource(engine.unit)
    start_client(node, "docker run db")
    (unit_state.RUNTIME.parent / "state/muster-engine.work").write_text(f"1 1 1 1\n{engine.key}\n")
    node.spawn("docker-1.scope", parent=engine.pid)
    node.crash()
    assert node.run("stop") == ERR_GENERIC


def test_server_that_two_resources_have_recorded_stays_suspected(node):
    parent = node.spawn("vendor.service")
    node.spawn("vendor.service", listens=True, parent=parent.pid).started += 3
    start_client(node, "vendorctl up")
    (unit_state.RUNTIME.parent / "state/muster-other.work").write_text(f"1 1 1 1\n{parent.key}\n")
    node.crash()
    assert node.run("stop") == ERR_GENERIC


def test_container_from_before_a_restart_is_suspected(node):
    start_client(node, "docker run db")
    node.spawn("docker-1.scope")
    node.now += 60
    node.activate()
    node.crash()
    assert node.run("stop") == ERR_GENERIC


def test_container_that_is_older_than_its_client_is_suspected(node):
    node.spawn("docker-1.scope")
    start_client(node, "docker attach db")
    node.ends_as = TIMED_OUT
    assert node.run("stop") == ERR_GENERIC


def test_session_from_the_start_of_a_server_is_suspected_if_its_stop_is_cut_short(node):
    node.shown["ExecStop"], node.ends_as = command("halt"), TIMED_OUT
    node.run("start")
    node.spawn("session-c1.scope").started = node.main.started
    assert node.run("stop") == ERR_GENERIC


def test_service_that_still_answers_has_not_stopped(node, monkeypatch):
    start_client(node, "worker")
    monkeypatch.setattr(health_probes, "run", lambda *_: None)
    node.end(**TIMED_OUT)
    assert [node.run("probe"), node.run("stop")] == [ERR_GENERIC] * 2


@pytest.mark.parametrize(
    "ending", [DOUBTS["aborted-start"], lambda x: x.end("exit-code")], ids=["aborted", "exited"]
)
@pytest.mark.parametrize("variable", ["", "INVOCATION_ID=abc"], ids=["suspect", "own"])
def test_skipped_stop_command_ends_the_container_cleanly(node, ending, variable):
    start_client(node, "docker run db", "halt")
    work = node.spawn("docker-1.scope", variable=variable)
    node.repeated_stop = lambda: setattr(work, "ends_at", 0) or "success"
    ending(node)
    assert (node.run("stop"), work.ends_at, work.signals) == (SUCCESS, 0, [])


@pytest.mark.parametrize(
    ("main", "result", "seconds", "status"),
    [
        ("0", "exit-code", 0, ERR_GENERIC),
        ("100", "exit-code", 0, SUCCESS),
        ("100", "timeout", 0, ERR_GENERIC),
        ("0", "success", 96, ERR_GENERIC),
    ],
)
def test_repeated_stop_command_must_finish_by_itself(node, main, result, seconds, status):
    start_client(node, "exportfs -a", "exportfs -au")
    node.shown["MainPID"], node.ends_as = main, TIMED_OUT
    node.repeated_stop = lambda: node.sleep(seconds) or result
    assert node.run("stop") == status


@pytest.mark.parametrize(("start", "result"), [("web", "timeout"), ("su -c web", "exit-code")])
def test_children_that_systemd_leaves_are_ended_after_a_bad_stop(node, start, result):
    node.shown["KillMode"] = "process"
    start_client(node, start)
    child = node.spawn("web.service")
    node.end(result)
    assert (node.run("stop"), child.signals) == (SUCCESS, [signal.SIGKILL])


def test_main_process_outside_the_control_group_is_ended(node):
    node.run("start")
    main = node.spawn("session-c1.scope")
    node.shown["MainPID"] = main.pid
    assert (node.run("stop"), signal.SIGKILL in main.signals) == (SUCCESS, True)


# --- what gets its time to flush ---


@pytest.mark.parametrize("unit", [{}, {"SendSIGKILL": "no", "TimeoutStopUSec": "5s"}])
def test_leftover_process_gets_its_time_after_sigterm(node, unit):
    node.shown |= unit
    node.run("start")
    work = node.spawn("run-1.scope", parent=node.main.pid, ends_at=node.now + 20)
    assert (node.run("stop"), work.signals) == (SUCCESS, [signal.SIGTERM])
    assert node.now >= work.ends_at


def stop_unresponsive(node):
    node.failure, node.stop_takes = HANGS, 20
    node.monitors(3)
    node.run("stop")


def test_frozen_unit_is_thawed_and_not_killed(node):
    node.run("start")
    node.shown["FreezerState"] = "frozen"
    stop_unresponsive(node)
    assert ("thaw" in node.calls, node.killed_at) == (True, None)


def test_client_that_ends_work_elsewhere_is_not_killed_early(node):
    start_client(node, "su - oracle -c dbstart")
    stop_unresponsive(node)
    assert node.killed_at is None


@pytest.mark.parametrize(("listens", "state"), [(False, "stop"), (True, "stop-post")])
def test_early_kill_spares_the_command_that_cleans_up(node, listens, state):
    node.listens = listens
    node.run("start")
    control = node.spawn("web.service")
    node.shown |= {"ControlPID": control.pid, "SubState": state}
    node.main.is_killable = False
    node.failure = HANGS
    node.monitors(3)
    node.stop_takes, control.ends_at = 20, node.now + 15
    node.run("stop")
    assert (signal.SIGKILL in node.main.signals, control.signals) == (True, [])


@pytest.mark.parametrize("group", ["other.service", "podman-pause-1.scope"])
def test_process_that_works_for_others_gets_no_signal(node, group):
    node.run("start")
    other = node.spawn(group, variable="INVOCATION_ID=abc")
    assert (node.run("stop"), other.signals) == (SUCCESS, [])


def test_stop_command_is_not_repeated_when_it_would_be_killed_at_once(node):
    start_client(node, "exportfs -a", "exportfs -au")
    node.stop_takes, node.calls = 1000, []
    assert node.run("stop") == ERR_GENERIC
    assert not [call for call in node.calls if call.startswith("start")]
