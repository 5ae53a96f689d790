"""Reads configurations as values at places, which is the form in which they are compared."""

from xml.etree.ElementTree import Element

from muster_common.corosync.corosync_conf import Section
from muster_common.model.config_diff import Place, Values
from muster_common.redaction import redact_value
from muster_spec.cib.normal import normalized
from muster_spec.spec.schema import Spec
from muster_spec.tables.facts import Facts
from muster_spec.tables.registry import TABLES

_MAINTENANCE = Place("property", name="maintenance-mode")


def values(root: Element) -> dict[Place, str]:
    """Return everything that is configured in a CIB, except node attributes."""
    normal = normalized(root)
    return {place: value for each in TABLES for place, value in each.read(normal)}


def observed(spec: Spec, facts: Facts, cib: Element, conf: Section) -> tuple[Values, Values]:
    """Return the wanted and the live values that an offline CIB cannot hold."""
    wanted: dict[Place, str] = {}
    live: dict[Place, str] = {}
    for each in TABLES:
        ours, theirs = each.observe(spec, facts, cib, conf)
        wanted |= ours
        live |= theirs
    return wanted, live


def lacking(wanted: Element, live: Element) -> tuple[str, ...]:
    """Describe each difference between a live CIB and the one that was pushed.

    Properties, defaults and resources that only the live CIB has are ignored, and so is
    maintenance mode, which an administrator may have ended.
    """
    ours, theirs = values(wanted), values(live)
    owners = {place.owner for place in ours} - {""}
    places = ours.keys() | {place for place in theirs if place.owner in owners}
    return tuple(
        f"{place} is {_shown(place, theirs)}, not {_shown(place, ours)}"
        for place in sorted(places)
        if theirs.get(place) != ours.get(place) and place != _MAINTENANCE
    )


def _shown(place: Place, known: Values) -> str:
    return repr(redact_value(place.name, place.text(known[place]))) if place in known else "unset"
