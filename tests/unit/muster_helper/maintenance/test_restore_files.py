"""Root replaces only damaged files, and only with those of root on a member of its cluster."""

import grp
import os
from base64 import b64decode
from dataclasses import dataclass, replace

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from tests.unit.muster_helper.maintenance.test_inherit_spec import certified, user_data

from fake_member import FakeMember
from fake_node import IDENTITY, LAY, MEMBERS, FakeNode
from fake_quorumtool import quorumtool_output
from formed import EC2, NEWCOMER, OF_ANOTHER_CLUSTER, OFFERED, OTHER, form
from muster_common.host import cluster_files, cluster_mark
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import restoring as messages
from muster_common.messages.cluster.membership import NOT_OF_CLUSTER
from muster_common.model.reports.readiness import ClusterFile
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.checks.snapshot import Snapshot
from muster_helper.maintenance.restore_files import challenge, restore_files, share_files
from muster_helper.membership.join_token import offer
from muster_helper.migration.spec_file import convert_spec
from muster_helper.survey import survey
from muster_helper.system import pcsd_key, spec_file
from muster_spec.protocol.helper_protocol import (
    OfferParams,
    RestoreFilesParams,
    ShareFilesParams,
    SurveyParams,
)
from refused import failed, refused

CONF, KEY, SPEC = ClusterFile.COROSYNC_CONF, ClusterFile.COROSYNC_KEY, ClusterFile.SPEC
UNITS = ("corosync.service", "pacemaker.service")
DAMAGE = {
    "empty": lambda _: b"",
    "half": lambda content: content[: len(content) // 2],
    "zeros": lambda content: bytes(len(content)),
    "zeroed end": lambda content: content[:40].ljust(len(content), b"\0"),
    "missing": lambda _: None,
}


@dataclass
class Pair:
    """`own` is MEMBERS[0], whose Corosync has failed; `peer` is OTHER."""

    own: FakeMember
    peer: FakeMember
    certificates: dict

    def host(self, node):
        name = (OTHER if node is self.peer else MEMBERS[0]).name
        return replace(
            node.host(),
            name=name,
            instance=lambda instance, _: EC2[instance],
            certificate=self.certificates.get,
        )

    def damage(self, file, how="empty"):
        path = self.own.paths.below(file)
        before = path.read_bytes()
        path.unlink()
        if (content := DAMAGE[how](before)) is not None:
            path.write_bytes(content)
        return before

    def survey(self):
        return survey(self.host(self.own), SurveyParams(IDENTITY))

    def shared(self, member=MEMBERS[0]):
        asked = ShareFilesParams(member, challenge(Snapshot(self.host(self.own))))
        return share_files(self.host(self.peer), asked)

    def restore(self, shared=None, member=OTHER):
        params = RestoreFilesParams(member, shared or self.shared())
        return restore_files(self.host(self.own), params).changed

    def restore_alone(self):
        return restore_files(self.host(self.own), RestoreFilesParams()).changed


def set_quorum(node, *, quorate):
    shown = quorumtool_output({1: "a"}, quorate=quorate, flags="Quorate" * quorate)
    node.answers["corosync-quorumtool"] = RunResult(0, shown, "")


@pytest.fixture
def pair(tmp_path, monkeypatch):
    monkeypatch.setattr(spec_file, "_DAEMON", grp.getgrgid(os.getgid()).gr_name)
    nodes, certificates = [form(tmp_path / name) for name in ("own", "peer")], {}
    for node, member in zip(nodes, MEMBERS, strict=True):
        key = ec.generate_private_key(ec.SECP256R1())
        certificates[str(member.address)] = certified(key, node.paths.pcsd_key)
        cluster_mark.write(node.paths, IDENTITY.uuid)
        cluster_files.record(node.paths)
        set_quorum(node, quorate=True)
    for unit in UNITS:
        nodes[0].units[unit][1] = "failed"
    return Pair(*nodes, certificates)


def rewrite(path, old, new):
    path.write_text(path.read_text().replace(old, new))


def test_a_foreign_configuration_is_not_touched(pair):
    rewrite(pair.own.paths.corosync_conf, IDENTITY.uuid, "cd" * 16)
    pair.damage(KEY)
    before = pair.own.snapshot()
    assert pair.restore() == ()
    assert pair.own.snapshot() == before


@pytest.mark.parametrize(("old", "new"), [("nodelist {", "nodelist"), ("totem {", "# mine\n")])
def test_a_broken_edit_is_not_overwritten(pair, old, new):
    rewrite(pair.own.paths.corosync_conf, old, new)
    pair.damage(KEY)
    before = pair.own.snapshot()
    with refused(messages.FILE_EDITED):
        pair.restore()
    assert pair.own.snapshot() == before


@pytest.mark.system
def test_a_valid_edit_and_a_new_key_are_no_damage(pair):
    rewrite(pair.own.paths.corosync_conf, "token: 3000", "token: 9000")
    pair.own.paths.corosync_key.write_bytes(os.urandom(128))
    spec = pair.own.paths.spec
    spec.write_text(spec.read_text().removesuffix("members = 2\n"))
    assert pair.survey().damaged == ()


def test_the_files_of_another_cluster_are_rejected(pair):
    rewrite(pair.peer.paths.corosync_conf, IDENTITY.uuid, "cd" * 16)
    cluster_mark.write(pair.peer.paths, "cd" * 16)
    pair.damage(CONF)
    with failed(messages.FILES_NOT_ACCEPTED):
        pair.restore()
    assert pair.own.paths.corosync_conf.read_bytes() == b""


def test_only_a_listed_member_with_the_tag_gets_files(pair, monkeypatch):
    for stranger in (NEWCOMER, replace(NEWCOMER, name=MEMBERS[0].name), OTHER):
        with refused(messages.FILES_NOT_SHARED):
            pair.shared(stranger)
    monkeypatch.setitem(EC2, MEMBERS[0].instance_id, EC2[OF_ANOTHER_CLUSTER.instance_id])
    with refused(NOT_OF_CLUSTER):
        pair.shared()


def test_a_response_counts_only_from_its_signer_and_only_once(pair):
    pair.damage(CONF)
    shared = pair.shared()
    with refused(NOT_OF_CLUSTER):
        pair.restore(shared, OF_ANOTHER_CLUSTER)
    with failed(messages.FILES_NOT_ACCEPTED):
        pair.restore(replace(shared, signature="AAAA"))
    pair.restore(shared)
    pair.damage(CONF)
    with failed(messages.FILES_NOT_ACCEPTED):
        pair.restore(shared)


def test_only_the_receivers_key_decrypts(pair, tmp_path):
    with pytest.raises(ValueError, match="another key"):
        pcsd_key.decrypt(pair.peer.paths.pcsd_key, b64decode(pair.shared().packed))
    certificate = certified(rsa.generate_private_key(65537, 2048), tmp_path / "key")
    assert pcsd_key.decrypt(tmp_path / "key", pcsd_key.encrypt(certificate, b"text")) == b"text"


@pytest.mark.parametrize("third", [False, True])
def test_a_peer_without_quorum_must_list_the_members_of_the_own_cib(pair, third):
    names = [each.name for each in (*MEMBERS, *[NEWCOMER] * third)]
    nodes = "".join(f'<node uname="{name}"/>' for name in names)
    pair.own.paths.cib.write_text(
        f"<cib><configuration><nodes>{nodes}</nodes></configuration></cib>"
    )
    set_quorum(pair.peer, quorate=False)
    pair.damage(CONF)
    if third:
        with failed(messages.FILES_NOT_ACCEPTED):
            pair.restore()
    else:
        assert pair.restore()


def test_a_member_that_has_lost_corosync_conf_joins_nothing_else(pair):
    pair.damage(CONF, "missing")
    pair.own.paths.cib.unlink()
    assert pair.survey().damaged == (CONF,)
    other = replace(IDENTITY, uuid="cd" * 16)
    with refused(messages.FILES_DAMAGED):
        lay(pair.own.host(), replace(LAY, identity=other))
    with refused(messages.FILES_DAMAGED):
        offer(pair.own.host(), OfferParams(other, OFFERED))


def test_a_destroyed_cluster_stays_destroyed(pair):
    pair.damage(CONF, "missing")
    for unit in UNITS:
        pair.own.units[unit] = ["loaded", "inactive", "disabled"]
    assert pair.survey().damaged == ()
    assert not cluster_files.spec_copy(pair.own.paths).exists()


@pytest.mark.parametrize("how", DAMAGE)
@pytest.mark.system
def test_all_files_are_restored_and_the_cluster_starts(pair, how):
    files = (CONF, KEY, ClusterFile.PACEMAKER_KEY, ClusterFile.KNOWN_HOSTS, SPEC)
    before = {file: pair.damage(file, how) for file in files}
    assert set(pair.survey().damaged) == set(files)
    pair.restore()
    assert {file: pair.own.paths.below(file).read_bytes() for file in files} == before
    assert pair.own.paths.corosync_key.stat().st_mode & 0o777 == 0o400
    assert pair.survey().running
    assert pair.restore() == ()


@pytest.mark.parametrize(("state", "quorate"), [("inactive", False), ("active", True)])
def test_a_stopped_or_working_cluster_is_left_as_it_is(pair, state, quorate):
    for unit in UNITS:
        pair.own.units[unit][1] = state
    set_quorum(pair.own, quorate=quorate)
    pair.damage(KEY)
    assert pair.restore()
    assert not pair.own.ran("systemctl", "start") + pair.own.ran("systemctl", "stop")


@pytest.mark.system
def test_the_spec_is_restored_without_a_peer_unless_it_is_deleted_on_purpose(pair):
    before = pair.damage(SPEC, "missing")
    assert pair.restore_alone()
    assert pair.own.paths.spec.read_bytes() == before

    pair.damage(SPEC, "missing")
    pair.peer.paths.spec.unlink()
    pair.restore()
    assert not pair.own.paths.spec.exists()
    assert pair.survey().damaged == ()


@pytest.mark.system
def test_spec_of_a_peer_is_converted(pair, monkeypatch):
    before = pair.damage(SPEC, "zeros")
    cluster_files.spec_copy(pair.own.paths).unlink()
    user_data(pair.own, before.decode())
    pair.peer.paths.spec.write_bytes(before.decode().encode("utf-16"))
    with monkeypatch.context() as patch:  # a peer that is not upgraded yet loads its file
        patch.setattr("muster_helper.maintenance.restore_files._require_instance", lambda *_: None)
        shared = pair.shared()
    pair.restore(shared)
    assert pair.own.paths.spec.read_bytes() == before


@pytest.mark.system
def test_unconverted_spec_that_is_written_again_is_replaced(pair):
    path = pair.own.paths.spec
    before = path.read_bytes()
    path.write_bytes(launched := before.decode().encode("utf-16"))
    convert_spec(pair.own.paths)
    path.write_bytes(launched)  # `bootcmd`, at each boot
    assert pair.restore_alone()
    assert path.read_bytes() == before


@pytest.mark.system
def test_pushed_spec_returns_although_cloud_inits_does_not_load(pair):
    paths = pair.own.paths
    spec_file.keep(pair.own.host())
    pushed = paths.spec.read_bytes()
    paths.below("/run/cloud-init").mkdir(parents=True)
    paths.below("/run/cloud-init/enabled").touch()
    paths.spec.write_text("[cluster]\nname = \u201cweb\u201d\n")
    assert pair.restore_alone()
    assert paths.spec.read_bytes() == pushed


def test_a_pushed_empty_spec_is_no_damage(pair):
    spec_file.write(pair.own.host(), b"", backup=False)
    assert pair.survey().damaged == ()


def test_pcsd_starts_with_a_new_key(pair):
    pair.damage(ClusterFile.PCSD_KEY, "half")
    assert pair.restore_alone()
    assert not pair.own.paths.pcsd_key.exists()
    assert pair.own.ran("systemctl", "start", "pcsd.service")


@pytest.mark.parametrize(("offered", "age"), [(True, 60), (True, 0), (False, 60)])
def test_a_newcomer_with_empty_files_asks_to_join_again(tmp_path, offered, age):
    node = FakeNode(tmp_path)
    if offered:
        offer(node.host(), OfferParams(IDENTITY, OFFERED))
    conf = node.paths.corosync_conf
    conf.touch()
    os.utime(conf, (0, conf.stat().st_mtime - age))
    restore_files(node.host(), RestoreFilesParams())
    assert conf.exists() is not (offered and age > 0)
