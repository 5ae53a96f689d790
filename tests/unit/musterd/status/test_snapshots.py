"""The age of a shared disk's newest snapshot, and when it is overdue."""

from dataclasses import replace

import pytest
from tests.unit.musterd.operations.members import formed

from muster_common.messages.stores import restore_points as messages
from muster_common.model.cloud import ScheduledVolume, Volume, VolumeSnapshot
from muster_monitor import health
from muster_spec.spec.sections.resources import Data, Resource
from muster_spec.spec.sections.shared_disks import SharedDisk
from musterd.actions.snapshots import SNAPSHOTS
from musterd.state.node_state import SharedDisks, Topic
from musterd.status.subjects import snapshots

HOUR, NOW, VOLUME = 3600, 1_800_000_000, "vol-00000001"
OVERDUE, FAILED = messages.SNAPSHOT_OVERDUE.code, messages.SNAPSHOT_FAILED.code


def taken(hours_ago, state="completed", every=0):
    return VolumeSnapshot(f"snap-{hours_ago}", NOW - hours_ago * HOUR, state, every_hours=every)


def with_disk(listed=(), age=100, **keys):
    state = formed()
    service = Resource("db", "systemd:db", data=Data("/srv", "data"))
    disks = (SharedDisk(VOLUME, "data", **keys),)
    spec = replace(state.settings.spec, shared_disk=disks, resource=(service,))
    volume = Volume(VOLUME, "io2", "a", "in-use", True, created=NOW - age * HOUR)
    return replace(
        state,
        settings=replace(state.settings, spec=spec),
        disks=SharedDisks(True, {"data": volume}),
        snapshots={VOLUME: tuple(listed)},
    )


@pytest.mark.parametrize(
    ("state", "newest", "codes"),
    [
        (with_disk(age=25), "", []),
        (with_disk(age=27), "", [OVERDUE]),
        (with_disk([taken(40), taken(25)]), "snap-25", []),
        (with_disk([taken(13, every=12)]), "snap-13", []),
        (with_disk([taken(15, every=12), taken(1, "pending")]), "snap-15", [OVERDUE]),
        (with_disk([taken(3), taken(1, "error")]), "snap-3", [FAILED]),
        (with_disk([taken(3, "error"), taken(1)]), "snap-1", []),
        (with_disk([taken(90)], age=1), "snap-90", []),  # just restored from it
        (with_disk([taken(90, every=1)], snapshot_max_age_h=170), "snap-90", []),
        (with_disk(snapshot_max_age_h=0), "", []),
    ],
    ids=range(10),
)
def test_newest_complete_snapshot_is_shown_and_a_late_one_is_warned_of(state, newest, codes):
    [shown] = snapshots.list_statuses(state, NOW)
    assert (shown.store, shown.id, shown.overdue) == ("data", newest, OVERDUE in codes)
    assert [each.code for each in snapshots.findings(state, NOW)] == codes


def test_nothing_is_claimed_before_ec2_has_answered():
    state = replace(with_disk(), snapshots={})
    assert [*snapshots.list_statuses(state, NOW), *snapshots.findings(state, NOW)] == []


def test_snapshots_of_a_restored_volume_are_read_at_once_unless_ec2_refuses():
    known = with_disk()
    restored = replace(known, snapshots={"vol-former": (taken(1),)})
    refused = replace(restored, troubles={Topic("snapshots"): "denied"})
    intervals = [dict(SNAPSHOTS.when_due(state))[""] for state in (known, restored, refused)]
    assert intervals == [60, 0, 60]


def test_two_tagged_volumes_are_an_unfinished_restore():
    state = with_disk(age=1)
    state = replace(state, disks=replace(state.disks, rivals={"data": (VOLUME, "vol-2")}))
    [finding] = snapshots.findings(state, NOW)
    assert finding.code == messages.RESTORE_UNFINISHED.code


def with_volume(listed=(), age=100, instance=None):
    state = formed()
    attached = {instance or state.members[1].instance_id: "attached"}
    volume = Volume(VOLUME, "gp3", "a", "in-use", False, attached, NOW - age * HOUR)
    return replace(state, scheduled_volumes=(ScheduledVolume(volume, 12, tuple(listed)),))


@pytest.mark.parametrize(
    ("state", "codes"),
    [
        (with_volume(age=25), []),
        (with_volume(age=27), [OVERDUE]),
        (with_volume([taken(26, "pending", 12), taken(2, "pending", 12)], age=27), [OVERDUE]),
        (with_volume([taken(13, every=12)]), []),
        (with_volume([taken(15, every=12)]), [OVERDUE]),
        (with_volume([taken(13), taken(2, "error"), taken(1, "pending")]), [FAILED]),
        (with_volume([taken(90, every=12)], age=20), []),  # created from it
        (with_volume(instance="i-departed"), []),
    ],
    ids=range(8),
)
def test_any_members_data_volume_is_watched_from_its_second_day(state, codes):
    assert [each.code for each in snapshots.findings(state, NOW)] == [f"volume-{x}" for x in codes]


@pytest.mark.parametrize(
    ("build", "kind"), [(with_disk, "snapshots"), (with_volume, "volume-snapshots")]
)
def test_unreadable_snapshots_are_reported_unless_a_recent_one_is_known(build, kind):
    def judge(state):
        refused = replace(state, troubles={Topic(kind): "denied"})
        return [each.code for each in snapshots.findings(refused, NOW)]

    unread = replace(build(), snapshots={}, scheduled_volumes=None)
    assert judge(build([taken(1)])) == []
    assert judge(build([taken(30)])) == judge(unread) == [messages.BACKUPS_UNCHECKED.code]


@pytest.mark.parametrize("build", [with_disk, with_volume])
@pytest.mark.parametrize("listed", [[], [taken(26, "pending", 12)]], ids=["not begun", "pending"])
def test_first_snapshot_that_never_completes_raises_the_alarm(build, listed):
    found = [{"code": each.code} for each in snapshots.findings(build(listed, age=27), NOW)]
    assert health.sample({"findings": found})["BackupProblems"] == 1
