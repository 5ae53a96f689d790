"""The supervisor's interpretation of sockets, processes and tool output."""

import socket
import threading
import uuid

import pytest

from muster_common.model.reports.supervision import Fault
from muster_supervisor import liveness, own_fence, readers
from muster_supervisor.observation import Options, Placement, Ring, Signal

QUORUM = """Quorum information
------------------
Date:             Fri Dec 25 20:33:28 2026
Quorum provider:  corosync_votequorum
Nodes:            2
Node ID:          3
Ring ID:          1.16
Quorate:          Yes

Votequorum information
----------------------
Expected votes:   3
Highest expected: 3
Total votes:      3
Quorum:           2
Flags:            Quorate Qdevice

Membership information
----------------------
    Nodeid      Votes    Qdevice Name
         1          1    A,V,NMW a
         3          1    A,V,NMW b (local)
         0          1            Qdevice
"""
GROUPS = """Group Name\t       PID\t   Node ID
crmd
\t\t       215\t         1 (10.0.0.13)
muster-hung
\t\t       300\t         1 (10.0.0.13)
muster-ok
\t\t       301\t         3 (10.0.0.11)
attrd
\t\t       213\t         2 (10.0.0.12)
"""
STATUS = """<pacemaker-result><summary><current_dc name="a" with_quorum="true"/></summary>
<nodes><node name="a" online="true"/></nodes><resources>
<resource id="f" resource_agent="stonith:fence_muster"><node name="a"/></resource>
<clone id="db-clone"><resource id="db" role="Unpromoted"><node name="a"/></resource>
<resource id="db" role="Promoted"><node name="b"/></resource></clone>
<group><resource id="web" role="Started"><node name="c"/></resource></group></resources>
<fence_history><fence_event status="pending" target="a"/></fence_history></pacemaker-result>"""


def test_a_server_that_listens_and_does_not_serve_is_unresponsive():
    names = {kind: f"muster-test-{uuid.uuid4()}" for kind in ("serving", "hung", "absent")}
    with socket.socket(socket.AF_UNIX) as serving, socket.socket(socket.AF_UNIX) as hung:
        for server, kind in ((serving, "serving"), (hung, "hung")):
            server.bind(f"\0{names[kind]}".ljust(108, "\0"))
            server.listen()
        thread = threading.Thread(target=lambda: serving.accept()[0].close())
        thread.start()
        assert liveness.unresponsive(names, 1.0) == ("hung", "absent")
        thread.join()


def test_only_the_daemons_of_the_unit_are_found(tmp_path):
    for pid, name, state, unit in (
        (1, "pacemakerd", "T", "pacemaker.service"),
        (2, "pacemaker-contr", "S", "pacemaker.service"),
        (3, "postgres", "T", "pacemaker.service"),
        (4, "pacemakerd", "S", "docker-1.scope"),
    ):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / str(pid) / "stat").write_text(f"{pid} ({name}) {state}{' 0' * 18} 7")
        (tmp_path / str(pid) / "cgroup").write_text(f"0::/system.slice/{unit}\n")
    found = liveness.processes("pacemaker.service", tuple(liveness.PACEMAKER), tmp_path)
    assert sorted((each.pid, each.suspended) for each in found) == [(1, True), (2, False)]


def test_parent_is_signalled_first_after_the_pids_have_wrapped(tmp_path, monkeypatch):
    for pid, name, started in ((300, "pacemaker-contr", 9000), (32000, "pacemakerd", 800)):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / str(pid) / "stat").write_text(f"{pid} ({name}) S{' 0' * 18} {started} 0")
        (tmp_path / str(pid) / "cgroup").write_text("0::/system.slice/pacemaker.service\n")
    found = list(liveness.processes("pacemaker.service", tuple(liveness.PACEMAKER), tmp_path))
    signalled = []
    monkeypatch.setattr(liveness, "processes", lambda *_: found)
    monkeypatch.setattr(liveness.os, "kill", lambda pid, _: signalled.append(pid))
    liveness.send("pacemaker.service", tuple(liveness.PACEMAKER), 0)
    assert signalled == [32000, 300]


@pytest.mark.parametrize(
    ("corosync", "pacemaker", "status", "silent", "expected"),
    [
        ("active", "active", 0, "pacemakerd", Fault.PACEMAKER_HUNG),
        ("active", "active", 0, "corosync", Fault.COROSYNC_HUNG),
        ("failed", "inactive", 0, "corosync", Fault.UNIT_FAILED),
        ("failed", "active", 0, "corosync", Fault.UNIT_FAILED),
        ("active", "failed", 1, "pacemakerd", Fault.UNIT_FAILED),
        ("active", "inactive", 100, "pacemakerd", Fault.UNIT_FAILED),
        ("active", "inactive", 0, "pacemakerd", None),
        ("active", "activating", 0, "pacemakerd", None),
        ("active", "deactivating", 0, "pacemakerd", None),
        ("inactive", "inactive", 100, "corosync", Fault.UNIT_FAILED),
        ("inactive", "inactive", 0, "corosync", None),
        ("activating", "inactive", 0, "corosync", None),
    ],
)
def test_a_clean_stop_or_a_start_is_no_fault(corosync, pacemaker, status, silent, expected):
    shown = (
        f"ExecMainStatus=0\nId=corosync.service\nActiveState={corosync}\n\n"
        f"ExecMainStatus={status}\nId=pacemaker.service\nActiveState={pacemaker}\n"
    )
    assert readers.fault((silent,), shown)[0] is expected


def test_empty_tool_output_triggers_no_action():
    assert readers.fault(("pacemakerd",), "") == (None, ())
    assert readers.ring("") is None
    assert readers.signals("") == {}


def test_membership_and_announcements_are_read():
    assert readers.ring(QUORUM) == Ring(3, {1: 1, 3: 1}, total=3, quorum=2, quorate=True)
    assert readers.signals(GROUPS) == {1: Signal.HUNG, 3: Signal.OK}


@pytest.mark.parametrize(
    ("section", "name", "value", "expected"),
    [
        ("crm_config", "maintenance-mode", "On", Options(maintenance=True)),
        ("crm_config", "maintenance-mode", "false", Options()),
        ("nodes", "maintenance", "true", Options(maintenance=True)),
        ("crm_config", "stonith-enabled", "false", Options(fencing=False)),
    ],
)
def test_options_are_read_from_the_cib(section, name, value, expected):
    pair = f'<nvpair name="{name}" value="{value}"/>'
    if section == "nodes":
        pair = f"<node><instance_attributes>{pair}</instance_attributes></node>"
    else:
        pair = f"<cluster_property_set>{pair}</cluster_property_set>"
    cib = readers.xml(f"<cib><configuration><{section}>{pair}</{section}></configuration></cib>")
    assert readers.options(cib, recent=False) == expected


@pytest.mark.parametrize(
    ("name", "first", "later", "rule", "expected"),
    [
        ("maintenance-mode", "true", "false", "", Options(maintenance=True)),
        ("maintenance-mode", "false", "true", "", Options()),
        ("maintenance-mode", "false", "true", "<rule/>", Options(maintenance=True)),
        ("stonith-enabled", "true", "false", "", Options()),
        ("stonith-enabled", "true", "false", "<rule/>", Options(fencing=False)),
    ],
)
def test_a_set_without_a_rule_hides_later_ones(name, first, later, rule, expected):
    sets = (
        f'<cluster_property_set id="later"><nvpair name="{name}" value="{later}"/>'
        f'</cluster_property_set><cluster_property_set id="cib-bootstrap-options">{rule}'
        f'<nvpair name="{name}" value="{first}"/></cluster_property_set>'
    )
    cib = readers.xml(f"<cib><configuration><crm_config>{sets}</crm_config></configuration></cib>")
    assert readers.options(cib, recent=False) == expected


def test_a_broken_cib_allows_nothing():
    assert readers.options(readers.xml("<cib"), recent=False).maintenance


def test_fence_devices_and_replicas_are_no_service():
    found = readers.placement(readers.xml(STATUS), {"a": 1, "b": 2, "c": 3}, "a")
    assert found == Placement(1, frozenset({2, 3}), being_fenced=True)


def test_verdicts_travel_in_a_group_name():
    group = readers.verdicts_group({1: True, 12: False})
    shown = f"{GROUPS}{group}\n\t\t 7\t 3 (10.0.0.11)\n{readers.HELD}\n\t\t 8\t 12 (10.0.0.9)\n"
    assert [readers.verdicts(shown, node) for node in (1, 12, 2)] == [{True}, {False}, set()]
    assert readers.held_nodes(shown) == {12}
    assert readers.signals(shown) == readers.signals(GROUPS)


def test_objections_fit_into_the_group_name_first():
    group = readers.verdicts_group({10**9 + node: node != 15 for node in range(16)})
    assert len(group) < 128
    assert f"-{10**9 + 15}" in group


@pytest.mark.parametrize(
    ("device", "expected"),
    [
        ('type="fence_muster">', False),
        ('type="fence_scsi">', True),
        ('type="fence_x"><meta><nvpair name="provides" value="unfencing"/></meta>', True),
    ],
)
def test_fabric_fencing_is_read_from_the_cib(device, expected):
    resources = f'<resources><primitive class="stonith" {device}</primitive></resources>'
    cib = readers.xml(f"<cib><configuration>{resources}</configuration></cib>")
    assert readers.options(cib, recent=False).fabric_fencing is expected


def test_only_a_fence_of_the_latest_pacemaker_counts():
    journal = "[  512.250000] a pacemaker-controld[7]:  crit: We were allegedly just fenced by b"
    assert own_fence.is_logged(journal, 500.0)
    assert not own_fence.is_logged(journal, 540.0)
    assert not own_fence.is_logged("[  512.25] a pacemaker-controld[7]:  crit: other", 500.0)


CAUSE = "[ 520.0] a pacemakerd[6]:  warning: Shutting cluster down because x[7] had fatal failure\n"
NEWS = "[ 519.0] a pacemaker-controld[7]:  crit: We were allegedly just fenced by b\n"
OTHER = "[ 519.5] a pacemakerd[6]:  warning: pacemaker-based[8] terminated with signal 9\n"


def test_only_a_complete_journal_with_the_cause_and_without_the_news_rules_a_fence_out():
    assert own_fence.is_ruled_out(OTHER + CAUSE, 500.0)
    assert not own_fence.is_ruled_out(CAUSE, 521.0)
    for journal in ("", OTHER, NEWS + CAUSE, OTHER * 199 + CAUSE):
        assert not own_fence.is_ruled_out(journal, 500.0)
