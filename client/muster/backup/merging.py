"""Puts the configuration of a backup into that of the running cluster. Pure.

In the cluster that the backup is of, all becomes as it was but nodes, fencing devices and what
Pacemaker itself notes. A cluster that was formed in its place has other nodes, and in another
region other addresses: what it has stays, and only what it lacks is added.
"""

from collections.abc import Iterator
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement

from muster.errors import ClientError
from muster_common.redaction import shown

SECTIONS = (
    *("crm_config", "resources", "constraints", "rsc_defaults", "op_defaults"),
    *("fencing-topology", "alerts", "acls", "tags"),
)
# Written by Pacemaker and pcs, and true only for the cluster they were written for.
OWN_OPTIONS = frozenset(
    {"cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"}
)
# The spec of a new cluster has its addresses; in another region those of the old one do not exist.
_ADDRESS_AGENTS = frozenset({"IPaddr2", "awsaddress", "awsvip", "awseip", "aws-vpc-move-ip"})
_SETS = frozenset({"cluster_property_set", "meta_attributes"})
_REFERENCES = ("rsc", "with-rsc", "first", "then")


def merged(running: Element, kept: Element) -> Element:
    """Return the running CIB with the sections of a backup.

    Raises:
        ClientError: one of them is no CIB.
    """
    wanted = deepcopy(running)
    here, there = (_configuration(cib) for cib in (wanted, kept))
    for name in SECTIONS:
        old, new = here.find(name), there.find(name)
        if old is None and new is None:
            continue
        section = SubElement(here, name) if old is None else old
        before, after = list(section), list(new) if new is not None else []
        if name == "resources":
            before, after = _with_own_devices(before, after)
        if name == "crm_config":
            after = _with_own_options(before, after)
        section[:] = [deepcopy(one) for one in after]
    return wanted


def added(running: Element, kept: Element) -> Element:
    """Return the CIB of a new cluster with what only the backup of the old one has.

    Raises:
        ClientError: one of them is no CIB.
    """
    wanted = deepcopy(running)
    here, there = _configuration(wanted), _without_places(_configuration(kept))
    for name in SECTIONS:
        old, new = here.find(name), there.find(name)
        if new is not None and name != "fencing-topology":  # it names the old nodes
            _add(SubElement(here, name) if old is None else old, new)
    known = {one.get("id", "") for one in here.iterfind("resources//*")}
    for section in (*here.iterfind("constraints"), *here.iterfind("tags")):
        section[:] = [one for one in section if _named(one) <= known]
    return wanted


def differences(running: Element, wanted: Element) -> list[str]:
    """Return a line for each part that is added (+), removed (-) or changed (~); no secrets."""
    before, after = (dict(_parts(_configuration(cib))) for cib in (running, wanted))
    lines = []
    for key in dict.fromkeys((*before, *after)):
        old, new = before.get(key), after.get(key)
        if old != new:
            sign = "+" if old is None else "-" if new is None else "~"
            said = " ".join(_shown(key[1], *pair) for pair in (old if new is None else new) or ())
            lines.append(" ".join(filter(None, (sign, *key, said))))
    return lines


def _shown(part: str, attribute: str, value: str) -> str:
    """Return an attribute of a part without secrets; "" stands for the value of an nvpair."""
    return f"{attribute}={shown(attribute, value)}" if attribute else f"= {shown(part, value)}"


def strangers(running: Element, wanted: Element) -> list[str]:
    """Return the names of nodes in constraints that the running cluster does not have."""
    nodes = {node.get("uname") for node in _configuration(running).iterfind("nodes/node")}
    places = _configuration(wanted).iterfind("constraints/rsc_location[@node]")
    return sorted({place.get("node", "") for place in places} - nodes)


def _configuration(cib: Element) -> Element:
    found = cib.find("configuration")
    if cib.tag != "cib" or found is None:
        raise ClientError("this is no configuration of Pacemaker", fix="muster backup makes one")
    return found


def _without_places(configuration: Element) -> Element:
    """Return a copy without the resources that belong to the old nodes, or to their region."""
    copied = deepcopy(configuration)
    for parent in (*copied.iterfind("resources"), *copied.iterfind("resources//group")):
        parent[:] = [
            one
            for one in parent
            if one.get("class") != "stonith" and one.get("type") not in _ADDRESS_AGENTS
        ]
    for section in copied.iterfind("resources"):
        section[:] = [one for one in section if one.tag != "group" or len(one)]
    return copied


def _add(here: Element, there: Element) -> None:
    """Add what one part of the configuration lacks; what both have stays as it is here."""
    known = {_key(one): one for one in here}
    for one in there:
        own = known.get(_key(one))
        if own is None and (here.tag != "group" or one.tag == "primitive"):
            here.append(deepcopy(one))
        elif own is not None and (own.tag in _SETS or own.tag == "group"):
            _add(own, one)


def _key(one: Element) -> tuple[str, str]:
    return one.tag, one.get("name" if one.tag == "nvpair" else "id", "")


def _named(one: Element) -> set[str]:
    """Return the resources that a constraint or a tag names."""
    parts = (*one.iter("resource_ref"), *one.iter("obj_ref"))
    direct = (one.get(key, "") for key in _REFERENCES)
    return {name for name in (*direct, *(part.get("id", "") for part in parts)) if name}


def _with_own_devices(
    before: list[Element], after: list[Element]
) -> tuple[list[Element], list[Element]]:
    """Keep the running cluster's fencing devices: theirs name instances that exist."""
    own = [one for one in before if one.get("class") == "stonith"]
    names = {one.get("id") for one in own}
    return before, [*own, *(one for one in after if one.get("id") not in names)]


def _with_own_options(before: list[Element], after: list[Element]) -> list[Element]:
    """Keep what Pacemaker has noted of itself."""
    own = [pair for group in before for pair in group if pair.get("name") in OWN_OPTIONS]
    groups = [deepcopy(one) for one in after] or [Element("cluster_property_set", id="cib-options")]
    for group in groups:
        group[:] = [pair for pair in group if pair.get("name") not in OWN_OPTIONS]
    groups[0].extend(own)
    return groups


def _parts(
    within: Element, around: str = ""
) -> Iterator[tuple[tuple[str, str], list[tuple[str, str]]]]:
    """Yield every part with an id: its kind and name, and what it says."""
    for one in within:
        if one.tag in {"nodes", "status"}:
            continue
        name = one.get("id", "")
        if one.tag == "nvpair":
            yield (around, one.get("name", "")), [("", one.get("value", ""))]
            continue
        if name:
            yield (one.tag, name), [pair for pair in sorted(one.items()) if pair[0] != "id"]
        yield from _parts(one, name or around)
