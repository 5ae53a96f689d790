"""Pacemaker's configuration (CIB): the seed of a first start, the one on disk, the running one.

The seed has only cluster properties: with them a first start elects its DC after two seconds
instead of twenty (`dc-deadtime`). The rest is what `cibadmin --empty` prints, so members with equal
packages write equal bytes.
"""

from collections.abc import Iterator
from enum import StrEnum
from xml.etree import ElementTree

from muster_common.errors import HelperError
from muster_common.messages.cluster.files import CIB_INVALID
from muster_common.messages.cluster.running import CIB_NOT_SHOWN
from muster_common.model.reboot_mark import RebootMark
from muster_common.model.spec_offer import SpecOffer
from muster_common.pacemaker.attributes import LEAVES, MISSED, OFFER, REBOOTS
from muster_common.pacemaker.cib_reader import attribute_values, pairs, properties
from muster_common.pacemaker.live import Tools, failing_with, query_cib
from muster_helper.system.node import Host

SEED_OPTIONS = {"stonith-enabled": "true", "dc-deadtime": "2s"}
_REMOTE = "[@class='ocf'][@provider='pacemaker'][@type='remote']"
_ID = "cib-bootstrap-options"  # the set that Pacemaker and pcs write to


class OnDisk(StrEnum):
    """The kind of CIB in Pacemaker's directory."""

    NONE = "none"
    SEED = "seed"
    BARE = "bare"  # no resources or constraints, at most one node: left by a standalone start
    OTHER = "other"


def seed(host: Host) -> bytes:
    """Return the seed CIB for the installed Pacemaker.

    Raises:
        HelperError: `cibadmin` failed.
    """
    root = Tools(host.run, 15).empty_cib()
    if root.find("configuration/crm_config") is None:
        raise HelperError(CIB_INVALID(why="`cibadmin --empty` prints none"), refused=False)
    options = ElementTree.SubElement(root[0][0], "cluster_property_set", id=_ID)
    for name, value in SEED_OPTIONS.items():
        ElementTree.SubElement(options, "nvpair", id=f"{_ID}-{name}", name=name, value=value)
    ElementTree.indent(root)
    return ElementTree.tostring(root) + b"\n"


def parse(text: str) -> ElementTree.Element:
    """Parse a CIB. Raises HelperError if it is invalid."""
    try:
        root = ElementTree.fromstring(text)  # noqa: S314 - written by Pacemaker, owned by root
    except ElementTree.ParseError as broken:
        raise HelperError(CIB_INVALID(why=broken), refused=False) from None
    if root.tag != "cib":
        raise HelperError(CIB_INVALID(why=f"it begins with <{root.tag}>"), refused=False)
    return root


def live(host: Host, *, local: bool = False) -> ElementTree.Element:
    """Return the running cluster's CIB; `local` is this node's copy, which waits for no other node.

    Raises:
        HelperError: Pacemaker did not return it.
    """
    tools = Tools(host.run, 60, failing_with(CIB_NOT_SHOWN()))
    return parse(tools.run(query_cib(local=local)))


def device_option(root: ElementTree.Element, device: str, name: str) -> str | None:
    """Return one option of a stonith device, None when there is no such device or option."""
    path = f"configuration/resources//primitive[@id='{device}']/instance_attributes/nvpair"
    return next(
        (pair.get("value") for pair in root.iterfind(path) if pair.get("name") == name), None
    )


def has_resource(root: ElementTree.Element, name: str) -> bool:
    """Return True if there is a resource or a stonith device with this id."""
    return root.find(f"configuration/resources//primitive[@id='{name}']") is not None


def remote_nodes(root: ElementTree.Element) -> dict[str, str]:
    """Return name and address of each remote node, whether added by muster or manually."""
    found = {}
    for each in root.iterfind(f"configuration/resources//primitive{_REMOTE}"):
        name, server = each.get("id", ""), pairs(each, "instance_attributes").get("server")
        found[name] = server or name
    return found


def leaving(root: ElementTree.Element) -> frozenset[str]:
    """Return the names of the nodes that `muster leave` has marked; only root can."""
    return marked(root, LEAVES)


def marked(root: ElementTree.Element, attribute: str) -> frozenset[str]:
    """Return the names of the nodes on which an attribute is "true", offline ones too."""
    pair = f"instance_attributes/nvpair[@name='{attribute}'][@value='true']"
    nodes = root.iterfind("configuration/nodes/node")
    return frozenset(node.get("uname", "") for node in nodes if node.find(pair) is not None)


def reboot_mark(root: ElementTree.Element, node: str) -> RebootMark | None:
    """Return the reboot that root has requested for a node, None without one."""
    pair = f"instance_attributes/nvpair[@name='{REBOOTS}']"
    for each in root.iterfind("configuration/nodes/node"):
        if each.get("uname") == node and (found := each.find(pair)) is not None:
            return RebootMark.parse(found.get("value", ""))
    return None


def spec_offer(root: ElementTree.Element) -> SpecOffer | None:
    """Return the muster.toml that root has offered to every member, None without one."""
    found = root.iterfind(f"configuration/nodes/node/instance_attributes/nvpair[@name='{OFFER}']")
    return next((SpecOffer.parse(each.get("value", "")) for each in found), None)


def missed_spec(root: ElementTree.Element, node: str) -> str | None:
    """Return the offer that root has left for a node that was offline, None without one."""
    return node_attribute(root, node, MISSED)


def node_attribute(root: ElementTree.Element, node: str, name: str) -> str | None:
    """Return a permanent attribute of a node, None if it is not set."""
    return attribute_values(root, name).get(node)


def preferences(root: ElementTree.Element) -> Iterator[tuple[str, str, str]]:
    """Yield each constraint that `pcs resource move` has left: its id, a resource and a node."""
    for found in root.iterfind("configuration/constraints/rsc_location"):
        name = found.get("id", "")
        if name.startswith("cli-prefer-"):
            rule = found.find("rule/expression[@attribute='#uname']")
            node = found.get("node") or (rule.get("value") if rule is not None else None) or "?"
            yield name, found.get("rsc", ""), node


def on_disk(host: Host) -> OnDisk:
    """Return the kind of CIB the node would load; Pacemaker falls back to the numbered backups."""
    folder = host.paths.cib_folder
    if not folder.is_dir():
        return OnDisk.NONE
    backups = sorted(folder.glob("cib-*.raw"))
    current = host.read(host.paths.cib)
    if current is None:
        return OnDisk.OTHER if backups else OnDisk.NONE
    texts = [current, *(host.read(backup) or "" for backup in backups)]
    try:
        roots = [parse(text) for text in texts]
    except HelperError:
        return OnDisk.OTHER
    if not backups and _is_seed(roots[0]):
        return OnDisk.SEED
    return OnDisk.BARE if all(_is_bare(root) for root in roots) else OnDisk.OTHER


def configured(host: Host) -> bool:
    """Return True if the CIB on disk, which a running Pacemaker keeps up to date, has resources."""
    text = host.read(host.paths.cib)
    return text is not None and not unconfigured(parse(text))


def unconfigured(root: ElementTree.Element) -> bool:
    """Return True if there are neither resources nor constraints."""
    return not any(
        len(root.findall(f"configuration/{part}/*")) for part in ("resources", "constraints")
    )


def _is_seed(root: ElementTree.Element) -> bool:
    return properties(root) == SEED_OPTIONS and unconfigured(root) and _nodes(root) == 0


def _is_bare(root: ElementTree.Element) -> bool:
    return unconfigured(root) and _nodes(root) <= 1


def _nodes(root: ElementTree.Element) -> int:
    return len(root.findall("configuration/nodes/node"))
