"""`offer`, `admit`, `expel`, `withdraw`: a running cluster gains and loses members."""

import json
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import XML, SubElement, tostring

import pytest

from fake_member import CALLED_FOR, DEVICE, LIVE, MAP, THIRD, FakeMember
from fake_node import IDENTITY, LAY, MEMBERS
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import files as cluster_files
from muster_common.messages.cluster import membership
from muster_common.messages.cluster import running as running_cluster
from muster_common.model.steps import Verb
from muster_common.safety.fence_holds import Hold
from muster_helper.bootstrap.authorize_pcs import trust
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.dispatcher import Request
from muster_helper.survey import survey
from muster_helper.system.ec2_instance import Described
from muster_helper.system.fault_points import POINTS
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import (
    AdmitParams,
    ExpelParams,
    Identity,
    OfferParams,
    SurveyParams,
    TrustParams,
    WithdrawParams,
)
from muster_spec.protocol.members import Member
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from refused import failed, refused

THREE = replace(IDENTITY, members=(*MEMBERS, THIRD))
SHARED, OFFERED = "t" * 128, "o" * 128


@pytest.fixture
def conductor(tmp_path: Path) -> FakeMember:
    """A member of a running cluster of two, whose pcs knows both."""
    node = FakeMember(tmp_path / "node")
    lay(node.host(), LAY)
    trust(node.host(), TrustParams(IDENTITY))
    for name in ("corosync", "pacemaker"):
        node.units[f"{name}.service"] = ["loaded", "active", "enabled"]
    node.live = LIVE
    node.nodes = {m.name: {"online": "true", "unclean": "false"} for m in MEMBERS}
    node.calls.clear()
    return node


def digest(node: FakeMember) -> str:
    return load(Tags(), node.paths.user_data, node.paths.spec).digest


def admission(node: FakeMember) -> AdmitParams:
    return AdmitParams(THREE, THIRD.instance_id, OFFERED, Tags(), digest(node))


def departure(node: FakeMember, identity: Identity = IDENTITY, *, asked: bool) -> ExpelParams:
    leaving = MEMBERS[1].instance_id
    return ExpelParams(identity, leaving, asked, Tags(), digest(node), stays=False)


ENDED = Described("terminated")


def host_of(node: FakeMember, verb: Verb, told: Described | None = None) -> Host:
    """The node with an EC2 that, unless told otherwise, gives every reason for the verb."""
    reason = told or (CALLED_FOR if verb is Verb.ADMIT else ENDED)
    return replace(node.host(), instance=lambda _id, _region: reason)


def perform(
    node: FakeMember, verb: Verb, params: object, told: Described | None = None
) -> list[str]:
    return list(Request(verb, params).perform(host_of(node, verb, told))["changed"])


# --- admit ------------------------------------------------------------------------------------


@pytest.mark.parametrize(("launched", "kept"), [(95.0, False), (105.0, True)])
def test_newcomer_does_not_inherit_a_fence_of_its_name(conductor, launched, kept):
    conductor.fences = {THIRD.name: "success", MEMBERS[1].name: "success"}
    conductor.fences_ended = "1970-01-01 00:01:40Z"
    perform(conductor, Verb.ADMIT, admission(conductor), replace(CALLED_FOR, launched=launched))
    assert (THIRD.name in conductor.fences, MEMBERS[1].name in conductor.fences) == (kept, True)


def test_repeated_admission_keeps_the_members_own_fence(conductor):
    perform(conductor, Verb.ADMIT, admission(conductor))
    conductor.fences, conductor.fences_ended = {THIRD.name: "success"}, "1970-01-01 00:01:40Z"
    perform(conductor, Verb.ADMIT, admission(conductor))
    assert THIRD.name in conductor.fences


def test_a_newcomer_can_be_fenced_before_it_is_a_node(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADMIT, admission(conductor))
    order = [call[1:4] for call in conductor.ran("pcs")]
    assert order.index(("stonith", "update", DEVICE)) < order.index(("cluster", "node", "add"))
    assert conductor.listed() == [THIRD.name, *(m.name for m in MEMBERS)]
    assert conductor.device["pcmk_host_map"] == f"{MAP};{THIRD.name}:{THIRD.instance_id}"


def test_pacemaker_forgets_nodes_that_are_no_longer_listed_before_its_id_is_given_away(
    conductor: FakeMember,
) -> None:
    conductor.remembered = [*(m.name for m in MEMBERS), "ip-10-0-0-19"]
    changed = perform(conductor, Verb.ADMIT, admission(conductor))
    ran = [call[:4] for call in conductor.calls]
    forgotten = ran.index(("crm_node", "--force", "--remove", "ip-10-0-0-19"))
    assert forgotten < ran.index(("pcs", "cluster", "node", "add"))
    assert "Pacemaker no longer knows ip-10-0-0-19" in changed
    assert conductor.remembered == [m.name for m in MEMBERS]


def test_the_rules_of_two_nodes_end_with_the_third(conductor: FakeMember) -> None:
    changed = perform(conductor, Verb.ADMIT, admission(conductor))
    assert "pcmk_delay_max" not in conductor.device
    assert any("pcmk_delay_max ends" in line for line in changed)


def test_admitting_again_completes_and_then_changes_nothing(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADMIT, admission(conductor))
    before = conductor.snapshot(), conductor.live
    assert perform(conductor, Verb.ADMIT, admission(conductor)) == []
    assert (conductor.snapshot(), conductor.live) == before
    assert conductor.calls[-1] != ()
    assert len(conductor.ran("pcs", "cluster", "node", "add")) == 1
    assert conductor.ran("pcs", "cluster", "sync")  # some member may have missed the file


def test_administrators_settings_are_kept(conductor: FakeMember) -> None:
    conductor.live = conductor.live.replace(
        "</instance_attributes>",
        '<nvpair name="power_timeout" value="99"/></instance_attributes>',
    )
    perform(conductor, Verb.ADMIT, admission(conductor))
    assert conductor.device["power_timeout"] == "99"


def test_admission_needs_a_running_cluster(conductor: FakeMember) -> None:
    conductor.units["pacemaker.service"][1] = "inactive"
    with refused(running_cluster.CLUSTER_NOT_RUNNING):
        perform(conductor, Verb.ADMIT, admission(conductor))
    assert not conductor.ran("pcs")


@pytest.mark.parametrize(
    "told",
    [
        Described(),
        replace(CALLED_FOR, state="terminated"),
        replace(CALLED_FOR, state="archived"),
        replace(CALLED_FOR, tags={}),
        replace(CALLED_FOR, tags={"muster:cluster": "db"}),
        replace(CALLED_FOR, addresses=frozenset({"203.0.113.9"})),
    ],
)
def test_instance_that_ec2_does_not_list_for_the_cluster_is_not_admitted(
    conductor: FakeMember, told: Described
) -> None:
    """It would be given the cluster's keys."""
    before = conductor.live
    with refused(membership.NOT_OF_CLUSTER):
        perform(conductor, Verb.ADMIT, admission(conductor), told)
    assert not conductor.ran("pcs")
    assert conductor.live == before


def test_listed_member_need_not_be_in_ec2s_list(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADMIT, admission(conductor))
    assert perform(conductor, Verb.ADMIT, admission(conductor), Described()) == []


def test_with_static_discovery_only_the_specs_peers_are_admitted(conductor: FakeMember) -> None:
    peers = ", ".join(
        f'{{instance_id = "{m.instance_id}", address = "{m.address}", name = "{m.name}"}}'
        for m in MEMBERS
    )
    spec = conductor.paths.spec
    text = spec.read_text()
    spec.write_text(f'{text}\n[discovery]\nsource = "static"\npeers = [{peers}]\n')
    with refused(membership.NOT_IN_PEERS):
        perform(conductor, Verb.ADMIT, admission(conductor))
    third = (
        f'{{instance_id = "{THIRD.instance_id}", address = "{THIRD.address}",'
        f' name = "{THIRD.name}"}}'
    )
    spec.write_text(f'{text}\n[discovery]\nsource = "static"\npeers = [{peers}, {third}]\n')
    assert perform(conductor, Verb.ADMIT, admission(conductor), Described())


@pytest.mark.parametrize("verb", [Verb.ADMIT, Verb.EXPEL])
def test_only_pacemakers_dc_changes_the_members(conductor: FakeMember, verb: Verb) -> None:
    conductor.dc = MEMBERS[1].name
    params = admission(conductor) if verb is Verb.ADMIT else departure(conductor, asked=True)
    with failed(running_cluster.NOT_DC, dc=MEMBERS[1].name):
        perform(conductor, verb, params)
    assert not conductor.ran("pcs")


@pytest.mark.parametrize(
    "wrong", [{"instance_id": "i-0fffffffffffffff0"}, {"address": IPv4Address("10.0.0.99")}]
)
@pytest.mark.parametrize("verb", [Verb.ADMIT, Verb.EXPEL])
def test_daemon_cannot_change_a_members_instance_id(
    conductor: FakeMember, verb: Verb, wrong: dict[str, Any]
) -> None:
    """The fencing device would stop that one instead."""
    third = THIRD if verb is Verb.ADMIT else MEMBERS[1]
    said = replace(IDENTITY, members=(replace(MEMBERS[0], **wrong), MEMBERS[1]))
    if verb is Verb.ADMIT:
        said = replace(said, members=(MEMBERS[0], replace(MEMBERS[1], **wrong), third))
        params: object = replace(admission(conductor), identity=said)
    else:
        params = departure(conductor, said, asked=True)
    before = conductor.live
    own = verb is Verb.EXPEL and "address" in wrong  # the helper sees its own address first
    with refused(cluster_files.ADDRESS_NOT_HERE) if own else failed(membership.MEMBERS_UNKNOWN):
        perform(conductor, verb, params)
    assert not conductor.ran("pcs")
    assert conductor.live == before


def test_node_with_another_spec_is_not_admitted(conductor: FakeMember) -> None:
    with refused(cluster_files.SPEC_CHANGED):
        perform(conductor, Verb.ADMIT, replace(admission(conductor), spec_digest="0" * 64))


# --- expel ------------------------------------------------------------------------------------


def gone(node: FakeMember) -> None:
    node.nodes[MEMBERS[1].name] = {"online": "false", "unclean": "true"}


def test_a_fence_that_can_never_end_is_confirmed_first(conductor: FakeMember) -> None:
    gone(conductor)
    changed = perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    programs = [call[0] for call in conductor.calls]
    remove = conductor.calls.index(
        ("pcs", "cluster", "node", "remove", MEMBERS[1].name, "--skip-offline", "--force")
    )
    assert programs.index("stonith_admin") < remove
    assert "confirmed to be off: i-00000000000000002 is terminated" in changed[0]
    assert conductor.listed() == [MEMBERS[0].name]
    assert conductor.device["pcmk_host_map"] == f"{MEMBERS[0].name}:{MEMBERS[0].instance_id}"


def test_the_fence_of_a_terminated_member_is_confirmed_alone(conductor: FakeMember) -> None:
    gone(conductor)
    perform(conductor, Verb.EXPEL, replace(departure(conductor, asked=False), stays=True))
    assert conductor.nodes[MEMBERS[1].name]["unclean"] == "false"
    assert not conductor.ran("pcs")


def test_foreign_host_at_a_terminated_members_address_is_not_contacted(
    conductor: FakeMember,
) -> None:
    gone(conductor)
    perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert conductor.known_at_removal == [MEMBERS[0].name]


@pytest.mark.parametrize("state", ["stopped", "running", "shutting-down", "archived", ""])
def test_only_terminated_is_terminated(conductor: FakeMember, state: str) -> None:
    gone(conductor)
    before = conductor.live
    with refused(membership.NOT_TERMINATED):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=False), Described(state))
    assert not [c for c in conductor.calls if c[0] in {"pcs", "stonith_admin"}]
    assert conductor.live == before


def test_removing_a_member_unknown_to_ec2_needs_manual_confirmation(
    conductor: FakeMember,
) -> None:
    """No fence of it can succeed: waiting would be for good."""
    gone(conductor)
    for state, message in (("", membership.INSTANCE_FORGOTTEN), ("stopped", membership.NOT_FENCED)):
        with refused(message):
            perform(conductor, Verb.EXPEL, departure(conductor, asked=True), Described(state))


def held(node: FakeMember) -> str:
    """End the second member's fence early; return the id of its hold."""
    hold = Hold(MEMBERS[1].name, "ab", 100)
    node.nodes[hold.target] = {"online": "false", "unclean": "false"}
    cib = XML(node.live)
    configuration = cib.find("configuration")
    if (constraints := configuration.find("constraints")) is None:
        constraints = SubElement(configuration, "constraints")
    SubElement(constraints, "rsc_ticket", id=hold.constraint, ticket=hold.ticket)
    node.live = tostring(cib, encoding="unicode")
    node.answers["crm_ticket"] = RunResult(105, "", "No such ticket")
    return hold.constraint


@pytest.mark.parametrize(
    ("state", "message"), [("stopping", membership.NOT_FENCED), ("", membership.INSTANCE_FORGOTTEN)]
)
def test_member_with_a_fence_hold_is_not_removed_while_it_may_run(conductor, state, message):
    constraint = held(conductor)
    with refused(message):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=True), Described(state))
    assert constraint in conductor.live
    assert not conductor.ran("pcs")


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_removal_of_a_terminated_member_releases_its_fence_hold(conductor, is_interrupted):
    constraint, params = held(conductor), departure(conductor, asked=False)
    if is_interrupted:
        conductor(
            ("pcs", "cluster", "node", "remove", MEMBERS[1].name, "--skip-offline", "--force"),
            timeout=1,
        )
    perform(conductor, Verb.EXPEL, params)
    assert constraint not in conductor.live
    assert conductor.device["pcmk_host_map"] == f"{MEMBERS[0].name}:{MEMBERS[0].instance_id}"


def test_member_stays_if_its_fence_cannot_be_confirmed(conductor: FakeMember) -> None:
    gone(conductor)
    conductor.answers["stonith_admin"] = RunResult(1, "", "Connection refused")
    with failed(membership.FENCE_NOT_CONFIRMED):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert MEMBERS[1].name in conductor.listed()


def test_a_member_that_runs_does_not_go_unasked(conductor: FakeMember) -> None:
    with refused(membership.STILL_ONLINE):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert not conductor.ran("pcs")


def test_running_member_is_removed_only_with_roots_mark(conductor: FakeMember) -> None:
    conductor.mark(MEMBERS[0].name)
    with refused(membership.NOT_ASKED_TO_LEAVE):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=True))
    assert not conductor.ran("pcs")


def test_resources_move_before_a_leaving_member_is_removed(conductor: FakeMember) -> None:
    conductor.mark(MEMBERS[1].name)
    assert survey(conductor.host(), SurveyParams(IDENTITY)).leaving == (MEMBERS[1].name,)
    perform(conductor, Verb.EXPEL, departure(conductor, asked=True), Described("running"))
    order = [call[:4] for call in conductor.calls if call[0] in {"pcs", "crm_resource"}]
    standby = order.index(("pcs", "node", "standby", MEMBERS[1].name))
    waited = next(n for n, call in enumerate(order) if call[0] == "crm_resource")
    removed = order.index(("pcs", "cluster", "node", "remove"))
    assert standby < waited < removed
    assert not conductor.ran("stonith_admin")


@pytest.mark.parametrize("third", [{"online": "false"}, {"online": "true", "pending": "true"}])
def test_removal_that_would_lose_quorum_is_refused(
    conductor: FakeMember, third: dict[str, str]
) -> None:
    gone(conductor)
    perform(conductor, Verb.ADMIT, admission(conductor))
    conductor.nodes[THIRD.name] = third
    conductor.calls.clear()
    with refused(membership.QUORUM_AT_RISK):
        perform(conductor, Verb.EXPEL, departure(conductor, THREE, asked=False))
    assert not conductor.ran("pcs")


def test_removal_is_refused_during_the_nodes_fence(conductor: FakeMember) -> None:
    """Its end would have Pacemaker write the node into the CIB again."""
    gone(conductor)
    conductor.fences = {MEMBERS[1].name: "pending"}
    with failed(membership.FENCE_UNDER_WAY):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert conductor.ran("stonith_admin")
    assert not conductor.ran("pcs")
    conductor.fences = {MEMBERS[1].name: "failed"}
    assert perform(conductor, Verb.EXPEL, departure(conductor, asked=False))


def test_node_removal_is_repeated_while_pacemaker_still_lists_it(conductor: FakeMember) -> None:
    """Or the next node, which gets the free Corosync id, would never be let in."""
    gone(conductor)
    conductor.remembered, conductor.deaf = [MEMBERS[0].name, MEMBERS[1].name], 2
    changed = perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert f"Pacemaker no longer knows {MEMBERS[1].name}" in changed
    assert conductor.remembered == [MEMBERS[0].name]


def test_a_departure_waits_for_pacemaker_to_forget_and_can_be_finished_later(
    conductor: FakeMember,
) -> None:
    gone(conductor)
    conductor.remembered, conductor.deaf = [MEMBERS[0].name, MEMBERS[1].name], 100
    with failed(membership.STALE_NODES_LEFT, nodes=MEMBERS[1].name):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert MEMBERS[1].instance_id in conductor.device["pcmk_host_map"]
    conductor.deaf = 0
    alone = replace(IDENTITY, members=MEMBERS[:1])
    perform(conductor, Verb.EXPEL, departure(conductor, alone, asked=False))
    assert conductor.remembered == [MEMBERS[0].name]
    assert MEMBERS[1].instance_id not in conductor.device["pcmk_host_map"]


def test_departure_does_not_hide_an_interrupted_earlier_one(
    conductor: FakeMember,
) -> None:
    """It sets the whole fencing map, which alone showed that Pacemaker was to forget somebody."""
    gone(conductor)
    conductor.remembered = [MEMBERS[0].name, MEMBERS[1].name, "ip-10-0-0-19"]
    changed = perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    assert "Pacemaker no longer knows ip-10-0-0-19" in changed
    assert conductor.remembered == [MEMBERS[0].name]


def test_requested_removal_never_confirms_the_fence_of_a_possibly_running_member(
    conductor: FakeMember,
) -> None:
    gone(conductor)  # unclean: its fence is not over
    with refused(membership.NOT_FENCED):
        perform(conductor, Verb.EXPEL, departure(conductor, asked=True), Described("running"))
    assert not conductor.ran("stonith_admin")
    assert not conductor.ran("pcs")


def test_pcs_is_never_forced_about_a_member_that_runs(conductor: FakeMember) -> None:
    conductor.mark(MEMBERS[1].name)
    perform(conductor, Verb.EXPEL, departure(conductor, asked=True), Described("running"))
    assert not [call for call in conductor.calls if "--force" in call]


def test_node_never_removes_itself(conductor: FakeMember) -> None:
    mine = replace(departure(conductor, asked=True), leaving=MEMBERS[0].instance_id)
    with refused(membership.REMOVES_ITSELF):
        perform(conductor, Verb.EXPEL, mine)


def test_taking_out_again_changes_nothing(conductor: FakeMember) -> None:
    gone(conductor)
    perform(conductor, Verb.EXPEL, departure(conductor, asked=False))
    before = conductor.snapshot(), conductor.live
    assert perform(conductor, Verb.EXPEL, departure(conductor, asked=False)) == []
    assert (conductor.snapshot(), conductor.live) == before


class KilledError(Exception):
    """The helper died."""


def killed_at(node: FakeMember, point: str, verb: Verb, params: object) -> None:
    def reach(reached: str) -> None:
        if reached == point:
            raise KilledError

    with pytest.raises(KilledError):
        Request(verb, params).perform(replace(host_of(node, verb), reach=reach))


def test_a_departure_that_was_cut_off_is_seen_and_completed(conductor: FakeMember) -> None:
    conductor.live = conductor.live.replace(f'"{MAP}"', f'"{MAP};{THIRD.name}:{THIRD.instance_id}"')
    conductor._update_device({"pcmk_delay_max": ""})
    perform(conductor, Verb.ADMIT, admission(conductor))
    conductor.nodes[THIRD.name] = {"online": "false", "unclean": "true"}
    leaving = replace(departure(conductor, THREE, asked=False), leaving=THIRD.instance_id)
    killed_at(conductor, "expel:middle-removed", Verb.EXPEL, leaving)
    # The members know by now whom corosync.conf lists, and nobody asks for this departure again.
    assert survey(conductor.host(), SurveyParams(IDENTITY)).lingering == (THIRD.instance_id,)
    assert "pcmk_delay_max" not in conductor.device
    perform(conductor, Verb.EXPEL, replace(leaving, identity=IDENTITY))
    assert conductor.device["pcmk_host_map"] == MAP
    assert conductor.device["pcmk_delay_max"] == "5"
    assert survey(conductor.host(), SurveyParams(IDENTITY)).lingering == ()


def test_abandoned_admission_is_rolled_back(conductor: FakeMember) -> None:
    killed_at(conductor, "admit:middle-mapped", Verb.ADMIT, admission(conductor))
    found = survey(conductor.host(), SurveyParams(IDENTITY))
    assert found.lingering == (THIRD.instance_id,)
    assert found.map_faults == ()
    undone = replace(departure(conductor, asked=False), leaving=THIRD.instance_id)
    perform(conductor, Verb.EXPEL, undone)
    assert conductor.device["pcmk_host_map"] == MAP
    assert conductor.device["pcmk_delay_max"] == "5"
    assert perform(conductor, Verb.EXPEL, undone) == []


# --- trust, offer ------------------------------------------------------------------------------


def test_a_member_learns_a_new_one_by_the_token_it_has(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADMIT, admission(conductor))
    perform(conductor, Verb.TRUST, TrustParams(THREE))
    known = json.loads((conductor.root / "var/lib/pcsd/known-hosts").read_text())["known_hosts"]
    assert len({entry["token"] for entry in known.values()}) == 1
    assert set(known) == {m.name for m in THREE.members}


def test_a_node_of_another_cluster_offers_nothing(conductor: FakeMember) -> None:
    other = replace(IDENTITY, uuid="cd" * 16)
    with refused(cluster_files.COROSYNC_CONF_FOREIGN):
        perform(conductor, Verb.OFFER, OfferParams(other, OFFERED))
    assert not conductor.ran("pcs")


# --- survey -----------------------------------------------------------------------------------


def test_members_are_read_from_the_running_cluster(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADMIT, admission(conductor))
    facts = survey(conductor.host(), SurveyParams(IDENTITY))
    assert set(facts.members) == {
        Member(m.instance_id, m.name, str(m.address)) for m in THREE.members
    }


def test_membership_changes_reach_every_fault_point(
    conductor: FakeMember, newcomer: FakeMember
) -> None:
    reached: list[str] = []

    def at(node: FakeMember, verb: Verb, params: object) -> None:
        Request(verb, params).perform(replace(host_of(node, verb), reach=reached.append))

    at(newcomer, Verb.OFFER, OfferParams(IDENTITY, OFFERED))
    lay(newcomer.host(), LAY)
    newcomer.paths.cib.unlink()
    at(newcomer, Verb.WITHDRAW, WithdrawParams(IDENTITY))
    at(conductor, Verb.ADMIT, admission(conductor))
    conductor.nodes[THIRD.name] = {"online": "true", "unclean": "false"}
    gone(conductor)
    at(conductor, Verb.EXPEL, departure(conductor, THREE, asked=False))
    verbs = (Verb.OFFER, Verb.WITHDRAW, Verb.ADMIT, Verb.EXPEL)
    assert reached == [point for verb in verbs for point in POINTS[verb]]


# --- requests that root does not follow -----------------------------------------------------------


@pytest.mark.parametrize("newcomer", [MEMBERS[0].instance_id, "i-0000000000000beef"])
def test_newcomer_must_be_another_node_of_the_request(conductor: FakeMember, newcomer: str) -> None:
    with refused(membership.NEWCOMER_NOT_LISTED):
        perform(conductor, Verb.ADMIT, replace(admission(conductor), newcomer=newcomer))
    assert conductor.ran("pcs") == []


def test_member_missing_from_the_host_map_must_be_confirmed_by_ec2(conductor: FakeMember) -> None:
    conductor._update_device({"pcmk_host_map": f"{MEMBERS[0].name}:{MEMBERS[0].instance_id}"})
    with refused(membership.NOT_OF_CLUSTER, instance=MEMBERS[1].instance_id):
        perform(conductor, Verb.ADMIT, admission(conductor))
    assert conductor.ran("pcs") == []


def test_vote_of_the_leaving_member_does_not_count(conductor, monkeypatch):
    perform(conductor, Verb.ADMIT, admission(conductor))
    monkeypatch.setattr("muster_helper.cluster.cib.leaving", lambda _: {MEMBERS[1].name})
    conductor.nodes[THIRD.name] = {"online": "false"}
    conductor.calls.clear()
    with refused(membership.QUORUM_AT_RISK):
        perform(conductor, Verb.EXPEL, departure(conductor, THREE, asked=True))
    assert not conductor.ran("pcs")
