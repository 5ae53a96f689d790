"""A shared disk's examination, cancellation, deletion and drill, as their owner types them."""

import io
import json
from datetime import timedelta
from itertools import count
from types import SimpleNamespace
from xml.etree.ElementTree import SubElement

import pytest
from tests.unit.muster.data.test_disk_restore import STORE, in_thread, refusal, world
from tests.unit.muster.data.test_restore_guards import prepare_only

from fake_ec2 import Policy
from fake_ec2.testing import aws, ca_directory, machines, region, running, timing
from muster.cli import main as cli
from muster.cli.context import Context
from muster.data import deletion, kinds, sites
from muster.data.disk import kind
from muster.errors import FailedError
from muster_common.records import volume_switches

__all__ = ["aws", "ca_directory", "machines", "region", "running", "timing", "world"]

DRILL = "drill --backup --yes --json --output -"


@pytest.fixture(autouse=True)
def _site(world, monkeypatch):
    monkeypatch.setattr(sites, "WorkstationSite", lambda *_: world)
    monkeypatch.setattr(kinds, "find_stores", lambda *_: [STORE])


def muster(line):
    context = Context(out=io.StringIO(), err=io.StringIO())
    code = cli.main([*line.split(), "--cluster=web"], context)
    print(err := context.err.getvalue())
    return SimpleNamespace(code=code, out=" ".join(context.out.getvalue().split()), err=err)


def press_ctrl_c():
    raise KeyboardInterrupt


def find_no_files():
    raise FailedError("no files")


@in_thread
def test_ctrl_c_at_each_change_says_truly_whether_the_restore_goes_on(world):
    for change in count():
        ticks = count()
        world.tick = lambda n=change, ticks=ticks: next(ticks) == n and press_ctrl_c()
        ended = muster("data restore --yes")
        assert ended.code == cli.INTERRUPTED
        if world.volume != world.first:
            break
        assert "was cancelled" in ended.err
        assert [*world.estate.volumes] == [world.first]
        assert volume_switches.read(world.live, "data") == []
    assert (change > 5, "goes on" in ended.err, len(world.estate.volumes)) == (True, True, 2)


@in_thread
def test_cancelled_or_refused_undo_keeps_the_replaced_volume(world):
    world.restore()
    for event in (press_ctrl_c, find_no_files):
        world.before["examine"] = event
        assert muster("data undo --yes").code
        assert world.first in world.estate.volumes.keys() - world.attached


@in_thread
def test_cancellation_leaves_a_later_restore_alone(world):
    second = world.snapshot()
    world.before["examine"] = lambda: (prepare_only(world, point=second), press_ctrl_c())
    muster("data restore --point first --yes")
    assert [each.source for each in volume_switches.read(world.live, "data")] == [second]


@in_thread
def test_cancellation_keeps_a_volume_on_which_another_run_has_served(world):
    world.before["examine"] = lambda: (world.restore(), world.undo(), find_no_files())
    refusal(world.restore)
    assert len(world.estate.volumes) == 2


@in_thread
def test_cleanup_cancels_a_restore_whose_examination_holds_other_work(world):
    def clean_up_during_examination():
        world.is_marked = True
        world.before["begin-cleanup"] = lambda: world.before.update({"begin-cleanup": world.remove})
        assert muster("data cleanup").code == 0

    world.before["switch"] = clean_up_during_examination
    assert "cancelled" in refusal(world.restore).what
    assert [*world.estate.volumes] == [world.volume] == [world.first]


@in_thread
def test_refusal_names_an_earlier_point_and_success_the_one_used(world):
    [first] = world.estate.snapshots.values()
    first.started -= timedelta(hours=1)
    second = world.snapshot()
    for step, way in (("examine", "--yes"), ("mount-beside", "--beside")):
        world.before[step] = find_no_files
        ended = muster(f"data restore {way}")
        assert (ended.code, [*world.estate.volumes]) == (4, [world.first])
        assert f"--point {first.snapshot_id}" in ended.err
        assert "--accept-imperfect" in ended.err
    assert json.loads(muster("data restore --yes --json").out)["observed"]["point"] == second


@in_thread
def test_original_is_a_point_after_two_wrong_restores(world):
    world.restore()
    world.restore()
    assert world.first in {each.id for each in kind.list_points(world, STORE).points}
    refusal(world.restore, point=world.first, is_beside=True)
    world.restore(point=world.first)
    assert (world.volume, world.attached) == (world.first, {world.first})


@in_thread
def test_only_confirmed_and_unused_volumes_are_deleted(world):
    world.restore()
    world.restore(is_beside=True)
    [beside] = world.attached - {world.volume}
    asked = muster("data cleanup --replaced")
    assert f"only known copy of the data in {world.first}" in asked.out
    assert "`undo` returns to it" in asked.out
    for typed in (world.volume, beside, "vol-0", ""):
        assert muster(f"data cleanup --replaced --yes --only={typed}").code == 1
    assert (asked.code, len(world.estate.volumes)) == (2, 3)
    assert muster("data cleanup --replaced --yes").code == 0
    assert muster("data cleanup --yes").code == 0
    assert {*world.estate.volumes} == {world.volume, beside}
    [store] = json.loads(muster("data list --replaced --json").out)["stores"]
    assert [(each["id"], each["other_copy"]) for each in store["replaced"]] == [(beside, "")]


@in_thread
def test_volume_that_has_served_since_the_question_is_not_deleted(world):
    world.restore()
    confirmed = deletion.plan(world, STORE, ())
    for _ in range(2):
        world.undo()
        refusal(confirmed.perform)
    assert world.first in world.estate.volumes


async def test_snapshot_from_the_console_is_refused_only_if_ec2_would(world, region):
    [snapshot] = world.estate.snapshots.values()
    snapshot.tags.clear()

    def refused(_):
        assert "Key=muster:cluster,Value=web" in muster("data restore --dry-run").err

    await in_thread(refused)(world)
    everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    region.permissions.set("operator", Policy({"Version": "2012-10-17", "Statement": [everything]}))
    await in_thread(type(world).restore)(world)
    assert world.volume != world.first


@in_thread
def test_successor_of_a_deleted_volume_has_the_owners_tags(world):
    del world.estate.volumes[world.first]
    world.restore()
    assert world.estate.volumes[world.volume].tags.get("Team") == "shop"


@in_thread
def test_drill_deletes_its_own_copy_however_it_ends_and_touches_nothing_else(world):
    [snapshot] = world.estate.snapshots.values()
    snapshot.started -= timedelta(hours=2)
    world.restore(is_beside=True)
    prepare_only(world)
    volumes = world.attached
    for event, code in ((find_no_files, 4), (press_ctrl_c, 130), (list, 0)):
        world.before["prove"] = event
        ended = muster(DRILL)
        assert (ended.code, {*world.estate.volumes}, world.attached) == (code, volumes, volumes)
    [proof] = json.loads(ended.out)["backups"]
    assert (proof["point"], proof["lost_seconds"] // 3600) == (snapshot.snapshot_id, 2)
    assert len(volume_switches.read(world.live, "data")) == 1


@in_thread
def test_drill_fails_without_a_snapshot_or_if_its_copy_stays(world):
    world.before["release"] = lambda: world.used.update(a={*world.estate.volumes})
    ended = muster(DRILL)
    [copy] = world.attached - {world.first}
    assert (ended.code, f"--only {copy}" in ended.out) == (4, True)
    world.estate.snapshots.clear()
    assert muster(DRILL).code == 4


@in_thread
def test_service_stays_disabled_after_a_restore_without_a_start_until_it_is_started(world):
    def read_roles():
        return [x.get("value") for x in world.live.iterfind(".//nvpair[@name='target-role']")]

    SubElement(world.live.find(".//resources"), "primitive", id="db")
    restored = muster("data restore --no-start --yes")
    assert (restored.code, read_roles()) == (0, ["Stopped"])
    assert ("start it:" in restored.out, world.volume != world.first) == (True, True)
    assert (muster("data start").code, read_roles()) == (0, [])
