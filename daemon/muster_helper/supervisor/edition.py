"""The edition that a CIB stores. `muster_common.spec` needs libraries that the supervisor lacks."""

from xml.etree.ElementTree import Element

MARK = "muster-edition"


def of_cib(cib: Element) -> int:
    """Return the edition of a cluster's defaults: the first one unless it is marked."""
    mark = cib.find(f"configuration/rsc_defaults/meta_attributes/nvpair[@name='{MARK}']")
    value = mark.get("value", "") if mark is not None else ""
    return int(value) if value.isdecimal() else 1
