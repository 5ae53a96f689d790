"""`migrate` on the clusters that 0.6.0 stored, with Pacemaker's real tools on a CIB file."""

import shutil
from dataclasses import replace
from ipaddress import IPv4Address
from xml.etree import ElementTree

import pytest

import released_clusters
from fake_member import FakeMember
from file_cluster import FileCluster
from muster_common.host.runner import RunResult
from muster_common.messages.migration import MIGRATION_PENDING, MIGRATION_WOULD_DISTURB
from muster_common.model import migration
from muster_common.pacemaker import cib_reader
from muster_helper.bootstrap import push_cib
from muster_helper.maintenance.migrate_cib import migrate
from muster_helper.migration import configuration
from muster_spec.plan import read
from muster_spec.protocol.helper_protocol import ConfigureParams, Identity, WireMember
from muster_spec.spec.schema import Tags
from refused import failed

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]


class Member:
    """The DC of a stored cluster, whose resources run."""

    def __init__(self, folder, name):
        self.node, self.cluster = FakeMember(folder / "node"), FileCluster(folder)
        stored, paths = released_clusters.FOLDER / name, self.node.paths
        shutil.copy(stored / "muster.toml", paths.spec)
        shutil.copy(stored / "corosync.conf", paths.corosync_conf)
        for key in (paths.corosync_key, paths.pacemaker_key):
            key.write_bytes(b"k" * 256)
        for unit in ("corosync", "pacemaker"):
            self.node.units[f"{unit}.service"] = ["loaded", "active", "enabled"]
        decided = released_clusters.read_record(name)["durable"]["decided"]
        members = tuple(
            WireMember(each["instance_id"], each["name"], IPv4Address(each["address"]))
            for each in decided["members"]
        )
        cluster = released_clusters.read_settings(name).spec.cluster.name
        identity = Identity(cluster, decided["uuid"], members, 3_000)
        self.params = ConfigureParams(identity, Tags(), decided["spec_digest"])
        self.groups = dict.fromkeys((1, 2, 3), migration.GROUP)
        self.cluster.start(released_clusters.read_cib(name))
        self.before_push = lambda: None

    @property
    def cib(self):
        return ElementTree.parse(self.cluster.file).getroot()

    def change(self, *words):
        assert self.cluster.tool(*words).code == 0

    def migrate(self):
        shutil.copy(self.cluster.file, self.node.paths.cib)
        host = replace(self.node.host(), run=self._run, reach=self._reach)
        return migrate(host, self.params).changed

    def _reach(self, point):
        if point == "migrate:middle":
            self.before_push()

    def _run(self, argv, **options):
        if argv[0] == "corosync-cpgtool":
            lines = (
                f"{group}\n\t\t 77\t {node} (10.0.0.1)\n" for node, group in self.groups.items()
            )
            return RunResult(0, "".join(lines), "")
        is_real = argv[0] in {"cibadmin", "crm_diff", "crm_mon", "crm_simulate"}
        return (self.cluster if is_real else self.node)(argv, **options)


@pytest.mark.parametrize("name", released_clusters.NAMES)
def test_migration_stops_nothing_keeps_a_manual_change_and_runs_once(tmp_path, name):
    member = Member(tmp_path, name)
    pair = '<nvpair id="rsc_defaults-meta_attributes-resource-stickiness" value="7"/>'
    member.change("cibadmin", "--modify", f"--xml-text={pair}")
    member.change("crm_attribute", "--name=stonith-timeout", "--update=700s")
    running, before = dict(member.cluster.roles), member.cib
    assert len(running) >= 4

    assert bool(member.migrate()) == (not name.endswith("6"))

    after, spec = member.cib, released_clusters.read_settings(name).spec
    assert read.values(after) == read.values(configuration.migrated(before, spec))
    assert cib_reader.migration_level(after) == migration.LEVEL
    assert cib_reader.defaults(after)["resource-stickiness"] == "7"
    assert cib_reader.properties(after)["stonith-timeout"] == "700s"
    assert member.migrate() == ()
    assert cib_reader.version(member.cib) == cib_reader.version(after)
    assert (member.cluster.settle(), member.cluster.roles) == ([], running)


def test_it_runs_again_after_an_old_backup_is_restored(tmp_path):
    member = Member(tmp_path, "database-5")
    backup = ElementTree.tostring(member.cib.find("configuration"))
    member.migrate()
    member.cluster.tool(
        "cibadmin", "--replace", "--scope=configuration", "--xml-pipe", stdin=backup
    )
    assert cib_reader.stored_mark(member.cib) == 5
    assert member.migrate()
    assert cib_reader.stored_mark(member.cib) == 6


@pytest.mark.parametrize("group", ["muster-ok", "muster-migration:5", "muster-migration:"])
def test_it_waits_for_a_member_that_is_not_upgraded(tmp_path, group):
    member = Member(tmp_path, "database-5")
    member.groups[3] = group
    with failed(MIGRATION_PENDING):
        member.migrate()
    assert cib_reader.stored_mark(member.cib) == 5
    member.groups[3] = f"muster-migration:{migration.LEVEL + 1}"
    assert member.migrate()


def enter_maintenance(member):
    member.change("crm_attribute", "--name=maintenance-mode", "--update=true")


def lose_a_member(member):
    member.cluster.settle(f"--node-down={member.cluster.nodes[2]}")


def downgrade_a_member(member):
    del member.groups[2]


def change_by_hand(member):
    member.change("crm_attribute", "--name=transition-delay", "--update=1s")


@pytest.mark.parametrize("event", [enter_maintenance, lose_a_member, downgrade_a_member])
def test_it_waits_for_the_cluster(tmp_path, event):
    member = Member(tmp_path, "database-5")
    event(member)
    with failed(MIGRATION_PENDING):
        member.migrate()
    assert cib_reader.stored_mark(member.cib) == 5


@pytest.mark.parametrize("event", [enter_maintenance, downgrade_a_member, change_by_hand])
def test_it_pushes_nothing_after_a_change_during_its_prediction(tmp_path, event):
    member = Member(tmp_path, "database-5")
    member.before_push = lambda: event(member)
    with failed(MIGRATION_PENDING):
        member.migrate()
    assert cib_reader.stored_mark(member.cib) == 5
    assert cib_reader.properties(member.cib).get("transition-delay") != "50ms"


def test_success_is_what_the_cluster_shows_afterwards(tmp_path, monkeypatch):
    member = Member(tmp_path, "database-5")
    monkeypatch.setattr(push_cib, "push", lambda *_: None)  # as if a restore had undone it at once
    with failed(MIGRATION_PENDING):
        member.migrate()


def test_an_interrupted_migration_has_changed_nothing_and_completes(tmp_path):
    def die():
        raise KeyboardInterrupt

    member = Member(tmp_path, "web-3")
    before, member.before_push = member.cluster.file.read_bytes(), die
    with pytest.raises(KeyboardInterrupt):
        member.migrate()
    assert member.cluster.file.read_bytes() == before
    member.before_push = lambda: None
    assert member.migrate()


def test_it_waits_while_an_expired_failure_would_move_a_service(tmp_path):
    member = Member(tmp_path, "web-2")
    [holder] = (node for name, node in member.cluster.roles if name == "nginx")
    root = member.cib
    pairs = root.find(f"status/node_state[@uname='{holder}']/*/instance_attributes")
    for name, value in (("fail-count", "3"), ("last-failure", "1")):  # long ago
        key = f"{name}-nginx#monitor_2000"
        ElementTree.SubElement(pairs, "nvpair", id=name, name=key, value=value)
    member.cluster.file.write_bytes(ElementTree.tostring(root))
    with failed(MIGRATION_WOULD_DISTURB):
        member.migrate()
    assert "failure-timeout" in cib_reader.defaults(member.cib)
    member.cluster._clean_up("nginx", holder)
    member.cluster.settle()
    assert member.migrate()
    assert "failure-timeout" not in cib_reader.defaults(member.cib)
