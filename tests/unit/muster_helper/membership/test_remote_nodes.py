"""`add-remote`, `remove-remote`, `withdraw`: a running cluster gains and loses remote nodes."""

from base64 import b64decode, b64encode
from dataclasses import replace
from pathlib import Path

import pytest

from fake_member import CALLED_FOR, DEVICE, LIVE, MAP, THIRD, FakeMember
from fake_node import IDENTITY, LAY, MEMBERS, SPEC
from muster.cluster import cluster_change
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import membership
from muster_common.messages.cluster import remote_nodes as messages
from muster_common.messages.cluster.files import CLUSTER_DIFFERS, NODE_IS_REMOTE
from muster_common.messages.message import Message
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.steps import Verb
from muster_common.pacemaker.attributes import REBOOTS
from muster_helper.bootstrap.authorize_pcs import trust
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.cluster import pcs_tokens
from muster_helper.dispatcher import Request
from muster_helper.membership.join_token import worded
from muster_helper.survey import survey
from muster_helper.system.ec2_instance import Described
from muster_spec.protocol.helper_protocol import (
    AddRemoteParams,
    AdmitParams,
    ExpelParams,
    Identity,
    OfferParams,
    RebootParams,
    SurveyParams,
    TrustParams,
    WireMember,
    WithdrawParams,
)
from muster_spec.protocol.members import Member
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from refused import failed, refused

OFFERED = "o" * 128
OWN = Member(THIRD.instance_id, THIRD.name, str(THIRD.address))
REMOTES = SPEC + "\n[remote]\nmax = 1\nmembers = 2\n"


@pytest.fixture
def conductor(tmp_path: Path) -> FakeMember:
    """A member of a running cluster of two that may have one remote node."""
    node = FakeMember(tmp_path / "node")
    lay(node.host(), LAY)
    trust(node.host(), TrustParams(IDENTITY))
    for name in ("corosync", "pacemaker"):
        node.units[f"{name}.service"] = ["loaded", "active", "enabled"]
    node.paths.spec.write_text(REMOTES)
    node.live = LIVE
    node.nodes = {m.name: {"online": "true", "unclean": "false"} for m in MEMBERS}
    node.calls.clear()
    return node


def digest(node: FakeMember) -> str:
    return load(Tags(), node.paths.user_data, node.paths.spec).digest


def perform(
    node: FakeMember, verb: Verb, told: Described = CALLED_FOR, remote: WireMember = THIRD
) -> list[str]:
    about = digest(node)
    params: object = AddRemoteParams(IDENTITY, remote, OFFERED, Tags(), about)
    if verb is Verb.REMOVE_REMOTE:
        asked = told.state != "terminated"
        params = ExpelParams(IDENTITY, remote.instance_id, asked, Tags(), about, stays=False)
    host = replace(node.host(), instance=lambda _id, _region: told)
    return list(Request(verb, params).perform(host)["changed"])


def test_a_remote_node_can_be_fenced_before_the_cluster_connects_to_it(
    conductor: FakeMember,
) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    order = [call[1:4] for call in conductor.ran("pcs")]
    added = order.index(("cluster", "node", "add-remote"))
    assert order.index(("stonith", "update", DEVICE)) < added
    assert conductor.device["pcmk_host_map"] == f"{MAP};{THIRD.name}:{THIRD.instance_id}"
    assert conductor.listed() == [member.name for member in MEMBERS]


def test_two_members_with_a_remote_node_keep_the_rules_of_two(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    assert conductor.device["pcmk_delay_max"] == "5"


def test_adding_it_again_changes_nothing(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    before = conductor.live
    assert perform(conductor, Verb.ADD_REMOTE) == []
    assert conductor.live == before


def test_members_list_their_remote_nodes_and_none_is_a_leftover(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    facts = survey(conductor.host(), SurveyParams(IDENTITY))
    assert (facts.remotes, facts.lingering) == ((OWN,), ())
    assert [member.name for member in facts.members] == [member.name for member in MEMBERS]


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        (SPEC, messages.REMOTE_NOT_WANTED),
        (REMOTES.replace("members = 2", "members = 3"), messages.REMOTE_NOT_WANTED),
    ],
    ids=["none are wanted", "a member is missing"],
)
def test_roots_spec_decides_whether_remote_nodes_are_allowed(
    conductor: FakeMember, spec: str, message: Message
) -> None:
    conductor.paths.spec.write_text(spec)
    with failed(message):
        perform(conductor, Verb.ADD_REMOTE)
    assert not conductor.ran("pcs")


def test_remote_node_beyond_the_limit_is_refused(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    other = WireMember("i-00000000000000004", "ip-10-0-0-14", THIRD.address + 1)
    with failed(messages.REMOTE_NOT_WANTED):
        perform(conductor, Verb.ADD_REMOTE, remote=other)


@pytest.mark.parametrize(
    "told", [Described(), replace(CALLED_FOR, tags={}), replace(CALLED_FOR, state="stopped")]
)
def test_only_an_instance_of_this_cluster_gets_its_key(
    conductor: FakeMember, told: Described
) -> None:
    with refused(membership.NOT_OF_CLUSTER):
        perform(conductor, Verb.ADD_REMOTE, told)
    assert not conductor.ran("pcs")


def test_a_remote_node_never_takes_a_members_place_in_the_fencing_map(
    conductor: FakeMember,
) -> None:
    with refused(membership.MEMBER_EXISTS):
        perform(conductor, Verb.ADD_REMOTE, remote=replace(THIRD, name=MEMBERS[1].name))


def test_terminated_remote_node_is_confirmed_off_and_removed(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    conductor.nodes[THIRD.name] |= {"online": "false", "unclean": "true"}
    perform(conductor, Verb.REMOVE_REMOTE, Described("terminated"))
    assert conductor.ran("stonith_admin", "--confirm", THIRD.name)
    assert conductor.device["pcmk_host_map"] == MAP
    assert survey(conductor.host(), SurveyParams(IDENTITY)).remotes == ()


def test_running_remote_node_leaves_only_with_roots_mark(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    with refused(membership.NOT_ASKED_TO_LEAVE):
        perform(conductor, Verb.REMOVE_REMOTE)
    conductor.mark(THIRD.name)
    near = f'<rsc_location id="near" rsc="{THIRD.name}" node="{MEMBERS[0].name}"/>'
    conductor.live = conductor.live.replace(
        "<constraints", f"<constraints>{near}</constraints><x", 1
    )
    perform(conductor, Verb.REMOVE_REMOTE)
    [standby] = conductor.ran("pcs", "node", "standby", THIRD.name)
    *_, removed = conductor.ran("cibadmin", "--delete")
    assert conductor.calls.index(standby) < conductor.calls.index(removed)
    assert THIRD.name not in conductor.live  # nor is its standby kept for the next of this name


def test_leaving_remote_node_is_disconnected_and_cleaned_up_before_it_is_purged(conductor):
    """Pacemaker fences a remote node that is purged while members still hold its state."""
    perform(conductor, Verb.ADD_REMOTE)
    conductor.mark(THIRD.name)
    conductor.calls.clear()
    perform(conductor, Verb.REMOVE_REMOTE)
    steps = [
        ("crm_resource", "--resource"),
        ("crm_resource", "--wait"),
        ("cibadmin", "--delete"),
        ("crm_resource", "--wait"),
        ("crm_node", "--force"),
    ]
    assert [call[:2] for call in conductor.calls if call[:2] in steps][-len(steps) :] == steps
    assert not conductor.ran("stonith_admin")


def test_leftovers_of_an_interrupted_removal_are_deleted(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    conductor.mark(THIRD.name)
    conductor.without_resource(THIRD.name)
    perform(conductor, Verb.REMOVE_REMOTE)
    assert THIRD.name not in conductor.live


# --- on the remote node itself ----------------------------------------------------------------


@pytest.fixture
def remote(newcomer: FakeMember) -> FakeMember:
    """A node on which the cluster's pcs has started Pacemaker Remote."""
    newcomer.units["pacemaker_remote.service"] = ["loaded", "active", "enabled"]
    newcomer.paths.pacemaker_key.write_bytes(b"k" * 256)
    token = b64encode(worded(IDENTITY, OFFERED)).decode()
    newcomer.paths.pcs_users.write_text(f'[{{"token": "{token}"}}]')
    return newcomer


def test_remote_node_knows_its_cluster(remote: FakeMember) -> None:
    other = replace(IDENTITY, uuid="cd" * 16)

    def serves(identity: Identity) -> bool:
        return survey(remote.host(), SurveyParams(identity)).is_remote

    assert (serves(IDENTITY), serves(other)) == (True, False)


def test_a_removed_remote_node_ends_its_service(remote: FakeMember) -> None:
    remote.answers["cibadmin"] = RunResult(102, "", "Connection refused")
    Request(Verb.WITHDRAW, WithdrawParams(IDENTITY)).perform(remote.host())
    assert remote.units["pacemaker_remote.service"] == ["loaded", "inactive", "disabled"]
    assert not remote.paths.pacemaker_key.exists()
    assert not survey(remote.host(), SurveyParams(IDENTITY)).is_remote


def test_remote_node_still_in_the_cluster_keeps_running(remote: FakeMember) -> None:
    remote.live = LIVE
    remote(["pcs", "cluster", "node", "add-remote", MEMBERS[0].name, "10.0.0.11"], timeout=1.0)
    with refused(messages.REMOTE_IN_USE):
        Request(Verb.WITHDRAW, WithdrawParams(IDENTITY)).perform(remote.host())
    assert remote.units["pacemaker_remote.service"][1] == "active"


def test_a_remote_node_reboots_itself_when_its_turn_has_come(remote: FakeMember) -> None:
    own = remote.host().name
    remote.nodes = {m.name: {"online": "true"} for m in MEMBERS}
    remote.nodes[own] = {"online": "true", "standby": "true", "type": "remote"}
    remote.quorate, remote.live = True, LIVE
    remote.answers["systemd-run"] = RunResult(0, "", "")
    drained = RebootMark(Stage.DRAINED, 1, "anna")
    remote(["crm_attribute", "--node", own, "--name", REBOOTS, "--update", drained.text], timeout=1)
    Request(Verb.REBOOT, RebootParams(IDENTITY, own)).perform(remote.host())
    assert remote.ran("systemd-run")
    with refused(CLUSTER_DIFFERS):
        other = replace(IDENTITY, uuid="cd" * 16, members=(THIRD, *MEMBERS))
        Request(Verb.REBOOT, RebootParams(other, own)).perform(remote.host())


# --- the token that only root knows -----------------------------------------------------------


def test_the_joining_token_ends_and_the_members_know_the_next(
    conductor: FakeMember, remote: FakeMember
) -> None:
    remote.paths.pacemaker_key.write_bytes(conductor.paths.pacemaker_key.read_bytes())
    perform(conductor, Verb.ADD_REMOTE)
    assert not survey(remote.host(), SurveyParams(IDENTITY)).trusted
    Request(Verb.TRUST, TrustParams(IDENTITY)).perform(remote.host())
    [token] = pcs_tokens.accepted(remote.host())
    assert OFFERED.encode() not in b64decode(token)
    assert pcs_tokens.presented(conductor.host(), [THIRD]) == {THIRD.name: token}
    assert token not in pcs_tokens.accepted(conductor.host())  # it opens no member
    facts = survey(remote.host(), SurveyParams(IDENTITY))
    assert (facts.trusted, facts.is_remote, facts.offered) == (True, True, False)
    assert not Request(Verb.TRUST, TrustParams(IDENTITY)).perform(remote.host())["changed"]


@pytest.mark.parametrize("old", ["joining token of 0.1.0", "another key", "none"])
@pytest.mark.system
def test_a_member_replaces_an_outdated_token_of_a_remote_node(
    conductor: FakeMember, old: str
) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    if old == "another key":
        conductor.paths.pacemaker_key.write_bytes(b"n" * 256)
    elif old == "none":  # another member has added it
        pcs_tokens.forget(conductor.host(), [THIRD.name])
    else:
        pcs_tokens.authorize(conductor.host(), [THIRD], worded(IDENTITY, OFFERED))
    before = pcs_tokens.presented(conductor.host(), [THIRD])
    assert not survey(conductor.host(), SurveyParams(IDENTITY)).trusted
    trust(conductor.host(), TrustParams(IDENTITY))
    assert pcs_tokens.presented(conductor.host(), [THIRD]) != before
    assert survey(conductor.host(), SurveyParams(IDENTITY)).trusted


def test_an_administrators_token_for_a_remote_node_stays(conductor: FakeMember) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    pcs_tokens.authorize(conductor.host(), [THIRD], b"by hand")
    trust(conductor.host(), TrustParams(IDENTITY))
    assert pcs_tokens.presented(conductor.host(), [THIRD]) == {THIRD.name: "YnkgaGFuZA=="}


@pytest.mark.parametrize(
    "asked", [Request(Verb.TRUST, TrustParams), Request(Verb.WITHDRAW, WithdrawParams)]
)
def test_a_remote_node_keeps_its_token_against_another_uuid(
    remote: FakeMember, asked: Request
) -> None:
    before = remote.snapshot()
    with refused(NODE_IS_REMOTE):
        Request(asked.verb, asked.params(replace(IDENTITY, uuid="cd" * 16))).perform(remote.host())
    assert remote.snapshot() == before


def test_a_withdrawn_remote_node_takes_no_token_until_root_lets_it_join(
    remote: FakeMember, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without a connection root cannot tell a removal from a boot or an outage."""
    Request(Verb.TRUST, TrustParams(IDENTITY)).perform(remote.host())
    remote.answers["cibadmin"] = RunResult(102, "", "Connection refused")
    Request(Verb.WITHDRAW, WithdrawParams(IDENTITY)).perform(remote.host())
    assert not pcs_tokens.accepted(remote.host())
    offer = Request(Verb.OFFER, OfferParams(IDENTITY, "x" * 128))
    with refused(NODE_IS_REMOTE):
        offer.perform(remote.host())
    monkeypatch.setattr(cluster_change, "WITHDRAWN", remote.paths.below(cluster_change.WITHDRAWN))
    cluster_change.allow_joining()
    assert offer.perform(remote.host())["changed"]


def test_a_node_whose_addition_was_cut_off_can_offer_again(remote: FakeMember) -> None:
    remote.answers["cibadmin"] = RunResult(102, "", "Connection refused")
    Request(Verb.WITHDRAW, WithdrawParams(IDENTITY)).perform(remote.host())
    assert Request(Verb.OFFER, OfferParams(IDENTITY, "x" * 128)).perform(remote.host())["changed"]


# --- the wrong kind of node -------------------------------------------------------------------


@pytest.mark.parametrize("verb", [Verb.ADD_REMOTE, Verb.REMOVE_REMOTE, Verb.ADMIT, Verb.EXPEL])
def test_the_wrong_kind_of_node_is_refused_before_any_change(
    conductor: FakeMember, verb: Verb
) -> None:
    perform(conductor, Verb.ADD_REMOTE)
    conductor.paths.spec.write_text(REMOTES.replace("max = 1", "max = 2"))
    about, member = digest(conductor), MEMBERS[1]
    three = replace(IDENTITY, members=(*MEMBERS, THIRD))
    params = {
        Verb.ADD_REMOTE: AddRemoteParams(IDENTITY, member, OFFERED, Tags(), about),
        Verb.REMOVE_REMOTE: ExpelParams(IDENTITY, member.instance_id, True, Tags(), about, False),
        Verb.ADMIT: AdmitParams(three, THIRD.instance_id, OFFERED, Tags(), about),
        Verb.EXPEL: ExpelParams(IDENTITY, THIRD.instance_id, True, Tags(), about, False),
    }[verb]
    told = replace(CALLED_FOR, addresses=frozenset({str(member.address), str(THIRD.address)}))
    before = conductor.snapshot(), conductor.live
    conductor.calls.clear()
    with refused(messages.NODE_OF_OTHER_KIND):
        Request(verb, params).perform(replace(conductor.host(), instance=lambda *_: told))
    assert (conductor.snapshot(), conductor.live) == before
    assert not conductor.ran("pcs")


def test_a_remote_node_does_not_get_the_id_of_a_resource(conductor: FakeMember) -> None:
    with refused(messages.NODE_NAME_IS_ID):
        perform(conductor, Verb.ADD_REMOTE, remote=replace(THIRD, name=DEVICE))
    assert not conductor.ran("pcs")


def test_remote_node_does_not_inherit_a_fence_of_its_name(conductor):
    conductor.fences, conductor.fences_ended = {THIRD.name: "success"}, "1970-01-01 00:01:40Z"
    perform(conductor, Verb.ADD_REMOTE, replace(CALLED_FOR, launched=95.0))
    assert conductor.fences == {}
