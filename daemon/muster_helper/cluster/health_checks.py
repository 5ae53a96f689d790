"""The health checks that a CIB has."""

from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_common.cib import reader
from muster_common.health_checks import Target


def kinds(root: Element) -> dict[str, str]:
    """Return each resource with a health check -> the kind of the check."""
    found = {}
    for each in root.iterfind("configuration/resources//primitive[@provider='muster']"):
        name = reader.pairs(each, "meta_attributes").get("container") or each.get("id", "")
        with suppress(ValueError):
            found[name] = Target(reader.pairs(each, "instance_attributes").get("health", "")).kind
    return found
