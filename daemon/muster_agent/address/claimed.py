"""The short start of an address that claim.py has assigned to this node beside a promotion.

A claim counts only while its job lives and confirms it, so none is ever left over. This runs inside
the pause of a switchover, and imports as little as the monitor.
"""

import socket

from muster_agent import ocf
from muster_agent.address import grace, kernel

OPTIONS = ("ip", "route_tables", "interface")  # those that a claim depends on
CALL = 4.0  # seconds in which the job's calls to EC2 end


def socket_path(ip: str) -> str:
    """Return where the job confirms its claim of an address."""
    return f"{ocf.STATE}/muster-{ip}.claim"


def adopt() -> bool:
    """Add the resource's address to the kernel if it is claimed; wait for a call that is under way.

    After False, an ordinary start does all the work and reports its errors.
    """
    ip = ocf.parameter("ip")
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as job:
            job.settimeout(CALL + 1)
            job.connect(socket_path(ip))
            interface, *options = job.recv(65_536).decode().split("\0")
        if options != [*map(ocf.parameter, OPTIONS)]:
            return False
        kernel.add(ip, interface)
        kernel.announce(ip, interface)
    except OSError:
        return False
    grace.begin(ip)
    return True
