"""A compromised musterd cannot change root's keys and maps on or for a remote node.

Each guard is also disabled in turn; the same search must then find the attack that it prevents.
"""

from base64 import b64encode
from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from captured import CHANGES, changed, described, honest, untouched
from fake_member import FakeMember
from fake_node import IDENTITY, MEMBERS
from formed import NEWCOMER, OFFERED, OTHER, TAGS, departure, digest, form, host
from muster_common.errors import MusterError
from muster_common.host.runner import RunResult
from muster_common.model.steps import Verb
from muster_helper.checks.node_state import NodeState
from muster_helper.cluster import pcs_tokens
from muster_helper.dispatcher import Request, validate
from muster_helper.membership import remote_token
from muster_spec.protocol.helper_protocol import AddRemoteParams, OfferParams, TrustParams

OF_MEMBERSHIP = (Verb.ADMIT, Verb.EXPEL, Verb.ADD_REMOTE, Verb.REMOVE_REMOTE)


def searching(examples):
    return settings(
        max_examples=examples,
        deadline=None,
        derandomize=True,
        database=None,
        phases=(Phase.generate,),
        suppress_health_check=list(HealthCheck),
    )


def ask(node, verb, params, changes):
    with suppress(MusterError):
        request = validate({"verb": verb, "params": changed(params, changes)})
        request.perform(replace(node.host(), instance=described(set())))


@pytest.fixture(autouse=True)
def _no_disk(monkeypatch):
    monkeypatch.setattr("os.fsync", lambda _: None)


@pytest.fixture(scope="module")
def conductor(tmp_path_factory):
    """The DC of two members and a remote node; an administrator has changed the fence delay."""
    node = form(tmp_path_factory.mktemp("conductor"))
    adding = AddRemoteParams(IDENTITY, NEWCOMER, OFFERED, TAGS, digest(node))
    Request(Verb.ADD_REMOTE, adding).perform(host(node))
    node._update_device({"pcmk_delay_max": "7"})
    return node


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    """A remote node that has joined."""
    node = FakeMember(tmp_path_factory.mktemp("remote"), quorate=True)
    Request(Verb.OFFER, OfferParams(IDENTITY, OFFERED)).perform(node.host())
    node.paths.pacemaker_key.write_bytes(b"k" * 256)
    node.units["pacemaker_remote.service"] = ["loaded", "active", "enabled"]
    Request(Verb.TRUST, TrustParams(IDENTITY)).perform(node.host())
    node.live = form(tmp_path_factory.mktemp("member")).live
    node._add_remote(MEMBERS[0].name, str(MEMBERS[0].address))
    return node


def search_remote(node, verbs, examples):
    """Look for requests after which the node has a token, a key or a cluster of musterd's."""
    requests = honest(node)
    token = b64encode(remote_token.derived(node.host(), IDENTITY)).decode()

    @searching(examples)
    @given(changes=st.lists(CHANGES, max_size=2), connected=st.booleans(), withdrawn=st.booleans())
    def property_of(changes, connected, withdrawn):
        with untouched(node):
            if not connected:
                node.answers["cibadmin"] = RunResult(102, "", "Connection refused")
            if withdrawn:
                ask(node, Verb.WITHDRAW, requests[Verb.WITHDRAW][0], ())
            for verb in verbs:
                ask(node, verb, requests[verb][0], changes)
            key = node.snapshot().get("etc/pacemaker/authkey")
            assert key == b"k" * 256 or (key is None and not connected), "another key"
            assert pcs_tokens.accepted(node.host()) == ({token} if key else set()), "another token"
            assert not node.paths.corosync_conf.exists(), "another cluster"

    property_of()


def search_conductor(node, verb, examples):
    """Look for a request that changes what the cluster has of its nodes; none is asked to leave."""
    requests = (
        *honest(node)[verb],
        *{
            Verb.ADD_REMOTE: [AddRemoteParams(IDENTITY, OTHER, OFFERED, TAGS, digest(node))],
            Verb.EXPEL: [departure(node, IDENTITY, NEWCOMER.instance_id, asked=True)],
        }.get(verb, ()),
    )

    def known():
        return node.device, pcs_tokens.presented(node.host(), (*MEMBERS, NEWCOMER)), node.listed()

    before = known()

    @searching(examples)
    @given(params=st.sampled_from(requests), changes=st.lists(CHANGES, max_size=2))
    def property_of(params, changes):
        with untouched(node):
            ask(node, verb, params, changes)
            assert known() == before, "another map, delay or token"

    property_of()


@pytest.mark.parametrize("verb", Verb)
def test_remote_node_accepts_no_input_from_musterd(remote, verb):
    search_remote(remote, [verb], 12)


@pytest.mark.parametrize("verb", OF_MEMBERSHIP)
def test_no_node_changes_its_kind(conductor, verb):
    search_conductor(conductor, verb, 50)


@pytest.mark.parametrize("verb", [Verb.OFFER, Verb.LAY])
def test_the_search_finds_a_remote_node_that_counts_as_blank(remote, monkeypatch, verb):
    for module in ("dispatcher", "checks.guards"):
        monkeypatch.setattr(f"muster_helper.{module}.state_of", lambda _: NodeState.BLANK)
    with pytest.raises(AssertionError, match="another"):
        search_remote(remote, [verb], 200)


@pytest.mark.system
def test_the_search_finds_a_withdrawal_that_opens_the_node(remote, monkeypatch):
    monkeypatch.setattr("muster_helper.checks.node_state.REMOTE_WITHDRAWN", "forgotten")
    with pytest.raises(AssertionError, match="another token"):
        search_remote(remote, [Verb.OFFER], 200)


@pytest.mark.parametrize("verb", [Verb.ADMIT, Verb.EXPEL, Verb.ADD_REMOTE])
def test_the_search_finds_the_wrong_kind_of_node(conductor, monkeypatch, verb):
    for guard in ("checks.members.unless_kind", "membership.add_node.unless_name_free"):
        monkeypatch.setattr(f"muster_helper.{guard}", lambda *_: None)
    with pytest.raises(AssertionError, match="another map"):
        search_conductor(conductor, verb, 500)
