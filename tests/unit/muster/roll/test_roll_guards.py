"""`muster image roll` terminates an instance only once the cluster can do without its data."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.unit.muster.roll.test_successor import ROLL
from tests.unit.muster.roll.test_successor import launch as launch

from fake_ec2 import State
from muster.errors import ClientError
from muster.image import roll

OLD, NEW = ({"InstanceId": x, "ImageId": x, "State": {"Name": "running"}} for x in ("old", "new"))
SUCCESSOR = NEW | {"Tags": [{"Key": "muster:replaces", "Value": "old"}]}


class Cluster:
    """The successor has been launched. `trouble` is what goes wrong from then on."""

    def __init__(self, trouble):
        self.trouble, self.is_told_to_leave, self.now = trouble, False, 0.0

    def has(self, trouble):
        return self.trouble == f"{trouble}-{'after' if self.is_told_to_leave else 'before'}"

    def status(self, _instances, script):
        assert "roll goes-on" in script, "a restore would not wait for the roll"
        names = {"old"} if self.has("stays") or not self.is_told_to_leave else set()
        names |= set() if self.has("no-successor") else {"new"}
        member = {"phase": "formed", "online": True, "state": "online"}
        error = {"severity": "error", "code": "data-not-on-store", "what": "files stay behind"}
        return {
            "phase": "formed",
            "nodes": [member | {"instance_id": name, "name": name} for name in names],
            "findings": [error] * self.has("error"),
        }

    def run(self, _instances, script):
        if "leave --check old" in script and self.has("needed"):
            raise ClientError("it has the last copy")
        assert "--accept-data-loss" not in script
        self.is_told_to_leave |= "muster leave old" in script

    def sleep(self, _seconds):
        self.now += 400


@pytest.mark.parametrize(
    "trouble",
    [
        *("no-successor-before", "error-before", "needed-before"),
        *("stays-after", "error-after", "needed-after"),
    ],
)
def test_old_instance_is_kept_until_the_trouble_ends(monkeypatch, trouble):
    cluster, aws = Cluster(trouble), Mock(each=lambda *_, **__: [])
    monkeypatch.setattr(roll.launch, "members", lambda *_: [OLD, SUCCESSOR])
    monkeypatch.setattr(roll, "Successor", Mock())
    monkeypatch.setattr(roll, "time", SimpleNamespace(monotonic=lambda: cluster.now))
    rolling = roll.Rolling(aws, cluster, "web", "new", print, cluster.sleep)
    with pytest.raises(ClientError):
        rolling.replace(OLD)
    assert (aws.change.called, cluster.is_told_to_leave) == (False, trouble.endswith("after"))
    cluster.trouble = ""
    rolling.replace(OLD)
    assert aws.change.call_args.kwargs == {"InstanceIds": ["old"]}


async def test_volume_from_a_snapshot_is_not_replaced_by_an_empty_one(muster, launch, region):
    await launch(BlockDeviceMappings=[{"DeviceName": "/dev/sdf", "Ebs": {"VolumeSize": 5}}])
    [volume] = (each for each in region.estate.volumes.values() if each.size == 5)
    volume.snapshot_id = "snap-0123456789abcdef0"
    said = await muster(*ROLL)
    assert (said.code, volume.volume_id in said.err) == (1, True)
    assert [each.state for each in region.describe()] == [State.RUNNING] * 2
