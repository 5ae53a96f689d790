"""Reads the operations that a resource agent recommends."""

from xml.etree import ElementTree

from muster_common.tables.live import Recommended
from muster_common.tables.resources.base import operation_options
from muster_helper.system.node import Host

_TIMEOUT = 30.0  # seconds; an agent prints a page
_NOT_FOR_PACEMAKER = frozenset({"meta-data", "status", "validate-all"})  # pcs leaves them out


def recommended(host: Host, agent: str) -> Recommended:
    """Return the operations that pcs creates from an agent's metadata; it always adds a monitor."""
    found: dict[str, tuple[dict[str, str], ...]] = {}
    ran = host.run(["crm_resource", f"--show-metadata={agent}"], timeout=_TIMEOUT)
    begin = ran.out.find("<resource-agent")  # some agents print warnings before it
    try:
        root = ElementTree.fromstring(ran.out[begin:])  # noqa: S314 - a root-owned agent's
    except ElementTree.ParseError:
        return {"monitor": ({},)}
    for action in root.iterfind("actions/action"):
        name = action.get("name", "")
        if name not in _NOT_FOR_PACEMAKER:
            found[name] = (*found.get(name, ()), operation_options(name, dict(action.items())))
    return {"monitor": ({},)} | found
