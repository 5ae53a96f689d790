"""The stop of one address. A move waits for it, so it loads the code for EC2 only on demand.

Start takes over the address in one step, even from another node. So stop only removes it from the
kernel, which ends the traffic, and leaves EC2 unchanged: a move needs no second call, and no EC2
failure can prevent a node from releasing an address.
"""

from muster_agent import cluster, handover, ocf
from muster_agent.address import kernel
from muster_common import address_options


def stop() -> int:
    """Remove the address, from EC2 too if its resource is disabled. Return the exit status."""
    address = address_options.parse(ocf.parameter)
    if not address_options.is_address(address.ip):
        return ocf.SUCCESS  # cannot be configured; an invalid option must not get the node fenced
    handover.prepare()
    # Query this first: once the address is removed, any delay prolongs the outage.
    is_disabled = not address.route_tables and cluster.disabled()
    try:
        for held in kernel.holding(address.ip):
            kernel.delete(address.ip, held)
    except OSError as refused:
        from muster_agent.address import actions

        error = actions.describe_kernel_error(address, refused)
        ocf.report(error.sentence, error.code, error.fix)
        return error.status
    if is_disabled:
        from muster_agent.address import actions

        actions.release(address)
    return ocf.SUCCESS
