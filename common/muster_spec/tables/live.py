"""The input of a table's export: the running cluster, and the spec read from it so far."""

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Set
from dataclasses import dataclass, field
from ipaddress import IPv4Network
from xml.etree.ElementTree import Element

from muster_common.corosync.corosync_conf import Section
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.values import parse_host_map
from muster_spec.cib.tracked import Mark, Reading
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.tables.facts import Metadata

Recommended = Mapping[str, tuple[dict[str, str], ...]]
"""Action -> the operations that pcs creates from an agent's metadata."""


@dataclass(frozen=True)
class Live:
    """A running cluster, as the helper reads it.

    Attributes:
        root: its CIB.
        conf: its corosync.conf.
        nodes: name -> address, as corosync.conf lists them.
        region: of the instances.
        parameters: fence agent -> the parameters in its metadata.
        recommended: resource agent -> its default operations.
        metadata: agent, such as `stonith:fence_aws` -> its metadata, None if it is not installed.
            Without this, agents are not checked.
        subnet: of this node.
    """

    root: Element
    conf: Section
    nodes: Mapping[str, str]
    region: str
    parameters: Callable[[str], Collection[str]]
    recommended: Callable[[str], Recommended]
    metadata: Callable[[str], Metadata | None] | None = None
    subnet: IPv4Network | None = None

    @property
    def name(self) -> str:
        """The cluster's name."""
        return self.conf.get("totem", "cluster_name")

    @property
    def plugs(self) -> dict[str, str]:
        """Node name -> what the fence devices call it; an instance id wins over other names."""
        found: dict[str, str] = {}
        for device in self.root.iterfind("configuration/resources//primitive[@class='stonith']"):
            for name, plug in targets(device).items():
                if is_instance(plug) or name not in found:
                    found[name] = plug
        return found

    @property
    def members(self) -> tuple[Member, ...]:
        """The nodes of corosync.conf; the instance id is "" where no fence device has it."""
        instances = {name: plug for name, plug in self.plugs.items() if is_instance(plug)}
        return tuple(Member(instances.get(name, ""), name, at) for name, at in self.nodes.items())


def is_instance(plug: str) -> bool:
    """Return True if a fence device names a node by its instance id."""
    return re.fullmatch(r"i-[0-9a-f]+", plug) is not None


def targets(device: Element) -> dict[str, str]:
    """Return node name -> plug: by a device's map, or by the plug of a device for one node."""
    options = cib_reader.pairs(device, "instance_attributes")
    found = parse_host_map(options.get("pcmk_host_map", ""))
    listed, plug = options.get("pcmk_host_list", ""), options.get("plug") or options.get("port")
    return {listed: plug} if plug and re.fullmatch(r"[\w.-]+", listed) and not found else found


@dataclass(frozen=True)
class Source:
    """The input of one table's export.

    Attributes:
        live: the cluster.
        root: a normalized copy of its CIB; marks refer to this one.
        conf: corosync.conf, with sections as elements and options as attributes.
        spec: what the tables before this one have exported.
        marks: what they have read.
        implied: marks that hold if the table's fragment is accepted, for values that need no key.
    """

    live: Live
    root: Element
    conf: Element
    spec: Spec
    marks: Set[Mark]
    implied: Reading = field(default_factory=Reading)

    def find(self, path: str) -> Iterator[Element]:
        """Yield the elements at a path below `<configuration>` that no table has read yet."""
        found = self.root.iterfind(f"configuration/{path}")
        return (each for each in found if (each, "") not in self.marks)

    def section(self, tag: str) -> Element:
        """Return a section of the configuration, an empty one if it is missing."""
        found = self.root.find(f"configuration/{tag}")
        return found if found is not None else Element(tag)
