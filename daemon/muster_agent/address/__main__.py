"""Entry point of the resource agent: the action is the argument, the rest is in the environment.

Slow modules are imported lazily, because a monitor seldom needs them. `claim` is not of OCF.
"""

import sys

from muster_agent import ocf
from muster_agent.address import claimed, monitor

_ACTIONS = ("start", "stop", "monitor", "validate-all", "meta-data", "usage")


def main() -> int:
    """Perform one action and return its exit status."""
    action = sys.argv[1] if len(sys.argv) == 2 else ""
    if action == "monitor":
        running = monitor.running()
        if running is not None:
            return ocf.SUCCESS if running else ocf.NOT_RUNNING
    is_claimed = action == "start" and claimed.adopt()
    if is_claimed and not ocf.parameter("allocation_id") and not ocf.parameter("elastic_ip"):
        return ocf.SUCCESS
    if action == "stop":
        from muster_agent.address import stopping

        return stopping.stop()
    if action == "claim":
        from muster_agent.address import claim

        claim.run(sys.stdin.fileno())
        return ocf.SUCCESS
    if action == "meta-data":
        from muster_agent.address.description import METADATA

        print(METADATA, end="")
        return ocf.SUCCESS
    if action not in _ACTIONS or action == "usage":
        print(f"usage: {sys.argv[0]} {{{'|'.join(_ACTIONS)}}}", file=sys.stderr)
        return ocf.SUCCESS if action == "usage" else ocf.ERR_UNIMPLEMENTED
    return _perform(action, is_claimed=is_claimed)


def _perform(action: str, *, is_claimed: bool) -> int:
    from muster_agent.address import actions, readiness
    from muster_common import address_options
    from muster_common.errors import AgentError

    try:
        address = address_options.parse(ocf.parameter)
        actions.check(address)
        match action:
            case "start":
                actions.start(address, is_claimed=is_claimed)
            case "validate-all":
                readiness.check()
            case "monitor" if not actions.running(address):
                return ocf.NOT_RUNNING
    except AgentError as failed:
        ocf.report(failed.sentence, failed.code, failed.fix)
        return failed.status
    return ocf.SUCCESS


if __name__ == "__main__":
    sys.exit(main())
