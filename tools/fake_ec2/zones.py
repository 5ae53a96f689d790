"""The loss of an availability zone, and its return.

No report says what StopInstances does in a lost zone, so each plausible behaviour can be chosen.
That Elastic IPs cannot leave it is from AWS's status reports on mec1-az2 of March 2026.
"""

from collections.abc import Mapping
from dataclasses import replace

from .errors import AwsError
from .estate import Estate
from .faults import Effect, Faults
from .lifecycle import Lifecycle
from .model import Instance, State
from .outage import Outage
from .ports import Machines

_HELD = ("StopInstances", "TerminateInstances")
_ADDRESS_CHANGES = ("AssociateAddress", "DisassociateAddress", "ReleaseAddress")
_LISTINGS = (
    *("DescribeInstances", "DescribeInstanceStatus", "DescribeNetworkInterfaces"),
    *("DescribeRouteTables", "DescribeAddresses", "DescribeVolumes"),
)
_ZONAL_IDS = ("i-", "eni-", "vol-")


class Zones:
    """The lost zones, and their effect on calls."""

    def __init__(
        self, estate: Estate, lifecycle: Lifecycle, machines: Machines, faults: Faults
    ) -> None:
        self._estate = estate
        self._lifecycle = lifecycle
        self._machines = machines
        self._faults = faults
        self._outages: dict[str, Outage] = {}
        self._crashed: set[str] = set()

    def instances(self, zone: str) -> list[Instance]:
        """Return the zone's instances that are not terminated.

        Raises:
            AwsError: the region has no such zone.
        """
        if zone not in (subnet.zone for subnet in self._estate.subnets.values()):
            raise AwsError("InvalidParameterValue", f"Invalid availability zone: [{zone}]")
        everything = self._estate.instances.values()
        return [one for one in everything if one.zone == zone and one.state is not State.TERMINATED]

    async def lose(self, zone: str, outage: Outage) -> None:
        """Begin an outage, or change the one that the zone has."""
        instances = self.instances(zone)
        self._outages[zone] = outage
        self._estate.lost_zones.setdefault(zone, self._estate.clock())
        for one in instances:
            self._lifecycle.hold_stops(one)
        if outage.nodes == "dead":
            for one in instances:
                self._crashed.add(one.instance_id)
                await self._machines.crash(one.instance_id)

    async def restore(self, zone: str, *, land: bool = True) -> None:
        """End an outage: crashed guests boot again. Without `land`, stops stay held."""
        instances = self.instances(zone)
        self._outages.pop(zone, None)
        self._estate.lost_zones.pop(zone, None)
        self._faults.release()
        for one in instances:
            if land:
                self._lifecycle.land_stops(one)
            await self._lifecycle.settled(one.instance_id)
            if one.instance_id in self._crashed:
                self._crashed.remove(one.instance_id)
                self._lifecycle.restore_power(one)
        for one in instances:
            await self._lifecycle.settled(one.instance_id)

    def disturb(self, action: str, form: Mapping[str, str], effect: Effect) -> Effect:
        """Return the effect on an EC2 call; that of an injected fault comes first."""
        if effect.hang or effect.refuses:
            return effect
        named = set(form.values())
        is_listing = action in _LISTINGS and not any(each.startswith(_ZONAL_IDS) for each in named)
        for zone, outage in self._outages.items():
            refusal = replace(effect, code="Unavailable", message=f"{zone} is not available.")
            if action in _ADDRESS_CHANGES and named & self._elastic_ids(zone):
                return refusal
            if not (named & self._ids(zone) or (outage.listings and is_listing)):
                continue
            if outage.calls == "hang":
                return replace(effect, hang=True, after=action in _HELD and "DryRun" not in form)
            if outage.calls == "fail" or action == "RebootInstances":
                return refusal
        return effect

    def _ids(self, zone: str) -> set[str]:
        return {
            *(one.instance_id for one in self.instances(zone)),
            *(each.interface_id for one, each in self._estate.interfaces() if one.zone == zone),
            *(each.volume_id for each in self._estate.volumes.values() if each.zone == zone),
        }

    def _elastic_ids(self, zone: str) -> set[str | None]:
        ids = self._ids(zone)
        return {
            name
            for each in self._estate.elastic.values()
            if each.interface_id in ids
            for name in (each.allocation_id, each.association_id, str(each.public))
        }
