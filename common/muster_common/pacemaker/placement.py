"""Derives from crm_mon's output the state of each node, and where resources run."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import groupby
from xml.etree.ElementTree import Element

from muster_common.model.placement import (
    REMOTE_AGENT,
    ClusterNode,
    ClusterResource,
    NodeCondition,
    Placement,
    ResourceState,
)
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.crm_mon import Node, Parent, Resource

# Others are left out: some change with every monitor, and each change would wake the daemon.
_ABOUT_PROMOTION = re.compile(
    r"master-.+|muster-replica-.+|.+-data-status|hana_\w{3}_(sync_state|site)"
)


def read_placement(root: Element) -> Placement:
    """Return where resources run, and what decides which instances are promoted."""
    return Placement(
        nodes=read_node_list(root),
        resources=tuple(_resources(root)),
        bans=tuple(crm_mon.bans(root)),
        tickets=crm_mon.tickets(root),
        attributes={
            node: found
            for node, attributes in crm_mon.node_attributes(root).items()
            if (found := _promotion_attributes(attributes))
        },
    )


def read_node_list(root: Element) -> tuple[ClusterNode, ...]:
    """Return the members, and then the remote nodes."""
    conditions = remote_states(root)
    return (
        *(_node(each, each.condition) for each in crm_mon.members(root)),
        *(_node(each, conditions[each.name]) for each in crm_mon.remotes(root)),
    )


def node_states(root: Element) -> dict[str, NodeCondition]:
    """Return node name -> state. Nodes of Pacemaker Remote have no vote, and are left out."""
    return {node.name: node.condition for node in crm_mon.members(root)}


def remote_states(root: Element) -> dict[str, NodeCondition]:
    """Return the names and states of the nodes of Pacemaker Remote.

    Pacemaker 2.1.5 reports a remote node that is off as online while it tries to connect.
    """
    states = {node.name: node.condition for node in crm_mon.remotes(root)}
    for each in crm_mon.resources(root) if states else ():
        is_connecting = each.role == "Starting" and not each.parents
        if is_connecting and states.get(each.id) is NodeCondition.ONLINE:
            states[each.id] = NodeCondition.OFFLINE
    return states


def on_standby(root: Element) -> frozenset[str]:
    """Return the names of the members in standby."""
    return frozenset(node.name for node in crm_mon.members(root) if node.standby)


def services(resources: Iterable[ClusterResource]) -> Iterator[ClusterResource]:
    """Yield the services that run in one place, and so can be moved."""
    return (one for one in resources if one.state is ResourceState.STARTED and _is_single(one))


def service_nodes(resources: Iterable[ClusterResource]) -> dict[str, set[str]]:
    """Return each enabled service, with the nodes on which it works.

    Beside those of `services`, a bundle is one, wherever its containers run. Other clones usually
    support a service, and count only in a cluster that has nothing else.
    """
    main: dict[str, set[str]] = {}
    clones: dict[str, set[str]] = {}
    for one in resources:
        if one.agent.startswith("stonith:") or one.guest or (one.disabled and not one.node):
            continue
        name = one.id.partition(":")[0]
        working = {one.node} - {""} if one.state is not ResourceState.FAILED else set()
        if one.clone and re.fullmatch(rf"{re.escape(one.clone)}-(podman|docker)-\d+", name):
            main.setdefault(one.clone, set()).update(working)
        elif _is_single(one):
            main.setdefault(name, set()).update(working)
        elif one.promotable or one.role == "Unpromoted":
            main.setdefault(name, set())
        else:
            clones.setdefault(name, set()).update(working)
    return main or clones


def _is_single(one: ClusterResource) -> bool:
    """Return True for a promoted instance, and for an uncloned resource that is no fence device."""
    return one.role == "Promoted" or not (one.clone or one.agent.startswith("stonith:"))


def _promotion_attributes(attributes: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in attributes.items() if _ABOUT_PROMOTION.fullmatch(name)}


def _node(node: Node, condition: NodeCondition) -> ClusterNode:
    return ClusterNode(node.name, condition, node.standby, node.maintenance, node.type == "remote")


def _resources(root: Element) -> Iterator[ClusterResource]:
    for parents, siblings in groupby(crm_mon.resources(root), key=lambda each: each.parents):
        if parents and parents[-1].tag == "replica":
            yield from _replica(list(siblings), bundle=parents[0].id)
        else:
            yield from (entry for each in siblings for entry in _entries(each))


def _replica(resources: list[Resource], bundle: str) -> Iterator[ClusterResource]:
    """Yield the resources of one replica of a bundle.

    The inner resource runs on a guest node, which is the container. It is shown on the container's
    host: the connection resource has the guest's name. Disabling the bundle disables all its parts.
    """
    hosts = {each.id: node for each in resources for node in each.nodes}
    entries = [entry for each in resources for entry in _entries(each)]
    disabled = bundle if all(each.disabled for each in entries) else ""
    for each in entries:
        guest = each.node if each.node in hosts else ""
        node = hosts.get(each.node, each.node)
        yield replace(each, node=node, guest=guest, disabled=disabled or each.disabled)


def _entries(resource: Resource) -> Iterator[ClusterResource]:
    """Yield one entry, or one for each node where it runs (more than one is worth seeing)."""
    if resource.agent == REMOTE_AGENT:  # the connection to a remote node, which is listed itself
        return
    chain: tuple[Parent | Resource, ...] = (*resource.parents, resource)  # the outermost decides
    parents = {each.tag: each.id for each in resource.parents}
    for node in resource.nodes or ("",):
        yield ClusterResource(
            id=resource.id,
            agent=resource.agent,
            group=parents.get("group", ""),
            state=_state(resource),
            node=node,
            role=resource.role,
            disabled=next((each.id for each in chain if each.disabled), ""),
            # A resource blocked by a failed stop is unmanaged too, but not by request.
            unmanaged=next((each.id for each in chain if not (each.managed or each.blocked)), ""),
            clone=parents.get("clone") or parents.get("bundle", ""),
            promotable=any(each.promotable for each in resource.parents),
        )


def _state(resource: Resource) -> ResourceState:
    if resource.failed:
        return ResourceState.FAILED
    if resource.is_running:
        return ResourceState.STARTED
    is_stopped = resource.role in {"Stopped", "Unknown"}
    return ResourceState.STOPPED if is_stopped else ResourceState.PENDING
