"""Reads fencing, properties, defaults, nodes and alerts as tables of the spec.

muster gives a cluster settings that no spec names. So a table holds what differs from those, and an
empty value where the cluster lacks one.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any
from xml.etree.ElementTree import Element

from muster_common.cluster_settings import alerts as alerts_of_spec
from muster_common.cluster_settings import properties
from muster_common.model.cluster import LEAVES, Member
from muster_common.model.config_diff import Place
from muster_common.model.reboot_mark import REBOOTS
from muster_common.model.spec_offer import MISSED, OFFER
from muster_common.pacemaker_config import drift, stonith
from muster_common.pacemaker_config.pcs_arguments import fence_device
from muster_common.pacemaker_config.stonith import CLUSTER_OPTIONS, UNSETTABLE, Setting
from muster_common.redaction import is_secret
from muster_common.spec.schema import Cluster, Spec
from muster_helper.cluster import cib
from muster_helper.export.operations import plain

Table = dict[str, Any]

_NOT_OF_SPEC = UNSETTABLE | {
    *("cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog"),
    "last-lrm-refresh",
}
_OF_NODES = frozenset({drift.ZONE, "maintenance", "standby", LEAVES, REBOOTS, OFFER, MISSED})
_MAP = "pcmk_host_map"


def device(root: Element, spec: Spec) -> Element | None:
    """Return the device that fences the members: muster's own, or else the first with a map."""
    found = [one for one in root.iterfind(".//primitive") if one.get("class") == "stonith"]
    own = (one for one in found if one.get("id") == fence_device(spec))
    mapped = (one for one in found if _MAP in cib.pairs(one, "instance_attributes"))
    return next(own, next(mapped, None))


def fencing(
    found: Element,
    spec: Spec,
    members: tuple[Member, ...],
    region: str,
    parameters: Iterable[str],
    *,
    own: bool,
) -> Table:
    """Return the options by which muster would make this device.

    Keys of AWS stay out: the instances' role takes their place, and the CIB shows everything.

    Args:
        found: the device.
        spec: with its agent, and no options.
        members: of the cluster.
        region: of the instances.
        parameters: what the agent's metadata lists.
        own: whether what it lacks is to be left out as well: it is muster's, or stays as it is.
    """
    live = cib.pairs(found, "instance_attributes")
    usual = stonith.device_options(spec, members, region, frozenset(parameters))
    options = _beyond(live, usual, own=own)
    return {name: value for name, value in options.items() if not is_secret(name)}


def cluster_options(root: Element, spec: Spec) -> tuple[Table, Table, dict[str, str]]:
    """Return the properties for `[fencing.options]`, for `[property]`, and those for neither."""
    live = {k: v for k, v in cib.properties(root).items() if k not in _NOT_OF_SPEC}
    found = _beyond(live, stonith.cluster_options(spec, spec.cluster.size))
    of_fencing = {name: value for name, value in found.items() if name in CLUSTER_OPTIONS}
    others = {name: value for name, value in found.items() if name not in CLUSTER_OPTIONS}
    known = {name: value for name, value in others.items() if _is_settable(name, value)}
    return of_fencing, known, {name: live[name] for name in others if name not in known}


def _is_settable(name: str, value: str | int | bool) -> bool:
    return not properties.refusals(Spec(Cluster("any", 3), property={name: value}))


def defaults(root: Element, spec: Spec) -> Table:
    """Return `[resource-defaults]` and `[resource-op-defaults]`, without those that are empty."""
    of_resources = stonith.resource_defaults(spec, spec.cluster.size)
    tables = {
        "resource-defaults": _beyond(cib.defaults(root), of_resources),
        "resource-op-defaults": _beyond(cib.defaults(root, drift.OPERATION_DEFAULT), ()),
    }
    return {name: table for name, table in tables.items() if table}


def _beyond(live: Mapping[str, str], usual: Iterable[Setting], *, own: bool = True) -> Table:
    """Return what differs from muster's usual settings; with `own` also what is missing."""
    expected = {setting.name: setting.value for setting in usual}
    found = {
        name: plain(value)
        for name, value in live.items()
        if not _same(name, value, expected.get(name, ""))
    }
    missing = {name: "" for name, value in expected.items() if own and value and name not in live}
    return found | missing


def _same(name: str, one: str, other: str) -> bool:
    place = Place("stonith", name=name)
    return drift.normal(place, one) == drift.normal(place, other)


def nodes(values: Mapping[Place, str]) -> list[Table]:
    """Return `[[node]]`: one table for what all nodes have, and one for each that has more.

    Args:
        values: as `cib_values.of_nodes` reads them.
    """
    found: dict[str, dict[tuple[str, str], str | int | bool]] = {}
    for place, value in values.items():
        held = found.setdefault(place.owner, {})
        if place.name not in _OF_NODES:
            part = "attributes" if place.part == "attribute" else place.part
            held[part, place.name] = plain(value)
    common = {
        key: value
        for key, value in next(iter(found.values()), {}).items()
        if all(held.get(key) == value for held in found.values())
    }
    tables = [_node({}, common)] if common else []
    for name, held in found.items():
        own = {key: value for key, value in held.items() if key not in common}
        tables += [_node({"name": name}, own)] if own else []
    return tables


def _node(table: Table, values: Mapping[tuple[str, str], str | int | bool]) -> Table:
    for (part, name), value in values.items():
        table.setdefault(part, {})[name] = value
    return table


def alerts(root: Element) -> Iterator[Table]:
    """Yield `[[alert]]` tables."""
    for alert in root.iterfind("configuration/alerts/alert"):
        recipients = [
            {"value": each.get("value", ""), **_values(each)}
            for each in alert.iterfind("recipient")
        ]
        yield {
            "id": alert.get("id", ""),
            "path": alerts_of_spec.named(alert.get("path", "")),
            **_values(alert),
            **({"recipient": recipients} if recipients else {}),
        }


def _values(element: Element) -> Table:
    found = {}
    for path, key in (("instance_attributes", "options"), ("meta_attributes", "meta")):
        pairs = cib.pairs(element, path)
        if pairs:
            found[key] = {k: plain(v) for k, v in pairs.items() if not is_secret(k)}
    return found
