"""The steps that change a shared disk's volume in the CIB, as a workstation calls them."""

import os
import threading
from copy import deepcopy
from dataclasses import replace
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest
from tests.unit.muster.data.test_disk_restore import CIB, DEVICE, PowerCutError, World

from data_cibs import create_cib
from muster.cli import main as cli
from muster.data import hold, kinds, sites
from muster.data.disk import switching
from muster.errors import ClientError
from muster_common import nvme
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.records import volume_switches

OLD, NEW, THIRD = "vol-0a", "vol-0b", "vol-0c"
DB = ClusterResource("db", "systemd:db", "", ResourceState.STARTED, "a")
MOUNT = replace(DB, id="data-mount", group="data-store")


class Member(World):
    """The CIB and the mark of a `World`, without its region."""

    def __init__(self):
        self.live = XML(CIB.format(nodes="", hosts="", device=nvme.to_link(OLD)))
        self.cluster = ClusterState("a", True, ("a", "b"), (), (MOUNT, DB), ())
        self.db, self.left, self.is_marked, self.commands = {}, None, False, []
        self.while_waiting = lambda: None

    def change_cib(self, command):
        self.commands.append(command)
        if "--wait" in command:
            self.while_waiting()
        super().change_cib(command)

    def step(self, name, **arguments):
        return kinds.run_step("shared-disk", name, {"disk": "data", **arguments}, print)

    def begin(self, source="snap-1", old=OLD):
        return self.step("begin", old=old, source=source)["id"]

    def switch(self, switch_id, new=NEW):
        return self.step("switch", id=switch_id, new=new, checked=["a", "b"])

    def show(self, **changes):
        self.cluster = replace(self.cluster, **changes)

    def add_user(self, volume):
        device = DEVICE.format(device=nvme.to_link(volume))
        self.live.find(".//resources").append(XML(f'<primitive id="x">{device}</primitive>'))

    @property
    def volume(self):
        return volume_switches.read_volumes(self.live)["data"]


@pytest.fixture
def member(monkeypatch):
    member = Member()
    tools = SimpleNamespace(
        cib=lambda: deepcopy(member.live),
        status=lambda: None,
        node_name=lambda: "a",
        run=member.change_cib,
        push_difference=member.push_difference,
    )
    for module in (switching, hold, sites):
        monkeypatch.setattr(module, "pacemaker", lambda *_: tools)
    monkeypatch.setattr(switching.cluster_state, "read", lambda _: member.cluster)
    monkeypatch.setattr(hold, "require_calm", member.require_calm)
    monkeypatch.setattr(hold, "Mark", lambda *_: member)
    disks = {"data": {"name": "data"}}
    monkeypatch.setattr(switching.root_helper, "describe_shared_disks", lambda: disks)
    return member


OBSTACLES = {
    "other-work": lambda x: x.renew(0),
    "no-quorum": lambda x: x.show(quorate=False),
    "no-cluster": lambda x: setattr(x, "cluster", None),
    "other-volume": lambda x: volume_switches.set_volume(x.live, "data", THIRD),
    "other-user": lambda x: x.add_user(OLD),
    "blocked": lambda x: x.show(blocked=("db",)),
    "unmanaged-service": lambda x: x.show(resources=(MOUNT, replace(DB, unmanaged="db"))),
    "unmanaged-mount": lambda x: x.show(resources=(replace(MOUNT, unmanaged="data-mount"), DB)),
}
LATER_OBSTACLES = {
    "later-restore": lambda x: x.begin("snap-2"),
    "withdrawn": lambda x: x.step("withdraw"),
    "cleanup": lambda x: (x.step("begin-cleanup"), x.step("end-cleanup")),
    "new-volume-taken": lambda x: x.add_user(NEW),
    "unchecked-member": lambda x: x.show(online=("a", "b", "c")),
}


@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_no_restore_begins(member, obstacle):
    OBSTACLES[obstacle](member)
    with pytest.raises(ClientError):
        member.begin()
    assert member.commands == []


@pytest.mark.parametrize("obstacle", OBSTACLES | LATER_OBSTACLES)
def test_prepared_volume_is_not_put_into_service(member, obstacle):
    pending = member.begin()
    (OBSTACLES | LATER_OBSTACLES)[obstacle](member)
    with pytest.raises(ClientError):
        member.switch(pending)
    assert member.volume != NEW


def test_repeated_job_does_not_revert_an_undo_and_the_history_stays(member):
    member.switch(restore := member.begin())
    member.switch(member.begin(OLD, old=NEW), OLD)
    with pytest.raises(ClientError):
        member.switch(restore)
    assert member.begin() != restore
    for step in ("describe", "withdraw"):
        described = member.step(step)
        assert (described["volume"], [x["new"] for x in described["switches"]]) == (OLD, [NEW, OLD])


def test_holder_is_the_node_with_the_mount(member):
    member.show(resources=(replace(DB, id="other"), replace(MOUNT, node="b")))
    assert member.step("describe")["holder"] == "b"


def test_other_disks_and_their_restores_are_untouched(member):
    other = XML(CIB.format(nodes="", hosts="", device=nvme.to_link(THIRD)).replace("data-", "log-"))
    member.live.find(".//resources").append(other.find(".//group"))
    bind = XML(f"<primitive>{DEVICE.format(device='/mnt/muster/data/srv')}</primitive>")
    member.live.find(".//group").append(bind)
    pending = member.step("begin", disk="log", old=THIRD, source="snap-9")["id"]
    member.switch(member.begin())
    assert volume_switches.read_volumes(member.live) == {"data": NEW, "log": THIRD}
    assert member.live.find(".//nvpair[@value='/mnt/muster/data/srv']") is not None
    assert [each.id for each in volume_switches.read(member.live, "log")] == [pending]


@pytest.mark.parametrize(("has_quorum", "epoch"), [(True, "1"), (False, None)])
def test_only_a_majority_outranks_the_cib_of_an_absent_member(member, has_quorum, epoch):
    pending = member.begin()
    member.show(offline=("c",), quorate=has_quorum)
    if has_quorum:
        member.step("withdraw", id=pending)
    else:
        with pytest.raises(ClientError):
            member.step("withdraw", id=pending)
    assert member.live.get("admin_epoch") == epoch


def test_switch_that_is_reverted_before_a_member_keeps_it_is_no_success(member, monkeypatch):
    monkeypatch.setattr(switching.pacemaker(), "push_difference", lambda *_: None)
    with pytest.raises(ClientError, match=f"still on {OLD}"):
        member.switch(member.begin())


def test_switch_holds_other_work_and_reports_the_state_after_the_restart(member):
    marks = []

    def fail_to_start():
        marks.append(member.is_marked)
        member.show(resources=(MOUNT, replace(DB, state=ResourceState.STOPPED)))

    member.while_waiting = fail_to_start
    member.show(failed=(("db", "a"), ("other", "a")))
    assert member.switch(member.begin()) == {"down": {"db": "failed"}}
    assert (marks, member.is_marked) == ([True], False)
    assert [each[3] for each in member.commands if "--cleanup" in each] == ["--resource=db"]


def test_slow_switch_renews_its_mark(member, monkeypatch):
    renewed = threading.Event()

    def wait():
        member.renew = lambda _now: renewed.set()
        renewed.wait(20)

    monkeypatch.setattr(hold, "_POLL", 0.01)
    member.while_waiting = wait
    member.switch(member.begin())
    assert renewed.is_set()


def test_cleanup_holds_restores_and_other_cleanups(member):
    member.step("begin-cleanup")
    for attempt in (member.begin, lambda: member.step("begin-cleanup")):
        with pytest.raises(ClientError):
            attempt()


def test_step_for_another_member_does_not_run_here(member, context, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    with pytest.raises(ClientError):
        sites.MemberSite(context).run("shared-disk", "begin", {"disk": "data", "old": OLD}, "b")
    assert member.commands == []


@pytest.mark.parametrize("words", ["snapshot", "restore --yes", "undo --yes", "cleanup --yes"])
def test_no_backup_or_restore_of_efs_is_reported_as_done(context, monkeypatch, words):
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(kinds.names, "cib", lambda: create_cib("/db"))
    assert cli.main(["data", *words.split()], context) == 1
    assert "EFS" in context.err.getvalue()


def test_shared_disk_is_not_taken_for_efs(member, monkeypatch):
    monkeypatch.setattr(kinds.names, "cib", lambda: member.live)
    [store] = kinds.run_step("all", "find", {}, print)["stores"]
    assert store["kind"] == "shared-disk"


def test_disabled_resource_does_not_hide_one_that_no_longer_starts(member):
    stopped = {"state": ResourceState.STOPPED}
    disabled = replace(MOUNT, id="data-copy", disabled="data-copy", **stopped)
    check = replace(DB, id="db-health")
    member.show(resources=(disabled, DB, check))
    member.while_waiting = lambda: member.show(resources=(disabled, DB, replace(check, **stopped)))
    assert member.switch(member.begin()) == {"down": {"db-health": "failed"}}


def test_service_that_may_still_run_on_the_old_volume_does_not_count_as_started(member):
    def lose_connection():
        raise ClientError("crm_resource failed")

    member.while_waiting = lose_connection
    assert member.switch(member.begin())["down"]


@pytest.mark.parametrize("meta", ["", '<nvpair name="target-role" value="Started"/>'])
def test_one_patch_changes_the_volume_and_disables_the_service_until_its_start(member, meta):
    def read_roles():
        return [x.get("value") for x in member.live.iterfind(".//nvpair[@name='target-role']")]

    sets = meta and f'<meta_attributes id="m">{meta}</meta_attributes>'
    member.live.find(".//resources").append(XML(f'<primitive id="db">{sets}</primitive>'))
    pending, member.left = member.begin(), 1
    with pytest.raises(PowerCutError):
        member.step("switch-stopped", id=pending, new=NEW, checked=["a", "b"])
    assert (member.volume, read_roles()) == (NEW, ["Stopped"])
    member.left, member.is_marked = None, True
    with pytest.raises(ClientError):
        member.step("start")
    member.remove()
    assert (member.step("start"), read_roles()) == ({"down": {}}, [])
