"""Writes crm_mon's XML with every state that a release of Pacemaker knows, made from its schema.

    .venv/bin/python tests/stacks/states.py /usr/share/pacemaker/api > crm_mon-3.0.0.xml

For each boolean attribute and each enum value, there is one node and one resource that has only
that, and is named after it (`unclean`, `type-remote`). Roles are plain text in the schema, so they
come from Pacemaker's `rsc_role_e` and from pending actions.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

RNG = "{http://relaxng.org/ns/structure/1.0}"
ROLES = ("Unknown", "Stopped", "Started", "Unpromoted", "Promoted")
UNDER_WAY = ("Starting", "Stopping", "Promoting", "Demoting", "Migrating")


def newest(api: Path, name: str) -> Element:
    """Return the newest schema of an element: its file has the version of the API."""
    files = api.glob(f"{name}-*.rng")
    version = re.compile(r"(\d+)\.(\d+)\.rng$")
    found = {tuple(map(int, version.findall(each.name)[0])): each for each in files}
    return ElementTree.parse(found[max(found)]).getroot()


def attributes(schema: Element, element: str) -> dict[str, tuple[str, ...]]:
    """Return each attribute of an element -> the values it can have, the usual one first."""
    found = {}
    [rules] = schema.iterfind(f".//{RNG}element[@name='{element}']")
    children = set(rules.iterfind(f".//{RNG}element")) - {rules}
    inner = {each for child in children for each in child.iter(f"{RNG}attribute")}
    for rule in rules.iter(f"{RNG}attribute"):
        if rule in inner or rule.get("name") == "container_id":  # the same as id_as_resource
            continue
        kind = rule.find(f"{RNG}data")
        values = tuple(str(value.text) for value in rule.iter(f"{RNG}value"))
        if kind is not None:
            values = ("false", "true") if kind.get("type") == "boolean" else ("0",)
        found[str(rule.get("name"))] = values
    return found


def variants(known: dict[str, tuple[str, ...]], usual: dict[str, str]) -> Iterator[dict[str, str]]:
    """Yield the usual state, and one state for each value that is not usual."""
    plain = {name: usual.get(name, values[0]) for name, values in known.items() if values}
    plain |= {name: usual[name] for name, values in known.items() if not values and name in usual}
    yield {**plain, "name": "usual"}
    for name, values in known.items():
        for value in values:
            if value != plain[name]:
                named = name if value == "true" else f"{name}-{value}"
                yield {**plain, name: value, "name": named}


def document(api: Path) -> Element:
    """Return the result of crm_mon."""
    root = Element("pacemaker-result", {"api-version": "2", "request": "crm_mon --output-as=xml"})
    summary = SubElement(root, "summary")
    SubElement(summary, "stack", type="corosync")
    dc = {"present": "true", "version": "0", "name": "usual", "id": "1", "with_quorum": "true"}
    SubElement(summary, "current_dc", dc)
    options = attributes(newest(api, "crm_mon"), "cluster_options")
    values = {name: held[0] if held else "stop" for name, held in options.items()}
    values |= {name: "true" for name in values if name.endswith("-enabled")}
    SubElement(summary, "cluster_options", values)
    nodes, resources = SubElement(root, "nodes"), SubElement(root, "resources")
    usual = {"online": "true", "expected_up": "true", "health": "green", "type": "member"}
    known = attributes(newest(api, "nodes"), "node")
    for number, state in enumerate(variants(known, usual), 1):
        SubElement(nodes, "node", {**state, "id": str(number)})
    known = attributes(newest(api, "resources"), "resource")
    usual = {"role": "Started", "resource_agent": "ocf:pacemaker:Dummy", "active": "true"}
    usual |= {"managed": "true", "nodes_running_on": "1"}
    states = list(variants(known, usual))
    states += ({**states[0], "name": f"role-{r}", "role": r} for r in (*ROLES, *UNDER_WAY))
    states.append({**states[0], "name": "pending", "pending": "Monitoring"})
    for state in states:
        at = SubElement(resources, "resource", {"id": state.pop("name"), **state})
        SubElement(at, "node", name="usual", id="1", cached="true")
    known = attributes(newest(api, "resources"), "bundle")
    said = {name: held[0] if held else name for name, held in known.items()}
    said |= {"id": "containers", "managed": "true"}
    replica = SubElement(SubElement(resources, "bundle", said), "replica", id="0")
    # The resource inside runs on the container, which is a node; the connection to it runs here.
    for name, node in (("inside", "containers-0"), ("containers-0", "usual")):
        at = SubElement(replica, "resource", {**states[0], "id": name})
        SubElement(at, "node", name=node, id="1" if node == "usual" else node, cached="true")
    SubElement(root, "status", code="0", message="OK")
    ElementTree.indent(root)
    return root


if __name__ == "__main__":
    sys.stdout.write(ElementTree.tostring(document(Path(sys.argv[1])), encoding="unicode") + "\n")
