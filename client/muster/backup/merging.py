"""Merges the configuration of a backup into that of the running cluster. Pure.

In the original cluster, everything is restored except nodes, remote nodes, fence devices and the
properties that Pacemaker sets. A new cluster has different nodes and, in another region, different
addresses: it keeps its configuration, and only missing elements are added. `left_out` lists the
rest.

The agents' state, such as which replica may be promoted, always stays as it is: an old value could
get an outdated copy promoted. So does the volume of a shared disk, which a restore of the data may
have replaced.
"""

from collections.abc import Iterator
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement

from muster.backup import differences as diff
from muster.errors import ClientError
from muster_common.messages.cluster.fence_holds import WORK_WAITS
from muster_common.messages.stores.data import RESTORE_ABANDONS
from muster_common.pacemaker import lasting, runtime
from muster_common.records import data_ledger, volume_switches
from muster_common.redaction import redact_value
from muster_common.safety import fence_holds

SECTIONS = (
    *("crm_config", "resources", "constraints", "rsc_defaults", "op_defaults"),
    *("fencing-topology", "alerts", "acls", "tags"),
)
# Written by Pacemaker and pcs, and valid only in the cluster they were written for.
OWN_OPTIONS = frozenset(
    {"cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"}
)
# A new cluster gets its addresses from its spec; the old ones do not exist in another region.
_ADDRESS_AGENTS = frozenset(
    {"IPaddr2", "awsaddress", "awsvip", "awseip", "aws-vpc-move-ip", "balancer"}
)
_SETS = frozenset({"cluster_property_set", "meta_attributes"})
_CONTAINERS = frozenset({"group", "clone", "master"})
_REFERENCES = ("rsc", "with-rsc", "first", "then", "reference")
_NO_ID = frozenset({"resource_ref", "obj_ref", "role"})  # their `id` is a reference


def merged(running: Element, kept: Element) -> Element:
    """Return the running CIB with the sections of a backup of the same cluster.

    Raises:
        ClientError: one of them is not a CIB.
    """
    wanted, live = deepcopy(running), _configuration(running)
    here, there = _configuration(wanted), _without_state(kept)
    for name in SECTIONS:
        old, new = here.find(name), there.find(name)
        if old is None and new is None:
            continue
        section = SubElement(here, name) if old is None else old
        after = list(new) if new is not None else []
        section[:] = _with_own_options(list(section), after) if name == "crm_config" else after
    _keep_state(here, live)
    for disk, volume in volume_switches.read_volumes(running).items():
        volume_switches.set_volume(wanted, disk, volume)
    joined = _keep_nodes_and_devices(here, live)
    _keep_references(here, live, joined | (_node_names(live) - _node_names(there)))
    _drop_dangling(here, set())
    return wanted


def added(running: Element, kept: Element) -> Element:
    """Return the CIB of a new cluster with the elements found only in the backup added.

    Raises:
        ClientError: one of them is not a CIB.
    """
    wanted = deepcopy(running)
    here, there = _configuration(wanted), _without_state(kept)
    own = _ids(here)
    _remove(there, {one.get("id", "") for one in _primitives(there) if _is_local(one)} - own)
    for name in SECTIONS:
        old, new = here.find(name), there.find(name)
        if new is not None and name != "fencing-topology":  # it names the old nodes
            _add(SubElement(here, name) if old is None else old, new, own)
    _drop_dangling(here, own)
    return wanted


def require_data_kept(running: Element, wanted: Element) -> None:
    """Raise ClientError if a service would lose the mount of a directory that has had data."""
    entries = data_ledger.read_with_running(running)
    lost_already = list(data_ledger.find_abandoned(entries, running))
    for each in data_ledger.find_abandoned(entries, wanted):
        if each not in lost_already:
            problem = RESTORE_ABANDONS(users=", ".join(each.users), directory=each.entry.directory)
            raise ClientError(problem.what, why=problem.why, fix=problem.fix)


def require_fence_holds_kept(running: Element, wanted: Element) -> None:
    """Raise ClientError if a lost node's service could start without the proof that it is off."""
    if hold := fence_holds.find_evaded(running, wanted):
        problem = WORK_WAITS(action="add resources, or remove held ones,", node=hold.target)
        raise ClientError(problem.what, why=problem.why, fix=problem.fix)


def differences(running: Element, wanted: Element) -> list[str]:
    """Return a line for each element that is added (+), removed (-) or changed (~); no secrets."""
    return diff.between(_configuration(running), _configuration(wanted))


def left_out(wanted: Element, kept: Element) -> list[str]:
    """Return a line for each backup element that will not be restored."""
    here, there = _configuration(wanted), _without_state(kept)
    lines = [line for key, line in diff.lacking(here, there) if key[-1] not in OWN_OPTIONS]
    has = set(_node_values(here))
    lines += (
        f"node {node} {kind} {name} = {redact_value(name, value)}"
        for node, kind, name, value in _node_values(there)
        if (node, kind, name, value) not in has and (node in _node_names(here) or name != "zone")
    )
    return lines


def strangers(running: Element, wanted: Element) -> list[str]:
    """Return the node names in constraints that are unknown to the running cluster."""
    here = _configuration(wanted)
    places = here.iterfind("constraints/rsc_location[@node]")
    terms = here.iterfind("constraints//expression[@attribute='#uname'][@value]")
    named = {one.get("node", "") for one in places} | {one.get("value", "") for one in terms}
    guests = {one.get("value", "") for one in here.iterfind(".//nvpair[@name='remote-node']")}
    return sorted(named - guests - _node_names(_configuration(running)))


def _configuration(cib: Element) -> Element:
    found = cib.find("configuration")
    if cib.tag != "cib" or found is None:
        raise ClientError(
            "this is not a Pacemaker configuration", fix="sudo muster backup makes one"
        )
    return found


def _agent_properties(group: Element) -> list[Element]:
    pairs = group.iterfind("nvpair")
    return [pair for pair in pairs if runtime.is_agent_property(group, pair.get("name", ""))]


def _without_state(cib: Element) -> Element:
    """Return a copy of the configuration without the properties and bans that agents write."""
    found = deepcopy(_configuration(cib))
    for section in found.iterfind("crm_config"):
        for group in list(section):
            state = _agent_properties(group)
            group[:] = [one for one in group if one not in state]
            if (state and not len(group)) or runtime.is_agent_property(group, ""):
                section.remove(group)
    for section in found.iterfind("constraints"):
        section[:] = [one for one in section if not lasting.is_state_constraint(one)]
    return found


def _keep_state(here: Element, live: Element) -> None:
    """Keep the properties and bans that agents have written, each in its place."""
    for section in here.iterfind("crm_config"):
        for position, group in enumerate(live.iterfind("crm_config/*")):
            if state := _agent_properties(group):
                home = next((one for one in section if one.get("id") == group.get("id")), None)
                if home is None:
                    section.insert(position, home := Element(group.tag, group.attrib))
                home.extend(map(deepcopy, state))
    for section in here.iterfind("constraints"):
        bans = filter(lasting.is_state_constraint, live.iterfind("constraints/*"))
        section.extend(map(deepcopy, bans))


def _primitives(configuration: Element) -> list[Element]:
    return configuration.findall("resources//primitive")


def _is_remote(primitive: Element) -> bool:
    return (primitive.get("provider"), primitive.get("type")) == ("pacemaker", "remote")


def _is_local(primitive: Element) -> bool:
    """Return True for a resource that is tied to particular instances or to their region."""
    fences = primitive.get("class") == "stonith"
    return fences or _is_remote(primitive) or primitive.get("type") in _ADDRESS_AGENTS


def _ids(within: Element) -> set[str]:
    parts = (one for section in within if section.tag != "nodes" for one in section.iter())
    return {one.get("id", "") for one in parts if one.tag not in _NO_ID} - {""}


def _node_names(configuration: Element) -> set[str]:
    members = {node.get("uname", "") for node in configuration.iterfind("nodes/node")}
    return members | {one.get("id", "") for one in _primitives(configuration) if _is_remote(one)}


def _node_values(configuration: Element) -> Iterator[tuple[str, str, str, str]]:
    """Yield node, kind, name and value of the node attributes that are not runtime state."""
    for node in configuration.iterfind("nodes/node"):
        for held in node:
            kind = "utilization" if held.tag == "utilization" else "attribute"
            for pair in held.iterfind("nvpair"):
                about = node, held, pair
                if not (runtime.is_runtime(*about) or runtime.is_temporary(*about)):
                    yield node.get("uname", ""), kind, pair.get("name", ""), pair.get("value", "")


def _remove(configuration: Element, ids: set[str]) -> None:
    """Remove these primitives, and the groups and clones that become empty."""
    for section in configuration.iterfind("resources"):
        _prune(section, ids)


def _prune(parent: Element, ids: set[str]) -> None:
    for one in list(parent):
        if one.tag in _CONTAINERS or one.tag == "bundle":
            _prune(one, ids)
        is_empty = one.tag in _CONTAINERS and one.find(".//primitive") is None
        if is_empty or (one.tag == "primitive" and one.get("id") in ids):
            parent.remove(one)


def _keep_nodes_and_devices(here: Element, live: Element) -> set[str]:
    """Keep the running fence devices and remote nodes: they name instances that exist.

    Returns:
        The ids of those that the backup does not have.
    """
    own = {
        one.get("id", ""): one
        for one in _primitives(live)
        if one.get("class") == "stonith" or _is_remote(one)
    }
    left = {one.get("id", "") for one in _primitives(here) if _is_remote(one)} - own.keys()
    _remove(here, left)
    joined = own.keys() - {one.get("id", "") for one in _primitives(here)}
    for parent in list(here.iterfind("resources//primitive/..")):
        parent[:] = [deepcopy(own.get(one.get("id", ""), one)) for one in parent]
    rest, taken = deepcopy(live), _ids(here)
    _remove(rest, {one.get("id", "") for one in _primitives(live)} - joined)
    for section in here.iterfind("resources"):
        for top in rest.iterfind("resources/*"):
            inside = [one for one in top.iter("primitive") if one.get("id") in joined]
            if inside:
                section.extend(inside if top.get("id") in taken else [top])
    return joined | (_ids(here) - taken)


def _keep_references(here: Element, live: Element, joined: set[str]) -> None:
    """Keep the constraints and fencing levels of nodes and devices that the backup lacks."""
    taken = _ids(here)
    for name in ("constraints", "fencing-topology"):
        for section in here.iterfind(name):
            section.extend(
                deepcopy(one)
                for one in live.iterfind(f"{name}/*")
                if one.get("id") not in taken
                and {*_referenced_ids(one), one.get("node", ""), one.get("target", "")} & joined
            )


def _drop_dangling(here: Element, own: set[str]) -> None:
    """Remove references to missing ids, unless the cluster already has them (`own`)."""
    parents = [*here.iterfind("tags"), *here.iterfind("constraints"), *here.iterfind("acls/*")]
    for parent in parents:
        known = _ids(here) | {node.get("id", "") for node in here.iterfind("nodes/node")}
        parent[:] = [one for one in parent if one.get("id") in own or _referenced_ids(one) <= known]


def _add(here: Element, there: Element, own: set[str]) -> None:
    """Add the children that an element lacks; those that both have are left unchanged."""
    known = {_key(one): one for one in here}
    position = None  # after the previous resource of the backup's group
    for one in there:
        found = known.get(_key(one))
        if found is not None:
            if found.tag in _SETS or found.tag in _CONTAINERS:
                _add(found, one, own)
            position = list(here).index(found) + 1 if here.tag == "group" else None
        elif (new := _without(one, own)) is not None and _fits(here, new):
            position = _first_position(here, there) if position is None else position
            here.insert(position, new)
            position = position + 1 if here.tag == "group" else None


def _first_position(here: Element, there: Element) -> int:
    """Return where a new child goes: in a group, before the first one that the backup has too."""
    keys = {_key(one) for one in there if one.tag == "primitive"}
    shared = (n for n, one in enumerate(here) if here.tag == "group" and _key(one) in keys)
    return next(shared, len(here))


def _fits(parent: Element, child: Element) -> bool:
    """Return False for options of a group or clone of the spec, and a clone's second resource."""
    return parent.tag not in _CONTAINERS or (parent.tag, child.tag) == ("group", "primitive")


def _without(one: Element, own: set[str]) -> Element | None:
    """Return a copy without the primitives that exist already; None if an id is still taken."""
    holder = Element("resources")
    holder.append(deepcopy(one))
    _prune(holder, own)
    return holder[0] if len(holder) and not _ids(holder) & own else None


def _key(one: Element) -> tuple[str, str]:
    return one.tag, one.get("name" if one.tag == "nvpair" else "id", "")


def _referenced_ids(one: Element) -> set[str]:
    """Return the ids that a constraint, tag or ACL permission refers to."""
    parts = (*one.iter("resource_ref"), *one.iter("obj_ref"))
    direct = (one.get(key, "") for key in _REFERENCES)
    return {name for name in (*direct, *(part.get("id", "") for part in parts)) if name}


def _with_own_options(before: list[Element], after: list[Element]) -> list[Element]:
    """Keep the properties that Pacemaker sets itself."""
    own = [pair for group in before for pair in group if pair.get("name") in OWN_OPTIONS]
    groups = after or [Element("cluster_property_set", id="cib-options")]
    for group in groups:
        group[:] = [pair for pair in group if pair.get("name") not in OWN_OPTIONS]
    home = next((one.get("id") for one in before if any(pair in own for pair in one)), None)
    next((one for one in groups if one.get("id") == home), groups[0]).extend(own)
    return groups
