"""A shared disk is attached only when every condition holds; each is violated once."""

from dataclasses import replace

import pytest

from generated_specs import problems, without_keys
from muster_common.messages.message import Problem
from muster_common.messages.tables import shared_disks as messages
from muster_common.model.cloud import Instance, InstanceState, InstanceType, Volume
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.constraints import Order
from muster_spec.spec.sections.fencing import Fencing, Proof
from muster_spec.spec.sections.resources import Group, Resource
from muster_spec.spec.sections.shared_disks import NewVolume, SharedDisk
from muster_spec.tables import shared_disks

VOLUME = "vol-0123456789abcdef0"
DISK = SharedDisk(VOLUME, name="data")
NEW = SharedDisk(name="data", create=NewVolume(size=10, iops=100))
ON_DISK = {"device": "{disk:data}", "directory": "/srv", "fstype": "xfs"}
MOUNT = Resource("mount", "ocf:heartbeat:Filesystem", options=dict(ON_DISK))


def spec(
    *disks: SharedDisk,
    resource: tuple[Resource, ...] = (),
    group: tuple[Group, ...] = (),
    prove: Proof = Proof.PERMISSIONS,
) -> Spec:
    return Spec(
        Cluster("web", 3),
        fencing=Fencing(prove=prove),
        resource=resource,
        group=group,
        shared_disk=disks,
    )


def member(number: int, zone: str = "eu-west-1a", kind: str = "m6i.large") -> Instance:
    address = f"10.0.0.{10 + number}"
    return Instance(
        f"i-{number:017x}",
        InstanceState.RUNNING,
        0.0,
        address,
        (address,),
        zone,
        "subnet-1",
        "vpc-1",
        kind=kind,
    )


MEMBERS = [member(number) for number in (1, 2, 3)]
TYPES = {"m4.large": InstanceType(nitro=False), "m6i.large": InstanceType(volumes=3)}
SOUND = Volume(VOLUME, "io2", "eu-west-1a", "available", True)


def test_valid_or_pending_volume_has_no_obstacle() -> None:
    assert shared_disks.hindrances(spec(DISK), {"data": SOUND}, MEMBERS, {}) == ()
    assert shared_disks.hindrances(spec(NEW), {}, MEMBERS, {}) == ()
    adaptive = replace(SOUND, kind="io2a")
    assert shared_disks.hindrances(spec(DISK), {"data": adaptive}, MEMBERS, {}) == ()
    attached = replace(SOUND, attachments={one.instance_id: "attached" for one in MEMBERS})
    assert shared_disks.hindrances(spec(DISK), {"data": attached}, MEMBERS, {}) == ()


AT = {"disk": "data", "volume": VOLUME}


@pytest.mark.parametrize(
    ("volume", "members", "wanted"),
    [
        (replace(SOUND, kind="gp3"), MEMBERS, messages.VOLUME_OF_OTHER_KIND(**AT, kind="gp3")),
        (replace(SOUND, multi_attach=False), MEMBERS, messages.VOLUME_WITHOUT_MULTI_ATTACH(**AT)),
        (
            SOUND,
            [*MEMBERS, member(4, zone="eu-west-1c")],
            messages.VOLUME_IN_OTHER_ZONE(
                **AT, zone="eu-west-1a", places=f"{member(4).instance_id} in eu-west-1c"
            ),
        ),
        (
            SOUND,
            [*MEMBERS, member(4, kind="m4.large")],
            messages.INSTANCE_NOT_NITRO(instances=f"{member(4).instance_id} (m4.large)"),
        ),
        (
            replace(SOUND, attachments={"i-stranger": "attached"}),
            MEMBERS,
            messages.VOLUME_ATTACHED_ELSEWHERE(**AT, instance="i-stranger"),
        ),
        (replace(SOUND, state="error"), MEMBERS, messages.VOLUME_NOT_READY(**AT, state="error")),
        (None, MEMBERS, messages.VOLUME_UNKNOWN(**AT)),
    ],
)
def test_each_guard_refuses_alone(
    volume: Volume | None, members: list[Instance], wanted: Problem
) -> None:
    volumes = {"data": volume} if volume is not None else {}
    assert shared_disks.hindrances(spec(DISK), volumes, members, TYPES) == (wanted,)


def test_an_instance_needs_room_for_every_shared_disk_beside_its_own_volumes() -> None:
    full = replace(member(4), volumes=("vol-1", "vol-2", "vol-3"))
    assert shared_disks.hindrances(spec(NEW), {}, [replace(full, volumes=("vol-1",))], TYPES) == ()
    [problem] = shared_disks.hindrances(spec(NEW), {}, [full], TYPES)
    assert problem.code == messages.VOLUMES_TOO_MANY.code
    attached = replace(full, volumes=("vol-1", "vol-2", VOLUME))
    assert shared_disks.hindrances(spec(DISK), {"data": SOUND}, [attached], TYPES) == ()


@pytest.mark.parametrize(
    ("wanted", "fits"),
    [
        (NewVolume(4, 4_000), True),
        (NewVolume(4, 4_001), False),
        (NewVolume(100, 5_000, "io2a"), True),
        (NewVolume(100, 5_000, "io1"), True),
        (NewVolume(100, 5_001, "io1"), False),
        (NewVolume(2_000, 64_001, "io1"), False),
    ],
)
def test_a_new_volume_has_no_more_iops_than_ec2_gives_its_size(
    wanted: NewVolume, fits: bool
) -> None:
    found = problems(spec(SharedDisk(name="data", create=wanted)))
    assert [one.code for one in found] == ([] if fits else [messages.IOPS_TOO_MANY.code])


def test_a_volume_cannot_be_made_for_nodes_in_two_zones() -> None:
    members = [*MEMBERS, member(4, zone="eu-west-1b")]
    [problem] = shared_disks.hindrances(spec(NEW), {}, members, {})
    assert problem.code == messages.DISK_IN_SEVERAL_ZONES.code


@pytest.mark.parametrize(
    "wanted",
    [
        spec(DISK),
        spec(NEW),
        spec(DISK, resource=(MOUNT,)),
        spec(DISK, resource=(replace(MOUNT, clone=True, options={**ON_DISK, "fstype": "ocfs2"}),)),
        spec(DISK, resource=(replace(MOUNT, clone=True, options={**ON_DISK, "device": "/dev/x"}),)),
        spec(DISK, resource=(replace(MOUNT, group="one"), replace(MOUNT, id="again", group="one"))),
    ],
)
def test_safe_configuration_is_accepted(wanted: Spec) -> None:
    assert problems(wanted) == ()


@pytest.mark.parametrize(
    ("wanted", "refusal"),
    [
        (spec(DISK, prove=Proof.NONE), messages.DISK_WITHOUT_FENCING()),
        (spec(SharedDisk(name="data")), messages.DISK_SOURCE_UNCLEAR(disk="data")),
        (spec(replace(NEW, volume=VOLUME)), messages.DISK_SOURCE_UNCLEAR(disk="data")),
        (spec(replace(NEW, name=None)), messages.DISK_WITHOUT_NAME()),
        (spec(DISK, SharedDisk(VOLUME)), messages.DISK_TWICE(disk=VOLUME, count=2)),
        (spec(DISK, replace(NEW)), messages.DISK_TWICE(disk="data", count=2)),
        (
            spec(*(SharedDisk(f"vol-{n:08x}") for n in range(12))),
            messages.DISKS_TOO_MANY(count=12, most=11),
        ),
        (spec(resource=(MOUNT,)), messages.DISK_UNKNOWN(resource="mount", disk="data")),
        (
            spec(DISK, resource=(replace(MOUNT, clone=True),)),
            messages.LOCAL_FILESYSTEM_CLONED(resource="mount", kind="xfs"),
        ),
        (
            spec(
                DISK,
                resource=(replace(MOUNT, group="all"),),
                group=(Group("all", clone={"interleave": True}),),
            ),
            messages.LOCAL_FILESYSTEM_CLONED(resource="mount", kind="xfs"),
        ),
        (
            spec(
                SharedDisk(VOLUME),
                resource=(
                    replace(
                        MOUNT, clone=True, options={**ON_DISK, "device": shared_disks.path(VOLUME)}
                    ),
                ),
            ),
            messages.LOCAL_FILESYSTEM_CLONED(resource="mount", kind="xfs"),
        ),
        (
            spec(DISK, resource=(MOUNT, replace(MOUNT, id="again"))),
            messages.LOCAL_FILESYSTEM_TWICE(
                resources="mount and again", device=shared_disks.path(VOLUME)
            ),
        ),
        (
            spec(
                DISK,
                resource=(
                    MOUNT,
                    replace(
                        MOUNT, id="path", options={**ON_DISK, "device": shared_disks.path(VOLUME)}
                    ),
                ),
            ),
            messages.LOCAL_FILESYSTEM_TWICE(
                resources="mount and path", device=shared_disks.path(VOLUME)
            ),
        ),
    ],
)
def test_a_spec_that_would_destroy_a_disk_is_refused(wanted: Spec, refusal: Problem) -> None:
    assert without_keys(problems(wanted)) == (refusal,)


def test_serial_path_and_device_are_those_of_ec2() -> None:
    assert shared_disks.serial(VOLUME) == "vol0123456789abcdef0"
    assert shared_disks.path(VOLUME).endswith(
        "/nvme-Amazon_Elastic_Block_Store_vol0123456789abcdef0"
    )
    assert [shared_disks.device(0), shared_disks.device(10)] == ["/dev/sdf", "/dev/sdp"]


LOCKS = Resource("locks", "ocf:pacemaker:controld", group="shared")
CLUSTERED = replace(MOUNT, group="shared", options={**ON_DISK, "fstype": "gfs2"})
EVERYWHERE = Group("shared", clone={"interleave": True})


def test_gfs2_on_every_node_behind_its_locks_is_not_refused() -> None:
    wanted = spec(DISK, resource=(LOCKS, CLUSTERED), group=(EVERYWHERE,))
    assert problems(wanted) == ()


def test_gfs2_may_have_its_locks_in_a_group_of_their_own() -> None:
    """As Red Hat's guide has it: two groups on every node, the locks' first."""
    locking = (replace(LOCKS, group="locking"), CLUSTERED)
    groups = (EVERYWHERE, Group("locking", clone=True))
    wanted = spec(DISK, resource=locking, group=groups)
    assert len(problems(wanted)) == 1
    for first in ("locking", "locking-clone"):
        ordered = replace(wanted, constraint=(Order("order", first=first, then="shared"),))
        assert problems(ordered) == ()


@pytest.mark.parametrize(
    ("resources", "groups"),
    [
        ((CLUSTERED,), (EVERYWHERE,)),
        ((CLUSTERED, LOCKS), (EVERYWHERE,)),
        ((replace(LOCKS, group="other"), CLUSTERED), (EVERYWHERE,)),
        ((LOCKS, CLUSTERED), ()),
    ],
    ids=["no locks", "locks after it", "locks elsewhere", "on one node"],
)
def test_gfs2_without_locks_before_it_on_every_node_is_refused(
    resources: tuple[Resource, ...], groups: tuple[Group, ...]
) -> None:
    found = problems(spec(DISK, resource=resources, group=groups))
    assert without_keys(found) == (
        messages.GFS2_WITHOUT_DLM(resource="mount", agent=shared_disks.DLM),
    )
