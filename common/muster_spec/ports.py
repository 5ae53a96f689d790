"""The ports that must be open between the nodes of a spec."""

from collections.abc import Iterator
from dataclasses import dataclass

from muster_spec import workloads
from muster_spec.spec.schema import Spec

TCP_PORTS = {2224: "pcsd", 7224: "musterd"}
UDP_PORT = 5405  # knet's first link; each further link uses the next port
REMOTE_PORT = 3121  # nothing listens until the node becomes a remote node


@dataclass(frozen=True)
class PortRange:
    """The ports from `first` to `last`, and what uses them."""

    protocol: str
    first: int
    last: int
    description: str


def between_nodes(spec: Spec) -> Iterator[PortRange]:
    """Yield the cluster's own ports and those of known workloads. Ranges may repeat."""
    for port in range(UDP_PORT, UDP_PORT + spec.corosync.links):
        yield PortRange("udp", port, port, "Corosync")
    for port, service in TCP_PORTS.items():
        yield PortRange("tcp", port, port, service)
    if spec.remote.max:
        yield PortRange("tcp", REMOTE_PORT, REMOTE_PORT, "Pacemaker Remote")
    for agent, first, last in workloads.port_ranges(spec):
        yield PortRange("tcp", first, last, f"Resource agent {agent}")
