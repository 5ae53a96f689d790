"""Gives the text of a CIB an edition."""

from xml.etree.ElementTree import SubElement, fromstring, tostring

from muster_common.pacemaker.attributes import EDITION


def with_edition(cib, edition):
    root = fromstring(cib)
    if (pair := root.find(f".//nvpair[@name='{EDITION}']")) is None:
        defaults = SubElement(root.find("configuration"), "rsc_defaults")
        pair = SubElement(SubElement(defaults, "meta_attributes"), "nvpair", name=EDITION)
    pair.set("value", str(edition))
    return tostring(root, encoding="unicode")
