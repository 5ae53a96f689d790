"""Distributing muster.toml: a member accepts it only if all members can."""

from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest

from fake_member import FakeMember
from fake_node import IDENTITY, MEMBERS
from formed import form
from muster_common.errors import SettingsError
from muster_common.messages.cluster.files import CLUSTER_DIFFERS
from muster_common.messages.cluster.spreading import (
    SPEC_MEMBERS_AWAITED,
    SPEC_NOT_AS_SEEN,
    SPEC_OF_OTHER_CLUSTER,
)
from muster_common.model.spec_offer import ANY, SpecOffer, digest
from muster_common.pacemaker.attributes import HELD, MISSED, OFFER
from muster_helper.cluster import pcs_tokens
from muster_helper.maintenance import take_spec
from muster_helper.maintenance.take_spec import take
from muster_helper.membership.join_token import worded
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import SurveyParams, TakeSpecParams
from refused import failed, refused

NEW = b'[cluster]\nname = "web"\nsize = 2\n# edited\n'
ASKED = TakeSpecParams(IDENTITY)
OWN, OTHER = (member.name for member in MEMBERS)


@pytest.fixture(autouse=True)
def _no_wait(monkeypatch):
    monkeypatch.setattr(take_spec, "REPORTS_WITHIN", 0.0)


class Telling(FakeMember):
    """crm_mon shows which file each node has; `held` is what their roots have said."""

    held: dict[str, str]

    def _crm_attribute(self, words: list[str], _: bytes) -> None:
        if words[3] == MISSED:
            super()._crm_attribute(words, b"")
            return
        assert words[:4] == ["--node", OWN, "--name", HELD]
        self.held[OWN] = words[-1]

    def _crm_mon(self, *_: object) -> str:
        nodes = "".join(
            f'<node name="{name}"><attribute name="{HELD}" value="{value}"/></node>'
            for name, value in self.held.items()
        )
        told = f"<node_attributes>{nodes}</node_attributes></pacemaker-result>"
        return super()._crm_mon().replace("</pacemaker-result>", told)


@pytest.fixture
def node(tmp_path: Path) -> FakeMember:
    made = form(tmp_path / "node")
    made.__class__ = Telling
    made.held = {}  # type: ignore[attr-defined]
    return made


def offer(node: FakeMember, content: bytes = NEW, seen: str = "") -> str:
    """Have root offer this file, and return the digest that every member must have."""
    seen = seen or digest(node.paths.spec.read_bytes())
    value = SpecOffer(seen, digest(content), content).value
    pair = f'<instance_attributes><nvpair name="{OFFER}" value="{value}"/></instance_attributes>'
    root = ElementTree.fromstring(node.live)
    nodes = root.find("configuration/nodes")
    assert nodes is not None
    nodes.append(ElementTree.fromstring(f'<node uname="{OTHER}">{pair}</node>'))
    node.live = ElementTree.tostring(root, encoding="unicode")
    return seen


@pytest.mark.system
def test_a_node_takes_the_file_once_every_member_can(node: Telling) -> None:
    before = node.paths.spec.read_bytes()
    node.held[OTHER] = seen = offer(node)
    assert take(node.host(), ASKED).changed
    assert node.paths.spec.read_bytes() == NEW
    assert node.held == {OTHER: seen, OWN: digest(NEW)}
    assert take(node.host(), ASKED).changed == ()
    assert before != NEW


@pytest.mark.system
def test_pushed_file_returns_after_cloud_init_has_written_the_first_again(node):
    def is_reported():
        return survey(node.host(), SurveyParams(IDENTITY)).spec_rewritten

    first = node.paths.spec.read_bytes()
    node.held[OTHER] = offer(node)
    before = node.live
    take(node.host(), ASKED)
    node.live = before.replace(OFFER, "withdrawn")
    assert not is_reported()

    node.paths.below("/run/cloud-init").mkdir(parents=True)
    node.paths.below("/run/cloud-init/enabled").touch()
    node.paths.spec.write_bytes(first)
    assert is_reported()
    assert take(node.host(), ASKED).changed
    assert (node.paths.spec.read_bytes(), is_reported()) == (NEW, False)


def test_silent_member_blocks_the_push_for_all(node: Telling) -> None:
    before, seen = node.paths.spec.read_bytes(), offer(node)
    with failed(SPEC_MEMBERS_AWAITED, members=OTHER):
        take(node.host(), ASKED)
    assert node.paths.spec.read_bytes() == before
    assert node.held == {OWN: seen}


@pytest.mark.parametrize("is_withdrawn", [False, True])
@pytest.mark.system
def test_member_that_reports_a_moment_later_is_awaited(node, monkeypatch, is_withdrawn):
    before, seen = node.paths.spec.read_bytes(), offer(node)

    def report(*_):
        node.held[OTHER] = seen
        if is_withdrawn:
            monkeypatch.setattr(take_spec.cib, "spec_offer", lambda _: None)
        return True

    monkeypatch.setattr(take_spec.polling, "pause", report)
    take(node.host(), ASKED)
    assert node.paths.spec.read_bytes() == (before if is_withdrawn else NEW)


@pytest.mark.system
def test_edit_during_the_wait_for_a_member_is_backed_up(node, monkeypatch):
    seen, edited = offer(node), b"# an administrator's edit\n"

    def report(*_):
        node.held[OTHER] = seen
        return node.paths.spec.write_bytes(edited)

    monkeypatch.setattr(take_spec.polling, "pause", report)
    take(node.host(), ASKED)
    assert node.paths.spec.read_bytes() == NEW
    assert edited in [file.read_bytes() for file in node.paths.spec.parent.glob("muster.toml?*")]


def test_locally_changed_file_is_not_replaced(node: Telling) -> None:
    node.held[OTHER] = offer(node)
    node.paths.spec.write_bytes(changed := b'[cluster]\nname = "web"\n')
    with refused(SPEC_NOT_AS_SEEN):
        take(node.host(), ASKED)
    assert node.paths.spec.read_bytes() == changed
    assert node.held[OWN] == digest(changed)  # so that no other member takes it either


def test_members_only_report_their_digest_on_a_query(node: Telling) -> None:
    before = node.paths.spec.read_bytes()
    offer(node, seen=ANY)
    assert take(node.host(), ASKED).changed == ()
    assert (node.paths.spec.read_bytes(), node.held) == (before, {OWN: digest(before)})


def test_a_file_for_no_or_another_cluster_is_refused(node: Telling) -> None:
    node.held[OTHER] = offer(node, b'[cluster]\nname = "db"\nsize = 2\n')
    with refused(SPEC_OF_OTHER_CLUSTER, wanted="db"):
        take(node.host(), ASKED)


def test_a_file_that_cannot_be_read_is_refused(node: Telling) -> None:
    node.held[OTHER] = offer(node, b"[cluster]\nnme = 1\n")
    with pytest.raises(SettingsError):
        take(node.host(), ASKED)


@pytest.mark.system
def test_a_member_that_is_off_is_not_waited_for(node: Telling) -> None:
    offer(node)
    node.nodes[OTHER] = {"online": "false", "unclean": "false"}
    assert take(node.host(), ASKED).changed
    assert node.paths.spec.read_bytes() == NEW


@pytest.mark.system
def test_returning_member_takes_its_pending_offer_once(node: Telling) -> None:
    before = node.paths.spec.read_bytes()
    node._attribute(OWN, MISSED, SpecOffer(ANY, digest(NEW), NEW).value)
    assert take(node.host(), ASKED).changed
    assert node.paths.spec.read_bytes() == NEW
    assert node.paths.spec.with_suffix(".toml.replaced").read_bytes() == before
    assert MISSED not in node.live


@pytest.mark.system
@pytest.mark.parametrize("is_missed", [False, True])
def test_offer_that_is_not_valid_toml_is_converted(node: Telling, is_missed: bool) -> None:
    pasted = NEW.decode().replace('"web"', "\u201cweb\u201d").encode("utf-16")
    if is_missed:
        node._attribute(OWN, MISSED, SpecOffer(ANY, digest(pasted), pasted).value)
    else:
        node.held[OTHER] = offer(node, pasted)
    assert take(node.host(), ASKED).changed
    assert take(node.host(), ASKED).changed == ()
    assert node.paths.spec.read_bytes() == NEW
    assert node.held.get(OWN) == (None if is_missed else digest(pasted))  # the pusher awaits it


def test_offer_for_another_node_is_ignored(node: Telling) -> None:
    node._attribute(OTHER, MISSED, SpecOffer(ANY, digest(NEW), NEW).value)
    assert take(node.host(), ASKED).changed == ()
    assert MISSED in node.live


def test_truncated_offer_is_ignored() -> None:
    value = SpecOffer("a", digest(NEW), NEW).value
    assert SpecOffer.parse(value) == SpecOffer("a", digest(NEW), NEW)
    assert SpecOffer.parse(value[:-9]) is None
    assert SpecOffer.parse(value.replace(digest(NEW), digest(b""))) is None


# --- on a remote node -------------------------------------------------------------------------


@pytest.fixture
def remote(node: Telling) -> Telling:
    """A remote node of a cluster whose one member is OTHER."""
    node.paths.corosync_conf.unlink()
    node.units = {"pacemaker_remote.service": ["loaded", "active", "enabled"]}
    pcs_tokens.accept(node.host(), worded(IDENTITY, "o" * 128))
    node.nodes[OWN]["type"] = "remote"
    return node


@pytest.mark.system
def test_a_remote_node_takes_the_file_once_every_member_can(remote: Telling) -> None:
    seen = offer(remote)
    with failed(SPEC_MEMBERS_AWAITED, members=OTHER):
        take(remote.host(), ASKED)
    remote.held[OTHER] = seen
    assert take(remote.host(), ASKED).changed
    assert (remote.paths.spec.read_bytes(), remote.held[OWN]) == (NEW, digest(NEW))


@pytest.mark.system
def test_a_remote_node_that_missed_a_push_follows_and_keeps_a_copy(remote: Telling) -> None:
    before = remote.paths.spec.read_bytes()
    remote.held[OTHER] = offer(remote, seen=digest(NEW))
    take(remote.host(), ASKED)
    assert remote.paths.spec.read_bytes() == NEW
    assert remote.paths.spec.with_suffix(".toml.replaced").read_bytes() == before


def test_a_remote_node_takes_the_clusters_name_from_the_cib(remote: Telling) -> None:
    remote.held[OTHER] = offer(remote, b'[cluster]\nname = "db"\nsize = 2\n')
    remote(["pcs", "property", "set", "cluster-name=web"], timeout=1)
    with refused(CLUSTER_DIFFERS):
        take(remote.host(), TakeSpecParams(replace(IDENTITY, name="db")))
