"""The fast monitor, which nearly always suffices: it queries the kernel and instance metadata.

Pacemaker runs it every few seconds, so it imports as little as possible: it takes 20 ms of CPU
time, compared with 100 ms for the modules that call EC2.
"""

import time

from muster_agent import ocf
from muster_agent.address import grace, kernel
from muster_common.aws.imds import Metadata

ROUTES_EVERY = 300  # seconds; instance metadata does not know route tables


def running() -> bool | None:
    """Return whether the resource's address works here; None if EC2 must be queried."""
    overlay = bool(ocf.parameter("route_tables"))
    return is_working(ocf.parameter("ip"), ocf.parameter("elastic_ip"), overlay=overlay)


def is_working(ip: str, elastic_ip: str, *, overlay: bool) -> bool | None:
    """Return whether an address works here; None if EC2 must be queried."""
    try:
        held = kernel.holding(ip)
        if not held:
            return False
        if overlay:
            return None if _routes_due() and not grace.is_active(ip) else True
        mac = kernel.mac_of(kernel.name_of(held[0]))
    except OSError:
        return None
    if assigned(ip, elastic_ip, mac):
        grace.end(ip)
        return True
    return grace.is_active(ip) or None


def assigned(ip: str, elastic_ip: str, mac: str) -> bool | None:
    """Return whether instance metadata has the address and its Elastic IP on an interface.

    None if it does not respond, or lacks only the Elastic IP, which looks like an error.
    """
    interface, metadata = f"network/interfaces/macs/{mac}", Metadata()
    try:
        if ip not in metadata.need(f"{interface}/local-ipv4s").split():
            return False
        leads = not elastic_ip or metadata.get(f"{interface}/ipv4-associations/{elastic_ip}") == ip
    except OSError:
        return None
    return leads or None


def _routes_due() -> bool:
    """Return True for the first monitor in each period, and for a probe. Keeps no state."""
    interval = ocf.seconds("interval", 0)
    return interval == 0 or time.time() % ROUTES_EVERY < interval
