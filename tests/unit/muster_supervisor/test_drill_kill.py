"""The supervisor kills a service for a drill: once, only that service, and only when asked now."""

from xml.etree import ElementTree

import pytest

from muster_agent.postgresql.processes import systemd_command
from muster_common.host.runner import RunResult
from muster_common.pacemaker import kill_request
from muster_supervisor import liveness
from muster_supervisor.duties.drill import DrillKill
from muster_supervisor.loop import Worker
from muster_supervisor.observation import Observation, Ring
from played_drill import DB, WEB, Played
from supervisor_host import ScriptedHost

NOW = 1000.0
KILL = ("systemctl", "kill", "--signal=SIGKILL", "--", "site.service")


def status(resource="site", at=NOW, asked="a", runs="a", flags="", quorum="true"):
    value = kill_request.format_request(resource, at)
    return ElementTree.XML(f"""<r><summary><current_dc name="a" with_quorum="{quorum}"/></summary>
    <nodes/><resources>
    <resource id="{resource}" role="Started" {flags}><node name="{runs}"/></resource>
    </resources><node_attributes><node name="{asked}">
    <attribute name="muster-drill-kill" value="{value}"/></node></node_attributes></r>""")


def turns(*statuses, code=0):
    """Return the commands that node a runs, without its reads."""
    ran, cib = [], ElementTree.tostring(Played(WEB + DB).cib, encoding="unicode")

    def run(words, **_):
        ran.append(words[-1] if words[0] == "attrd_updater" else words)
        return RunResult(code, cib, "")

    killer = Worker(DrillKill(ScriptedHost(run, lambda: NOW)))
    for each in statuses:
        killer.offer(
            Observation(0, 0, ring=Ring(1, {1: 1}, 1, 1, True), names={1: "a"}, status=each)
        )
    return [words for words in ran if words[0] != "cibadmin"]


def test_request_is_taken_first_and_performed_once():
    assert turns(status(), status()) == ["--delete", KILL, "--update=killed"]


def test_request_that_cannot_be_taken_is_not_performed():
    assert turns(status(), code=1) == ["--delete"]


@pytest.mark.parametrize(
    "other", [{"at": NOW - 41}, {"at": NOW + 3600}, {"asked": "b"}, {"quorum": "false"}]
)
def test_request_of_another_time_or_node_is_ignored(other):
    assert turns(status(**other)) == []


@pytest.mark.parametrize(
    "other",
    [{"runs": "b"}, {"flags": 'managed="false"'}, {"flags": 'failed="true"'}, {"resource": "vip"}],
)
def test_nothing_but_a_working_known_service_is_killed(other):
    assert turns(status(**other)) == ["--delete", "--update=no-process"]


[SCOPE] = [word.partition("=")[2] for word in systemd_command("db") if word.startswith("--unit=")]


@pytest.mark.parametrize(
    ("unit", "reply"),
    [
        pytest.param(f"{SCOPE}.scope", "killed", id="the agent's scope"),
        ("pacemaker.service", "killed"),
        ("muster-postgresql-db-beside.service", "no-process"),
        ("postgresql@15-main.service", "no-process"),
    ],
)
def test_only_the_server_that_the_agent_has_started_is_killed(monkeypatch, tmp_path, unit, reply):
    (tmp_path / "7").mkdir()
    (tmp_path / "7/stat").write_text("7 (postgres) S" + " 1" * 20)
    (tmp_path / "7/cgroup").write_text(f"0::/system.slice/{unit}\n")
    sent = []

    def find(_, unit, programs):
        return list(liveness.processes(unit, programs, tmp_path))

    def send(host, unit, programs, signal):
        sent.extend((each.pid, signal) for each in find(host, unit, programs))

    monkeypatch.setattr(ScriptedHost, "processes", find)
    monkeypatch.setattr(ScriptedHost, "signal", send)
    assert turns(status("db"))[-1] == f"--update={reply}"
    assert sent == ([(7, 9)] if reply == "killed" else [])
