"""Canonical text of CIB values and elements: equal meaning gives equal text."""

from xml.etree.ElementTree import Element

from muster_common.model.config_diff import Place
from muster_common.pacemaker.values import normalize_role
from muster_common.redaction import redact_value

_MAPS = frozenset({"pcmk_host_map", "pcmk_host_list"})


def normal(place: Place, value: str) -> str:
    """Return a value for comparison; the order of a host map's entries is irrelevant."""
    if place.operation is not None and (place.name, value) == ("interval", "0"):
        return "0s"
    if place.name in _MAPS:
        return ";".join(sorted(value.replace(";", " ").split()))
    return value


# Pacemaker's defaults for omitted constraint attributes (Pacemaker Explained, "Constraints").
_ASSUMED = {
    **dict.fromkeys(("rsc-role", "with-rsc-role", "role"), "Started"),
    **dict.fromkeys(("first-action", "then-action"), "start"),
    **dict.fromkeys(("symmetrical", "require-all", "sequential"), "true"),
    "kind": "Mandatory",
    "resource-discovery": "always",
    "boolean-op": "and",
}
_UNORDERED = frozenset(
    {
        *("alert", "recipient", "instance_attributes", "meta_attributes"),
        *("acl_target", "acl_group", "tag"),
    }
)
_REFERENCES = frozenset({"resource_ref", "obj_ref", "role"})  # their id is their content


def describe(element: Element, within: str = "") -> str:
    """Return an element as text, without generated ids and without default values.

    Only a location constraint's own rule has a score that counts. pcs 0.12 leaves out the others.
    """
    ignored = {"id"} if element.tag != "rule" or within == "rsc_location" else {"id", "score"}
    ignored |= {"description"} if element.tag != "acl_role" else set()  # only a role has the key
    given = sorted(element.items())
    if (first := element.get("first-action")) and "then-action" not in element.attrib:
        given = sorted([*given, ("then-action", first)])  # Pacemaker's default
    if element.tag == "nvpair":  # it may contain a password
        given = [("value", redact_value(element.get("name", ""), element.get("value", "")))]
        given.insert(0, ("name", element.get("name", "")))
    # pcs 0.10 writes the former names.
    given = [(k, normalize_role(v) if k.endswith("role") else v) for k, v in given]
    words = [f"{k}={v}" for k, v in given if k not in ignored and _ASSUMED.get(k) != v]
    if element.tag in _REFERENCES:
        return element.get("id", "")
    inside = [describe(child, element.tag) for child in element]
    if element.tag in _UNORDERED:
        inside.sort()
    return " ".join([element.tag, *words, *(f"({each})" for each in inside)])
