"""Reads what the count of replicas needs from the CIB, beyond what crm_mon shows."""

from xml.etree.ElementTree import Element

from muster_common.pacemaker.attributes import BAN_PREFIX
from muster_common.pacemaker.cib_reader import pairs
from muster_common.pacemaker.values import TRUE
from muster_common.replicas.agents import DRBD_FENCE
from muster_common.replicas.model import Configuration

_TEMPORARY = ("cli-", BAN_PREFIX, DRBD_FENCE)  # prefixes of constraint ids


def read(live: Element) -> Configuration:
    """Return the configuration of the promotable resources."""
    names = promotable(live)
    primitives = live.iterfind("configuration/resources//primitive")
    fixed = {each.get("name", "") for each in live.iterfind("configuration/nodes//nvpair")}
    locations = live.iterfind("configuration/constraints/rsc_location")
    deliberate = (each for each in locations if _is_deliberate(each, fixed))
    return Configuration(
        deliberate={part.get("id", "") for each in deliberate for part in each.iter()},
        options={
            each.get("id", ""): pairs(each, "instance_attributes")
            for each in primitives
            if each.get("id") in names
        },
        properties=pairs(live, "configuration/crm_config/cluster_property_set"),
        promotable=names,
    )


def promotable(live: Element) -> frozenset[str]:
    """Return the ids of the primitives in promotable clones and bundles."""
    found: set[str] = set()
    for parent in live.iterfind("configuration/resources/*"):
        flags = parent.iterfind("meta_attributes/nvpair[@name='promotable']")
        counts = (each.get("promoted-max") or each.get("masters") or "0" for each in parent)
        if (
            parent.tag == "master"
            or any(flag.get("value", "").lower() in TRUE for flag in flags)
            or (parent.tag == "bundle" and any(count != "0" for count in counts))
        ):
            found.update(each.get("id", "") for each in parent.iter("primitive"))
    return frozenset(found)


def _is_deliberate(location: Element, fixed: set[str]) -> bool:
    """Return False for the constraint of a move, or one that reacts to a fault, such as ping's.

    Args:
        location: the constraint.
        fixed: the names of the permanent node attributes.
    """
    tested = (each.get("attribute", "") for each in location.iter("expression"))
    is_static = all(name.startswith("#") or name in fixed for name in tested)
    return is_static and not location.get("id", "").startswith(_TEMPORARY)
