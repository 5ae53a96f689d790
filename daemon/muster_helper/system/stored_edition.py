"""The edition of defaults that a CIB stores (ADR 37)."""

from xml.etree import ElementTree

from muster_common.spec import editions

_MARK = f"configuration/rsc_defaults/meta_attributes/nvpair[@name='{editions.MARK}']"


def of_cib(root: ElementTree.Element) -> int:
    """Return a configured cluster's edition: the first one unless it is marked."""
    mark = root.find(_MARK)
    return editions.known(mark.get("value", "") if mark is not None else "")


def of_text(text: str) -> int:
    """Return the edition of a CIB file, 0 if it is unreadable or has no resources."""
    try:
        root = ElementTree.fromstring(text)  # noqa: S314 - written by Pacemaker
    except ElementTree.ParseError:
        return 0
    return of_cib(root) if root.find("configuration/resources/*") is not None else 0
