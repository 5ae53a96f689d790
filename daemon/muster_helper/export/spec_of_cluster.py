"""The running cluster as a spec, and what no spec says of it."""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from typing import Any
from xml.etree.ElementTree import Element

from muster_common import spec_keys
from muster_common.model.cluster import Member
from muster_common.model.cluster_export import Unsaid
from muster_common.pacemaker_config import constraints as wanted_constraints
from muster_common.pacemaker_config import stonith
from muster_common.pacemaker_config.fence_agents import EC2_AGENTS
from muster_common.pacemaker_config.pcs_arguments import fence_device
from muster_common.redaction import is_secret
from muster_common.spec import loader
from muster_common.spec.schema import Fencing, Spec
from muster_helper.cluster import cib, cib_values
from muster_helper.cluster.corosync_conf import Section
from muster_helper.export import (
    cluster_tables,
    constraints,
    defaults_sets,
    edition_defaults,
    resources,
    settings,
    unsaid,
)
from muster_helper.export.operations import Recommended
from muster_helper.system import stored_edition

Table = dict[str, Any]

SIZES = range(2, 17)
# Where options are, and the words of the pcs command that sets them.
_WITH_OPTIONS = (
    ("resources//primitive[@class!='stonith']", ("resource",), ()),
    ("resources//primitive[@class='stonith']", ("stonith",), ()),
    ("alerts/alert", ("alert",), ("options",)),
    ("alerts/alert/recipient", ("alert", "recipient"), ("options",)),
)
_VOLUME = re.compile(r"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol([0-9a-f]{8,17})\b")


@dataclass(frozen=True)
class Live:
    """What is read of a cluster.

    Attributes:
        root: its CIB.
        conf: its corosync.conf.
        nodes: name -> address, as that lists them.
        region: of the instances.
        parameters: fence agent -> what its metadata lists.
        recommended: resource agent -> what it recommends for its operations.
    """

    root: Element
    conf: Section
    nodes: Mapping[str, str]
    region: str
    parameters: Callable[[str], Collection[str]]
    recommended: Callable[[str], Recommended]

    @property
    def name(self) -> str:
        """The cluster's name."""
        return self.conf.get("totem", "cluster_name")

    @property
    def members(self) -> tuple[Member, ...]:
        """The nodes of corosync.conf; the instance id is "" where no fencing device has it."""
        instances: dict[str, str] = {}
        for each in self.root.iterfind(".//primitive[@class='stonith']/instance_attributes/nvpair"):
            if each.get("name") == "pcmk_host_map":
                instances |= stonith.host_map(each.get("value", "")) or {}
        return tuple(Member(instances.get(name, ""), name, at) for name, at in self.nodes.items())


def exported(live: Live) -> tuple[Spec, tuple[Unsaid, ...]]:
    """Return the spec that makes such a cluster, and the commands for the rest.

    Raises:
        SettingsError: a name or a value is out of the spec's bounds.
    """
    root = live.root
    edition = stored_edition.of_cib(root)
    found = resources.read(root, edition_defaults.recommending(live.recommended, edition))
    size = min(max(len(live.members), SIZES[0]), SIZES[-1])
    said: list[Table] = []
    left = [unsaid.element(each) for each in found.others]
    for each in root.iterfind("configuration/constraints/*"):
        table = constraints.table(each, found.clones)
        if table is not None:
            said.append(table)
        elif not each.get("id", "").startswith(spec_keys.OF_MOVES):
            left.append(unsaid.element(each))
    tables = {
        "cluster": {"name": live.name, "size": size, "edition": edition},
        "address": found.address,
        "resource": found.resource,
        "group": found.group,
        "bundle": found.bundle,
        "constraint": [each for each in said if not each["id"].startswith(spec_keys.OF_MOVES)],
        "shared_disk": [{"volume": volume} for volume in _volumes(found.resource)],
        "node": settings.nodes(cib_values.of_nodes(root)),
        "alert": [*settings.alerts(root)],
        **cluster_tables.access(root, found.clones),
    }
    spec = wanted_constraints.shortened(loader.of_tables(tables))
    spec, more = _with_settings(spec, live)
    spec = edition_defaults.without_defaults(spec, cib.defaults(root))
    return spec, (*more, *left, *unsaid.of_corosync(live.conf))


def _with_settings(spec: Spec, live: Live) -> tuple[Spec, tuple[Unsaid, ...]]:
    """Add fencing, properties, defaults and Corosync's token."""
    root, options = live.root, {}
    # First: with a quorum device two nodes get other settings.
    spec = loader.of_tables(loader.tables_of(spec) | cluster_tables.of_corosync(live.conf, spec))
    devices = root.findall(".//primitive[@class='stonith']")
    device = settings.device(root, spec)
    if device is not None:
        agent = device.get("type", "")
        spec = replace(spec, fencing=Fencing(agent))
        known = (live.members, live.region, live.parameters(agent))
        own = device.get("id") == fence_device(spec)
        options = settings.fencing(device, spec, *known, own=own)
    of_fencing, of_cluster, unsettable = settings.cluster_options(root, spec)
    tables = loader.tables_of(spec) | settings.defaults(root, spec)
    sets, ruled = defaults_sets.read(root)
    tables |= sets
    fencing = {"options": options | of_fencing, "level": [*cluster_tables.levels(root)]}
    tables["fencing"] = {**tables.get("fencing", {}), **fencing}
    tables["property"] = of_cluster
    others = [each for each in devices if each is not device]
    about = (live.members, live.region, live.parameters)
    tables["stonith"] = [*cluster_tables.devices(others, spec, *about)]
    left = (*unsaid.properties(unsettable), *ruled, *_hidden(root))
    return loader.of_tables(tables), left


def _hidden(root: Element) -> list[Unsaid]:
    """Return the options that are secrets: a spec has none, and nobody is shown them.

    The keys of a fence device for EC2 are not among them: the instances' role takes their place.
    """
    return [
        unsaid.command(f"{' '.join(kind)} {owner}", *kind, "update", owner, *part, f"{name}=secret")
        for path, kind, part in _WITH_OPTIONS
        for each in root.iterfind(f"configuration/{path}")
        if each.get("type") not in EC2_AGENTS and (owner := each.get("id", ""))
        for name in cib.pairs(each, "instance_attributes")
        if is_secret(name)
    ]


def _volumes(tables: list[Table]) -> list[str]:
    """Return the volumes that resources use by the link that every instance has."""
    values = (str(v) for table in tables for v in table.get("options", {}).values())
    return [*dict.fromkeys(f"vol-{found}" for text in values for found in _VOLUME.findall(text))]
