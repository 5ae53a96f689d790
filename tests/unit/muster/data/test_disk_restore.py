"""A shared disk's restore, cut off at each step. The fake region enforces the operator's policy.

The steps on the CIB are real. Pacemaker's tools and the nodes' devices are played.
"""

import asyncio
import json
import re
import time
from contextlib import nullcontext, suppress
from copy import deepcopy
from datetime import timedelta
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from xml.etree.ElementTree import XML, parse

import pytest

import aws_contract
import iam_contract
from fake_ec2 import Policy, testing
from fake_ec2.model import ACCOUNT, State
from fake_ec2.policy import fill
from fake_ec2.testing import aws, ca_directory, machines, region, running, timing
from muster.aws import Aws
from muster.backup import merging
from muster.data import deletion, hold
from muster.data.disk import devices, ebs, kind, switching
from muster.data.model import DataStore, RestoreRequest
from muster.errors import ClientError, FailedError, UnreachableError
from muster_common import nvme
from muster_common.errors import HelperError
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.records import volume_switches
from muster_helper.checks.ec2_resources import _choose_volume
from muster_helper.system.ec2_instance import Owned

__all__ = ["aws", "ca_directory", "machines", "region", "running", "timing"]

POLICY = Path(__file__).parents[4] / "packaging/aws/operate-policy.json"
STORE = DataStore("shared-disk", "data")
TAGS = {"muster:cluster": "web", "muster:disk": "data"}
DEVICE = '<instance_attributes><nvpair name="device" value="{device}"/></instance_attributes>'
CIB = f"""<cib><configuration><crm_config/><nodes>{{nodes}}</nodes><resources>
<primitive id="fence" class="stonith"><instance_attributes>
<nvpair name="pcmk_host_map" value="{{hosts}}"/></instance_attributes></primitive>
<group id="data-store">
<primitive id="data-disk" class="ocf" provider="muster" type="data">{DEVICE}</primitive>
<primitive id="data-mount" class="ocf" provider="heartbeat" type="Filesystem">{DEVICE}</primitive>
<primitive id="data-copy" class="ocf" provider="muster" type="data"><instance_attributes>
<nvpair name="store" value="/mnt/muster/data"/><nvpair name="directory" value="/srv"/>
<nvpair name="users" value="db"/></instance_attributes></primitive>
</group></resources></configuration></cib>"""


class PowerCutError(BaseException):
    """The workstation, or the node with its job, is gone."""


class World:
    """A `Site`, and Pacemaker's tools. Every change first passes `tick`."""

    def __init__(self, region, volume):
        self.estate, self.first = region.estate, volume
        self.instances = dict(zip("abc", region.estate.instances, strict=False))
        hosts = ";".join(f"{name}:{instance}" for name, instance in self.instances.items())
        nodes = "".join(f'<node uname="{name}"/>' for name in self.instances)
        self.live = XML(CIB.format(nodes=nodes, hosts=hosts, device=nvme.to_link(volume)))
        self.online, self.named, self.db = [*self.instances], None, {}
        self.calls, self.used, self.before = [], {}, {}
        self.silent, self.is_marked = set(), False
        self.left = None  # changes until the power cut
        self._aws = Aws(region.estate.region)

    def tick(self):
        if self.left == 0:
            raise PowerCutError
        self.left = self.left and self.left - 1

    def hear(self, call):
        self.calls.append(call)
        if not call.operation.startswith("Describe"):
            self.tick()

    # --- the site ---

    def run(self, _kind, step, arguments, node=""):
        self.before.pop(step, lambda: None)()
        if step == "cancel":
            return {"decision": "cancelled"}
        if kind.STEPS[step].__module__ != devices.__name__:
            return json.loads(json.dumps(kind.STEPS[step](arguments, print)))
        instance = self.instances.get(node or "a", node)
        [name] = (name for name, each in self.instances.items() if each == instance)
        if name in self.silent:
            raise UnreachableError("no answer")
        used = self.used.get(name, set())
        if volume := arguments.get("volume"):
            assert instance in self.estate.volumes[volume].attachments
            if volume in used:
                raise ClientError("in use")
        return {"used": sorted(used.intersection(arguments.get("volumes", ())))}

    def connect(self):
        return self._aws

    def format_command(self, *words):
        return " ".join(words)

    say, now = staticmethod(print), staticmethod(time.time)

    # --- Pacemaker ---

    def read_cluster(self):
        values = {"state": ResourceState.STARTED, "node": "a", **self.db}
        db = ClusterResource("db", "systemd:db", "", **values)
        offline = tuple(self.instances.keys() - {*self.online})
        return ClusterState("a", True, tuple(self.online), offline, (db,), ())

    def require_calm(self, _action=None):
        if self.is_marked:
            raise ClientError("a restore is under way")

    def renew(self, _now):
        self.is_marked = self.db.get("state") is not ResourceState.FAILED

    def remove(self):
        self.is_marked = False

    def change_cib(self, command):
        self.tick()
        section = self.live.find("configuration/crm_config")
        if "admin_epoch" in command[-1]:
            self.live.attrib.update(XML(command[-1]).attrib)
        elif "--xpath" in command:
            name, value = re.search(r"@id='(.*)'\]\[@value='(.*)'", command[-1]).groups()
            section[0][:] = [
                x for x in section[0] if (x.get("id"), x.get("value")) != (name, value)
            ]
        elif "--modify" in command and not len(section):
            section.append(XML(command[-1]))
        elif "--modify" in command:
            [pair] = XML(command[-1])
            section[0][:] = [*(x for x in section[0] if x.get("id") != pair.get("id")), pair]

    def push_difference(self, _before, after):
        self.tick()
        self.live = parse(after).getroot()

    # --- what the tests ask ---

    @property
    def volume(self):
        """The volume in service. All primitives have it, and a plan would keep it."""
        [device] = {x.get("value") for x in self.live.iterfind(".//nvpair[@name='device']")}
        volume = nvme.to_volume_id(device)
        assert (
            _choose_volume("data", [Owned(each, TAGS) for each in self.tagged], self.live) == volume
        )
        return volume

    @property
    def tagged(self):
        return {name for name, x in self.estate.volumes.items() if TAGS.items() <= x.tags.items()}

    @property
    def attached(self):
        return {name for name, volume in self.estate.volumes.items() if volume.attachments}

    def restore(self, **options):
        return kind.plan_restore(self, STORE, RestoreRequest(**options)).perform()

    def undo(self):
        return kind.plan_undo(self, STORE).perform()

    def clean_up(self):
        return kind.plan_cleanup(self, STORE).perform()

    def snapshot(self, label=""):
        return kind.take_point(self, STORE, label).id


@pytest.fixture
async def world(region, aws, running, monkeypatch):
    await running(3)
    estate, zone = region.estate, next(iter(region.estate.instances.values())).zone
    tags = [{"Key": key, "Value": value} for key, value in (TAGS | {"Team": "shop"}).items()]
    made = await aws.ec2(
        "create_volume",
        AvailabilityZone=zone,
        Size=8,
        VolumeType="io2",
        Iops=300,
        MultiAttachEnabled=True,
        Encrypted=True,
        TagSpecifications=[{"ResourceType": "volume", "Tags": tags}],
    )
    for name, instance in estate.instances.items():
        instance.tags["muster:cluster"] = "web"
        await aws.ec2(
            "attach_volume", VolumeId=made["VolumeId"], InstanceId=name, Device="/dev/sdf"
        )
    estate.snapshot_seconds = estate.snapshot_interval = 0
    policy = fill(POLICY.read_text(), region=estate.region, account=ACCOUNT, cluster="web")
    region.permissions.set("operator", Policy(policy))
    keys = region.credentials.of_instance("workstation", "operator")
    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", keys.access_key)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", keys.secret_key)
    monkeypatch.setenv("AWS_SESSION_TOKEN", keys.token)
    world = World(region, made["VolumeId"])
    tools = SimpleNamespace(
        cib=lambda: deepcopy(world.live),
        status=lambda: None,
        node_name=lambda: "a",
        run=world.change_cib,
        push_difference=world.push_difference,
    )
    create = {"size": 4, "iops": 100, "kind": "io2"}

    def describe_disks():
        return {"data": {"name": "data", "volume": world.named, "create": create, "tags": TAGS}}

    monkeypatch.setattr(ebs, "POLL", 0.01)
    monkeypatch.setattr(switching, "pacemaker", lambda *_: tools)
    monkeypatch.setattr(switching.cluster_state, "read", lambda _: world.read_cluster())
    monkeypatch.setattr(hold, "pacemaker", lambda: tools)
    monkeypatch.setattr(hold, "require_calm", world.require_calm)
    monkeypatch.setattr(hold, "Mark", lambda *_: world)
    monkeypatch.setattr(switching.root_helper, "describe_shared_disks", describe_disks)
    with aws_contract.heard(world.hear):
        await asyncio.to_thread(world.snapshot, "first")
        yield world
    assert [fault for call in world.calls for fault in aws_contract.faults(call)] == []


def in_thread(test):
    """The region answers on the event loop."""

    async def run(world):
        await asyncio.to_thread(test, world)

    return run


def refusal(action, **options):
    with pytest.raises(ClientError) as raised:
        action(**options)
    return raised.value


@in_thread
def test_power_cut_at_each_step_leaves_one_volume_in_service_and_deletes_none(world):
    outcomes = set()
    for changes in count():
        old, volumes = world.volume, {*world.estate.volumes}
        world.left = changes
        with suppress(PowerCutError):
            world.restore(point="first")
        has_ended, world.left, volume = world.left > 0, None, world.volume
        outcomes.add(volume == old)
        # A new node attaches what has the tags, and a new cluster refuses to choose among several.
        assert volume in world.tagged
        assert {*world.estate.volumes[volume].attachments} == {*world.instances.values()}
        assert volumes <= {*world.estate.volumes}
        world.clean_up()
        assert (world.volume, world.tagged, world.attached) == (volume, {volume}, {volume})
        if has_ended:
            break
    assert outcomes == {True, False}
    assert changes > 12


@in_thread
def test_restore_of_an_unencrypted_disk_is_encrypted(world):
    for each in (*world.estate.volumes.values(), *world.estate.snapshots.values()):
        each.encrypted = False
    world.restore()
    assert world.estate.volumes[world.volume].encrypted


@in_thread
def test_restore_copies_the_settings_and_undo_goes_back_and_forth(world):
    before = deepcopy(world.live)
    world.restore()
    new = world.estate.volumes[world.volume]
    assert (new.size, new.iops, new.multi_attach, new.encrypted) == (8, 300, True, True)
    assert (new.tags["Team"], world.attached) == ("shop", {new.volume_id})
    assert volume_switches.read_volumes(merging.merged(world.live, before)) == {
        "data": new.volume_id
    }
    assert _choose_volume("data", [Owned(world.first, TAGS)], world.live) == new.volume_id  # stale
    for volume in (world.first, new.volume_id):
        world.undo()
        assert (world.volume, world.tagged, world.attached) == (volume, {volume}, {volume})
    deletion.plan(world, STORE, ()).perform()

    needed = {action for call in world.calls for action in iam_contract.needed(call)}
    allowed = iam_contract.allowed(json.loads(POLICY.read_text())["Statement"])
    assert {each for each in allowed if re.search("Volume|Snapshot|Tags$", each)} < needed


@in_thread
def test_repeated_command_uses_the_prepared_volume_but_never_one_that_has_served(world):
    def cut():
        raise PowerCutError

    world.before["switch"] = cut
    with suppress(PowerCutError):
        world.restore()
    with pytest.raises(HelperError):  # a new cluster
        _choose_volume("data", [Owned(each, TAGS) for each in world.tagged], None)
    world.restore()
    assert len(world.estate.volumes) == 2
    world.undo()
    world.restore()
    assert len(world.estate.volumes) == 3


@in_thread
def test_what_happens_during_the_preparation_keeps_the_service_where_it_is(world):
    def object_to_data():
        raise FailedError("no files")

    world.online.remove("c")
    for step, event in (
        ("switch", lambda: world.online.append("c")),
        ("switch", world.clean_up),
        ("switch", lambda: world.db.update(unmanaged="db")),
        ("examine", object_to_data),
    ):
        world.db, world.before[step] = {}, event
        refusal(world.restore)
        assert (world.volume, world.before) == (world.first, {})
    assert world.attached == world.tagged == {world.first}


@in_thread
def test_disk_that_a_fence_device_names_is_not_switched(world):
    def add_fence_device():
        devices = f"/dev/other,{nvme.to_link(world.first)}"
        world.live.find("configuration/resources").append(
            XML(
                '<primitive id="scsi" class="stonith" type="fence_scsi"><instance_attributes>'
                f'<nvpair name="devices" value="{devices}"/></instance_attributes></primitive>'
            )
        )

    world.before["switch"] = add_fence_device
    for _ in ("during the preparation", "before it"):
        assert "scsi" in refusal(world.restore).what
        assert (world.volume, len(world.estate.volumes)) == (world.first, 2)


async def test_volume_that_another_run_has_put_into_service_is_not_mounted(world, monkeypatch):
    def overtake():
        world.restore()
        devices.examine({"disk": "data", "volume": world.volume}, print)

    monkeypatch.setattr(devices, "pacemaker", switching.pacemaker)
    monkeypatch.setattr(devices, "_await_device", Path)
    monkeypatch.setattr(devices, "_mount", lambda *_: pytest.fail("it is mounted twice"))
    world.before["examine"] = overtake
    await asyncio.to_thread(refusal, world.restore)
    assert world.attached == {world.volume} != {world.first}


@in_thread
def test_service_that_does_not_start_is_an_error_with_the_way_back(world):
    world.db = {"state": ResourceState.STOPPED}
    error = refusal(world.restore)
    assert (error.exit, error.fix) == (FailedError.exit, "undo data")
    assert world.volume != world.first


@in_thread
def test_volume_that_a_node_still_uses_is_not_detached(world):
    world.used = {name: {world.first} for name in world.online}
    world.restore()
    refusal(world.clean_up)
    assert len(world.estate.volumes[world.first].attachments) == 3


@in_thread
def test_mount_on_a_member_without_pacemaker_is_neither_detached_nor_mounted_again(world):
    world.online.remove("c")
    world.used = {"c": {world.first}}
    world.restore()
    refusal(world.clean_up)
    assert [*world.estate.volumes[world.first].attachments] == [world.instances["c"]]
    refusal(world.undo)
    assert world.volume != world.first


@in_thread
def test_silent_member_holds_an_undo_until_it_is_stopped_but_no_restore(world):
    world.online.remove("c")
    world.silent = {"c"}
    world.restore()
    refusal(world.clean_up)
    refusal(world.undo)
    world.estate.instances[world.instances["c"]].state = State.STOPPED
    world.undo()
    assert (world.volume, world.attached) == (world.first, {world.first})


def restore_without_its_cleanup(world):
    world.used = {name: {world.first} for name in world.online}
    world.restore()
    world.used = {}


@in_thread
def test_cleanup_and_other_work_wait_for_each_other(world):
    restore_without_its_cleanup(world)
    world.is_marked = True
    refusal(world.clean_up)
    assert world.is_marked
    world.is_marked, world.before["release"] = False, lambda: refusal(world.undo)
    world.clean_up()
    assert (world.before, world.is_marked) == ({}, False)


@in_thread
def test_cleanup_without_a_mark_does_not_detach_what_an_undo_has_put_into_service(world):
    restore_without_its_cleanup(world)
    world.db = {"state": ResourceState.FAILED}
    world.before["release"] = lambda: refusal(world.undo)  # the service is yet to start
    refusal(world.clean_up)
    assert (world.volume, world.attached) == (world.first, {world.first})


@in_thread
def test_undo_waits_for_a_detachment_that_an_interrupted_cleanup_has_begun(world):
    restore_without_its_cleanup(world)
    world.estate.detach_seconds = 2
    ids = {"VolumeId": world.first, "InstanceId": world.instances["b"]}
    world.connect().call("ec2", "detach_volume", **ids)
    world.undo()
    assert len(world.estate.volumes[world.first].attachments) == 3


@in_thread
def test_replaced_volume_that_another_resource_has_is_left_to_that(world):
    restore_without_its_cleanup(world)
    device = DEVICE.format(device=nvme.to_link(world.first))
    world.live.find("configuration/resources").append(XML(f"<primitive>{device}</primitive>"))
    world.clean_up()
    assert len(world.estate.volumes[world.first].attachments) == 3
    refusal(world.undo)
    assert volume_switches.read_volumes(world.live)["data"] != world.first


@pytest.mark.parametrize(
    ("target", "stays"), [("/var/lib/mysql", False), ("../../live", False), ("../other", True)]
)
def test_copy_whose_links_are_followed_is_mounted_only_if_none_leaves_it(
    tmp_path, monkeypatch, target, stays
):
    mounted = []
    (tmp_path / "data/srv").mkdir(parents=True)
    (tmp_path / "data/srv/link").symlink_to(target)
    monkeypatch.setattr(devices, "BESIDE", tmp_path)
    monkeypatch.setattr(devices, "_await_device", Path)
    monkeypatch.setattr(devices, "_list_mount_points", lambda _: mounted)
    monkeypatch.setattr(devices, "_mount", lambda _, point, _option: mounted.append(point))
    monkeypatch.setattr(devices, "_unmount", lambda *_: mounted.clear())
    with nullcontext() if stays else pytest.raises(ClientError):
        devices._mount_beside({"disk": "data", "volume": "vol-1"})
    assert bool(mounted) is stays


@in_thread
def test_volume_that_the_spec_names_is_changed_only_by_the_spec(world):
    world.named = world.first
    error = refusal(world.restore)
    [new] = world.estate.volumes.keys() - {world.first}
    assert new in error.fix
    assert (world.volume, world.tagged) == (world.first, {world.first})
    refusal(world.undo)


@in_thread
def test_deleted_volume_is_replaced_as_the_spec_says_and_has_no_undo(world):
    del world.estate.volumes[world.first]
    world.restore()
    new = world.estate.volumes[world.volume]
    assert (new.size, new.iops, new.encrypted, len(new.attachments)) == (8, 100, True, 3)
    refusal(world.undo)


@in_thread
def test_copy_beside_is_on_one_node_and_is_never_found_by_the_others(world):
    for _ in range(2):
        world.restore(is_beside=True)
    [copy] = (each for name, each in world.estate.volumes.items() if name != world.first)
    assert (copy.multi_attach, len(copy.attachments)) == (False, 1)
    assert (world.volume, world.tagged) == (world.first, {world.first})
    refusal(world.restore, point=world.snapshot(), is_beside=True)
    world.restore()
    assert copy.attachments
    world.clean_up()
    assert not copy.attachments


@in_thread
def test_newest_point_is_complete_and_of_the_volume_that_was_in_service(world):
    [first], snapshots = world.estate.snapshots, world.estate.snapshots
    snapshots[first].started -= timedelta(hours=2)
    world.restore()
    outdated, failed = world.snapshot(), world.snapshot("broken")
    snapshots[outdated].volume_id, snapshots[failed].failed = world.first, True
    snapshots[outdated].started += timedelta(seconds=2)
    assert first in kind.plan_restore(world, STORE, RestoreRequest()).summary[0]
    for options in ({"point": "broken"}, {"point": "snap-0"}, {"time": time.time() - 3 * 3600}):
        refusal(world.restore, **options)
    assert len(world.estate.volumes) == 2


@in_thread
def test_list_shows_each_run_of_the_schedule_once(world):
    [first] = world.estate.snapshots.values()
    for seconds in (-5, 5, 6):
        scheduled = world.estate.snapshots[world.snapshot()]
        scheduled.started = first.started + timedelta(seconds=seconds)
        scheduled.tags["aws:dlm:lifecycle-policy-id"] = "policy-1"
    assert sorted(each.label for each in kind.list_points(world, STORE).points) == ["", "first"]


@in_thread
def test_failed_snapshot_is_an_error(world):
    world.estate.snapshots_fail = True
    assert refusal(world.snapshot).exit == FailedError.exit
