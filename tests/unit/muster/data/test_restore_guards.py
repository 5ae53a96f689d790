"""What `muster data` must not do to a shared disk's volumes, in the fake region."""

from dataclasses import replace
from datetime import timedelta

import pytest
from tests.unit.muster.data.test_disk_restore import (
    STORE,
    TAGS,
    PowerCutError,
    in_thread,
    refusal,
    restore_without_its_cleanup,
    world,
)

from fake_ec2.model import State
from fake_ec2.testing import aws, ca_directory, machines, region, running, timing
from muster.data.disk import ebs, kind
from muster.data.model import RestoreRequest
from muster.errors import ClientError
from muster_common.records import volume_switches

__all__ = ["aws", "ca_directory", "machines", "region", "running", "timing", "world"]


def remove_member(world, name):
    """Its instance keeps running, with its volumes."""
    hosts = world.live.find(".//nvpair[@name='pcmk_host_map']")
    hosts.set("value", hosts.get("value").replace(f";{name}:{world.instances[name]}", ""))
    world.online.remove(name)
    return world.instances[name]


def prepare_only(world, **options):
    def cut():
        raise PowerCutError

    world.before["switch"] = cut
    with pytest.raises(PowerCutError):
        world.restore(**options)


@in_thread
def test_restore_does_not_use_a_volume_that_a_non_member_has_attached(world):
    prepare_only(world)
    stranger = remove_member(world, "c")
    assert stranger in refusal(world.restore).what
    assert world.volume == world.first


@in_thread
def test_volume_of_a_non_member_is_neither_used_by_undo_nor_detached(world):
    restore_without_its_cleanup(world)
    stranger = remove_member(world, "c")
    assert stranger in refusal(world.undo).what
    assert world.volume != world.first
    world.clean_up()
    assert [*world.estate.volumes[world.first].attachments] == [stranger]


@in_thread
def test_without_a_host_map_the_members_are_those_with_the_present_volume(world):
    world.live.find(".//nvpair[@name='pcmk_host_map']").set("value", "")
    world.restore()
    assert len(world.estate.volumes[world.volume].attachments) == 3


@in_thread
def test_examination_that_has_to_wait_does_not_withdraw_the_restore(world):
    def refuse():
        raise ClientError("another run examines the volume")

    world.before["examine"] = refuse
    refusal(world.restore)
    assert (world.volume, len(world.attached)) == (world.first, 2)


@in_thread
def test_every_online_member_must_see_the_new_volume(world):
    world.silent = {"b"}
    refusal(world.restore)
    assert world.volume == world.first


@in_thread
def test_member_that_is_still_stopping_may_have_the_volume_mounted(world):
    restore_without_its_cleanup(world)
    world.online.remove("c")
    world.silent = {"c"}
    world.estate.instances[world.instances["c"]].state = State.STOPPING
    refusal(world.clean_up)
    assert [*world.estate.volumes[world.first].attachments] == [world.instances["c"]]
    refusal(world.undo)
    assert world.volume != world.first


@in_thread
def test_restore_of_another_point_does_not_use_the_prepared_volume(world):
    prepare_only(world, point="first")
    world.restore(point=(second := world.snapshot()))
    assert world.estate.volumes[world.volume].snapshot_id == second


@in_thread
def test_copy_beside_avoids_the_holder_and_is_never_reused_once_it_may_have_changed(world):
    cluster = world.read_cluster()
    mount = replace(cluster.resources[0], id="data-mount")
    world.read_cluster = lambda: replace(cluster, resources=(mount,))
    world.restore(is_beside=True)
    [edited] = world.attached - {world.first}
    assert world.instances["a"] not in world.estate.volumes[edited].attachments
    world.clean_up()
    world.restore(is_beside=True)
    [second] = world.attached - {world.first}
    world.restore()
    assert len({edited, second, world.volume}) == 3


@in_thread
def test_snapshot_has_what_the_holder_had_cached_and_is_complete(world):
    cluster, snapshots_at_flush = world.read_cluster(), []
    mount = replace(cluster.resources[0], id="data-mount", node="b")
    world.read_cluster = lambda: replace(cluster, resources=(mount,))
    world.before["flush"] = lambda: snapshots_at_flush.append(len(world.estate.snapshots))
    world.estate.snapshot_seconds = 0.2
    assert kind.take_point(world, STORE, "").state == ebs.READY
    assert snapshots_at_flush == [1]
    assert all(TAGS.items() <= each.tags.items() for each in world.estate.snapshots.values())


@in_thread
def test_restore_and_undo_declare_their_loss_and_undo_only_reverts_a_restore(world):
    assert world.first in kind.plan_restore(world, STORE, RestoreRequest()).loss
    world.restore()
    assert world.volume in kind.plan_undo(world, STORE).loss
    [deletable] = (x for x in kind.list_points(world, STORE).notes if "delete-volume" in x)
    assert world.volume not in deletable

    world.named = world.volume
    refusal(lambda: kind.plan_undo(world, STORE))
    world.named = None
    volume_switches.set_volume(world.live, "data", "vol-0a")  # as an apply does
    refusal(lambda: kind.plan_undo(world, STORE))
    volume_switches.set_volume(world.live, "data", [*world.tagged][-1])
    del world.estate.volumes[world.first]
    refusal(lambda: kind.plan_undo(world, STORE))


@in_thread
def test_newest_point_up_to_the_time_is_chosen_and_one_of_another_volume_is_named(world):
    def plan(**options):
        return " ".join(kind.plan_restore(world, STORE, RestoreRequest(**options)).summary)

    [old], new = [*world.estate.snapshots.values()], world.estate.snapshots[world.snapshot()]
    old.started -= timedelta(hours=2)
    assert new.snapshot_id in plan()
    assert old.snapshot_id in plan(time=world.now() - 3600)
    assert old.snapshot_id in plan(point="first")
    new.failed = True
    assert old.snapshot_id in plan()
    refusal(plan, point=new.snapshot_id)
    refusal(lambda: kind.plan_undo(world, STORE))
    new.failed, new.volume_id = False, "vol-0a"
    assert "vol-0a" in plan(point=new.snapshot_id)
    assert any("vol-0a" in each.label for each in kind.list_points(world, STORE).points)
    new.tags["muster:cluster"] = "other"
    refusal(plan, point=new.snapshot_id)


@in_thread
def test_cleanup_leaves_other_clusters_alone_and_tags_the_volume_in_service(world):
    restore_without_its_cleanup(world)
    old, new = world.estate.volumes[world.first], world.estate.volumes[world.volume]
    old.tags["muster:cluster"] = "other"
    del new.tags["muster:disk"]
    world.clean_up()
    assert (len(old.attachments), world.tagged) == (3, {new.volume_id})


@in_thread
def test_cleanup_changes_no_tag_if_the_spec_names_the_volume(world):
    world.named = world.first
    refusal(world.restore)
    assert volume_switches.read(world.live, "data") == []
    [world.named] = world.attached - {world.first}
    volume_switches.set_volume(world.live, "data", world.named)
    world.clean_up()
    assert world.tagged == {world.first}


@in_thread
def test_cleanup_ends_only_once_the_volume_is_detached(world):
    world.estate.detach_seconds = 0.3
    world.restore()
    assert world.attached == {world.volume}


async def test_volume_that_ec2_failed_to_create_is_never_put_into_service(world, monkeypatch):
    list_volumes = ebs.Ebs._list_volumes

    def with_error(self, filters):
        failed = [*world.estate.volumes][1:2]
        listed = list_volumes(self, filters)
        return [x | {"State": "error"} if x["VolumeId"] in failed else x for x in listed]

    monkeypatch.setattr(ebs.Ebs, "_list_volumes", with_error)
    await in_thread(lambda _: refusal(world.restore))(world)
    assert world.volume == world.first
    await in_thread(type(world).restore)(world)
    assert world.volume == [*world.estate.volumes][2]
