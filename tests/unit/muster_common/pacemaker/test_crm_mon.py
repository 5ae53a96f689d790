"""Parsing crm_mon's XML: the state of the cluster, its nodes and its resources."""

from pathlib import Path
from xml.etree import ElementTree

import pytest

from muster_common.messages.cluster.running import (
    ALL_STOPPED,
    MOVE_BANS,
    NODE_IN_MAINTENANCE,
    NODE_ON_STANDBY,
    NODE_STANDBY_AFTER_FAILURE,
    NODE_UNHEALTHY,
)
from muster_common.messages.message import Message
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import (
    REMOTE_AGENT,
    ClusterResource,
    NodeCondition,
    ResourceState,
)
from muster_common.pacemaker.attributes import ACKNOWLEDGED
from muster_common.pacemaker.cluster_state import read
from muster_common.pacemaker.placement import node_states

DATA = Path(__file__).parent
RUNNING = (DATA / "crm_mon-2.1.5.xml").read_bytes()
FIRST, SECOND = "ip-10-0-0-11", "ip-10-0-0-12"
CLEANLY_OFFLINE = {'unclean="true"': 'unclean="false"'}
ALONE = {'with_quorum="true"': 'with_quorum="false"'}


def parsed(document: bytes) -> ClusterState | None:
    return read(ElementTree.fromstring(document))


def test_running_cluster_is_parsed_completely() -> None:
    state = parsed(RUNNING)
    assert state is not None
    assert (state.dc, state.quorate) == (FIRST, True)
    assert (state.online, state.offline) == ((FIRST,), (SECOND,))
    started, stopped, failed = ResourceState.STARTED, ResourceState.STOPPED, ResourceState.FAILED
    group, dummy = "networking-group", "ocf:pacemaker:Dummy"
    assert state.resources == (
        ClusterResource("fence", "stonith:fence_aws", "", started, FIRST, "Started"),
        ClusterResource("vip", "ocf:heartbeat:awsvip", group, started, FIRST, "Started"),
        ClusterResource("ip", "ocf:heartbeat:IPaddr2", group, stopped, "", "Stopped"),
        ClusterResource("dlm", dummy, "", started, FIRST, "Started", clone="dlm-clone"),
        ClusterResource("dlm", dummy, "", stopped, "", "Stopped", clone="dlm-clone"),
        ClusterResource("web", "systemd:nginx", "", failed, FIRST, "Started"),
    )
    assert state.failures == (f"web_start_0 on {FIRST}: error (Couldn't find it)",)


def test_stop_all_resources_is_detected() -> None:
    state = parsed(RUNNING.replace(b'stop-all-resources="false"', b'stop-all-resources="true"'))
    assert state is not None
    assert state.hindered[0].code == ALL_STOPPED.code


def test_manually_set_resource_state_is_parsed() -> None:
    """Of a cluster with a disabled, an unmanaged, a banned and a promotable resource."""
    state = parsed((DATA / "crm_mon-states-2.1.5.xml").read_bytes())
    assert state is not None
    held = {one.id: (one.disabled, one.unmanaged) for one in state.resources if one.is_held}
    assert held == {
        "off": ("off", ""),
        "free": ("", "free"),
        "group1": ("g", ""),
        "group2": ("g", ""),
    }
    roles = [(one.role, one.node) for one in state.resources if one.promotable]
    assert roles == [("Promoted", FIRST), ("Unpromoted", "ip-10-0-0-13"), ("Stopped", "")]
    assert state.banned == (("all-clone", "ip-10-0-0-13"), ("banned", FIRST))
    assert state.moves == (
        MOVE_BANS(resource="banned", node=FIRST, constraint=f"cli-ban-banned-on-{FIRST}"),
    )
    assert [node.name for node in state.nodes if node.standby] == [SECOND]


def test_resource_blocked_by_a_failed_stop_is_not_unmanaged() -> None:
    """Pacemaker does not manage it any more either (on-fail=block)."""
    before = b'blocked="false" managed="true" failed="true"'
    assert before in RUNNING
    state = parsed(RUNNING.replace(before, b'blocked="true" managed="false" failed="true"'))
    assert state is not None
    assert not any(one.is_held for one in state.resources)


def test_the_root_of_2_0_is_read_too() -> None:
    older = RUNNING.replace(b"<pacemaker-result ", b"<crm_mon ").replace(
        b"</pacemaker-result>", b"</crm_mon>"
    )
    assert parsed(older) == parsed(RUNNING)


@pytest.mark.parametrize(
    ("change", "with_change"),
    [
        (b'with_quorum="true"', b'with_quorum="false"'),
        (b'present="true" ', b'present="false" '),
    ],
)
def test_without_dc_or_quorum_nothing_is_quorate(change: bytes, with_change: bytes) -> None:
    assert change in RUNNING
    state = parsed(RUNNING.replace(change, with_change))
    assert state is not None
    assert not state.quorate


def with_history(*events):
    history = "".join(f"<fence_event {event}/>" for event in events)
    state = parsed(
        RUNNING.replace(
            b"</pacemaker-result>",
            f"<fence_history>{history}</fence_history></pacemaker-result>".encode(),
        )
    )
    assert state is not None
    return state


def fenced(*events: str) -> dict[str, float]:
    return dict(with_history(*events).fenced)


REBOOTED = 'action="reboot" target="a" status="success" completed="2026-12-17 09:22:20Z"'


def test_a_fence_is_known_by_its_end() -> None:
    assert fenced(REBOOTED) == {"a": 1_797_499_340.0}
    # Later releases write fractions and an offset.
    exact = REBOOTED.replace("09:22:20Z", "10:22:20.500000 +01:00")
    assert fenced(REBOOTED, exact) == {"a": 1_797_499_340.5}


def test_only_a_requested_fence_with_off_keeps_a_node_off():
    off = REBOOTED.replace("reboot", "off")
    assert with_history(f'{off} client="stonith_admin.7"').fenced_off == {"a": 1_797_499_340.0}
    assert with_history(f'{off} client="pacemaker-controld.7"', REBOOTED).fenced_off == {}


@pytest.mark.parametrize(
    "event",
    [
        'action="reboot" target="a" status="pending"',
        REBOOTED.replace("success", "failed"),
        REBOOTED.replace("reboot", "off"),
        REBOOTED.replace("2026-12-17", "yesterday"),
    ],
    ids=["pending", "failed", "turned off", "without a date"],
)
def test_node_that_was_not_rebooted_is_not_to_be_started(event: str) -> None:
    assert fenced(event) == {}


def failure_and_success(action, minute, target=SECOND):
    """Return a reboot that failed in minute 5, and another event that succeeded."""
    return (
        'action="reboot" status="failed" completed="2026-11-22 09:05:00Z"/>'
        f'<fence_event target="{target}" action="{action}" status="success"'
        f' completed="2026-11-22 09:0{minute}:00Z"'
    )


@pytest.mark.parametrize(
    ("event", "change", "abandoned"),
    [
        ('action="reboot" status="pending"', ALONE, True),
        ('action="reboot" status="failed"', ALONE, True),
        ('action="reboot" status="success"', ALONE, False),
        ('action="reboot" status="pending"', {}, False),  # Pacemaker fences again
        ('action="off" status="pending"', ALONE, False),
        ('action="reboot" status="pending"', ALONE | {"Mon Nov": "yester"}, False),
        ('action="reboot" status="pending" origin="lost"', CLEANLY_OFFLINE, True),
        ('action="reboot" status="pending" origin="lost"', CLEANLY_OFFLINE | ALONE, True),
        ('action="reboot" status="failed" origin="lost"', CLEANLY_OFFLINE | ALONE, False),
        (f'action="reboot" status="pending" origin="{FIRST}"', CLEANLY_OFFLINE, False),
        (failure_and_success("reboot", minute=6), ALONE, False),
        (failure_and_success("off", minute=6), ALONE, False),
        (failure_and_success("off", minute=4), ALONE, True),  # lost again since then
        (failure_and_success("on", minute=6), ALONE, True),
        (failure_and_success("off", minute=6, target=FIRST), ALONE, True),
    ],
)
def test_a_fence_that_nobody_will_repeat_is_abandoned(
    event: str, change: dict[str, str], abandoned: bool
) -> None:
    first, second = RUNNING.decode().split(f'<node name="{SECOND}"', 1)
    second = second.replace('unclean="false"', 'unclean="true"', 1)
    history = f'<fence_history><fence_event target="{SECOND}" {event}/></fence_history>'
    document = f'{first}<node name="{SECOND}"{second}'.replace(
        "</pacemaker-result>", f"{history}</pacemaker-result>"
    )
    for before, after in change.items():
        document = document.replace(before, after)
    state = parsed(document.encode())
    assert state is not None
    # An hour of any time zone around 2026-11-23 01:53:35.
    assert [abs(at - 1_795_398_815) < 86_400 for at in state.abandoned.values()] == [
        True
    ] * abandoned


def test_node_powered_off_after_a_reboot_stays_off() -> None:
    later = REBOOTED.replace("reboot", "off").replace("09:22", "09:30")
    assert fenced(later, REBOOTED) == {}


WELL = {
    "name": "a",
    "online": "true",
    **dict.fromkeys(("standby", "standby_onfail", "maintenance", "pending", "unclean"), "false"),
    "health": "green",
    "feature_set": "3.15.1",
    "shutdown": "false",
    "expected_up": "true",
    "is_dc": "false",
    "resources_running": "4",
    "type": "member",
}


def shown(**changes: str) -> ElementTree.Element:
    """crm_mon's XML of one node, which is well but for these attributes."""
    root = ElementTree.fromstring("<pacemaker-result><summary/><nodes/></pacemaker-result>")
    ElementTree.SubElement(root[1], "node", WELL | changes)
    return root


@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ({}, NodeCondition.ONLINE),
        ({"pending": "true"}, NodeCondition.UNSETTLED),
        ({"shutdown": "true"}, NodeCondition.UNSETTLED),
        ({"online": "false"}, NodeCondition.OFFLINE),
        ({"online": "false", "shutdown": "true"}, NodeCondition.OFFLINE),
        ({"online": "false", "unclean": "true"}, NodeCondition.UNCLEAN),
        ({"unclean": "true"}, NodeCondition.UNCLEAN),
        # What nobody has seen yet is neither well nor off.
        ({"type": "unknown"}, NodeCondition.UNSETTLED),
        ({"online": "maybe"}, NodeCondition.UNSETTLED),
        ({"online": "false", "unclean": "maybe"}, NodeCondition.UNSETTLED),
        ({"pending": "1"}, NodeCondition.UNSETTLED),
    ],
)
def test_a_node_is_judged_by_all_its_attributes(
    changes: dict[str, str], state: NodeCondition
) -> None:
    root = shown(**changes)
    assert node_states(root) == {"a": state}
    cluster = read(root)
    assert cluster is not None
    assert (cluster.online, cluster.offline) == (
        (("a",), ()) if state is NodeCondition.ONLINE else ((), ("a",))
    )


def test_a_remote_node_is_not_online_while_pacemaker_tries_to_connect_to_it() -> None:
    """Pacemaker 2.1.5 says so, for up to a minute after EC2 has terminated it."""
    root = shown(type="remote")
    connection = {"id": "a", "resource_agent": REMOTE_AGENT, "role": "Starting"}
    ElementTree.SubElement(ElementTree.SubElement(root, "resources"), "resource", connection)
    cluster = read(root)
    assert cluster is not None
    assert cluster.node("a").state is NodeCondition.OFFLINE
    assert cluster.usable == set()


def test_nodes_of_pacemaker_remote_have_no_vote() -> None:
    assert node_states(shown(type="remote", id_as_resource="guest")) == {}


@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ({}, NodeCondition.ONLINE),
        ({"online": "false"}, NodeCondition.OFFLINE),
        ({"online": "false", "unclean": "true"}, NodeCondition.UNCLEAN),
    ],
)
def test_a_remote_node_is_usable_without_being_a_member(
    changes: dict[str, str], state: NodeCondition
) -> None:
    """Its `expected_up` is false, as crm_mon 2.1.5 shows it for one that is well."""
    cluster = read(shown(type="remote", expected_up="false", **changes))
    assert cluster is not None
    assert (cluster.online, cluster.offline) == ((), ())
    assert [(node.name, node.state) for node in cluster.remotes] == [("a", state)]
    assert cluster.usable == ({"a"} if state is NodeCondition.ONLINE else set())


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"standby": "true"}, NODE_ON_STANDBY),
        ({"standby": "true", "standby_onfail": "true"}, NODE_STANDBY_AFTER_FAILURE),
        ({"maintenance": "true"}, NODE_IN_MAINTENANCE),
        ({"health": "red"}, NODE_UNHEALTHY),
        ({"health": "yellow"}, NODE_UNHEALTHY),
    ],
)
def test_restrictions_of_an_online_node_are_parsed(
    changes: dict[str, str], message: Message
) -> None:
    cluster, away = read(shown(**changes)), read(shown(**changes, online="false"))
    assert cluster is not None
    assert away is not None
    assert [problem.code for problem in cluster.hindered] == [message.code]
    assert (cluster.online, away.hindered) == (("a",), ())


def test_standby_for_a_bad_disk_is_not_taken_for_an_administrators():
    root = shown(standby="true")
    attribute = '<node name="a"><attribute name="muster-disk-standby" value="on"/></node>'
    root.append(ElementTree.fromstring(f"<node_attributes>{attribute}</node_attributes>"))
    assert [problem.code for problem in read(root).hindered] == ["disk-standby"]


def vip(seen: bytes) -> ResourceState:
    """The state of a resource whose line begins as 2.1.5 was seen to write it."""
    before = b'resource_agent="ocf:heartbeat:awsvip" role="Started" active="true"'
    assert before in RUNNING
    state = parsed(RUNNING.replace(before, b'resource_agent="ocf:heartbeat:awsvip" ' + seen))
    assert state is not None
    return state.resources[1].state


def test_starting_resource_is_not_started() -> None:
    """It is active already, on the node that starts it: no address may be called up by that."""
    assert vip(b'role="Starting" active="true"') is ResourceState.PENDING
    assert vip(b'role="Stopping" active="true"') is ResourceState.PENDING


def test_pending_monitor_does_not_affect_a_running_resource() -> None:
    assert vip(b'role="Started" active="true" pending="Monitoring"') is ResourceState.STARTED


@pytest.mark.parametrize("word", ["orphaned", "removed"])
@pytest.mark.parametrize(("active", "count"), [("false", 1), ("true", 2)])
def test_surplus_instance_of_a_clone_counts_only_while_it_runs(word, active, count):
    """With clone-max below the number of nodes, a probe on a further node leaves one."""
    root = ElementTree.fromstring(RUNNING)
    clone = ElementTree.SubElement(root.find("resources"), "clone", id="app-clone")
    ElementTree.SubElement(clone, "resource", id="app", role="Started", active="true")
    ElementTree.SubElement(clone, "resource", {word: "true"}, id="app", active=active)
    assert [one.id for one in read(root).resources].count("app") == count


def test_other_roles_that_run_count_as_started() -> None:
    assert vip(b'role="Promoted" active="true"') is ResourceState.STARTED


def test_disconnected_crm_mon_gives_no_state() -> None:
    assert parsed((DATA / "crm_mon-not-connected.xml").read_bytes()) is None


def test_a_cluster_that_does_not_fence_or_is_maintained_is_seen() -> None:
    state = parsed(RUNNING)
    assert state is not None
    assert (state.unfenced, state.maintained) == (False, False)
    changed = RUNNING.replace(b'stonith-enabled="true"', b'stonith-enabled="false"')
    changed = changed.replace(b'maintenance-mode="false"', b'maintenance-mode="true"')
    state = parsed(changed)
    assert state is not None
    assert (state.unfenced, state.maintained) == (True, True)


def test_leave_mark_is_parsed() -> None:
    """What crm_mon 2.1.5 prints of the attributes that members have which are online."""
    marked = (
        b'<node_attributes><node name="ip-10-0-0-11"><attribute name="site" value="true"/></node>'
        b'<node name="ip-10-0-0-12"><attribute name="muster-leaves" value="true"/></node>'
        b"</node_attributes></pacemaker-result>"
    )
    state = parsed(RUNNING.replace(b"</pacemaker-result>", marked))
    assert state is not None
    assert state.leaving == ("ip-10-0-0-12",)


@pytest.mark.parametrize(
    ("client", "acknowledged", "unseen"),
    [
        ("pacemaker-controld.812", "", True),
        ("pacemaker-controld.812", "1767225000", True),
        ("pacemaker-controld.812", "1767225700", False),
        ("stonith_admin.99", "", False),
    ],
)
def test_automatic_fence_is_unseen_until_acknowledged(
    client: str, acknowledged: str, unseen: bool
) -> None:
    event = (
        f'<fence_event status="success" action="reboot" target="db2" client="{client}"'
        ' completed="2026-01-01 00:01:00Z"/>'
    )
    mark = f'<attribute name="{ACKNOWLEDGED}" value="{acknowledged}"/>' if acknowledged else ""
    state = parsed(
        f"""<pacemaker-result><summary/><nodes/>
        <node_attributes><node name="db1">{mark}</node></node_attributes>
        <fence_history>{event}</fence_history></pacemaker-result>""".encode()
    )
    assert state is not None
    assert [fence.node for fence in state.unseen] == (["db2"] if unseen else [])


def test_failed_fences_blocked_resources_and_starts_are_read():
    start = '<operation_history task="start" rc="0" last-rc-change="Fri Dec 25 20:18:28 2026"'
    state = parsed(
        f"""<r><summary/><nodes/>
        <resources><resource id="web" blocked="true"><node name="a"/></resource></resources>
        <node_history>
        <node name="a"><resource_history id="web">{start} exec-time="2705ms"/>
        </resource_history></node>
        <node name="b"><resource_history id="web">{start} exec-time="9ms"/>
        </resource_history></node>
        </node_history><fence_history>
        <fence_event target="b" status="success" completed="2026-12-25 20:30:39Z"/>
        <fence_event target="b" status="failed" completed="2026-12-25 20:30:38Z"/>
        <fence_event target="c" status="failed" completed="2026-12-25 20:30:38Z" exit-reason="no"/>
        </fence_history></r>""".encode()
    )
    assert (state.fence_failures, state.blocked) == ({"c": "no"}, {"web"})
    assert state.starts["web"].took == 2.705
