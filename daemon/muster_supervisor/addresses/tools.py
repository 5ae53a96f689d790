"""The programs and probes that the address watcher uses."""

import socket
from collections.abc import Iterable, Mapping
from xml.etree.ElementTree import Element

from muster_common.corosync import corosync_conf
from muster_common.errors import HelperError
from muster_common.host import pacemaker_environment
from muster_common.host.runner import require_success
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.model.cloud import Contact
from muster_common.pacemaker import live
from muster_common.pacemaker.transition import Action
from muster_common.tcp_probe import Target
from muster_supervisor.addresses import clients
from muster_supervisor.addresses.witness import PORTS
from muster_supervisor.host import Host

_PROBE = 2.5  # seconds; the kernel repeats a lost SYN after one
_COMMAND = 15.0  # seconds
_AGENT = "/usr/lib/ocf/resource.d/muster/awsaddress"


class Tools:
    """Methods raise HelperError if a program fails or its output is unusable."""

    def __init__(self, host: Host) -> None:
        self._host, self._paths, self._run = host, host.paths, host.run
        self._pacemaker = live.Tools(host.run, _COMMAND)

    def log(self, line: str) -> None:
        """Write to the journal."""
        self._host.log(line)

    def own_name(self) -> str:
        """Return this node's name in the cluster."""
        return self._pacemaker.node_name()

    def node_address(self, name: str) -> str:
        """Return a member's own address, "" if it is unknown."""
        try:
            conf = corosync_conf.parse(self._paths.corosync_conf.read_text(encoding="utf-8"))
            return socket.gethostbyname(dict(corosync_conf.nodes(conf))[name])
        except (OSError, ValueError, KeyError):
            return ""

    def probe(self, targets: Iterable[Target]) -> Mapping[Target, Contact]:
        """Probe TCP ports."""
        return self._host.probe(targets, _PROBE)

    def works_here(self, address: str) -> bool:
        """Return True if a local address accepts packets, and can talk to another host.

        That host is the metadata service, which no security group or network ACL filters.
        """
        outside = pacemaker_environment.METADATA, 80
        found = self._host.probe([outside, *((address, p) for p in PORTS)], _PROBE, address)
        answered = {target for target, got in found.items() if got is not Contact.SILENT}
        return outside in answered and len(answered) > 1

    def sockets(self, address: str, own_name: str) -> clients.Sockets:
        """Return the TCP sockets at a local address."""
        own = address, self.node_address(own_name)
        ran = self._run(clients.command(address), timeout=_COMMAND)
        return clients.parse(require_success(ran, COMMAND_FAILED(command="ss")).out, own)

    def can_use_ec2(self, address: str) -> bool:
        """Return True if EC2 responds to the address agent, run as Pacemaker would run it."""
        try:
            environment = pacemaker_environment.of_agents(self._run, self._paths)
            environment |= {"OCF_RESKEY_ip": address, "OCF_CHECK_LEVEL": "10"}
            ran = self._run([_AGENT, "validate-all"], timeout=_COMMAND, environment=environment)
        except HelperError:
            return False
        return ran.code == 0

    def status(self) -> Element:
        """Return crm_mon's XML."""
        return self._pacemaker.status()

    def cib(self) -> Element:
        """Return the live CIB with its status."""
        return self._pacemaker.cib()

    def schedule(self, cib: Element) -> tuple[Action, ...]:
        """Return Pacemaker's actions until a CIB has settled."""
        return live.Tools(self._run, live.SIMULATION_TIMEOUT).predict(cib)

    def set_attribute(self, name: str, value: str) -> None:
        """Set a transient attribute of this node; "" deletes it."""
        self._pacemaker.run(live.publish(name, value or None))

    def change_constraint(self, how: str, constraint: Element) -> None:
        """Create, replace or delete a constraint."""
        command = {"create": live.create, "replace": live.replace, "delete": live.delete}[how]
        self._pacemaker.run(command("constraints", constraint))
