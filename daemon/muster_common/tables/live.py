"""A running cluster as the export sees it, and the result of exporting one table."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any
from xml.etree.ElementTree import Element

from muster_common.cib import reader
from muster_common.cib.corosync_conf import Section
from muster_common.model.cluster import Member
from muster_common.model.cluster_export import Unsupported
from muster_common.spec import loader
from muster_common.spec.schema import Spec

Toml = dict[str, Any]
Recommended = Mapping[str, tuple[dict[str, str], ...]]  # action -> the options of its operations


@dataclass(frozen=True)
class Live:
    """The configuration of a running cluster.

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
                instances |= reader.host_map(each.get("value", "")) or {}
        return tuple(Member(instances.get(name, ""), name, at) for name, at in self.nodes.items())


@dataclass(frozen=True)
class Exported:
    """One table's part of muster.toml, and the configuration that the spec cannot express."""

    tables: Toml = field(default_factory=dict)
    unsupported: tuple[Unsupported, ...] = ()


def optional(key: str, value: object) -> Toml:
    """Return a table with this key, or an empty one if the value is empty."""
    return {key: value} if value else {}


def merged(tables: Toml, more: Toml) -> Toml:
    """Return both: nested tables are merged, arrays are concatenated, later values win."""
    found = dict(tables)
    for key, value in more.items():
        match found.get(key), value:
            case dict(old), dict():
                found[key] = merged(old, value)
            case list(old), list():
                found[key] = old + value
            case _:
                found[key] = value
    return found


def extended(spec: Spec, tables: Toml) -> Spec:
    """Return the spec with these tables merged in. Raises SettingsError for an invalid value."""
    return loader.of_tables(merged(loader.tables_of(spec), tables))
