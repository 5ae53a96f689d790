"""`muster-aws`: the `aws` command for awsvip, awseip and aws-vpc-move-ip (ADR 26).

These agents have no deadline, and take an API error for a missing address. So Pacemaker ignores
their monitors, and this command, which each monitor calls, reports an address that is really lost.
It reads the calling agent's options from the environment.
"""

import sys

from muster_agent import cluster, ocf
from muster_agent.address import actions, aws_cli, grace, kernel, monitor
from muster_common.address_options import Address, route_tables
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError

AWS = "/usr/bin/aws"  # the agents' default
DEADLINE = 15.0  # seconds for one command, with its own retries


def main() -> int:
    """Run the aws command and return its exit status."""
    address, operation = _address(), ocf.parameter("CRM_meta_name")
    if operation == "start":
        grace.begin(address.ip)
    if operation != "monitor" or not any(word.startswith("describe-") for word in sys.argv):
        return _aws()
    if not _is_probe():
        return _monitor(address)
    # Pacemaker ignores the probe's "running" like a failure, and would go on to restart the group.
    with cluster.rescheduling():
        return _monitor(address)


def _is_probe() -> bool:
    return ocf.seconds("interval", 0) == 0


def _monitor(address: Address) -> int:
    if _gone(address):
        cluster.fail()
    elif _aws() == 0:
        return 0
    elif not kernel.holding(address.ip):
        return 1
    # The kernel decides. After `fail` too: an ignored failure would overwrite the reported one.
    try:
        print(_expected(address))
    except OSError:
        return 1
    return 0


def _address() -> Address:
    """Return the address that the calling agent moves."""
    names = ("secondary_private_ip", "private_ip_address", "ip")
    ip = next(filter(None, map(ocf.parameter, names)), "")
    tables = route_tables(ocf.parameter("routing_table"))
    elastic_ip, allocation_id = ocf.parameter("elastic_ip"), ocf.parameter("allocation_id")
    return Address(ip, elastic_ip, allocation_id, tables, ocf.parameter("interface"))


def _gone(address: Address) -> bool:
    """Return True if Pacemaker has the address running here, but it certainly does not work."""
    is_probe = _is_probe()
    if is_probe and not address.route_tables:
        return False
    try:
        running = monitor.is_working(
            address.ip, address.elastic_ip, overlay=bool(address.route_tables)
        )
        running = actions.running(address) if running is None else running
    except AgentError as taken:
        print(taken.sentence, file=sys.stderr)
        if is_probe:  # left behind by a stop that could not read instance metadata
            for held in kernel.holding(address.ip):
                kernel.delete(address.ip, held)
        return not is_probe
    # IPaddr2 monitors the kernel's side of a secondary address.
    return not running and not is_probe and bool(address.route_tables)


def _expected(address: Address) -> str:
    """Return the text that the agent expects in EC2's response. Raises OSError."""
    if not address.route_tables:
        return address.elastic_ip or address.ip
    if ocf.parameter("lookup_type") != "NetworkInterfaceId":
        return Metadata().need("instance-id")
    mac = kernel.mac_of(address.interface)
    return Metadata().need(f"network/interfaces/macs/{mac}/interface-id")


def _aws() -> int:
    return aws_cli.run([AWS, *sys.argv[1:]], DEADLINE)[0]
