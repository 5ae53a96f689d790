"""The actions of one address that call EC2: its start, its release and the thorough monitor."""

import math
import re
import sys
import time
from xml.etree.ElementTree import Element

from muster_agent import cluster, ocf
from muster_agent.address import grace, kernel, monitor
from muster_agent.ec2 import Ec2, Ec2Error
from muster_common import address_options, polling
from muster_common.address_options import Address
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError
from muster_common.messages.cloud.aws import (
    AWS_SERVICE_FAILED,
    REFUSED,
    ROUTE_TABLE_MISSING,
    THROTTLED,
)
from muster_common.messages.cluster import running as messages
from muster_common.messages.message import Message

# Seconds to finish before Pacemaker's timeout, so that the agent can still report why it failed.
_MARGIN = 3.0
_RELEASE = 5.0  # seconds; an address left assigned in EC2 is harmless
_SEEN = 6.0  # seconds for which a monitor polls EC2
_QUICK = 8.0  # seconds for which a start retries, if another node might succeed
_SERVER_ERROR = re.compile(r".*Unavailable|Internal.*|HTTP \d+")  # may be one zone's, or a proxy's
_REJECTED = {REFUSED.code, THROTTLED.code, AWS_SERVICE_FAILED.code}  # EC2 accepted the credentials
_NO_TABLE = "InvalidRouteTableID.NotFound"
_POLL = 1.0
_TIMEOUT = 60.0  # seconds, if Pacemaker passes no timeout


def check(address: Address) -> None:
    """Raise AgentError if the options are invalid."""
    for parameter, why in address_options.mistakes(address):
        raise _wrong(parameter, why)


def start(address: Address, *, is_claimed: bool = False) -> None:
    """Have EC2 route the address's traffic to this node, and add the address to the kernel.

    A node that cannot use EC2 fails early, so that Pacemaker tries the next one. The last one keeps
    trying until Pacemaker's timeout. A claimed address lacks only its Elastic IP.

    Raises:
        AgentError: EC2, instance metadata or the kernel failed.
    """
    until = time.monotonic() + ocf.seconds("timeout", _TIMEOUT) - _MARGIN
    try:
        _take(address, min(until, time.monotonic() + _QUICK), is_claimed=is_claimed)
    except AgentError as failed:
        if failed.code == messages.AGENT_KERNEL_REFUSED.code:
            raise
        if interface := _still_assigned(address):
            print(f"{address.ip} is assigned here already: {failed.sentence}", file=sys.stderr)
            _answer(address, interface)
        elif failed.status != ocf.ERR_PERM and (_same_anywhere(failed) or cluster.last_candidate()):
            _take(address, until)
        else:
            raise
    grace.begin(address.ip)


def release(address: Address) -> None:
    """Unassign a stopped address in EC2, or print a warning."""
    try:
        metadata, until = Metadata(), time.monotonic() + _RELEASE
        _, eni = find_interface(metadata, address, until)
        with Ec2(metadata, until) as ec2:
            if address.ip in _addresses(ec2, eni):  # its Elastic IP is disassociated with it
                ours = {"NetworkInterfaceId": eni, "PrivateIpAddress.1": address.ip}
                ec2.call("UnassignPrivateIpAddresses", ours)
    except AgentError as failed:
        warning = messages.AGENT_NOT_RELEASED(address=address.ip, why=failed.sentence)
        print(f"{warning.sentence}. {warning.fix}", file=sys.stderr)


def running(address: Address) -> bool:
    """Return whether the address works on this node, according to the kernel and EC2.

    If neither EC2 nor instance metadata responds, the kernel decides: an outage of either must not
    move services.

    Raises:
        AgentError: the kernel has it, and EC2 sends its traffic elsewhere.
    """
    held = kernel.holding(address.ip)
    if not held:
        return False
    shown = _wait_until_listed(address)
    if not shown and not address.route_tables:
        mac = kernel.mac_of(kernel.name_of(held[0]))
        assigned = monitor.assigned(address.ip, address.elastic_ip, mac)
        shown = shown if assigned is None else assigned
    if shown is False:
        raise _failed(messages.AGENT_ADDRESS_TAKEN, address, None)
    return True


def direct_traffic(ec2: Ec2, address: Address, eni: str) -> None:
    """Have EC2 send the private address's traffic to an interface. Raises AgentError."""
    if address.route_tables:
        _route(ec2, address, eni)
    else:
        _assign(ec2, address.ip, eni)


def _take(address: Address, until: float, *, is_claimed: bool = False) -> None:
    metadata = Metadata()
    interface, eni = find_interface(metadata, address, until)
    with Ec2(metadata, until) as ec2:
        if not is_claimed:
            direct_traffic(ec2, address, eni)
        _answer(address, interface)
        if address.allocation_id:
            target = {"NetworkInterfaceId": eni, "PrivateIpAddress": address.ip}
            elastic = {"AllocationId": address.allocation_id, "AllowReassociation": "true"}
            # Rejected until the assignment has propagated in EC2, which may take minutes.
            ec2.call("AssociateAddress", {**elastic, **target}, settles=math.inf)


def _answer(address: Address, interface: str) -> None:
    try:
        kernel.add(address.ip, interface)
        kernel.announce(address.ip, interface)
    except OSError as failed:
        raise describe_kernel_error(address, failed) from None


def describe_kernel_error(address: Address, why: OSError) -> AgentError:
    """Return the error for an address that the kernel did not add or remove."""
    return _failed(messages.AGENT_KERNEL_REFUSED, address, why)


def _still_assigned(address: Address) -> str:
    """Return the interface on which instance metadata shows the address, "" if there is none."""
    if address.route_tables:
        return ""
    try:
        interface = address.interface or kernel.interface_with(Metadata().need("mac"))
        mac = kernel.mac_of(interface)
    except OSError:
        return ""
    return interface if monitor.assigned(address.ip, address.elastic_ip, mac) else ""


def _same_anywhere(failed: AgentError) -> bool:
    """Return True for throttling and other refusals that any node would get."""
    refused = isinstance(failed, Ec2Error) and not _SERVER_ERROR.fullmatch(failed.refusal)
    return refused and failed.code in _REJECTED


def _wait_until_listed(address: Address) -> bool | None:
    """Return whether EC2 shows the address here within a few seconds; None if that is unknown."""
    until, metadata = time.monotonic() + _SEEN, Metadata()
    try:
        _, eni = find_interface(metadata, address, until)
        with Ec2(metadata, until) as ec2:
            for _ in polling.attempts(until, _POLL):
                if (shown := _is_listed(ec2, address, eni)) is not False:
                    break
    except AgentError as failed:
        print(f"cannot query EC2 for {address.ip}: {failed.sentence}", file=sys.stderr)
        return None
    return shown


def _route(ec2: Ec2, address: Address, eni: str) -> None:
    """Point the routes of an overlay address at an interface.

    A deleted table routes nothing, so it must not keep the address from the other tables.
    """
    missing = []
    for table in address.route_tables:
        route = {"RouteTableId": table, "DestinationCidrBlock": f"{address.ip}/32"}
        try:
            ec2.call("ReplaceRoute", {**route, "NetworkInterfaceId": eni})
        except Ec2Error as failed:
            missing.append(table)
            if len(missing) == len(address.route_tables) or not _is_deleted(ec2, table, failed):
                raise
            _warn_of_missing(address, table)


def _is_deleted(ec2: Ec2, table: str, failed: Ec2Error) -> bool:
    """Return True if ReplaceRoute failed because the table does not exist."""
    if failed.status != ocf.ERR_PERM:
        return failed.refusal == _NO_TABLE
    try:  # a policy that requires a tag on the table cannot match a deleted one
        return not _describe_route_tables(ec2, (table,))
    except Ec2Error:
        return False


def _describe_route_tables(ec2: Ec2, tables: tuple[str, ...]) -> dict[str, Element]:
    """Return the route tables that exist, by id; EC2 rejects a request that names a missing one."""
    named = {f"RouteTableId.{n}": table for n, table in enumerate(tables, 1)}
    try:
        found = ec2.call("DescribeRouteTables", named).iterfind("routeTableSet/item")
    except Ec2Error as failed:
        if failed.refusal != _NO_TABLE:
            raise
        singly = (_describe_route_tables(ec2, (table,)) for table in tables if len(tables) > 1)
        return {name: table for each in singly for name, table in each.items()}
    return {table.findtext("routeTableId", ""): table for table in found}


def _warn_of_missing(address: Address, table: str) -> None:
    warning = ROUTE_TABLE_MISSING(table=table, address=address.ip)
    print(f"{warning.sentence}; {warning.fix}", file=sys.stderr)


def _assign(ec2: Ec2, ip: str, eni: str) -> None:
    """Assign the address to an interface, also if another one has it."""
    target = {"NetworkInterfaceId": eni, "PrivateIpAddress.1": ip, "AllowReassignment": "true"}
    try:
        ec2.call("AssignPrivateIpAddresses", target)
    except AgentError as refused:
        # The API reference does not specify the response if the interface already has the address.
        if refused.code not in _REJECTED or ip not in _addresses(ec2, eni):
            raise


def _is_listed(ec2: Ec2, address: Address, eni: str) -> bool | None:
    """Return whether EC2 sends the address's traffic, and its Elastic IP's, to an interface.

    None if the response lacks the interface, or none of the route tables exists.
    """
    if not address.route_tables:
        known = _addresses(ec2, eni)
        public = known.get(address.ip)
        return (public is not None and address.elastic_ip in {"", public}) if known else None
    tables = _describe_route_tables(ec2, address.route_tables)
    for table in address.route_tables:
        if table not in tables:
            _warn_of_missing(address, table)
    targets = [
        route.findtext("networkInterfaceId")
        for table in tables.values()
        for route in table.iterfind("routeSet/item")
        if route.findtext("destinationCidrBlock") == f"{address.ip}/32"
    ]
    return targets == [eni] * len(tables) if tables else None


def _addresses(ec2: Ec2, eni: str) -> dict[str, str]:
    """Return private address -> its associated public address, "" for none."""
    answer = ec2.call("DescribeNetworkInterfaces", {"NetworkInterfaceId.1": eni})
    return {
        each.findtext("privateIpAddress", ""): each.findtext("association/publicIp", "")
        for each in answer.iterfind(".//privateIpAddressesSet/item")
    }


def find_interface(metadata: Metadata, address: Address, until: float) -> tuple[str, str]:
    """Return the interface that gets the address: its name in the kernel, its id in EC2."""

    def query() -> tuple[str, str]:
        mac = kernel.mac_of(address.interface) if address.interface else metadata.need("mac")
        name = address.interface or kernel.interface_with(mac)
        return name, metadata.need(f"network/interfaces/macs/{mac}/interface-id")

    try:
        return polling.retry(query, until, _POLL)
    except OSError as failed:
        raise _failed(messages.AGENT_METADATA_UNUSABLE, address, failed) from None


def _wrong(parameter: str, why: str) -> AgentError:
    resource = ocf.resource()
    problem = messages.AGENT_PARAMETER_WRONG(resource=resource, parameter=parameter, why=why)
    return AgentError(problem, ocf.ERR_CONFIGURED)


def _failed(message: Message, address: Address, why: OSError | None) -> AgentError:
    denied = isinstance(why, PermissionError)
    problem = message(address=address.ip, resource=ocf.resource(), why=why or "")
    return AgentError(problem, ocf.ERR_PERM if denied else ocf.ERR_GENERIC)
