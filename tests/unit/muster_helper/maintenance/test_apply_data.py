"""`apply` and `--prune` neither hide a service's data nor mount its disk twice."""

import time
from dataclasses import replace
from xml.etree.ElementTree import XML, tostring

import pytest
from tests.unit.muster_helper.checks.test_departing_data import add_resource
from tests.unit.muster_helper.maintenance.test_apply_plan import params, run_cluster, writes

import fake_node
from data_cibs import STORE
from fake_member import FakeMember
from fake_node import MEMBERS, SPEC
from muster_common import nvme
from muster_common.errors import HelperError
from muster_common.host.runner import HardenedRunner, RunResult
from muster_common.messages.cluster.fence_holds import WORK_WAITS
from muster_common.messages.stores import data as messages
from muster_common.messages.stores.restore_points import NEW_VOLUME_UNSEEN
from muster_common.messages.stores.volume_changes import VOLUME_SHRINKS
from muster_common.messages.tables.data import DATA_MOVES, DEVICE_TAKEN, DISK_NOT_ATTACHED
from muster_common.messages.tables.founding import DISK_PROPERTY_FIXED
from muster_common.pacemaker.attributes import UNDER_WAY
from muster_common.records import data_ledger, volume_switches
from muster_common.records.data_ledger import LedgerEntry
from muster_common.safety import fence_holds
from muster_helper import for_root
from muster_helper.cluster import store_query
from muster_helper.maintenance.apply_plan import apply
from muster_helper.maintenance.diff_config import compare
from muster_helper.system import spec_history
from muster_helper.system.ec2_instance import Owned
from muster_helper.system.pcs_runner import PcsRunner
from muster_spec.protocol.helper_protocol import ApplyParams
from played_pcs import configure, set_pairs
from refused import refused

OLD, NEW, OWN = "vol-0000000a", "vol-0000000b", MEMBERS[0].name
DISK = '[[shared_disk]]\nname = "d"\ncreate = { size = 10, iops = 100 }\n'
NAMED = f'[[shared_disk]]\nname = "d"\nvolume = "{OLD}"\n'
SERVICE = '[[resource]]\nid = "db"\nagent = "ocf:heartbeat:Dummy"\n'
DATA = 'data = { directory = "/srv/db", on = "d" }\n'
VOLUME = Owned(OLD, {"muster:cluster": "web", "muster:disk": "d"}, kind="io2", size=10, iops=100)


class Cluster:
    def __init__(self, folder):
        node = self.node = FakeMember(folder, quorate=True, owned=[VOLUME])
        node.nodes = {member.name: {"online": "true"} for member in MEMBERS}
        for name in ("Filesystem", "Dummy"):
            node.paths.below(f"/usr/lib/ocf/resource.d/heartbeat/{name}").touch()
        for name in ("fuser", "modprobe", "mkfs.xfs", "mkfs.ext4"):
            node.paths.below(f"/usr/sbin/{name}").touch()
        node.answers["Filesystem"] = RunResult(0, node._awsvip(), "")
        node.answers["crm_mon"] = lambda _: RunResult(
            0, node._crm_mon().replace("</nodes>", f"</nodes>{self.shown}"), ""
        )
        self.shown = ""
        self.attach(OLD)

    def attach(self, volume):
        controller = self.node.paths.below(f"{nvme.SYSFS}/nvme1")
        (controller / "nvme1n1").mkdir(parents=True, exist_ok=True)
        (controller / "serial").write_text(nvme.serial(volume))

    def found(self, text):
        self.node.paths.spec.write_text(SPEC + text)
        run_cluster(self.node)
        self.settings = self.node.host().settings(fake_node.NO_TAGS)
        spec_history.remember(self.node.host(), self.settings)
        if DATA in text:
            live, entry = XML(self.node.live), LedgerEntry("/srv/db", STORE, "/srv/db", ("db",))
            live.find(".//crm_config").append(data_ledger.to_element(entry))
            self.node.live = tostring(live, encoding="unicode")
        self.node.calls.clear()

    def plan(self, text, key="resource"):
        self.node.paths.spec.write_text(SPEC + text)
        applied = ((key, self.settings.keys.get(key, "")),)
        self.asked = replace(params(self.node, key), applied=applied)
        return compare(self.node.host(), self.asked)

    def apply(self, text, key="resource"):
        digest = self.plan(text, key).digest
        apply(self.node.host(), ApplyParams(self.asked, digest, restart=False))

    def assert_refused(self, message, text, key="resource"):
        before = self.node.live
        with refused(message):
            self.apply(text, key)
        assert (self.node.live, writes(self.node)) == (before, [])

    def add_mount(self, **options):
        mount = XML('<primitive id="own" class="ocf" provider="heartbeat" type="Filesystem"/>')
        mount.append(XML("<instance_attributes/>"))
        set_pairs(mount[0], [f"{name}={value}" for name, value in options.items()])
        add_resource(self.node, mount)


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    def with_updates(root, words):
        if words[:2] == ["resource", "update"] and "=" in words[3]:
            set_pairs(root.find(f".//*[@id='{words[2]}']/instance_attributes"), words[3:])
        elif words[-2] == "--before":
            configure(root, words[:-2])
            group = root.find(f".//*[@id='{words[2]}']/..")
            group.remove(new := group.find(f"*[@id='{words[2]}']"))
            group.insert([each.get("id") for each in group].index(words[-1]), new)
        else:
            configure(root, words)

    monkeypatch.setattr(fake_node, "configure", with_updates)
    monkeypatch.setattr(store_query, "PATIENCE", 0)
    return Cluster(tmp_path / "node")


def test_new_store_arrives_with_its_constraints_in_one_change(cluster):
    cluster.found(DISK)
    cluster.node.live = cluster.node.live.replace("</group>", "<!--counts in a patch--></group>")
    cluster.apply(DISK + SERVICE + DATA)
    assert (len(cluster.node.ran("cibadmin", "--patch")), writes(cluster.node)) == (1, [])
    live = XML(cluster.node.live)
    members = [each.get("id") for each in live.iterfind(".//*[@id='d-store']/primitive")]
    assert members == ["d-disk", "d-mount", "d-srv-db-copy", "d-srv-db"]
    orders = {(each.get("first"), each.get("then")) for each in live.iter("rsc_order")}
    assert orders >= {("d-srv-db", "db"), ("db", "d-srv-db-copy")}
    assert "counts in a patch" in cluster.node.live


def create_file(cluster, path, text):
    cluster.node.paths.below(path).parent.mkdir(exist_ok=True)
    cluster.node.paths.below(path).write_text(text)


OBSTACLES = [
    (DATA_MOVES, lambda x: x.add_mount(directory="/srv/db/tables", device="/dev/other")),
    (DEVICE_TAKEN, lambda x: x.add_mount(directory="/srv/other", device=nvme.to_link(OLD))),
    (DISK_NOT_ATTACHED, lambda x: x.attach(NEW)),
    (messages.DIRECTORY_IS_FILE, lambda x: create_file(x, "/srv/db", "rows")),
    (messages.DIRECTORY_IS_MOUNTED, lambda x: create_file(x, "/etc/fstab", "/dev/x /srv/db xfs")),
]


@pytest.mark.parametrize(("message", "prepare"), OBSTACLES, ids=[x.code for x, _ in OBSTACLES])
def test_store_is_not_added_over_other_data(cluster, message, prepare):
    cluster.found(DISK)
    prepare(cluster)
    cluster.assert_refused(message, DISK + SERVICE + DATA)


def test_store_changes_its_volume_in_one_change_and_only_to_one_that_is_there(cluster):
    cluster.found(NAMED + SERVICE + DATA)
    changed = NAMED.replace(OLD, NEW) + SERVICE + DATA
    assert any("/srv/db" in each.what for each in cluster.plan(changed, "shared_disk").differences)
    cluster.assert_refused(NEW_VOLUME_UNSEEN, changed, "shared_disk")
    cluster.attach(NEW)
    cluster.apply(changed, "shared_disk")
    assert (len(cluster.node.ran("cibadmin", "--patch")), writes(cluster.node)) == (1, [])
    assert volume_switches.list_configured(XML(cluster.node.live)) == [NEW]


def test_neither_apply_nor_prune_takes_the_directory_from_its_service(cluster):
    cluster.found(DISK + SERVICE + DATA)
    cluster.assert_refused(messages.DIRECTORY_ABANDONED, DISK + SERVICE)
    surplus = for_root.answer(cluster.node.host(), ["surplus"])["surplus"]
    [copy] = (each["id"] for each in surplus if each.get("role") == "data")
    with refused(messages.DIRECTORY_ABANDONED):
        for_root.answer(cluster.node.host(), ["release", copy])


def test_held_service_is_neither_pruned_nor_added_again_under_another_id(cluster):
    cluster.found(SERVICE)
    live = XML(cluster.node.live)
    change = XML(fence_holds.hold(live, "lost", ["db"], "t", 1)[-1])
    live.find(".//constraints").extend(change.iter("rsc_ticket"))
    cluster.node.live = tostring(live, encoding="unicode")
    assert cluster.plan(SERVICE).differences == ()
    cluster.assert_refused(WORK_WAITS, SERVICE.replace('"db"', '"renamed"'))
    with refused(WORK_WAITS):
        for_root.answer(cluster.node.host(), ["surplus"])
    cluster.apply(SERVICE + "[property]\nbatch-limit = 5\n", "property.batch-limit")
    assert "batch-limit=5" in str(writes(cluster.node))
    assert fence_holds.list_held(XML(cluster.node.live)) == {"db": "lost"}


def test_other_path_needs_the_holders_consent(cluster):
    cluster.found(DISK + SERVICE + DATA)
    cluster.shown = f"""<resources><resource id="d-mount" role="Started" active="true">
        <node name="{OWN}"/></resource></resources>"""
    moved = DATA.replace(" }", ', path = "/other" }')
    cluster.assert_refused(messages.STORE_SILENT, DISK + SERVICE + moved)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [("xfs", "ext4", DISK_PROPERTY_FIXED), ("size = 10", "size = 9", VOLUME_SHRINKS)],
    ids=["format", "size"],
)
def test_disk_keeps_its_file_system_and_its_size(cluster, old, new, message):
    disk = DISK.replace(" }", ', format = "xfs" }')
    cluster.found(disk + SERVICE + DATA)
    cluster.assert_refused(message, disk.replace(old, new) + SERVICE + DATA, "shared_disk")


def test_second_tagged_volume_is_neither_mounted_nor_grown(cluster):
    cluster.found(DISK + SERVICE + DATA)
    cluster.node.owned.insert(0, replace(VOLUME, id=NEW))
    larger = DISK.replace("size = 10", "size = 20") + SERVICE + DATA
    [command] = cluster.plan(larger, "shared_disk").commands
    assert OLD in command.argv


def test_no_choice_is_made_between_two_tagged_volumes(cluster):
    cluster.found(DISK)
    cluster.node.owned.insert(0, replace(VOLUME, id=NEW))
    for text, key in (
        (DISK.replace("size = 10", "size = 20"), "shared_disk"),
        (DISK + SERVICE + DATA, "resource"),
    ):
        with pytest.raises(HelperError):
            cluster.plan(text, key)


def test_volume_of_another_cluster_is_never_taken_for_the_disk(cluster):
    cluster.found(DISK)
    foreign = replace(VOLUME, id=NEW, tags=VOLUME.tags | {"muster:cluster": "other"})
    cluster.node.owned.insert(0, foreign)
    cluster.attach(NEW)
    cluster.assert_refused(DISK_NOT_ATTACHED, DISK + SERVICE + DATA)
    cluster.attach(OLD)
    cluster.apply(DISK + SERVICE + DATA)
    assert volume_switches.list_configured(XML(cluster.node.live)) == [OLD]


def test_stale_tag_does_not_revert_a_restore(cluster):
    cluster.found(DISK + SERVICE + DATA)
    live, switch = XML(cluster.node.live), volume_switches.VolumeSwitch("1", "d", OLD, "s", NEW, 1)
    live.find(".//crm_config").append(volume_switches.to_element(switch))
    volume_switches.commit(live, switch)
    cluster.node.live = tostring(live, encoding="unicode")
    plan = cluster.plan(DISK + SERVICE + DATA, "shared_disk")
    assert (plan.commands, plan.differences) == ((), ())


def test_long_apply_renews_its_mark(cluster, monkeypatch):
    monkeypatch.setattr("muster_common.safety.marks._RECHECK", 0)
    cluster.found(DISK)
    cluster.apply(DISK + SERVICE + DATA)
    *renewals, removal = (call[-1] for call in cluster.node.ran("attrd_updater"))
    assert (len(renewals) > 1, removal) == (True, "--delete")


def test_two_disks_are_never_one_volume(cluster):
    cluster.found(DISK + SERVICE + DATA)
    with pytest.raises(HelperError, match=r"d and e|e and d"):
        cluster.plan(DISK + NAMED.replace('"d"', '"e"') + SERVICE + DATA, "shared_disk")


def test_apply_yields_to_a_restore_that_began_at_the_same_moment(cluster):
    def mark(_words):
        cluster.shown = f"""<node_attributes><node name="{OWN}"><attribute
            name="{UNDER_WAY}restore" value="{time.time() + 60:.0f}"/></node></node_attributes>"""
        return RunResult(0, "", "")

    cluster.found(DISK)
    before, cluster.node.answers["attrd_updater"] = cluster.node.live, mark
    with pytest.raises(HelperError):
        cluster.apply(DISK + SERVICE + DATA)
    assert cluster.node.live == before


def test_only_the_dc_applies(cluster):
    cluster.found(DISK)
    before, cluster.node.dc = cluster.node.live, MEMBERS[1].name
    with pytest.raises(HelperError):
        cluster.apply(DISK + SERVICE + DATA)
    assert cluster.node.live == before


@pytest.mark.parametrize(
    "words",
    [
        *("constraint delete", "node utilization", "stonith update", "resource update"),
        *("resource clone", "resource unclone", "resource ungroup", "resource utilization"),
        *("resource delete", "resource meta", "resource op add"),
        *("resource group delete", "resource group remove"),
    ],
)
def test_pcs_cannot_overwrite_the_records_in_the_live_cib(monkeypatch, words):
    ran = []

    def run(_self, argv, **_):
        ran.append(tuple(argv[:2]))
        return RunResult(0, "<cib/>", "")

    monkeypatch.setattr(HardenedRunner, "__call__", run)
    PcsRunner()(["pcs", *words.split(), "a", "b"], timeout=1)
    assert [each for each in ran if each[0] == "pcs"] == [("pcs", "-f")]
