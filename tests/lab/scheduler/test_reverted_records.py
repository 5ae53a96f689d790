"""The members' copies repair a CIB that has gone back; with the real cibadmin on a CIB file."""

import shutil
from dataclasses import replace
from types import SimpleNamespace
from xml.etree.ElementTree import XML, SubElement, tostring

import pytest

from file_cluster import FileCluster
from muster_agent import ocf
from muster_agent.data import __main__ as agent
from muster_agent.data import disk, ledger, records
from muster_common import atomic_files, nvme
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import DATA_LEDGER, REVISIONS, VOLUME_SWITCHES
from muster_common.records import data_ledger, keeper, volume_switches
from muster_common.records.data_ledger import LedgerEntry
from muster_common.records.keeper import Keeper
from muster_common.records.revision import Revision
from muster_common.records.volume_switches import VolumeSwitch
from muster_supervisor.duties.records import RecordWatch

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

OLD, NEW, THIRD = "vol-0a", "vol-0b", "vol-0c"
FIRST = LedgerEntry("/srv/it's", "/store", "/first")
SECOND = replace(FIRST, place="/second")
PENDING = VolumeSwitch("1", "data", OLD, "snap-1")
PRIMITIVE = """<primitive id="data-{0}" class="ocf" provider="{1}" type="{2}">
<instance_attributes id="{0}"><nvpair id="{0}-device" name="device" value="{3}"/>
</instance_attributes></primitive>"""
CIB = f"""<cib validate-with="pacemaker-3.5" crm_feature_set="3.16.1" have-quorum="1" epoch="1"
admin_epoch="0" num_updates="0"><configuration><crm_config/><nodes/><resources>
<group id="data-store">{PRIMITIVE.format("disk", "muster", "data", nvme.to_link(OLD))}
{PRIMITIVE.format("mount", "heartbeat", "Filesystem", nvme.to_link(OLD))}</group>
</resources><constraints/></configuration><status/></cib>"""


class Member:
    """One node's runner and files. It plays attrd, which needs a daemon."""

    def __init__(self, cluster, name):
        self.cluster, self.name, self.lines = cluster, name, []
        self.paths, self.tools = Paths(cluster.folder / name), live.Tools(self, 10)
        self.keeper = Keeper(name, self.tools, self.lines.append, self.paths)
        self.paths.corosync_conf.parent.mkdir(parents=True)
        self.join("1")

    def __call__(self, argv, **options):
        if argv[0] != "attrd_updater":
            return self.cluster(argv, **options)
        cib = self.cib
        cib.find(f".//*[@id='told-{self.name}']").set("value", argv[-1].removeprefix("--update="))
        self.cluster.file.write_bytes(tostring(cib))
        return RunResult(0, "", "")

    @property
    def cib(self):
        return XML(self.cluster.file.read_bytes())

    @property
    def entries(self):
        return [*data_ledger.read(self.cib).values()]

    def join(self, uuid):
        self.paths.corosync_conf.write_text(f"totem {{\ncluster_uuid: {uuid}\n}}\n")

    def write(self, entry):
        """Change the ledger without a new stamp, as a manual edit does."""
        self.tools.run(live.create_or_modify("crm_config", data_ledger.to_element(entry)))

    def push(self, cib):
        """Replace the configuration as pcs does."""
        self.tools.run(live.replace("configuration", cib.find("configuration")))

    def begin_switch(self):
        """Return the CIB as it will be after the commit."""
        self.tools.run(live.create_or_modify("crm_config", volume_switches.to_element(PENDING)))
        self.keeper.read()
        volume_switches.commit(after := self.cib, replace(PENDING, new=NEW, at=1))
        return after

    def configure(self, volume):
        """Change the device as an apply does."""
        volume_switches.set_volume(cib := self.cib, "data", volume)
        self.push(cib)

    def revert_second_entry(self):
        self.write(FIRST)
        self.keeper.read()
        before = self.cib
        self.write(SECOND)
        self.keeper.read()
        self.push(before)


@pytest.fixture(params=["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def a(request, tmp_path, monkeypatch):
    """Return the member on which the data agent runs."""
    cluster, cib = FileCluster(tmp_path, suite=request.param), XML(CIB)
    for name in "abc":
        SubElement(cib.find(".//nodes"), "node", id=name, uname=name)
        state = SubElement(cib.find("status"), "node_state", id=name, join="member")
        held = SubElement(SubElement(state, "transient_attributes"), "instance_attributes")
        SubElement(held, "nvpair", id=f"told-{name}", name=REVISIONS, value="none")
    cluster.file.write_bytes(tostring(cib))
    member = Member(cluster, "a")
    monkeypatch.setattr(keeper, "Paths", lambda: member.paths)
    monkeypatch.setattr(keeper, "PATIENCE", 0)
    monkeypatch.setattr(records, "_run", member)
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr(disk, "prepare", lambda _: None)
    monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "data-disk")
    monkeypatch.setenv("OCF_RESKEY_CRM_meta_on_node", "a")
    return member


@pytest.fixture
def b(a):
    return Member(a.cluster, "b")


@pytest.fixture
def act(monkeypatch):
    def perform(action, volume):
        monkeypatch.setattr("sys.argv", ["data", action])
        monkeypatch.setenv("OCF_RESKEY_device", nvme.to_link(volume))
        return agent.main()

    return perform


def test_agent_does_not_read_a_ledger_that_another_member_has_yet_to_repair(a, b):
    b.revert_second_entry()
    with pytest.raises(OSError, match="b has yet to repair"):
        agent._create_directory().read_cib()
    b.keeper.read()
    assert [*data_ledger.read(ledger.read_cib()).values()] == a.entries == [SECOND]
    assert "was reverted" in b.lines[0]


@pytest.mark.parametrize("part", ["", "/nvpair[1]"])
def test_probe_restores_a_deleted_set_or_entry(a, act, part):
    a.write(FIRST)
    a.keeper.read()
    a.tools.run(live.delete_at(f"//*[@id='{DATA_LEDGER}']{part}"))
    assert not a.entries
    assert (act("monitor", OLD), a.entries) == (ocf.NOT_RUNNING, [FIRST])


def test_member_without_a_copy_leaves_a_deleted_entry_to_one_that_has_it(a, b):
    b.write(FIRST)
    b.keeper.read()
    a.tools.run(live.delete_at(f"//*[@id='{DATA_LEDGER}']/nvpair[1]"))
    for member in (a, b):
        member.keeper.read()
    assert a.entries == [FIRST]


@pytest.mark.parametrize("lag", ["no copy", "an older copy"])
def test_deleted_entry_returns_although_a_lagging_member_has_numbered_the_rest(a, b, lag):
    b.write(FIRST)
    if lag == "an older copy":
        a.keeper.read()
    b.write(other := replace(FIRST, directory="/srv/other"))
    b.keeper.read()
    [entry] = data_ledger.to_element(other)
    a.tools.run(live.delete_at(f"//*[@id='{entry.get('id')}']"))
    a.write(SECOND)
    a.keeper.read()
    assert a.entries == [SECOND]
    for member in (b, a):
        member.keeper.read()
    assert sorted(a.entries, key=lambda each: each.directory) == [SECOND, other]
    assert a.keeper.copies.load() == b.keeper.copies.load() == a.keeper.read().records


def test_ledger_that_was_emptied_on_purpose_stays_empty(a):
    a.write(FIRST)
    a.keeper.read()
    emptied = Revision(DATA_LEDGER, stamp=str(10**14))
    a.tools.run(live.replace("crm_config", emptied.to_element()))
    a.keeper.read()
    assert a.entries == []


def test_entry_that_was_written_into_a_reverted_ledger_is_written_again(a, monkeypatch):
    a.revert_second_entry()
    monkeypatch.setattr(ledger, "write", a.write)
    agent._create_directory().write_entry(third := replace(FIRST, place="/third"))
    a.keeper.read()
    assert a.entries == [third]


def test_late_repair_does_not_replace_a_newer_revision(a, b, monkeypatch):
    def overtake(*arguments, put=a.keeper._put):
        b.push(newest)
        return put(*arguments)

    a.revert_second_entry()
    oldest = a.cib
    a.keeper.read()
    b.write(third := replace(FIRST, place="/third"))
    b.keeper.read()
    newest = b.cib
    b.push(oldest)
    monkeypatch.setattr(a.keeper, "_put", overtake)
    a.keeper.read()
    assert a.entries == [third]


@pytest.mark.parametrize("cause", ["new cluster", "damaged copy", "no quorum", "higher number"])
def test_copy_that_does_not_count_changes_nothing(a, cause):
    a.revert_second_entry()
    cib = a.cib
    if cause == "new cluster":
        a.join("2")
    elif cause == "damaged copy":
        [file] = a.paths.root.rglob("*.xml")
        file.write_text(file.read_text().replace("second", "sec0nd"))
    elif cause == "no quorum":
        cib.set("have-quorum", "0")
    else:
        cib.find(f".//*[@id='{DATA_LEDGER}..revision']").set("value", str(10**14))
    a.cluster.file.write_bytes(tostring(cib))
    a.keeper.read()
    assert a.entries == [FIRST]


@pytest.mark.parametrize("join", ["member", "pending"])
def test_old_backup_does_not_outrank_the_copies_of_members_that_are_unheard(a, b, join):
    b.write(FIRST)
    backup = b.cib
    for state in backup.findall("status/*")[1:]:
        state.attrib |= {"join": join, "crmd": "online"}
    b.write(SECOND)
    b.keeper.read()
    a.cluster.file.write_bytes(tostring(backup).replace(b'"none"', b'""'))
    a.keeper.read()
    b.keeper.read()
    assert a.entries == [SECOND]


def test_record_of_another_agent_is_left_alone(a):
    a.tools.run(live.create("crm_config", XML('<cluster_property_set id="muster-replication-x"/>')))
    before = a.cluster.file.read_bytes()
    a.keeper.read()
    assert a.cluster.file.read_bytes() == before


def test_supervisor_saves_what_a_full_disk_has_refused_and_then_rests(a, monkeypatch):
    def create_unless_on_disk(path, *arguments, create=atomic_files.create):
        if path.is_relative_to(a.paths.below("/var")):
            raise OSError(28, "No space left on device")
        create(path, *arguments)

    duty = RecordWatch(SimpleNamespace(run=a, log=print, paths=a.paths))
    seen, empty = SimpleNamespace(own_name="a", status=XML("<status/>")), a.cib
    with monkeypatch.context() as full:
        full.setattr(atomic_files, "create", create_unless_on_disk)
        a.revert_second_entry()
        duty.work(seen)
        duty.work(seen)
        assert (a.entries, duty.is_due(seen)) == ([SECOND], True)
    duty.work(seen)
    assert not duty.is_due(seen)
    shutil.rmtree(a.paths.below("/run"))
    a.push(empty)
    seen.status = XML('<status><summary><last_change time="now"/></summary></status>')
    assert duty.is_due(seen)
    duty.work(seen)
    assert a.entries == [SECOND]


@pytest.mark.parametrize("witness", ["own copy", "peer", "own copy without a CIB"])
def test_replaced_volume_is_not_mounted_after_a_reversion(a, b, act, monkeypatch, witness):
    member, before = b if witness == "peer" else a, a.cib
    member.push(member.begin_switch())
    member.keeper.read()
    a.push(before)
    if witness.endswith("CIB"):
        monkeypatch.setattr(records, "_run", lambda *_, **__: RunResult(102, "", "not connected"))
    assert act("start", OLD) == ocf.ERR_GENERIC
    member.keeper.read()
    assert volume_switches.list_configured(a.cib) == [NEW]
    assert volume_switches.is_restored(a.cib, "data")
    assert act("start", NEW) == ocf.SUCCESS


def test_replaced_volume_can_be_configured_again_on_purpose(a, act):
    a.push(a.begin_switch())
    a.keeper.read()
    a.configure(OLD)
    assert act("start", OLD) == ocf.SUCCESS


@pytest.mark.parametrize("chosen", [[OLD], [THIRD], [THIRD, NEW]], ids="-".join)
@pytest.mark.parametrize("loss", ["deletion", "before the restore", "after it", "no CIB"])
def test_volume_that_the_spec_has_named_after_a_restore_stays(a, act, monkeypatch, chosen, loss):
    backups = {"before the restore": a.cib}
    a.push(a.begin_switch())
    a.keeper.read()
    backups["after it"] = a.cib
    for volume in chosen:
        a.configure(volume)
        assert act("start", volume) == ocf.SUCCESS
    if loss == "deletion":
        a.tools.run(live.delete_at(f"//*[@id='{VOLUME_SWITCHES}']"))
    elif loss == "no CIB":
        monkeypatch.setattr(records, "_run", lambda *_, **__: RunResult(102, "", "not connected"))
    else:
        a.push(backups[loss])
    assert act("start", chosen[-1]) == ocf.SUCCESS
    assert volume_switches.list_configured(a.cib) == chosen[-1:]


def test_next_restore_supersedes_the_volume_of_the_spec(a):
    a.push(a.begin_switch())
    a.configure(THIRD)
    a.keeper.read()
    before, second = a.cib, VolumeSwitch("2", "data", THIRD, "snap-2", "vol-0d", 2)
    a.tools.run(live.create_or_modify("crm_config", volume_switches.to_element(second)))
    a.configure(second.new)
    a.keeper.read()
    a.push(before)
    a.keeper.read()
    assert volume_switches.list_configured(a.cib) == [second.new]


def test_member_with_an_older_copy_does_not_take_a_repair_for_a_change_of_the_spec(a, b):
    a.push(a.begin_switch())
    a.keeper.read()
    before = a.cib
    b.configure(THIRD)
    b.keeper.read()
    b.push(before)
    b.configure(THIRD)  # the first half of its repair
    halfway = a.cluster.file.read_bytes()
    a.keeper.read()
    assert a.cluster.file.read_bytes() == halfway


def test_disk_still_starts_after_its_first_restore_was_withdrawn(a, b, act):
    a.begin_switch()
    b.keeper.read()
    a.tools.run(live.delete_at(PENDING.path))
    for member in (a, b):
        member.keeper.read()
    assert act("start", OLD) == ocf.SUCCESS
    assert not volume_switches.read(a.cib, "data")


def test_withdrawn_switch_does_not_return_with_the_member_that_committed_it_alone(a):
    committed = a.begin_switch()
    a.tools.run(live.delete_at(PENDING.path))
    a.keeper.read()
    a.push(committed)
    a.keeper.read()
    assert volume_switches.list_configured(a.cib) == [OLD]
    assert not volume_switches.read(a.cib, "data")


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="no online member has a copy")
def test_reversion_is_noticed_while_the_only_witness_is_offline(a, b):
    b.revert_second_entry()
    (cib := a.cib).find("status/*[@id='b']").set("join", "down")
    a.cluster.file.write_bytes(tostring(cib))
    assert a.keeper.await_repair(DATA_LEDGER) or a.entries == [SECOND]


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="scores have no revision")
def test_promotion_score_is_repaired_with_the_records(a):
    a.tools.run(live.set_attribute("b", "master-db", "-INFINITY"))
    before = a.cib
    a.tools.run(live.set_attribute("b", "master-db", "1000"))
    a.keeper.read()
    a.push(before)
    a.keeper.read()
    assert a.cib.find(".//*[@name='master-db']").get("value") == "1000"
