"""Finds the resources that are not meant to run on a node, so that nothing is missed for them."""

from xml.etree.ElementTree import Element

from muster_common.model.reports.readiness import MANUAL_BAN
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.attributes import BAN_PREFIX


def colocations(cib: Element) -> list[tuple[str, str]]:
    """Return the resources that must run with another one, each with that one."""
    mandatory = cib.iterfind("configuration/constraints/rsc_colocation")
    return [
        (each.get("rsc", ""), each.get("with-rsc", ""))
        for each in mandatory
        if each.get("score") in {"INFINITY", "+INFINITY"}
    ]


def excluded(status: Element, node: str, colocated: list[tuple[str, str]]) -> set[str]:
    """Return the primitives that are disabled, or that the configuration keeps off a node."""
    names = {
        ban.resource
        for ban in crm_mon.bans(status)
        if ban.node == node and ban.is_total and not ban.id.startswith((MANUAL_BAN, BAN_PREFIX))
    }
    resources = crm_mon.resources(status)
    # What keeps one member of a group away keeps the service away.
    families = [{each.primitive, *(parent.id for parent in each.parents)} for each in resources]
    while (
        more := {
            *(name for family in families if family & names for name in family),
            *(dependent for dependent, primary in colocated if primary in names),
        }
        - names
    ):
        names |= more
    disabled = (r for r in resources if r.disabled or any(each.disabled for each in r.parents))
    running = {each.primitive for each in resources if node in each.nodes}
    return (names - running) | {each.primitive for each in disabled}
