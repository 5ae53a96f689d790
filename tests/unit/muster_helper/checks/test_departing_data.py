"""No verb takes a service from its files, or removes a node whose data is needed or in use."""

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from xml.etree.ElementTree import XML, SubElement, tostring

import pytest
from tests.unit.muster_helper.checks.test_needed_copies import CLONE
from tests.unit.muster_helper.maintenance.test_follow_group import enable
from tests.unit.muster_helper.membership.test_repair import Survivor, down_for_a_minute

from data_cibs import create_cib
from fake_node import IDENTITY, MEMBERS
from formed import NEWCOMER, OTHER, TAGS, departure, digest, form, with_members
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.cloud.auto_scaling import DEPARTURE_STOPS_SERVICE
from muster_common.messages.cluster import last_copy as messages
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.model.scaling_group import Takeover
from muster_common.pacemaker.attributes import ACCEPTS_LOSS, LEAVES, REBOOTS, TAKEOVER
from muster_helper import for_root
from muster_helper.cluster import cib
from muster_helper.maintenance import follow_group, reboot_node
from muster_helper.membership import remove_node, remove_remote
from muster_helper.survey import survey
from muster_helper.system.ec2_instance import Described
from muster_spec.protocol import helper_protocol as verbs
from promotable import STATEFUL, crm_mon_xml
from refused import failed

A, B, C = MEMBERS[0].name, OTHER.name, NEWCOMER.name
CURRENT, BEHIND = 5, -1000


def add_resource(node, element):
    live = XML(node.live)
    live.find("configuration/resources").append(element)
    node.live = tostring(live, encoding="unicode")


def report_files(node, holder, cause=Cause.DATABASE):
    """`db` has `data`, but writes to a node's own disk."""
    add_resource(node, create_cib("/var/lib/typo").find(".//group"))
    mark = LocalData(holder, "db", cause, "/var/lib/db", "/var/lib/db/tables", 1)
    node._attribute(holder, mark.name, mark.value)


class Cluster:
    """Nodes A (the DC), B and C. A standby or a move takes `db` from its holder to B."""

    def __init__(self, folder, *, has_remote=False):
        node = self.node = form(folder)
        self.identity = IDENTITY if has_remote else with_members(*MEMBERS, NEWCOMER)
        if has_remote:
            node._add_remote(C, "10.0.0.13")
        else:
            node._pcs(["cluster", "node", "add", C, "addr=10.0.0.13"], b"")
            node.nodes[C] = {"online": "true", "unclean": "false"}
            enable(node)
        hosts = ";".join(f"{one.name}:{one.instance_id}" for one in (*MEMBERS, NEWCOMER))
        node._update_device({"pcmk_host_map": hosts})
        node._attribute(A, "zone", "a")
        node.announcements = {"group": "Terminated"}
        node.answers |= {
            "crm_mon": self._show,
            "crm_simulate": self._simulate,
            "crm_resource": self._move,
            "cibadmin": self._edit,
        }
        self.holder, self.successor, self.score, self.flags = A, B, None, {}
        self.predicted, self.state = f'action="move" source="{A}" dest="{B}"', "running"
        self.host = replace(node.host(), instance=lambda *_: Described(self.state))
        self._remove = remove_remote.remove if has_remote else remove_node.expel

    def replicate(self, score):
        add_resource(self.node, XML(CLONE))
        self.score, self.predicted = score, f'action="promote" node="{B}"'

    def _show(self, _words):
        roles = dict.fromkeys((A, B, C), ("Unpromoted", self.score))
        roles |= {self.holder: ("Promoted", 10)} if self.holder else {}
        for name, flags in self.node.nodes.items():
            if flags["online"] == "false" or (flags.get("standby") and name != self.holder):
                roles[name] = ("Stopped", None)
        shown = crm_mon_xml(STATEFUL, roles, nodes=self.node.nodes)
        plain = XML(self.node._crm_mon())
        shown.find("summary")[:] = plain.find("summary")
        shown.append(plain.find("fence_history"))
        if self.score is None:
            shown.find("resources").clear()
            db = SubElement(shown.find("resources"), "resource", self.flags, id="db")
            db.attrib |= {"role": "Started", "active": "true"}
            SubElement(db, "node", name=self.holder)
        return RunResult(0, tostring(shown, encoding="unicode"), "")

    def _simulate(self, words):
        given = self.node.stdins[-1]
        is_due = (b'"standby"' in given or b"cli-prefer" in given) and b"simulated" not in given
        action = f'<rsc_action resource="db" {self.predicted}/>' * is_due
        if "--simulate" in words:
            saved = given.replace(b"</cib>", b"<simulated/></cib>")
            Path(words[-1].partition("=")[2]).write_bytes(saved)
        return RunResult(0, f'<x><actions>{action}</actions><status code="0"/></x>', "")

    def _move(self, words):
        if words[0] == "--wait":
            is_asked = self.node.ran("crm_resource", "--move") or self.node.ran("pcs", "node")
            self.holder = self.successor if is_asked else self.holder
        elif words[0] != "--move":
            self.node._crm_resource(words, b"")
        return RunResult(0, "", "")

    def _edit(self, words):
        is_move = "cli-prefer" in words[-1]
        return RunResult(
            0, "" if is_move else self.node._cibadmin([*words], self.node.stdins[-1]), ""
        )

    def take_over(self):
        params = verbs.TakeOverParams(self.identity, TAGS, digest(self.node), B, A)
        follow_group.take_over(self.host, params)
        return cib.node_attribute(XML(self.node.live), B, TAKEOVER)

    def depart(self):
        follow_group.depart(self.host, verbs.DepartParams(self.identity, TAGS, digest(self.node)))

    def drain(self, mark=RebootMark(Stage.ASKED, 1, "anna")):  # noqa: B008 (frozen)
        self.node._attribute(A, REBOOTS, mark.text)
        reboot_node.drain(self.host, verbs.RebootParams(self.identity, A))

    def remove(self, *, asked=True):
        self.node.mark(C)
        params = departure(self.node, self.identity, NEWCOMER.instance_id, asked=asked)
        self._remove(self.host, params)

    def ask(self, *words):
        return for_root.answer(self.host, ["copies", *words])

    @property
    def changes(self):
        programs = {"pcs", "crm_resource", "crm_attribute", "stonith_admin"}
        return [call for call in self.node.calls if call[0] in programs]


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    monkeypatch.setattr(follow_group, "_ARRIVAL", 0)
    return Cluster(tmp_path / "node")


# --- a roll of an Auto Scaling group ---


@pytest.mark.parametrize("verb", [Cluster.take_over, Cluster.depart])
@pytest.mark.parametrize("cause", [Cause.DATABASE, Cause.BESIDE])
def test_roll_does_not_move_a_service_away_from_its_only_files(cluster, verb, cause):
    report_files(cluster.node, A, cause)
    with failed(ONLY_COPY):
        verb(cluster)
    assert (cluster.holder, cluster.changes) == (A, [])


@pytest.mark.parametrize(
    ("node", "cause"), [(C, Cause.BESIDE), (A, Cause.LEFT_BEHIND), (C, Cause.DATABASE)]
)
def test_roll_moves_a_service_that_does_not_depend_on_the_files(cluster, node, cause):
    report_files(cluster.node, node, cause)
    assert (cluster.take_over(), cluster.holder) == (Takeover.DONE, B)


@pytest.mark.parametrize(("cause", "is_held"), [(Cause.DATABASE, True), (Cause.BESIDE, False)])
def test_only_an_error_holds_the_drain_for_an_ec2_event(cluster, cause, is_held):
    report_files(cluster.node, A, cause)
    with failed(ONLY_COPY) if is_held else nullcontext():
        cluster.drain(RebootMark.of_event("instance-event-1", 1))
    assert cluster.holder == (A if is_held else B)


@pytest.mark.parametrize(
    ("verb", "message"),
    [(Cluster.take_over, messages.COPY_NOT_CURRENT), (Cluster.depart, messages.LAST_COPY)],
)
def test_roll_promotes_only_a_current_copy(cluster, verb, message):
    cluster.replicate(BEHIND)
    with failed(message):
        verb(cluster)
    assert cluster.changes == []
    cluster.score = CURRENT
    verb(cluster)
    assert cluster.holder == B


def test_departing_primary_stays_a_member_if_its_successor_was_not_promoted(cluster):
    cluster.replicate(CURRENT)
    cluster.successor = ""
    with failed(messages.COPY_MAY_BE_LAST):
        cluster.depart()
    assert not cluster.node.ran("pcs", "cluster", "stop")


def test_service_that_runs_nowhere_else_is_not_moved_and_keeps_its_node(cluster):
    cluster.predicted = f'action="stop" node="{A}"'
    cluster.take_over()
    with failed(DEPARTURE_STOPS_SERVICE):
        cluster.depart()
    assert (cluster.holder, LEAVES in cluster.node.live) == (A, False)


def test_takeover_counts_only_once_the_service_has_arrived(cluster):
    cluster.successor = A
    assert cluster.take_over() == Takeover.FAILED
    assert cluster.changes[0][-1] == Takeover.BEGUN  # restores and drills wait for it


@pytest.mark.parametrize("trouble", [{"online": (A, C)}, {"failed": {("db", B)}}])
def test_takeover_fails_with_the_new_node(cluster, monkeypatch, trouble):
    def read(status, read=follow_group.cluster_state.read):
        return replace(read(status), **trouble if cluster.holder == B else {})

    monkeypatch.setattr(follow_group.cluster_state, "read", read)
    assert cluster.take_over() == Takeover.FAILED


def test_move_that_would_stop_another_service_is_not_made(cluster):
    def show(words):
        web = f'<resource id="web" role="Started" active="true"><node name="{C}"/></resource>'
        return RunResult(
            0, cluster._show(words).out.replace("<resources>", f"<resources>{web}"), ""
        )

    cluster.node.answers["crm_mon"] = show
    cluster.predicted += f'/><rsc_action resource="web" action="stop" node="{C}"'
    cluster.take_over()
    assert cluster.holder == A


@pytest.mark.parametrize("verb", [Cluster.take_over, Cluster.depart, Cluster.drain])
def test_nothing_is_vacated_without_quorum(cluster, verb):
    cluster.node.quorate = False
    with pytest.raises(HelperError):
        verb(cluster)
    assert cluster.changes == []


@pytest.mark.parametrize("verb", [Cluster.take_over, Cluster.depart, Cluster.drain])
@pytest.mark.parametrize("flags", [{"managed": "false"}, {"blocked": "true", "failed": "true"}])
def test_node_whose_service_pacemaker_cannot_stop_is_not_vacated(cluster, verb, flags):
    cluster.flags = flags
    with pytest.raises(HelperError):
        verb(cluster)
    assert cluster.changes == []


@pytest.mark.parametrize("verb", [Cluster.take_over, Cluster.drain, Cluster.remove])
def test_only_the_dc_vacates_a_node(cluster, verb):
    cluster.node.dc = B
    with pytest.raises(HelperError):
        verb(cluster)
    assert cluster.changes == []


# --- reboots ---


def test_override_of_a_reboot_does_not_cover_an_event_of_ec2(cluster):
    cluster.replicate(BEHIND)
    cluster.node._attribute(A, ACCEPTS_LOSS, "reboot")
    with failed(messages.LAST_COPY):
        cluster.drain(RebootMark.of_event("instance-event-1", 1))
    assert cluster.changes == []


@pytest.mark.parametrize(("stage", "holder"), [(Stage.DRAINED, A), (Stage.ASKED, B)])
def test_node_reboots_only_once_it_is_drained(cluster, stage, holder):
    cluster.holder = holder
    cluster.node._attribute(A, REBOOTS, RebootMark(stage, 1, "anna").text)
    with pytest.raises(HelperError):
        reboot_node.reboot(cluster.host, verbs.RebootParams(cluster.identity, A))
    assert cluster.changes == []


def test_node_in_maintenance_does_not_reboot_under_what_may_run_there(cluster):
    cluster.holder, cluster.node.nodes[A]["maintenance"] = B, "true"
    test_node_reboots_only_once_it_is_drained(cluster, Stage.DRAINED, B)


def test_drain_for_an_event_of_ec2_allows_no_reboot(cluster):
    cluster.holder = B
    cluster.node._attribute(A, REBOOTS, RebootMark.of_event("event-1", 1).at(Stage.DRAINED).text)
    with pytest.raises(HelperError):
        reboot_node.reboot(cluster.host, verbs.RebootParams(cluster.identity, A))
    assert cluster.changes == []


# --- the removal of a member or a remote node ---


@pytest.fixture(params=["member", "remote"])
def leaving(tmp_path, request):
    cluster = Cluster(tmp_path / "node", has_remote=request.param == "remote")
    cluster.holder = C
    return cluster


def test_node_with_the_last_copy_is_removed_only_after_a_promotion(leaving):
    leaving.replicate(BEHIND)
    with failed(messages.LAST_COPY):
        leaving.remove()
    assert leaving.changes == []
    leaving.score, leaving.successor = CURRENT, ""
    with failed(messages.COPY_MAY_BE_LAST):
        leaving.remove()
    assert C in leaving.node.nodes
    leaving.holder = leaving.successor = B
    leaving.remove()
    assert C not in leaving.node.nodes


@pytest.mark.parametrize("state", ["stopped", "shutting-down", ""])
def test_offline_node_with_a_services_only_files_stays_until_it_is_terminated(leaving, state):
    report_files(leaving.node, C)
    leaving.holder, leaving.node.nodes[C]["online"], leaving.state = A, "false", state
    for asked in (True, False):
        with pytest.raises(HelperError):
            leaving.remove(asked=asked)
    assert leaving.changes == []
    leaving.state = "terminated"
    leaving.remove()
    assert C not in leaving.node.nodes


@pytest.mark.parametrize("state", ["running", "stopped", ""])
def test_fence_of_a_node_that_may_still_write_is_not_confirmed(leaving, state):
    leaving.node.nodes[C] |= {"online": "false", "unclean": "true"}
    leaving.state = state
    for asked in (True, False):
        with pytest.raises(HelperError):
            leaving.remove(asked=asked)
    assert leaving.changes == []


def test_node_that_still_runs_its_service_or_awaits_its_fence_stays(leaving):
    for leaving.successor, leaving.node.fences in ((C, {}), (B, {C: "pending"})):
        with pytest.raises(HelperError):
            leaving.remove()
        assert C in leaving.node.nodes


def test_online_node_keeps_its_files_whatever_ec2_says_of_its_instance_id(leaving):
    report_files(leaving.node, C)
    leaving.state = "terminated"
    with failed(ONLY_COPY):
        leaving.ask("leave", NEWCOMER.instance_id)
    with pytest.raises(HelperError):
        leaving.remove(asked=False)
    assert leaving.changes == []


def test_node_that_is_to_stay_only_has_its_fence_confirmed(leaving):
    leaving.node.nodes[C] |= {"online": "false", "unclean": "true"}
    leaving.state = "terminated"
    params = departure(leaving.node, leaving.identity, NEWCOMER.instance_id, asked=False)
    leaving._remove(leaving.host, replace(params, stays=True))
    assert leaving.changes == [("stonith_admin", "--confirm", C)]


def test_unmapped_member_is_not_confirmed_off_by_the_id_that_musterd_gives(cluster):
    hosts = ";".join(f"{one.name}:{one.instance_id}" for one in MEMBERS)
    cluster.node._update_device({"pcmk_host_map": hosts})
    cluster.node.nodes[C] |= {"online": "false", "unclean": "true"}
    cluster.state = "terminated"
    with pytest.raises(HelperError):
        cluster.remove(asked=False)
    assert cluster.changes == []


def test_node_without_quorum_vouches_for_no_copy(cluster):
    cluster.replicate(CURRENT)
    assert cluster.ask("leave", C) == {}
    cluster.node.quorate = False
    with failed(messages.COPIES_UNKNOWN):
        cluster.ask("leave", C)


def test_report_that_is_not_understood_keeps_its_node(cluster):
    report_files(cluster.node, C, "of-a-later-release")
    with failed(ONLY_COPY):
        cluster.ask("leave", C)


def test_musterd_learns_of_the_files_of_an_offline_node(cluster):
    report_files(cluster.node, C)
    cluster.node.nodes[C]["online"] = "false"
    assert [*survey(cluster.host, verbs.SurveyParams(cluster.identity, TAGS)).local_data] == [C]


@pytest.mark.parametrize("data", ["files", "replica"])
def test_unstartable_member_whose_data_is_needed_is_not_replaced(tmp_path, monkeypatch, data):
    survivor = Survivor(tmp_path / "node", monkeypatch)
    if data == "files":
        report_files(survivor.node, B)
    else:
        shown = crm_mon_xml(STATEFUL, {A: ("Unpromoted", BEHIND), B: ("Stopped", None)})
        survivor.resources = tostring(shown.find(".//clone"), encoding="unicode")
    waiting = down_for_a_minute(survivor, "Server.InternalError").waiting
    assert (waiting.code, survivor.changes()) == (messages.REPLACEMENT_NEEDS_COPY.code, [])
