"""Derives this node's identity from instance metadata, and tracks changes of its host name.

Values come from IMDSv2 (AWS documentation, "Instance metadata categories"); the name is the
host's own, because Pacemaker knows a node by `uname -n`.
"""

from collections.abc import Mapping

from muster_common.errors import MetadataError, StoreError, UnfitError
from muster_common.messages.phases import (
    HOST_NAME_INVALID,
    HOST_NAME_MISSING,
    IMAGE_NOT_SEALED,
    IPV4_MISSING,
    METADATA_INCOMPLETE,
)
from muster_common.model.cloud import Node
from muster_spec.spec.sections.nodes import is_host_name, names_a_host
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState

# Paths to read below /latest/meta-data/; {mac} is the primary interface's.
PATHS = {
    "instance_id": "instance-id",
    "launch_index": "ami-launch-index",
    "address": "local-ipv4",
    "zone": "placement/availability-zone",
    "region": "placement/region",
    "vpc_id": "network/interfaces/macs/{mac}/vpc-id",
    "subnet_id": "network/interfaces/macs/{mac}/subnet-id",
    "vpc_cidrs": "network/interfaces/macs/{mac}/vpc-ipv4-cidr-blocks",
    "subnet_cidr": "network/interfaces/macs/{mac}/subnet-ipv4-cidr-block",
    "interface_id": "network/interfaces/macs/{mac}/interface-id",
}


_OF_IPV4 = [PATHS["address"], PATHS["subnet_cidr"]]
OPTIONAL = frozenset({"vpc_cidrs"})  # without it fewer mistakes in a spec are found early


def node_from(documents: Mapping[str, str], host_name: str) -> Node:
    """Return the node that the documents (keys of `PATHS`) describe.

    Raises:
        UnfitError: the instance has no IPv4 address.
        MetadataError: a document is missing or empty, or no node can have the host's name.
    """
    values = {key: documents.get(key, "").strip() for key in PATHS}
    absent = [PATHS[key] for key in values if not values[key] and key not in OPTIONAL]
    if absent == _OF_IPV4:
        # In an IPv6-only subnet these two, and only these, are absent permanently.
        instance, subnet = values["instance_id"], values["subnet_id"]
        raise UnfitError(IPV4_MISSING(instance=instance, subnet=subnet))
    if absent:
        raise MetadataError(METADATA_INCOMPLETE(keys=", ".join(absent)))
    # The name that EC2 gives by default.
    free = f"ip-{values['address'].replace('.', '-')}"
    if not host_name or not names_a_host(host_name):
        raise MetadataError(HOST_NAME_MISSING(name=repr(host_name), free=free))
    if not is_host_name(host_name):
        raise MetadataError(HOST_NAME_INVALID(name=repr(host_name), free=free))
    index = values.pop("launch_index")
    return Node(name=host_name, launch_index=int(index) if index.isdecimal() else 0, **values)


def name_is_final(state: NodeState) -> bool:
    """Return True once a cluster knows this node by its name, which can no longer change then."""
    laid = state.facts is not None and state.facts.laid
    return state.membership is not None and (not state.joining or state.listed or laid)


def follow_name(state: NodeState, host_name: str) -> NodeState:
    """Return the state that rereads the identity after a rename, unless the name is final."""
    if state.node is None or state.node.name == host_name or name_is_final(state):
        return state
    return evolve(state, node_stale=True)


def captured(written_by: str, own_id: str) -> StoreError | None:
    """Return why a record that this instance did not write must not be used, None when it may be.

    Args:
        written_by: the instance that wrote it, "" if the record names none.
        own_id: this instance.
    """
    if written_by in {"", own_id}:
        return None
    return StoreError(IMAGE_NOT_SEALED(writer=written_by, node=own_id))
