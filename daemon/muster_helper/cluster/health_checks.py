"""The health checks that a CIB has."""

from contextlib import suppress
from xml.etree.ElementTree import Element, ParseError, fromstring

from muster_common.health.checks import Target, is_off
from muster_common.pacemaker import cib_reader
from muster_helper.system.node import Host


def kinds(root: Element) -> dict[str, str]:
    """Return each resource with a health check -> the kind of the check."""
    found = {}
    for each in root.iterfind("configuration/resources//primitive[@provider='muster']"):
        name = cib_reader.pairs(each, "meta_attributes").get("container") or each.get("id", "")
        check = cib_reader.pairs(each, "instance_attributes").get("health", "")
        if not is_off(check):
            with suppress(ValueError):
                found[name] = Target(check).kind
    return found


def stored(host: Host) -> dict[str, str]:
    """Return the same from the CIB on disk, for a survey that precedes Pacemaker's start."""
    try:
        return kinds(fromstring(host.read(host.paths.cib) or ""))  # noqa: S314 - Pacemaker's own
    except ParseError:
        return {}
