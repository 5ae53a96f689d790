"""The root helper's own queries to the metadata service and EC2, against the fake region."""

import asyncio
from datetime import timedelta
from functools import partial
from socket import create_connection

import pytest

from fake_ec2 import Fault, Region
from fake_ec2.testing import RecordingMachines
from muster_common.messages.host import EC2_NOT_ANSWERING, REGION_UNKNOWN
from muster_helper.repair.facts import StatusCheck
from muster_helper.system import ec2_instance, imds
from muster_helper.system.ec2_instance import Owned
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.adapters.aws.ec2_provisioning import Ec2Provision
from musterd.adapters.aws.session import Aws
from refused import failed

TAGS = {"muster:cluster": "web", "muster:disk": "data"}


@pytest.fixture
async def service(region: Region, monkeypatch: pytest.MonkeyPatch) -> imds.Service:
    """The metadata service as an instance reaches it: it knows who asks by the address."""
    [instance] = await region.run_instances(1)
    await region.settled(instance.instance_id)
    assert instance.interface is not None
    at = (str(instance.interface.primary), 0)
    monkeypatch.setattr(
        "muster_common.aws.imds.create_connection", partial(create_connection, source_address=at)
    )
    return str(region.layout.imds), region.layout.imds_port


async def test_region_comes_from_imds(region: Region, service: imds.Service) -> None:
    assert await asyncio.to_thread(imds.region, service) == region.estate.region


async def test_root_reads_scheduled_events(region: Region, service: imds.Service) -> None:
    [instance] = region.describe()
    instance.announcements["spot/instance-action"] = '{"action": "stop"}'
    found = await asyncio.to_thread(imds.announcements, service)
    assert found == {"scheduled": "[]", "spot": '{"action": "stop"}', "group": ""}


async def test_failing_imds_gives_no_region(region: Region, service: imds.Service) -> None:
    region.faults.add(Fault(service="imds", status=503))
    with failed(REGION_UNKNOWN) as caught:
        await asyncio.to_thread(imds.region, service)
    assert "503" in caught.value.why


async def test_elastic_addresses_and_disks_of_clusters_are_listed(region: Region, aws: Aws) -> None:
    provision = Ec2Provision(aws)
    public, allocation = await provision.allocate({"muster:address": "10.0.0.68"})
    made = await provision.create_volume(NewVolume(4, 100), "eu-west-1a", TAGS, "one")
    await provision.create_volume(NewVolume(4, 100), "eu-west-1a", {"Name": "other"}, "two")
    elastic = Owned(allocation, {"muster:address": "10.0.0.68"}, public)
    disk = Owned(made.volume_id, TAGS, size=4, iops=100, kind="io2")

    async def owned(*, addresses: bool, volumes: bool) -> tuple[Owned, ...]:
        ask = partial(ec2_instance.owned, addresses=addresses, volumes=volumes)
        return await asyncio.to_thread(ask, region.estate.region)

    assert await owned(addresses=True, volumes=True) == (elastic, disk)
    assert await owned(addresses=True, volumes=False) == (elastic,)
    assert await owned(addresses=False, volumes=True) == (disk,)


async def test_a_refusal_of_ec2_is_not_an_empty_list(region: Region) -> None:
    region.faults.add(Fault(action="DescribeAddresses", code="UnauthorizedOperation", status=403))
    ask = partial(ec2_instance.owned, addresses=True, volumes=False)
    with failed(EC2_NOT_ANSWERING) as caught:
        await asyncio.to_thread(ask, region.estate.region)
    assert "UnauthorizedOperation" in caught.value.why


async def test_an_instance_that_ec2_has_forgotten_has_no_state(region: Region) -> None:
    [known] = await region.run_instances(1)
    where = region.estate.region
    told = await asyncio.to_thread(ec2_instance.describe_instance, known.instance_id, where)
    assert told.state in {"pending", "running"}
    gone = await asyncio.to_thread(ec2_instance.describe_instance, "i-0000000000000dead", where)
    assert gone == ec2_instance.Described()


async def test_root_reads_the_status_checks_of_running_instances(
    region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = await region.run_instances(3)
    hung, well, stopped = [(await region.settled(one.instance_id)).instance_id for one in made]
    made[0].launch_time -= timedelta(hours=1)
    monkeypatch.setattr(RecordingMachines, "silent_since", lambda _, one: {hung: 0.0}.get(one))
    await region.stop_instance(stopped, force=True)
    ids = [hung, well, stopped]
    checks = await asyncio.to_thread(ec2_instance.status_checks, ids, region.estate.region)
    assert checks.keys() == {hung, well}
    assert checks[well] == StatusCheck("ok")
    assert checks[hung].failed_at == made[0].launch_time.timestamp()
    assert checks[hung].failed_for == pytest.approx(3600, abs=60)


async def test_root_reads_which_types_have_no_instance_store(region: Region) -> None:
    kinds = ["m7i.large", "m6id.large", "i4i.large"]
    assert await asyncio.to_thread(ec2_instance.ebs_only, kinds, region.estate.region) == {kinds[0]}
