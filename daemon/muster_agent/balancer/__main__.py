"""Entry point: `balancer ACTION`. No action calls AWS.

`restore` is not of OCF. nftables.service runs it after it has replaced the node's rules.
"""

import re
import sys
from contextlib import suppress

from muster_agent import handover, ocf
from muster_agent.balancer import redirects
from muster_agent.balancer.redirects import Redirect, Redirects

METADATA = """\
<?xml version="1.0"?>
<resource-agent name="balancer" version="1.0">
<version>1.1</version>
<longdesc lang="en">Makes this node the healthy target of a Network Load Balancer, by redirecting \
the target port to the service. Other nodes refuse connections to that port. A stop also resets \
the redirected connections. It needs nftables, and no access to AWS.</longdesc>
<shortdesc lang="en">The healthy target of a load balancer</shortdesc>
<parameters>
<parameter name="port" required="1">
<longdesc lang="en">The TCP port on which the service listens.</longdesc>
<shortdesc lang="en">The service's port</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="target_port" required="1" unique-group="target">
<longdesc lang="en">The TCP port to which the balancer sends clients and health checks. Nothing \
may listen on it.</longdesc>
<shortdesc lang="en">The port of the balancer's targets</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="target_group" reloadable="1">
<longdesc lang="en">The name or ARN of the target group, for `muster export`.</longdesc>
<shortdesc lang="en">The target group</shortdesc>
<content type="string"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="30s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="30s" interval="5s" depth="0"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="10s"/>
</actions>
</resource-agent>
"""
_ACTIONS = ("start", "stop", "monitor", "reload-agent", "validate-all", "meta-data", "restore")


def main() -> int:
    """Perform one action and return its exit status."""
    action = sys.argv[1] if len(sys.argv) > 1 else ""
    if action == "meta-data":
        print(METADATA, end="")
        return ocf.SUCCESS
    if action not in _ACTIONS:
        print(f"usage: {sys.argv[0]} {{{'|'.join(_ACTIONS)}}}", file=sys.stderr)
        return ocf.SUCCESS if action == "usage" else ocf.ERR_UNIMPLEMENTED
    port, target_port = _port("port"), _port("target_port")
    if action in {"start", "validate-all"} and (0 in {port, target_port} or port == target_port):
        return _fail(None)
    if action in {"validate-all", "reload-agent"}:
        return ocf.SUCCESS
    if action == "stop":
        handover.prepare()
    try:
        with redirects.locked() as known:
            if action == "monitor":
                return _monitor(known)
            if action == "start":
                redirects.change({**_closed(known), target_port: Redirect(ocf.resource(), port)})
            elif action == "stop":
                _stop(known)
            else:
                redirects.install(known)
    except OSError as error:
        return _fail(error)
    return ocf.SUCCESS


def _port(name: str) -> int:
    """Return an option, 0 if it is not a port."""
    text = ocf.parameter(name)
    return int(text) if re.fullmatch("[0-9]{1,5}", text) and int(text) < 2**16 else 0


def _closed(known: Redirects) -> Redirects:
    """Return the redirects without this resource's, whatever options it was started with."""
    return {
        target_port: None if each and each.resource == ocf.resource() else each
        for target_port, each in known.items()
    }


def _stop(known: Redirects) -> None:
    if _closed(known) != known:
        redirects.change(_closed(known))
        return
    # A start that failed for lack of nftables must not end in a fence.
    with suppress(OSError):
        redirects.install(known)


def _monitor(known: Redirects) -> int:
    """Repair the rules in place: a flushed or restored rule set is no reason to move a service."""
    is_running = _closed(known) != known
    try:
        if not redirects.is_loaded(known):
            redirects.install(known)
            print(f"restored the nftables table {redirects.TABLE}", file=sys.stderr)
    except OSError:
        if is_running:
            raise
    return ocf.SUCCESS if is_running else ocf.NOT_RUNNING


def _fail(error: OSError | None) -> int:
    """Report an error of nftables, or else invalid options."""
    from muster_common.messages.cloud import balancers as messages

    if error is None:
        problem = messages.BALANCER_OPTION_INVALID(resource=ocf.resource())
        status = ocf.ERR_CONFIGURED
    else:
        problem = messages.BALANCER_RULES_FAILED(why=error)
        status = ocf.ERR_INSTALLED if isinstance(error, FileNotFoundError) else ocf.ERR_GENERIC
    ocf.report(problem.sentence, problem.code, problem.fix)
    return status
