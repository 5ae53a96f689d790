"""musterd creates no blank volume in the place of data, and attaches none without fencing."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from tests.unit.musterd.actions.test_named_volume import waiting
from tests.unit.musterd.operations.members import conductor, formed, says

from muster_common.errors import MusterError
from muster_common.model.cloud import Volume
from muster_common.model.cluster import Phase
from muster_spec.spec.sections.resources import Data, Resource
from muster_spec.spec.sections.shared_disks import NewVolume, SharedDisk
from musterd.actions import plan_apply, provision
from musterd.election.messages import Role
from musterd.state import cluster_peers
from samples import IDS, wanting

DISK = SharedDisk(name="data", create=NewVolume(size=4, iops=100))
SERVICE = Resource("db", "systemd:db", data=Data("/srv", "data"))
OLD = Volume("vol-0a", "io2", "a", "available", True, created=1)
RESTORED = replace(OLD, volume_id="vol-0b", created=2)


async def provide(state, *tagged, services=(SERVICE,)):
    """Return the client tokens of the created volumes, and the ids of the attached ones."""
    port, cloud = AsyncMock(), AsyncMock()
    port.volumes.return_value, port.tagged_volumes.return_value = (), tagged
    port.create_volume.return_value, cloud.types.return_value = OLD, {}
    cloud.described.return_value = [
        SimpleNamespace(instance_id=each, zone="a", kind="m7i.large", volumes=(), tags={})
        for each in IDS[:3]
    ]
    tools = Mock(cloud=lambda _: cloud, ports=Mock(provision=lambda _: port))
    tools.ports.disks.serials.return_value = ()
    state = wanting(state, shared_disk=(DISK,), resource=services)
    await provision._provide_disks(tools, state, "", print)
    tokens = [call.args[3] for call in port.create_volume.call_args_list]
    return tokens, sorted(call.args[0] for call in port.attach.call_args_list)


async def test_only_the_conductor_of_a_founding_creates_the_volume_and_only_once():
    [token], _ = await provide(conductor())
    assert await provide(conductor(), replace(RESTORED, state="deleting")) == ([token], ["vol-0a"])
    assert await provide(conductor(), OLD) == ([], ["vol-0a"])
    follower = conductor(Role.FOLLOWER)
    assert await provide(replace(follower, cluster=None)) == ([], [])


async def test_volume_that_has_lost_its_tags_is_not_replaced_by_a_blank_one():
    assert await provide(formed()) == ([], [])


async def test_nothing_is_attached_beside_a_machine_that_cannot_be_fenced():
    assert await provide(replace(conductor(), proofs={}), OLD) == ([], [])
    assert await provide(formed(), replace(OLD, attachments={"i-other": "attached"})) == ([], [])


async def test_joining_node_attaches_only_once_every_member_can_fence_it(monkeypatch):
    joining = replace(formed(), formed=False, joining=True)
    reported = joining.membership
    monkeypatch.setattr(cluster_peers, "reported_membership", lambda _: reported)
    assert await provide(joining, OLD, RESTORED) == ([], ["vol-0a", "vol-0b"])
    for state in (
        says(joining, 2, phase=Phase.FORMED, proofs={}),
        replace(joining, hellos={}),
        replace(joining, facts=replace(joining.facts, laid=False)),
    ):
        assert await provide(state, OLD) == ([], [])
    reported = replace(reported, members=reported.members[1:])
    assert await provide(joining, OLD) == ([], [])


async def test_only_the_cib_chooses_between_two_tagged_volumes():
    assert await provide(formed(), OLD, RESTORED) == ([], ["vol-0a", "vol-0b"])
    with pytest.raises(MusterError):
        await provide(conductor(), OLD, RESTORED)
    with pytest.raises(MusterError):
        await provide(formed(), OLD, RESTORED, services=())


@pytest.mark.parametrize("blind", [(), (1,)])
async def test_plan_with_another_volume_runs_only_once_every_member_sees_it(blind):
    state = waiting(blind)
    state = replace(state, applied={**state.settings.keys, "shared_disk": "former"})
    tools = Mock(ports=Mock(helper=AsyncMock(), clock=Mock(monotonic=lambda: 1.0)))
    tools.ports.load.return_value.for_cluster.return_value = state.settings
    await plan_apply._apply(tools, state, "", print)
    assert tools.ports.helper.change.called == (not blind)
