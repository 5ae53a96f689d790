"""Resolves the spec's elastic addresses and volumes by identifier or by tag.

Root queries EC2 directly: a caller that could choose them could redirect a floating address, or
mount one volume as two.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.messages.cluster.running import (
    EC2_RESOURCE_AMBIGUOUS,
    EC2_RESOURCE_MISSING,
    EC2_RESOURCE_SHARED,
)
from muster_common.records import volume_switches
from muster_helper.checks.guards import refuse
from muster_helper.system.ec2_instance import Owned
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import ALLOCATE, Address
from muster_spec.tables import shared_disks
from muster_spec.tables.addresses import floating_ip_checks
from muster_spec.tables.facts import Facts


def find_resources(host: Host, spec: Spec, live: Element | None = None) -> Facts:
    """Return every elastic address and disk that the spec uses; query EC2 only if needed.

    The running cluster's CIB decides where a restore has begun: the tags follow it only later.

    Raises:
        HelperError: EC2 is unreachable, has no match (yet) or several; or two parts of the spec
            refer to the same resource.
    """
    public = [address for address in spec.floating_ips if address.elastic_ip is not None]
    made = [
        disk for disk in spec.shared_disk if disk.create and disk.name in shared_disks.used(spec)
    ]
    listed: tuple[Owned, ...] = ()
    if public or made:
        listed = host.owned(host.region(), addresses=bool(public), volumes=bool(made))
    elastics = {address.private_ip: _elastic(spec, address, listed) for address in public}
    volumes = {disk.name: disk.volume for disk in spec.shared_disk if disk.name and disk.volume}
    for disk in made:
        tagged = _tagged(listed, shared_disks.tags(spec, disk))
        volumes[str(disk.name)] = _choose_volume(str(disk.name), tagged, live)
    _unless_apart({str(at): elastic for at, (elastic, _) in elastics.items()})
    _unless_apart(volumes)
    return Facts(
        elastics=elastics,
        disks={name: shared_disks.path(volume) for name, volume in volumes.items()},
    )


def _choose_volume(disk: str, tagged: Sequence[Owned], live: Element | None) -> str:
    if live is not None:
        in_service = volume_switches.read_volumes(live).get(disk, "")
        if volume_switches.is_restored(live, disk) or in_service in {each.id for each in tagged}:
            return in_service
    return _only(f"volume for [[shared_disk]] {disk}", tagged).id


def _elastic(spec: Spec, address: Address, listed: Sequence[Owned]) -> tuple[str, str]:
    if address.elastic_ip == ALLOCATE:
        matching = _tagged(listed, floating_ip_checks.tags(spec, address))
        one = _only(f"elastic address for [[address]] {address.private_ip}", matching)
    else:
        matching = [each for each in listed if each.address == str(address.elastic_ip)]
        one = _only(f"elastic address {address.elastic_ip}", matching)
    return one.address, one.id


def _tagged(listed: Sequence[Owned], tags: Mapping[str, str]) -> list[Owned]:
    return [each for each in listed if tags.items() <= each.tags.items()]


def _only(what: str, matching: Sequence[Owned]) -> Owned:
    """Return the only match; no match or several may be transient, so the error is retried."""
    if len(matching) == 1:
        return matching[0]
    if not matching:
        raise HelperError(EC2_RESOURCE_MISSING(what=what), refused=False)
    several = ", ".join(each.id for each in matching)
    raise HelperError(EC2_RESOURCE_AMBIGUOUS(what=what, found=several), refused=False)


def _unless_apart(meant: Mapping[str, str]) -> None:
    """Refuse if two parts of the spec refer to the same Elastic IP or volume."""
    for one, times in Counter(meant.values()).items():
        if times > 1:
            names = " and ".join(name for name, what in meant.items() if what == one)
            refuse(EC2_RESOURCE_SHARED(names=names, id=one))
