"""The interfaces between the fake region and the machines."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from ipaddress import IPv4Address, IPv4Network
from typing import Protocol


class MachineError(Exception):
    """A machine could not be created, started or reached; the message says which and why."""


@dataclass(frozen=True)
class Machine:
    """One host as EC2 describes it to the hypervisor.

    Attributes:
        instance_id: EC2's identity, the key of every call.
        hostname: short name, such as `ip-10-0-0-11`.
        address: primary private address of the first interface.
        mac: address of the first interface, lower case, colons.
        prefix_length: of the subnet.
        gateway: the VPC router.
        stock: boot as the distribution's image would: corosync and pacemaker enabled, with the
            packages' own one-node cluster.
        masked: systemd units that cannot start, as in a broken image.
    """

    instance_id: str
    hostname: str
    address: IPv4Address
    mac: str
    prefix_length: int
    gateway: IPv4Address
    stock: bool = False
    masked: tuple[str, ...] = ()


class ExitKind(StrEnum):
    """How a guest exited by itself."""

    POWERED_OFF = "powered-off"
    REBOOT = "reboot"
    DIED = "died"


class Machines(Protocol):
    """The hypervisor, which maps instance states to containers."""

    async def boot(self, machine: Machine) -> None:
        """Start the machine; return when the guest's PID 1 runs.

        The disk of an earlier boot of the same instance is used again.

        Raises:
            MachineError: it did not start.
        """

    async def power_off(self, instance_id: str, *, graceful: bool) -> None:
        """Stop the guest, and wait until it is gone. Does nothing if it is not running.

        Args:
            instance_id: the machine.
            graceful: ask PID 1 first, and crash it only after a timeout; otherwise crash it at
                once.
        """

    async def crash(self, instance_id: str) -> None:
        """Cut the network first, then kill PID 1: peers see silence, never a FIN."""

    def frozen(self, instance_id: str) -> bool:
        """Return True if the guest hangs: it exists, but does not react to a shutdown request."""

    def silent_since(self, instance_id: str) -> float | None:
        """Return since when the guest hangs or is gone (seconds since 1970), None if it works."""

    async def discard(self, instance_id: str) -> None:
        """Delete the disk of a terminated instance."""

    def on_exit(self, callback: Callable[[str, ExitKind], None]) -> None:
        """Register `callback(instance_id, kind)` for guests that exit by themselves.

        Exits caused by `power_off` or `crash` are not reported.
        """

    async def set_addresses(self, instance_id: str, addresses: frozenset[IPv4Address]) -> None:
        """Allow exactly these source and destination addresses on the instance's port."""

    async def set_routes(self, routes: Mapping[IPv4Network, IPv4Address]) -> None:
        """Make the VPC's router send exactly these blocks to these private addresses."""

    async def set_volumes(self, instance_id: str, volumes: Mapping[str, int]) -> None:
        """Present exactly these volumes to the guest as NVMe disks: id -> size in GiB.

        A guest that is not running sees them once it boots. A disk grows in place.
        """

    async def copy_volume(self, source: str, target: str) -> None:
        """Copy the contents of a volume or snapshot to another, unless that has contents already.

        The copy has the blocks of one moment, and nothing that is only in a guest's cache.
        """

    async def console(self, instance_id: str) -> bytes:
        """Return the guest's serial console output since its boot."""

    async def execute(self, instance_id: str, script: str) -> tuple[int, str, str]:
        """Run a shell script in the guest as root; return exit code, output and errors.

        There is also an exit code if the guest stops in the meantime.

        Raises:
            MachineError: the guest is not running.
        """

    async def set_elastic(self, associations: Mapping[IPv4Address, IPv4Address]) -> None:
        """Translate exactly these public addresses to these private ones at the VPC's edge."""
