"""What the rehearsal needs of a region on loopback, which boots no machines."""

import asyncio
import os
from dataclasses import dataclass, field

from fake_ec2 import testing
from fake_ec2.model import IMAGES
from fake_ec2.ports import ExitKind
from muster.aws import Aws
from muster_rehearsal.assumptions import OF_EC2
from muster_rehearsal.clock import Clock
from muster_rehearsal.ownership import Owner
from muster_rehearsal.probe import Placement, Probe
from muster_rehearsal.results import Results


@dataclass
class ProbeMachines(testing.RecordingMachines):
    """Guests that act like probe.sh."""

    boots: dict = field(default_factory=dict)

    async def boot(self, machine):
        await super().boot(machine)
        name = machine.instance_id
        self.boots[name] = self.boots.get(name, 0) + 1
        self.consoles[name] = f"muster-rehearsal boot {self.boots[name]}\n".encode()
        if self.boots[name] <= 2:
            self.hung.add(name)
        else:
            asyncio.get_running_loop().call_soon(self.guest_ends, name, ExitKind.POWERED_OFF)


class SteppingClock(Clock):
    """Only its sleeps take time, so a busy machine lengthens no measurement."""

    def __init__(self):
        super().__init__(speed=200)
        self._slept = 0.0

    def now(self):
        return self._slept

    def sleep(self, seconds):
        super().sleep(seconds)
        self._slept += seconds


def environment(region):
    """Return the variables with which boto3 calls this region, and reads nothing else."""
    return {
        **testing.environment(region),
        "AWS_DEFAULT_REGION": region.estate.region,
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    }


def use_region(region, monkeypatch):
    for name in [each for each in os.environ if each.startswith("AWS_")]:
        monkeypatch.delenv(name)
    for name, value in environment(region).items():
        monkeypatch.setenv(name, value)


async def measure_ec2(region, clock):
    """Run the probe after `use_region`, and return its results."""
    estate, results = region.estate, Results(OF_EC2)
    subnet = next(iter(estate.subnets))
    placement = Placement(IMAGES[0].image_id, "t3.small", subnet, estate.group_id)
    probe = Probe(Aws(estate.region), Owner.new("rehearsal"), results, clock)
    await asyncio.to_thread(probe.measure, placement)
    return results
