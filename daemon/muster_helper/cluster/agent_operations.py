"""Reads a resource agent's metadata as pcs does: through crm_resource, for every standard."""

from xml.etree import ElementTree

from muster_common.pacemaker import live
from muster_helper.cluster import agent_metadata
from muster_helper.system.node import Host
from muster_spec.tables.facts import Metadata
from muster_spec.tables.live import Recommended
from muster_spec.tables.resources.operations import shortest

_TIMEOUT = 30.0  # seconds; an agent prints a page
_NOT_FOR_PACEMAKER = frozenset({"meta-data", "status", "validate-all"})  # pcs leaves them out


def described(host: Host, agent: str) -> tuple[Metadata | None, Recommended]:
    """Return an agent's metadata, None if it has none here, and its default operations."""
    return parsed(live.Tools(host.run, _TIMEOUT).agent_metadata(agent) or "")


def parsed(printed: str) -> tuple[Metadata | None, Recommended]:
    """Return the same for the output of crm_resource. pcs always adds a monitor."""
    found: dict[str, tuple[dict[str, str], ...]] = {}
    text = printed[printed.find("<resource-agent") :]  # some agents print warnings before it
    try:
        root = ElementTree.fromstring(text)  # noqa: S314 - a root-owned agent's
    except ElementTree.ParseError:
        return None, {"monitor": ({},)}
    for action in root.iterfind("actions/action"):
        name = action.get("name", "")
        if name not in _NOT_FOR_PACEMAKER:
            found[name] = (*found.get(name, ()), shortest(name, action.attrib))
    return agent_metadata.parse(text), {"monitor": ({},)} | found
