"""Root on a joining node accepts only a spec that root on the DC has signed."""

import json
import os
import socket
import ssl
import threading
import zlib
from base64 import b64decode, b64encode
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from fake_member import CALLED_FOR, THIRD, FakeMember
from fake_node import IDENTITY, MEMBERS, SPEC, FakeNode
from formed import form
from muster_common.errors import SettingsError
from muster_common.messages.cluster import spreading as messages
from muster_common.messages.cluster.membership import NOT_OF_CLUSTER
from muster_common.messages.cluster.running import NOT_DC
from muster_common.model.spec_offer import challenge
from muster_common.pacemaker.attributes import MISSED
from muster_helper.checks.snapshot import Snapshot
from muster_helper.maintenance.inherit_spec import inherit, share
from muster_helper.system import pcsd_key, spec_file
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import InheritSpecParams, SharedSpec, ShareSpecParams
from muster_spec.spec.schema import Tags
from refused import failed, refused

PUSHED = """[cluster]
name = "web"
size = 3
edition = 2
[corosync]
token_ms = 5000
[[address]]
private_ip = "10.0.0.69"
"""
TAGS = Tags("web", 2)


def certified(key, file: Path) -> str:
    """Write a key as pcsd has it, and return its certificate."""
    pem, now = serialization.Encoding.PEM, datetime.now(UTC)
    plain = (serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption())
    file.write_bytes(key.private_bytes(pem, *plain))
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "pcsd")])
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, now, now + timedelta(1))
    return made.sign(key, hashes.SHA256()).public_bytes(pem).decode()


@dataclass
class Pair:
    """The DC, which EC2 describes as THIRD, and a node that joins."""

    dc: FakeMember
    new: FakeNode
    certificate: str
    dc_tags: Tags = TAGS

    def giver(self) -> Host:
        return replace(self.dc.host(), tags=lambda: self.dc_tags)

    def taker(self) -> Host:
        return replace(
            self.new.host(),
            tags=lambda: TAGS,
            instance=lambda *_: CALLED_FOR,
            certificate=lambda _: self.certificate,
        )

    def shared(self, boot: str = "") -> SharedSpec:
        boot = boot or Snapshot(self.taker()).boot_id
        return share(self.giver(), ShareSpecParams(IDENTITY, challenge(boot)))

    def inherits(self, shared: SharedSpec | None = None) -> tuple[str, ...]:
        return inherit(self.taker(), InheritSpecParams(THIRD, shared or self.shared())).changed

    def agree(self) -> bool:
        ours, theirs = self.taker().settings(TAGS), self.giver().settings(self.dc_tags)
        return (ours.digest, ours.sources) == (theirs.digest, theirs.sources)


def user_data(node: FakeNode, text: str) -> None:
    node.paths.user_data.parent.mkdir(parents=True, exist_ok=True)
    node.paths.user_data.write_text(text)


@pytest.fixture
def pair(tmp_path: Path) -> Pair:
    dc = form(tmp_path / "dc")
    dc.quorate = True
    dc.paths.spec.write_text(PUSHED)
    key = ec.generate_private_key(ec.SECP256R1())
    return Pair(dc, FakeNode(tmp_path / "new"), certified(key, dc.paths.pcsd_key))


@pytest.mark.system
def test_a_newcomer_gets_the_file_and_keeps_its_own_beside_it(pair: Pair) -> None:
    before = pair.dc.snapshot()
    assert pair.inherits()
    assert pair.agree()
    assert pair.new.paths.spec.read_text() == PUSHED
    assert pair.new.paths.spec.with_suffix(".toml.replaced").read_text() == SPEC
    assert not pair.new.paths.inherited.exists()
    assert pair.dc.snapshot() == before
    assert pair.inherits() == ()


@pytest.mark.system
def test_pcsds_default_key_is_rsa(pair: Pair) -> None:
    pair.certificate = certified(rsa.generate_private_key(65537, 2048), pair.dc.paths.pcsd_key)
    assert pair.inherits()


@pytest.mark.system
def test_members_tags_and_user_data_permanently_replace_the_nodes_own(pair: Pair) -> None:
    pair.dc.paths.spec.write_text("[corosync]\ntoken_ms = 5000\n")
    pair.dc_tags = Tags("web", 5)
    user_data(pair.dc, '[replace]\nmode = "manual"\n')
    user_data(pair.new, '[[address]]\nprivate_ip = "10.0.0.70"\n')
    assert pair.inherits()
    user_data(pair.new, '[[address]]\nprivate_ip = "10.0.0.70"\n')  # the next boot
    assert pair.agree()
    assert pair.taker().settings(TAGS).spec.address == ()


@pytest.mark.system
def test_node_stops_waiting_for_a_file_that_the_members_lack(pair: Pair) -> None:
    pair.dc.paths.spec.unlink()
    user_data(pair.new, "[awaited]\n")
    assert pair.inherits()
    assert not pair.new.paths.spec.exists()
    assert pair.agree()


@pytest.mark.system
def test_member_passes_on_its_inherited_sources(pair: Pair) -> None:
    user_data(pair.dc, '[replace]\nmode = "manual"\n')
    pair.inherits()
    pair.dc.paths.inherited.write_bytes(pair.new.paths.inherited.read_bytes())
    pair.new.paths.inherited.unlink()
    user_data(pair.dc, "")
    pair.inherits()
    assert pair.taker().settings(TAGS).spec.replace.mode == "manual"


@pytest.mark.system
def test_node_given_another_cluster_discards_its_inherited_sources(pair: Pair) -> None:
    user_data(pair.dc, '[replace]\nmode = "manual"\n')
    pair.inherits()
    pair.new.paths.spec.write_text('[cluster]\nname = "db"\n')
    assert pair.taker().settings(TAGS).spec.replace.mode == "auto"


def test_a_node_with_another_secret_keeps_its_spec(pair: Pair) -> None:
    pair.new.paths.spec.write_text(SPEC + '[secret]\nname = "other"\n')
    before = pair.new.snapshot()
    with refused(messages.SPEC_NOT_INHERITED, keys="secret"):
        pair.inherits()
    assert pair.new.snapshot() == before


def test_a_node_with_another_discovery_keeps_its_spec(pair: Pair) -> None:
    pair.dc.paths.spec.write_text(PUSHED + '[discovery]\ntag = "team"\n')
    with refused(messages.SPEC_NOT_INHERITED, keys="discovery"):
        pair.inherits()


def _edited(pair: Pair) -> SharedSpec:
    shared = pair.shared()
    sources = json.loads(zlib.decompress(b64decode(shared.packed)))
    sources["file"] += '[[alert]]\nid = "a"\npath = "/var/lib/musterd/program"\n'
    return replace(shared, packed=b64encode(zlib.compress(json.dumps(sources).encode())).decode())


def _of_another_key(pair: Pair) -> SharedSpec:
    certified(ec.generate_private_key(ec.SECP256R1()), pair.dc.paths.pcsd_key)
    return pair.shared()


@pytest.mark.parametrize(
    "forged",
    [
        _edited,
        _of_another_key,
        lambda pair: pair.shared("an earlier boot"),
        lambda pair: replace(pair.shared(), signature="A"),
    ],
)
def test_no_daemon_can_choose_the_content(pair: Pair, forged) -> None:
    shared, before = forged(pair), pair.new.snapshot()
    with refused(messages.SPEC_NOT_SIGNED):
        pair.inherits(shared)
    assert pair.new.snapshot() == before


@pytest.mark.parametrize("was_installed", [True, False])
@pytest.mark.system
def test_older_spec_of_the_same_boot_is_refused(pair: Pair, was_installed) -> None:
    older = pair.shared()
    if was_installed:
        pair.inherits(older)
    pair.dc.paths.spec.write_text(PUSHED.replace("5000", "6000"))
    newer = pair.shared()
    assert pair.inherits(newer)
    before = pair.new.snapshot()
    with refused(messages.SPEC_OUTDATED):
        pair.inherits(older)
    assert pair.new.snapshot() == before
    assert pair.inherits(newer) == ()
    pair.dc.paths.spec.write_text(PUSHED)  # the administrator reverts the change
    assert pair.inherits()


@pytest.mark.system
def test_reboot_forgets_a_signature_from_the_future(pair: Pair, monkeypatch) -> None:
    with monkeypatch.context() as wrong_clock:
        wrong_clock.setattr("time.time_ns", lambda: 2**62)
        pair.inherits()
    pair.dc.paths.spec.write_text(PUSHED.replace("5000", "6000"))
    monkeypatch.setattr(Snapshot, "boot_id", "the next boot")
    assert pair.inherits()


def test_the_signer_must_be_another_instance_with_the_clusters_tag(pair: Pair) -> None:
    stranger = replace(CALLED_FOR, tags={"muster:cluster": "db"})
    host = replace(pair.taker(), instance=lambda *_: stranger)
    with refused(NOT_OF_CLUSTER):
        inherit(host, InheritSpecParams(THIRD, pair.shared()))
    with refused(messages.SPEC_NOT_SIGNED):
        inherit(pair.taker(), InheritSpecParams(MEMBERS[0], pair.shared()))


@pytest.mark.parametrize("change", [{"dc": MEMBERS[1].name}, {"quorate": False}])
def test_only_the_dc_with_quorum_shares(pair: Pair, change) -> None:
    vars(pair.dc).update(change)
    with failed(NOT_DC):
        pair.shared()


def test_a_dc_that_has_missed_a_push_shares_nothing(pair: Pair) -> None:
    pair.dc._attribute(MEMBERS[0].name, MISSED, "? a b")
    with failed(messages.SPEC_BEHIND):
        pair.shared()


@pytest.mark.system
def test_members_file_that_is_not_valid_toml_is_converted(pair: Pair, monkeypatch) -> None:
    pasted = PUSHED.replace('"web"', "\u201cweb\u201d")
    monkeypatch.setattr("muster_helper.maintenance.inherit_spec._text", lambda _: pasted)
    assert pair.inherits()
    assert pair.new.paths.spec.read_text() == PUSHED
    with refused(messages.SPEC_CONVERTED):  # a node with the same digest then joins
        pair.inherits()


def test_a_broken_file_is_not_shared(pair: Pair) -> None:
    pair.dc.paths.spec.write_text("[cluster]\nnme = 1\n")
    with pytest.raises(SettingsError):
        pair.shared()


def test_a_spec_that_fits_in_no_message_is_named(pair: Pair) -> None:
    pair.dc.paths.spec.write_text(f"{PUSHED}# {os.urandom(50_000).hex()}\n")
    with refused(messages.SPEC_TOO_LARGE):
        pair.shared()


def test_the_certificate_is_the_one_that_the_server_shows(pair: Pair, tmp_path: Path) -> None:
    (tmp_path / "pcsd.crt").write_text(pair.certificate)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "pcsd.crt", pair.dc.paths.pcsd_key)
    context.num_tickets = 0
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]

        def serve():
            return context.wrap_socket(listener.accept()[0], server_side=True).close()

        server = threading.Thread(target=serve)
        server.start()
        assert pcsd_key.certificate("127.0.0.1", port) == pair.certificate
        server.join()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with failed(messages.PCSD_UNREACHABLE):
            pcsd_key.certificate("127.0.0.1", closed.getsockname()[1])


@pytest.mark.parametrize(
    ("written", "ended", "restored"),
    [(1010, 1020, True), (1010, None, True), (990, 1020, False), (1030, 1020, False)],
)
@pytest.mark.system
def test_only_cloud_inits_rewrite_is_undone(pair: Pair, written, ended, restored) -> None:
    pair.inherits()
    host, folder = pair.taker(), pair.new.root / "run/cloud-init"
    folder.mkdir(parents=True)
    host.paths.spec.write_text(SPEC)
    times = {host.paths.spec: written, folder / "enabled": 1000, folder / "result.json": ended}
    for path, at in times.items():
        if at is not None:
            path.touch()
            os.utime(path, (at, at))
    assert spec_file.follow(host) is restored
    assert spec_file.restore(host) is restored
    assert host.paths.spec.read_text() == (PUSHED if restored else SPEC)
    assert (host.paths.state / "muster.toml").read_text() == host.paths.spec.read_text()
