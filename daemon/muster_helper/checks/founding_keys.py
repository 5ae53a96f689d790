"""The keys that count only when a cluster, a node or a volume is created.

No command follows from a later change, so it is refused unless the cluster already matches it.
tests/unit/muster_spec/plan/test_key_effects.py says what happens to every other key.
"""

from collections.abc import Collection, Iterator
from xml.etree.ElementTree import Element

from muster_common.corosync import corosync_conf
from muster_common.corosync.corosync_conf import Section
from muster_common.messages.message import Problem
from muster_common.messages.tables import founding as messages
from muster_common.model.config_diff import Part, Place
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.values import is_true
from muster_spec.spec.schema import Spec
from muster_spec.tables import corosync, nodes
from muster_spec.tables.facts import Facts


def find_in_corosync(spec: Spec, changed: Collection[str], conf: Section) -> Iterator[Problem]:
    """Yield the changes that corosync.conf does not have."""
    links = max(
        (len(corosync_conf.links(conf, name)) for name, _ in corosync_conf.nodes(conf)), default=1
    )
    if "corosync.links" in changed and links != spec.corosync.links:
        yield messages.LINKS_FIXED(live=links, wanted=spec.corosync.links)
    transport = conf.get("totem", "transport") or corosync.KNET
    if "corosync.transport.type" in changed and transport != corosync.transport(spec):
        yield messages.TRANSPORT_FIXED(live=transport, wanted=corosync.transport(spec))


def find_in_cib(
    spec: Spec, former: Spec, changed: Collection[str], facts: Facts, cib: Element
) -> Iterator[Problem]:
    """Yield the states that the spec newly asks for, and that the cluster does not have."""
    is_requested = "founding.maintenance" in changed and spec.founding.maintenance
    if is_requested and not cib_reader.may_be_in_maintenance(cib):
        yield messages.MAINTENANCE_FIXED()
    attributes = nodes.live_values(cib)
    for name, placement in facts.placements.items():
        was, wanted = (
            nodes.begins_on_standby(each, name, placement.zone, placement.tags)
            for each in (former, spec)
        )
        standby = attributes.get(Place("node", name, Part.ATTRIBUTE, "standby"), "")
        if wanted and not was and not is_true(standby):
            yield messages.STANDBY_FIXED(node=name)


def find_in_disks(spec: Spec, former: Spec) -> Iterator[Problem]:
    """Yield the changes of a volume's file system. Its type is compared with EC2's."""
    before = {disk.name: disk.create.format for disk in former.shared_disk if disk.create}
    for disk in spec.shared_disk:
        old, new = before.get(disk.name), disk.create.format if disk.create else None
        if old and new and old != new:
            yield messages.DISK_PROPERTY_FIXED(disk=disk.name, key="format", old=old, new=new)
