"""The volume of each shared disk in the CIB, and the restores that have changed it.

A restore takes effect with one change of the CIB, which replaces the device and completes the
restore's entry. The entries are in a property set that `plan`, `export` and `restore` leave alone.
If the spec names another volume afterwards, the disk gets an override there: `SWITCH VOLUME`.
"""

import json
import re
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from dataclasses import asdict, dataclass, replace
from xml.etree.ElementTree import Element, SubElement

from muster_common import nvme
from muster_common.data_directories import AGENT
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.attributes import VOLUME_SWITCHES
from muster_common.pacemaker.cib_reader import PROPERTIES, pairs

_ENTRIES = f"{PROPERTIES}[@id='{VOLUME_SWITCHES}']/nvpair"
_GROUPS = "configuration/resources/group"


@dataclass(frozen=True)
class VolumeSwitch:
    """One restore or undo. Times are in seconds since 1970.

    Attributes:
        id: unique; the volume that is created for it has this in a tag.
        disk: the name of the shared disk.
        old: the volume that it takes out of service.
        source: the snapshot that it restores, or for an undo the volume.
        new: the volume that it has put into service; "" while it is pending.
        at: when it did so.
    """

    id: str
    disk: str
    old: str
    source: str
    new: str = ""
    at: float = 0

    @property
    def value(self) -> str:
        """Its text in the CIB."""
        return json.dumps(asdict(self), separators=(",", ":"))

    @property
    def path(self) -> str:
        """The XPath of its entry, which matches only while that is unchanged."""
        return f"//nvpair[@id='{VOLUME_SWITCHES}-{self.id}'][@value='{self.value}']"


def read(cib: Element, disk: str) -> list[VolumeSwitch]:
    """Return a disk's switches: the pending ones, then the others from the oldest on."""
    switches = parse(pair.get("value", "") for pair in cib.iterfind(_ENTRIES))
    return [each for each in switches if each.disk == disk]


def parse(texts: Iterable[str]) -> list[VolumeSwitch]:
    """Return the switches in the values of entries, in that order too."""
    switches = []
    for text in texts:
        with suppress(KeyError, TypeError, ValueError):
            values = json.loads(text)
            switches.append(VolumeSwitch(*(values[key] for key in VolumeSwitch.__annotations__)))
    return sorted(switches, key=lambda each: each.at)


def parse_in_service(texts: Collection[str]) -> dict[str, VolumeSwitch]:
    """Return disk -> its latest switch, with the volume of its override, if any, as `new`."""
    overrides = dict(text.partition(" ")[::2] for text in texts)
    return {x.disk: replace(x, new=overrides.get(x.id, x.new)) for x in parse(texts) if x.new}


def find_overrides(cib: Element) -> dict[str, str]:
    """Return the ids and values of the overrides that are missing or outdated."""
    texts, volumes = [x.get("value", "") for x in cib.iterfind(_ENTRIES)], read_volumes(cib)
    return {
        f"{VOLUME_SWITCHES}-override-{disk}": f"{latest.id} {volumes[disk]}"
        for disk, latest in parse_in_service(texts).items()
        if volumes.get(disk, latest.new) != latest.new
    }


def read_volumes(cib: Element) -> dict[str, str]:
    """Return disk -> the volume that its store mounts."""
    return {disk: nvme.to_volume_id(device) for disk, device, _ in _find_stores(cib)}


def list_configured(cib: Element) -> list[str]:
    """Return the volumes whose devices are in the options of any resource."""
    values = (x.get("value", "") for x in cib.iterfind("configuration/resources//nvpair"))
    links = re.findall(rf"{re.escape(nvme.LINK_PREFIX)}vol[0-9a-f]+", " ".join(values))
    return sorted({*map(nvme.to_volume_id, links)})


def is_restored(cib: Element, disk: str) -> bool:
    """Return True if the latest switch has chosen the volume that the disk's store mounts."""
    latest = [each.new for each in read(cib, disk) if each.new][-1:]
    return latest == [read_volumes(cib).get(disk)]


def set_volume(cib: Element, disk: str, volume_id: str) -> None:
    """Change the device of all primitives of a disk's store."""
    for name, device, group in _find_stores(cib):
        for pair in group.iterfind("primitive/instance_attributes/nvpair[@name='device']"):
            if name == disk and pair.get("value") == device:
                pair.set("value", nvme.to_link(volume_id))


def list_other_users(cib: Element, disk: str) -> list[str]:
    """Return the primitives that name a disk's volume, and that `set_volume` does not change."""
    serial, rest = nvme.serial(read_volumes(cib)[disk]), deepcopy(cib)
    set_volume(rest, disk, "")
    return [
        primitive.get("id", "")
        for primitive in rest.iterfind("configuration/resources//primitive")
        if any(serial in x.get("value", "") for x in primitive.iterfind("instance_attributes/*"))
    ]


def commit(cib: Element, switch: VolumeSwitch) -> None:
    """Complete a pending entry, and change the device.

    As a patch, that fails as a whole if the entry has been withdrawn in the meantime.
    """
    [entry] = cib.iterfind(f"{_ENTRIES}[@id='{VOLUME_SWITCHES}-{switch.id}']")
    entry.set("value", switch.value)
    set_volume(cib, switch.disk, switch.new)


def to_element(switch: VolumeSwitch) -> Element:
    """Return the property set with one entry, for `live.create_or_modify`."""
    properties = Element("cluster_property_set", id=VOLUME_SWITCHES)
    name = f"{VOLUME_SWITCHES}-{switch.id}"
    SubElement(properties, "nvpair", id=name, name=name, value=switch.value)
    return properties


def _find_stores(cib: Element) -> Iterator[tuple[str, str, Element]]:
    """Yield the name, the device and the group of each store on a shared disk."""
    for group in cib.iterfind(_GROUPS):
        for primitive in group.iterfind("primitive"):
            device = pairs(primitive, "instance_attributes").get("device", "")
            if kill_request.agent_of(primitive) == AGENT and device.startswith(nvme.LINK_PREFIX):
                yield primitive.get("id", "").removesuffix("-disk"), device, group
