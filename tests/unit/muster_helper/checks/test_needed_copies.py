"""Root's verbs and its client's questions keep a node whose copy of the data is needed."""

from dataclasses import replace
from xml.etree import ElementTree

import pytest

from fake_node import IDENTITY, MEMBERS
from formed import OTHER, departure, form
from muster.cluster import last_copy as client
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import last_copy as messages
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker import attributes
from muster_common.pacemaker.attributes import ACCEPTS_LOSS, REBOOTS
from muster_common.safety.last_copy import Request
from muster_common.safety.only_copy import Hold
from muster_helper import for_root
from muster_helper.maintenance.fence_node import fence
from muster_helper.maintenance.reboot_node import drain
from muster_helper.membership.remove_node import expel
from muster_helper.system.ec2_instance import Described
from muster_spec.protocol.helper_protocol import FenceParams, RebootParams
from promotable import STATEFUL, crm_mon_xml
from refused import failed

OWN = MEMBERS[0]
CLONE = """<clone id="db-clone"><primitive id="db"/><meta_attributes>
    <nvpair name="promotable" value="true"/></meta_attributes></clone>"""


class Pair:
    """The DC has a replica that is behind, and the other member is the primary."""

    def __init__(self, folder):
        self.node, self.state, self.score, self.promotes = form(folder), "running", -1000, False
        live = ElementTree.fromstring(self.node.live)
        live.find("configuration/resources").append(ElementTree.fromstring(CLONE))
        self.node.live = ElementTree.tostring(live, encoding="unicode")
        self.node.answers["crm_mon"] = self._status
        self.host = replace(self.node.host(), instance=lambda *_: Described(self.state))

    def _status(self, _words):
        other = self.node.nodes[OTHER.name]
        serves = other["online"] == "true" and other.get("standby") != "true"
        instances = {
            OWN.name: ("Promoted" if self.promotes and not serves else "Unpromoted", self.score),
            OTHER.name: ("Promoted" if serves else "Stopped", 10),
        }
        shown = crm_mon_xml(STATEFUL, instances, nodes=self.node.nodes)
        return RunResult(0, ElementTree.tostring(shown, encoding="unicode"), "")

    def set(self, name, value):
        self.node._attribute(OTHER.name, name, value)

    def crash(self, state):
        self.node.nodes[OTHER.name]["online"], self.state = "false", state

    def expel(self):
        self.node.mark(OTHER.name)
        expel(self.host, departure(self.node, IDENTITY, OTHER.instance_id, asked=True))

    def drain(self, mark=RebootMark(Stage.ASKED, 1, "anna")):  # noqa: B008 (frozen)
        self.set(REBOOTS, mark.text)
        drain(self.host, RebootParams(IDENTITY, OTHER.name))

    def fence(self):
        fence(self.host, FenceParams(IDENTITY, OTHER.instance_id))

    def ask(self, *words):
        return for_root.answer(self.host, ["copies", *words])

    def changes(self):
        return self.node.ran("pcs") + self.node.ran("stonith_admin")


@pytest.fixture
def pair(tmp_path):
    return Pair(tmp_path / "node")


STEPS = {"leave": Pair.expel, "reboot": Pair.drain, "fence-test": Pair.fence}


@pytest.mark.parametrize("name", STEPS)
def test_step_needs_the_override_of_its_own_request(pair, name):
    for other in ("", *STEPS.keys() - {name}):
        pair.set(ACCEPTS_LOSS, other)
        with failed(messages.LAST_COPY, node=OTHER.name, resource="db"):
            STEPS[name](pair)
    assert pair.changes() == []
    pair.set(ACCEPTS_LOSS, name)
    STEPS[name](pair)
    assert pair.changes()
    assert name == "leave" or ACCEPTS_LOSS not in pair.node.live


@pytest.mark.parametrize("name", STEPS)
def test_step_proceeds_once_the_replica_is_current(pair, name):
    pair.score, pair.promotes = 5, True
    STEPS[name](pair)
    assert pair.changes()


def test_scheduled_event_does_not_drain_the_last_copy(pair):
    with failed(messages.LAST_COPY):
        pair.drain(RebootMark.of_event("instance-event-1", 1))
    assert pair.changes() == []


def test_drained_primary_stays_a_member_if_its_successor_was_not_promoted(pair):
    pair.score = 5
    with failed(messages.COPY_MAY_BE_LAST):
        pair.expel()
    assert OTHER.name in pair.node.listed()


def test_offline_primary_is_removed_only_once_it_is_terminated(pair):
    pair.crash("stopped")
    for attempt in (pair.expel, lambda: pair.ask("leave", OTHER.instance_id)):
        with failed(messages.COPY_MAY_BE_LAST, node=OTHER.name):
            attempt()
    pair.state = "terminated"
    assert pair.ask("leave", OTHER.name) == {}
    pair.expel()
    assert OTHER.name not in pair.node.listed()


def test_questions_cover_every_named_node_and_a_move(pair):
    assert pair.ask("standby", OWN.name) == {}
    with failed(messages.LAST_COPY, node=OTHER.name):
        pair.ask("reboot", OWN.name, OTHER.name)
    with failed(messages.COPY_NOT_CURRENT):
        pair.ask("move", "db", OWN.name)


def test_node_without_a_cluster_objects_only_if_its_stored_cib_has_replicas(pair):
    pair.node.answers["cibadmin"] = RunResult(102, "", "not connected")
    assert pair.ask("leave", OWN.name) == {}
    pair.node.paths.cib.write_text(pair.node.live)
    with failed(messages.COPIES_UNKNOWN, resource="db"):
        pair.ask("leave", OWN.name)


def keep_files(pair, cause=Cause.DATABASE, *, is_running=True):
    """Replace the replicas by a service whose files are on the other member's own disk."""
    pair.node.live = pair.node.live.replace('"promotable"', '"other"')
    mark = LocalData(OTHER.name, "db", cause, "/var/lib/db", "/var/lib/db/tables", 1)
    pair.set(mark.name, mark.value)

    def status(_words):
        shown = crm_mon_xml(STATEFUL, {OWN.name: ("Stopped", 0)}, nodes=pair.node.nodes)
        is_drained = pair.node.nodes[OTHER.name].get("standby") == "true"
        holder = OTHER if is_running and not is_drained else OWN
        running = f'<resource id="db" role="Started"><node name="{holder.name}"/></resource>'
        shown.find("resources")[:] = [ElementTree.fromstring(running)]
        return RunResult(0, ElementTree.tostring(shown, encoding="unicode"), "")

    pair.node.answers["crm_mon"] = status


@pytest.mark.parametrize("name", STEPS)
@pytest.mark.parametrize("cause", [Cause.DATABASE, Cause.BESIDE])
def test_node_with_a_services_only_files_holds_the_last_copy(pair, name, cause):
    keep_files(pair, cause)
    for attempt in (lambda: STEPS[name](pair), lambda: pair.ask(name, OTHER.name)):
        with failed(ONLY_COPY, node=OTHER.name, directory="/var/lib/db"):
            attempt()
    assert (pair.changes(), pair.ask(name, OWN.name)) == ([], {})
    pair.set(ACCEPTS_LOSS, name)
    STEPS[name](pair)
    assert pair.changes()


@pytest.mark.parametrize(("cause", "is_running"), [("database", False), ("left-behind", True)])
def test_files_that_are_not_in_use_hold_only_the_removal(pair, cause, is_running):
    keep_files(pair, Cause(cause), is_running=is_running)
    assert pair.ask("reboot", OTHER.name) == pair.ask("standby", OTHER.name) == {}
    pair.crash("stopped")
    with failed(ONLY_COPY):
        pair.ask("leave", OTHER.name)
    pair.state = "terminated"
    assert pair.ask("leave", OTHER.name) == {}


def test_guess_that_its_node_has_stored_as_a_warning_holds_a_departure(pair):
    keep_files(pair)
    mark = LocalData(OTHER.name, "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1)
    stored = "beside:db:/var/lib/db:/var/lib/db/tables:1:node:database"
    pair.node.live = pair.node.live.replace(mark.value, stored)
    assert stored in pair.node.live
    with failed(ONLY_COPY):
        pair.ask("leave", OTHER.name)


@pytest.mark.parametrize("name", STEPS)
def test_step_releases_the_services_of_its_node_only_with_the_override(pair, name):
    keep_files(pair)
    hold = Hold("db", OTHER.name)
    pair.set(attributes.ONLY_COPY + "db", "/var/lib/db")
    root = ElementTree.fromstring(pair.node.live)
    location = f"""<rsc_location id="{hold.constraint}" rsc="db"><rule><expression
        attribute="{attributes.ONLY_COPY}db" value="/var/lib/db"/></rule></rsc_location>"""
    root.find("configuration/constraints").append(ElementTree.fromstring(location))
    pair.node.live, deletions = ElementTree.tostring(root, encoding="unicode"), []

    def cibadmin(words):
        if hold.constraint in words[-1]:
            deletions.append(words[0])
            return RunResult(0, "", "")
        return RunResult(0, pair.node._cibadmin([*words], pair.node.stdins[-1]), "")

    pair.node.answers["cibadmin"] = cibadmin
    with failed(ONLY_COPY):
        STEPS[name](pair)
    assert deletions == []
    pair.set(ACCEPTS_LOSS, name)
    STEPS[name](pair)
    assert {*deletions} == {"--delete-all"}


def test_client_and_helper_use_the_same_names():
    assert {client.LEAVE, client.STANDBY, client.REBOOT, client.FENCE_TEST} == set(Request)
