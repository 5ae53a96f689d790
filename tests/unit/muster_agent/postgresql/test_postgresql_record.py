"""The agent's own reads and writes of the record, as commands of cibadmin."""

import re
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from muster_agent import cluster
from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record
from muster_common.host.runner import RunResult
from muster_common.pacemaker.attributes import OPTIONS_READ, SETTINGS_STAGE

FIRST, SECOND, THIRD = (Record("7", each, "a") for each in ("aa", "bb", "cc"))
AGENT = pacemaker.Pacemaker("db", "a")


@pytest.fixture(autouse=True)
def section(monkeypatch):
    """Play cibadmin, and return crm_config. tests/lab/scheduler has the real program."""
    cib = ElementTree.fromstring("<cib><configuration><crm_config/></configuration></cib>")
    config = cib[0][0]

    def run(argv, **_):
        if "--xml-text" not in argv:
            return RunResult(0, ElementTree.tostring(cib, "unicode"), "")
        expected = re.search(r"@value=concat\('(.*)', ''", argv[3])
        if expected and expected[1] != config[0][0].get("value"):
            return RunResult(105, "", "No such device or address")
        config[:] = ElementTree.fromstring(argv[-1])
        return RunResult(0, "", "")

    monkeypatch.setattr(pacemaker.TOOLS, "_run", run)
    return config


@pytest.mark.parametrize("verb", ["swap", "claim"])
def test_only_the_first_of_two_writers_replaces_the_record(verb):
    AGENT.claim(FIRST, None)
    write, former = getattr(AGENT, verb), AGENT.read() if verb == "swap" else FIRST
    write(SECOND, former)
    with pytest.raises(StepError):
        write(THIRD, former)
    assert AGENT.read().record == SECOND


def test_damaged_record_is_not_taken_for_a_new_cluster(section):
    AGENT.claim(FIRST, None)
    section[0][0].set("value", "{}")
    with pytest.raises(StepError):
        AGENT.read()


@pytest.mark.parametrize("quorate", [None, False, True])
def test_cib_counts_only_with_corosyncs_quorum(monkeypatch, quorate):
    ring = None if quorate is None else SimpleNamespace(quorate=quorate, votes={}, ring=7)
    monkeypatch.setattr(cluster, "membership", lambda: ring)
    view = AGENT.read()
    assert bool(AGENT.read_ring()) == view.is_settled() == bool(quorate)


@pytest.mark.parametrize(("expected", "is_settled"), [("member", False), ("down", True)])
def test_absent_member_is_unheard_and_awaited_until_it_is_fenced(monkeypatch, expected, is_settled):
    cib = f"""<cib><configuration><nodes><node id="2" uname="b"/></nodes></configuration>
    <status><node_state id="2" join="down" expected="{expected}"/></status></cib>"""
    monkeypatch.setattr(pacemaker.TOOLS, "_run", lambda *_, **__: RunResult(0, cib, ""))
    monkeypatch.setattr(cluster, "membership", lambda: SimpleNamespace(quorate=True, votes={1: 1}))
    view = AGENT.read()
    assert (view.online, view.is_settled()) == ([], is_settled)


def operation(action, status, call=9, interval=0):
    return (
        f'<lrm_rsc_op operation="{action}" rc-code="{status}" call-id="{call}"'
        f' interval="{interval}"/>'
    )


def pending(action):
    return operation(action, 193, call=-1)


@pytest.mark.parametrize(
    ("history", "held", "is_settled"),
    [
        (operation("start", 0), None, False),
        (operation("monitor", 8), None, False),
        (operation("promote", 0) + operation("monitor", 7, 10, 2000), None, False),
        (pending("promote"), None, False),
        (operation("monitor", 0, 3) + operation("stop", 0), None, True),
        (operation("monitor", 7), None, True),
        (operation("monitor", 5), None, True),
        (pending("demote"), None, True),
        (pending("stop"), None, True),
        (pending("monitor"), None, True),
        ("", None, True),
        (operation("start", 0), "node", True),
        (operation("start", 0), "cluster", True),
        (operation("start", 0), "resource", True),
    ],
)
def test_lost_member_is_awaited_although_a_new_dc_has_marked_it_as_down(
    monkeypatch, history, held, is_settled
):
    """But only if Pacemaker will fence it: otherwise no standby would ever be promoted."""

    def pair(owner, name, value):
        return f'<nvpair name="{name}" value="{value}"/>' * (held == owner)

    cib = f"""<cib><configuration><crm_config><cluster_property_set>
    {pair("cluster", "maintenance-mode", "true")}</cluster_property_set></crm_config>
    <nodes><node id="2" uname="b"><instance_attributes>{pair("node", "maintenance", "on")}
    </instance_attributes></node></nodes><resources><clone><primitive id="db"/>
    <meta_attributes>{pair("resource", "is-managed", "false")}</meta_attributes></clone></resources>
    </configuration><status><node_state id="2" join="down" expected="down"><lrm><lrm_resources>
    <lrm_resource id="db">{history}</lrm_resource>
    </lrm_resources></lrm></node_state></status></cib>"""
    monkeypatch.setattr(pacemaker.TOOLS, "_run", lambda *_, **__: RunResult(0, cib, ""))
    monkeypatch.setattr(cluster, "membership", lambda: SimpleNamespace(quorate=True, votes={1: 1}))
    assert AGENT.read().is_settled() == is_settled


def read_lost(monkeypatch, history, state='join="down" expected="down"', options=""):
    cib = f"""<cib><configuration>{options}<nodes><node id="2" uname="b"/></nodes></configuration>
    <status><node_state id="2" {state}><lrm><lrm_resources><lrm_resource id="db">{history}
    </lrm_resource></lrm_resources></lrm></node_state></status></cib>"""
    monkeypatch.setattr(pacemaker.TOOLS, "_run", lambda *_, **__: RunResult(0, cib, ""))
    return AGENT.read().members["b"]


@pytest.mark.parametrize(
    ("history", "needs_fence"),
    [
        (pending("demote"), True),
        (pending("promote"), True),
        (operation("demote", 1), True),
        (operation("demote", 1) + pending("stop"), True),
        (operation("stop", 1), True),
        (operation("demote", 0), False),
        (pending("stop"), False),
        (operation("promote", 1, 3) + operation("stop", 0), False),
        (operation("monitor", 7), False),
        ("", False),
    ],
)
def test_member_that_has_left_needs_a_fence_unless_its_change_of_role_succeeded(
    monkeypatch, history, needs_fence
):
    assert read_lost(monkeypatch, history).needs_fence == needs_fence


@pytest.mark.parametrize("action", ["promote", "demote"])
def test_timeout_that_the_dc_has_recorded_does_not_outlast_a_stop(monkeypatch, action):
    """It has the call id of a pending action."""
    timeout = operation(action, 1, call=-1).replace("/>", ' id="db_last_failure_0"/>')
    member = read_lost(monkeypatch, timeout + operation("stop", 0))
    assert (member.needs_fence, member.is_expected) == (False, False)


@pytest.mark.parametrize("action", ["promote", "demote"])
def test_timeout_that_the_dc_has_recorded_counts_while_the_stop_is_pending(monkeypatch, action):
    timeout = operation(action, 1, call=-1).replace("/>", ' id="db_last_failure_0"/>')
    assert read_lost(monkeypatch, timeout + pending("stop")).needs_fence


def test_no_fence_is_requested_for_a_joined_member_or_without_fencing(monkeypatch):
    history, joined = pending("demote"), 'join="member" expected="down"'
    assert not read_lost(monkeypatch, history, joined).needs_fence
    off = """<crm_config><cluster_property_set><nvpair name="stonith-enabled" value="false"/>
    </cluster_property_set></crm_config>"""
    assert not read_lost(monkeypatch, history, options=off).needs_fence


@pytest.mark.parametrize(("timeout", "is_awaited"), [("0", True), ("0s", True), ("150s", False)])
def test_pending_start_is_not_awaited_if_it_can_expire(monkeypatch, timeout, is_awaited):
    """Pacemaker would drop the fence, and the wait would never end."""
    options = f"""<rsc_defaults><meta_attributes><nvpair name="failure-timeout" value="{timeout}"/>
    </meta_attributes></rsc_defaults>"""
    assert read_lost(monkeypatch, pending("start"), options=options).is_expected == is_awaited


@pytest.mark.parametrize(("name", "is_private"), [(OPTIONS_READ, True), (SETTINGS_STAGE, False)])
def test_digest_of_the_options_stays_out_of_the_cib(monkeypatch, name, is_private):
    """A change of the CIB would abort the transition of a reload."""
    ran = []
    monkeypatch.setattr(pacemaker, "TOOLS", SimpleNamespace(run=ran.append))
    AGENT.publish(name, "f1")
    assert ["--private" in each for each in ran] == [is_private]
