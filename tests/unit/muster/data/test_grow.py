"""`muster data grow` in the fake region."""

import asyncio
import io

import pytest

from fake_ec2 import testing
from fake_ec2.estate import Launch
from fake_ec2.model import IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from muster.cli import main as cli
from muster.cli.context import Context


@pytest.fixture(autouse=True)
def _clusters(region, monkeypatch):
    for name, value in {**testing.environment(region), "AWS_REGION": "eu-west-1"}.items():
        monkeypatch.setenv(name, value)
    devices = tuple(
        {"DeviceName": name, "Ebs": {"VolumeSize": size, "VolumeType": "gp3"}}
        for name, size in (("/dev/xvda", 8), ("/dev/sdf", 20), ("/dev/sdg", 9))
    )
    for cluster, count in (("db", 2), ("other", 1)):
        tags = (("muster:cluster", cluster),)
        region.estate.launch(Launch(IMAGES[0].image_id, maximum=count, tags=tags, devices=devices))


async def grow(line):
    context = Context(out=io.StringIO(), err=io.StringIO())
    return await asyncio.to_thread(cli.main, ["data", "grow", *line.split()], context)


def list_modified(region):
    return [each for each in region.estate.volumes.values() if each.modifications]


async def test_only_the_clusters_data_volumes_change_and_only_once(region):
    assert [await grow("--cluster db --size 30 --iops 4000") for _ in range(2)] == [0, 0]
    changed = [(each.size, each.iops, len(each.modifications)) for each in list_modified(region)]
    assert changed == [(30, 4000, 1)] * 2


async def test_no_volume_changes_if_one_would_shrink(region):
    [*region.estate.volumes.values()][4].size = 40
    assert (await grow("--cluster db --size 30"), list_modified(region)) == (1, [])


async def test_larger_volume_keeps_its_size_on_request_and_gets_the_other_values(region):
    [*region.estate.volumes.values()][4].size = 40
    assert await grow("--cluster db --size 30 --iops 4000 --keep-larger") == 0
    assert [(each.size, each.iops) for each in list_modified(region)] == [(30, 4000), (40, 4000)]


async def test_mistakes_change_nothing(region):
    for line, code in (
        ("--cluster db", 2),
        ("--cluster d* --size 30", 1),
        ("--cluster bd --size 30", 1),
        ("--cluster db --size 30 --device /dev/sdx", 1),
        ("--cluster db --size 99999", 1),
        ("--cluster db --iops 5", 1),
    ):
        assert (await grow(line), list_modified(region)) == (code, []), line


async def test_copy_of_a_shared_disk_is_no_data_volume(region):
    copy = [*region.estate.volumes.values()][1]
    copy.tags["muster:copy-of"] = "data"
    assert await grow("--cluster db --size 30") == 0
    assert (len(list_modified(region)), copy.size) == (1, 20)


async def test_shared_disk_is_no_data_volume(region):
    shared = [*region.estate.volumes.values()][1]
    shared.multi_attach = True
    assert await grow("--cluster db --size 30") == 0
    assert (len(list_modified(region)), shared.size) == (1, 20)
