"""`repair`: root reads the facts from its own sources, and runs the commands that rules call for.

The rules themselves are tested in tests/sim/test_bad_days.py.
"""

from dataclasses import replace
from xml.etree import ElementTree

import pytest

from fake_node import IDENTITY, MEMBERS
from formed import NEWCOMER, OFFERED, OTHER, TAGS, form
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import repairs as messages
from muster_common.messages.host import EC2_NOT_ANSWERING
from muster_common.pacemaker.attributes import RETIRING
from muster_helper.cluster import votequorum
from muster_helper.membership.repair import repair
from muster_helper.repair.facts import StatusCheck
from muster_helper.repair.hung import IMPAIRED_FOR
from muster_helper.repair.rules import RETIRED_AFTER
from muster_helper.system.ec2_instance import Described
from muster_spec.protocol.helper_protocol import Offer, RepairParams

OWN = MEMBERS[0]
STOPPED = Described("stopped", launched=100.0, reason="Client.UserInitiatedShutdown")
TERMINATED = Described("terminated")
IMPAIRED = StatusCheck("impaired", failed_at=500.0, failed_for=30.0)
OFFLINE, UNCLEAN = ({"online": "false", "unclean": word} for word in ("false", "true"))


class Survivor:
    """The DC of a pair, what EC2 says of the other member, and a clock."""

    def __init__(self, folder, monkeypatch):
        self.node, self.peer, self.run, self.now = form(folder), STOPPED, "a", 1000.0
        self.node.tagged = {OWN.instance_id: Described("running", vpc_id="vpc-1")}
        self.resources = ""
        self.check, self.answers = StatusCheck("ok"), False
        shown = self.node._crm_mon
        self.node.answers["crm_mon"] = lambda _: RunResult(
            0, shown().replace("</nodes>", f"</nodes><resources>{self.resources}</resources>"), ""
        )
        facts = "muster_helper.membership.repair_facts"
        monkeypatch.setattr(f"{facts}.systemd.invocations", lambda *_: [self.run])
        monkeypatch.setattr(f"{facts}.uptime", lambda: (self.now, 0.0))

    def look(self, *offers):
        host = replace(
            self.node.host(),
            instances=lambda *_: {OTHER.instance_id: self.peer},
            status_checks=self._status_checks,
            ebs_only=lambda kinds, _region: frozenset(kinds) & {"m7i.large"},
            certificate=self._certificate,
        )
        return repair(host, RepairParams(IDENTITY, TAGS, offers))

    def _status_checks(self, *_):
        if self.check is None:
            raise HelperError(EC2_NOT_ANSWERING(what="it", why="denied"), refused=False)
        return {OTHER.instance_id: self.check}

    def _certificate(self, _address):
        if not self.answers:
            raise HelperError(EC2_NOT_ANSWERING(what="it", why="timed out"), refused=False)
        return ""

    def waits_for_hung_peer(self, kind="m7i.large"):
        """Return the result once the status check has stayed the same for long enough."""
        self.loses_quorum(reboots=True)
        self.peer = Described("running", launched=100.0, kind=kind)
        assert self.look().repair is None
        self.now += IMPAIRED_FOR
        return self.look()

    def configure(self, parent, element):
        live = ElementTree.fromstring(self.node.live)
        live.find(parent).append(ElementTree.fromstring(element))
        self.node.live = ElementTree.tostring(live, encoding="unicode")

    def loses_quorum(self, *, reboots):
        self.node.nodes[OTHER.name], self.node.quorate = dict(UNCLEAN), False
        self.node.ring += 5
        self.run += "+" if reboots else ""

    def runs_alone(self):
        self.node.nodes[OTHER.name] = dict(OFFLINE)
        return self.look()

    def has_database(self, *, promoted, operation):
        live = ElementTree.fromstring(self.node.live)
        if live.find(".//clone") is None:
            clone = """<clone id="db-clone"><primitive id="db"/><meta_attributes>
                <nvpair name="promotable" value="True"/></meta_attributes></clone>"""
            live.find("configuration/resources").append(ElementTree.fromstring(clone))
        for old in live.findall("status"):
            live.remove(old)
        status = f"""<status><node_state uname="{OTHER.name}"><lrm><lrm_resources>
            <lrm_resource id="db"><lrm_rsc_op id="db_last_0" operation_key="db_{operation}_0"/>
            </lrm_resource></lrm_resources></lrm></node_state></status>"""
        live.append(ElementTree.fromstring(status))
        self.node.live = ElementTree.tostring(live, encoding="unicode")
        self.resources = f'<resource id="db" role="Promoted"><node name="{promoted}"/></resource>'

    def changes(self):
        changing = (("stonith_admin",), ("corosync-cmapctl", "-s"), ("pcs",), ("crm_attribute",))
        return [" ".join(c) for c in self.node.calls if any(c[: len(w)] == w for w in changing)]


@pytest.fixture
def survivor(tmp_path, monkeypatch):
    return Survivor(tmp_path / "node", monkeypatch)


CONFIRM = f"stonith_admin --confirm {OTHER.name}"
REMOVE = f"pcs cluster node remove {OTHER.name} --skip-offline --force"


def test_the_last_of_a_pair_confirms_the_other_before_it_takes_quorum(survivor):
    assert survivor.runs_alone().spared == (OTHER.instance_id,)
    survivor.loses_quorum(reboots=True)
    assert survivor.look().repair.code == messages.RESUMED_ALONE.code
    assert survivor.changes() == [CONFIRM, "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1"]


def test_a_damaged_note_is_no_evidence(survivor):
    survivor.runs_alone()
    [note] = survivor.node.paths.state.glob("repair-*.json")
    note.write_text('{"last": {"ring"')
    survivor.loses_quorum(reboots=True)
    assert survivor.look().waiting.code == messages.PEER_AWAITED.code
    assert survivor.changes() == []


def test_pcs_forgets_a_terminated_member_before_it_removes_it(survivor):
    survivor.look()
    survivor.loses_quorum(reboots=False)
    survivor.peer = TERMINATED
    assert survivor.look().repair.code == messages.QUORUM_RESTORED.code
    assert survivor.changes() == [CONFIRM, REMOVE]
    assert OTHER.name not in survivor.node.known_at_removal


def test_a_removal_that_corosync_has_not_loaded_is_completed(survivor):
    survivor.node.loaded = survivor.node.listed()
    test_pcs_forgets_a_terminated_member_before_it_removes_it(survivor)
    survivor.look()
    assert survivor.changes()[2:] == ["pcs cluster sync", "pcs cluster reload corosync"]


def test_a_newcomer_counts_as_blank_only_by_the_answer_of_its_pcsd(survivor):
    address, offer = str(NEWCOMER.address), Offer(NEWCOMER.instance_id, OFFERED)
    survivor.node.tagged |= {
        NEWCOMER.instance_id: Described("running", vpc_id="vpc-1", address=address),
        "i-0000000000000beef": Described("running", vpc_id="vpc-2"),  # a namesake's
    }
    survivor.loses_quorum(reboots=True)
    survivor.peer = TERMINATED
    assert survivor.look(offer).waiting.params["instances"] == NEWCOMER.instance_id

    survivor.node.blank.add(address)
    assert survivor.look(offer).waiting.code == messages.LIST_AWAITED.code
    survivor.now += 120
    assert survivor.look().waiting.code == messages.SUCCESSOR_POSSIBLE.code
    assert survivor.changes() == []
    assert survivor.look(offer).repair.code == messages.QUORUM_RESTORED.code


@pytest.mark.parametrize(
    ("promoted", "operation", "goes_on"),
    [(OWN.name, "start", True), (OTHER.name, "start", False), (OWN.name, "promote", False)],
)
def test_only_the_last_primary_resumes_alone(survivor, promoted, operation, goes_on):
    survivor.has_database(promoted=promoted, operation="start")
    survivor.look()
    survivor.has_database(promoted="", operation=operation)
    survivor.loses_quorum(reboots=False)
    survivor.peer = TERMINATED
    result = survivor.look()
    wanted = messages.QUORUM_RESTORED if goes_on else messages.REPLICA_MAY_BE_BEHIND
    assert (result.repair or result.waiting).code == wanted.code
    assert bool(survivor.changes()) == goes_on


def test_an_interrupted_removal_keeps_the_evidence_that_its_confirmation_erases(survivor):
    survivor.has_database(promoted=OWN.name, operation="start")
    survivor.look()
    survivor.loses_quorum(reboots=False)
    survivor.peer = TERMINATED
    survivor.node.answers["pcs"] = RunResult(1, "", "Error: pcsd is busy")
    with pytest.raises(HelperError):
        survivor.look()
    del survivor.node.answers["pcs"]
    survivor.has_database(promoted="", operation="erased")
    assert survivor.look().repair.code == messages.QUORUM_RESTORED.code


def test_a_start_that_ec2_declines_is_no_repair(survivor):
    survivor.peer = replace(STOPPED, reason="Server.ScheduledStop")
    survivor.node.has_capacity = False
    assert survivor.runs_alone().repair is None
    survivor.node.has_capacity = True
    assert survivor.look().repair.code == messages.RETIRED_STARTED.code
    survivor.look()  # a stale answer
    assert survivor.node.started == [OTHER.instance_id] * 2


@pytest.mark.parametrize("flags", ["2Node", "Qdevice", "WaitForAll AutoTieBreaker", "2Node New"])
def test_other_rules_of_quorum_are_not_plain(survivor, flags):
    assert votequorum.votes(survivor.node.host()).is_plain
    survivor.node.flags = flags
    assert not votequorum.votes(survivor.node.host()).is_plain


def test_output_that_is_not_understood_decides_nothing(survivor):
    survivor.node.answers["corosync-quorumtool"] = RunResult(
        1, "Cannot initialize QUORUM service", ""
    )
    with pytest.raises(HelperError) as failed:
        survivor.look()
    assert failed.value.code == messages.VOTES_NOT_SHOWN.code


def test_a_hung_member_is_fenced_once_and_never_confirmed(survivor):
    survivor.check = IMPAIRED
    assert survivor.waits_for_hung_peer().repair.code == messages.HUNG_RESTARTED.code
    for _ in range(2):  # EC2 still describes the same boot
        survivor.now += IMPAIRED_FOR
        assert survivor.look().repair is None
    assert survivor.changes() == [f"stonith_admin --reboot {OTHER.name} --timeout=540"]


@pytest.mark.parametrize("status", ["ok", "initializing", "insufficient-data", "impaired", None])
def test_nothing_is_fenced_without_a_dated_failure(survivor, status):
    survivor.check = status and StatusCheck(status)
    assert survivor.waits_for_hung_peer().waiting.code == messages.PEER_NOT_STOPPED.code
    assert survivor.changes() == []


def test_a_member_whose_pcsd_answers_is_not_hung(survivor):
    survivor.check, survivor.answers = IMPAIRED, True
    assert survivor.waits_for_hung_peer().waiting.code == messages.PEER_NOT_STOPPED.code
    assert survivor.changes() == []


def test_an_instance_type_that_may_have_instance_store_is_not_stopped(survivor):
    survivor.check = IMPAIRED
    waiting = survivor.waits_for_hung_peer("i4i.large").waiting
    assert (waiting.code, survivor.changes()) == (messages.HUNG_WITH_INSTANCE_STORE.code, [])


def down_for_a_minute(survivor, reason):
    """Return the result once the peer has been stopped for a minute, and a spare waits."""
    address = str(NEWCOMER.address)
    survivor.node.tagged[NEWCOMER.instance_id] = Described("running", address=address)
    survivor.node.blank.add(address)
    survivor.peer = replace(STOPPED, reason=reason)
    survivor.runs_alone()
    survivor.now += 60
    return survivor.look(Offer(NEWCOMER.instance_id, OFFERED))


@pytest.mark.parametrize(
    "reason",
    [
        "Server.SpotInstanceShutdown",
        "Client.VolumeLimitExceeded",
        "Client.InvalidKMSKey.InvalidState",
        "Server.NotInventedYet",
    ],
)
def test_every_stop_that_is_not_the_owners_counts_towards_a_replacement(survivor, reason):
    assert down_for_a_minute(survivor, reason).waiting.code == messages.START_AWAITED.code


@pytest.mark.parametrize(
    "reason", ["Client.InstanceInitiatedShutdown", "Client.UserInitiatedHibernate", ""]
)
def test_the_owners_stop_and_an_unknown_one_do_not(survivor, reason):
    assert down_for_a_minute(survivor, reason).waiting is None


def test_a_hibernated_member_is_spared_although_it_was_fenced(survivor, monkeypatch):
    monkeypatch.setattr(
        "muster_common.pacemaker.cluster_state._rebooted", lambda _: {OTHER.name: 200.0}
    )
    assert survivor.runs_alone().spared == ()
    result = down_for_a_minute(survivor, "Client.UserInitiatedHibernate")
    assert (result.spared, result.waiting) == ((OTHER.instance_id,), None)


def pair(tag, name, value):
    return f'<{tag}><nvpair name="{name}" value="{value}"/></{tag}>'


def requires(value, kind="ocf"):
    return f'<primitive class="{kind}">{pair("meta_attributes", "requires", value)}</primitive>'


@pytest.mark.parametrize(
    ("parent", "element", "refuses"),
    [
        ("crm_config", pair("cluster_property_set", "no-quorum-policy", "Ignore"), True),
        ("crm_config", pair("cluster_property_set", "no-quorum-policy", "freeze"), False),
        (
            ".",
            f"<rsc_defaults>{pair('meta_attributes', 'requires', 'quorum')}</rsc_defaults>",
            True,
        ),
        ("resources", requires("nothing"), True),
        ("resources", requires("unfencing"), False),
        ("resources", requires("nothing", "stonith"), False),
    ],
)
def test_no_member_is_replaced_that_could_run_without_quorum(survivor, parent, element, refuses):
    survivor.configure(f"configuration/{parent}", element)
    wanted = messages.REPLACEMENT_NEEDS_QUORUM if refuses else messages.START_AWAITED
    assert down_for_a_minute(survivor, "Server.InternalError").waiting.code == wanted.code


@pytest.mark.parametrize("answers", [False, True])
def test_no_removal_without_a_list_that_has_this_node(survivor, monkeypatch, answers):
    def tagged(*_):
        if not answers:
            raise HelperError(EC2_NOT_ANSWERING(what="it", why="denied"), refused=False)
        return {}

    host = replace(survivor.node.host(), tagged=tagged)
    monkeypatch.setattr(survivor.node, "host", lambda: host)
    survivor.loses_quorum(reboots=True)
    survivor.peer = TERMINATED
    survivor.look()
    survivor.now += 3600
    assert survivor.look().waiting.code == messages.SUCCESSORS_UNKNOWN.code
    assert survivor.changes() == []


@pytest.mark.parametrize("state", ["running", "stopping"])
def test_a_fence_that_ec2_has_not_carried_out_gives_no_quorum(survivor, state):
    """After an assumed reset, Pacemaker shows the member as cleanly offline."""
    survivor.peer = Described(state, launched=100.0)
    survivor.node.fences[OTHER.name] = "success"
    survivor.runs_alone()
    survivor.loses_quorum(reboots=True)
    assert survivor.look().waiting.code == messages.PEER_NOT_STOPPED.code
    assert survivor.changes() == []


def test_a_survivor_with_the_fallback_may_have_been_fenced_while_it_ran(survivor):
    device = '<primitive id="dog" class="stonith" type="fence_muster_watchdog"/>'
    survivor.configure("configuration/resources", device)
    survivor.look()
    survivor.loses_quorum(reboots=False)
    survivor.peer = TERMINATED
    assert survivor.look().waiting.code == messages.LIST_AWAITED.code
    assert survivor.changes() == []


def marked_for_its_replacement(survivor):
    """Return the offer of the spare, once root has marked the peer that does not start."""
    survivor.node.has_capacity, spare = False, Offer(NEWCOMER.instance_id, OFFERED)
    result = down_for_a_minute(survivor, "Server.InternalError")
    for _ in range(20):
        if result.retiring:
            return spare
        survivor.now += 30
        result = survivor.look(spare)
    raise AssertionError(result)


def test_member_that_cannot_start_is_marked_and_then_removed_for_a_spare(survivor):
    spare = marked_for_its_replacement(survivor)
    assert (RETIRING in survivor.node.live, REMOVE in survivor.changes()) == (True, False)
    assert survivor.node.started == [OTHER.instance_id]
    survivor.look(spare)
    survivor.now += RETIRED_AFTER
    assert survivor.look(spare).repair.code == messages.UNSTARTABLE_REMOVED.code
    assert survivor.changes()[-1] == REMOVE


def test_marked_member_that_starts_after_all_loses_its_mark_and_stays(survivor):
    spare = marked_for_its_replacement(survivor)
    survivor.node.nodes[OTHER.name] = {"online": "true", "unclean": "false"}
    survivor.now += RETIRED_AFTER
    assert survivor.look(spare).retiring == ()
    assert (RETIRING in survivor.node.live, REMOVE in survivor.changes()) == (False, False)
