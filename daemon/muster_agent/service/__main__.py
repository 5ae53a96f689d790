"""Entry point of both agents: `service ACTION [--active]` and `health ACTION`.

`--active` comes from the shell script that is installed as `service`, which has seen that the unit
is up. A monitor whose check passes then loads nothing more: it runs every two seconds.
"""

import os
import sys
import time

from muster_agent import ocf
from muster_agent.service.check import Check, Results, number
from muster_common.health import checks as health_checks

_ACTIONS = ("start", "stop", "monitor", "reload-agent", "validate-all", "meta-data", "usage")
_MARGIN = 3.0  # seconds before Pacemaker's timeout, which would lose the reason of a failure


def main() -> int:
    """Perform one action and return its exit status."""
    has_unit = os.path.basename(sys.argv[0]) != "health"
    action = sys.argv[1] if len(sys.argv) > 1 else ""
    if action == "meta-data":
        from muster_agent.service import metadata

        print(metadata.SERVICE if has_unit else metadata.HEALTH, end="")
        return ocf.SUCCESS
    if action not in _ACTIONS or action == "usage":
        print(f"usage: {sys.argv[0]} {{{'|'.join(_ACTIONS)}}}", file=sys.stderr)
        return ocf.SUCCESS if action == "usage" else ocf.ERR_UNIMPLEMENTED
    timeout = ocf.seconds("timeout", health_checks.START_TIMEOUT)
    deadline = time.monotonic() + timeout - min(_MARGIN, timeout / 4)
    is_probe = action == "monitor" and not ocf.seconds("interval", 0)
    try:
        check = _validate_options(has_unit=has_unit)
    except ValueError as invalid:
        if action != "stop" and not is_probe:  # these must work, or the node is fenced
            return _refuse(*invalid.args)
        check = None
    if action in {"reload-agent", "validate-all"}:
        return ocf.SUCCESS
    # A probe asks where the resource runs; the recurring monitor follows at once.
    check = None if is_probe else check
    if not has_unit and action == "monitor" and (check is None or not check.results.exists):
        return ocf.SUCCESS if Results().exists else ocf.NOT_RUNNING
    has_run = action == "monitor" and (not has_unit or "--active" in sys.argv[2:])
    if has_run and check is not None and check.run(deadline):
        return ocf.SUCCESS
    return _perform(action, check, deadline, has_unit=has_unit, has_run=has_run)


def _validate_options(*, has_unit: bool) -> Check | None:
    """Return the resource's check, if it has one. Raises ValueError(option, reason)."""
    if has_unit and not ocf.parameter("unit"):
        raise ValueError("unit", "it is missing")
    if has_unit and not health_checks.is_unit_name(ocf.parameter("unit")):
        raise ValueError("unit", "it is not the name of one unit")
    number("start_timeout", health_checks.START_TIMEOUT)
    number("kill_after", health_checks.KILL_AFTER)
    if health_checks.is_off(ocf.parameter("health")):  # a CIB may hold `health=false`
        return None
    return Check() if ocf.parameter("health") or not has_unit else None


def _refuse(option: str, why: str) -> int:
    from muster_common.messages import services as messages

    problem = messages.OPTION_INVALID(resource=ocf.resource(), option=option, why=why)
    ocf.report(problem.sentence, problem.code, problem.fix)
    return ocf.ERR_CONFIGURED


def _perform(
    action: str, check: Check | None, deadline: float, *, has_unit: bool, has_run: bool
) -> int:
    from muster_agent.service import check_actions, unit_actions
    from muster_agent.service.systemd import Unit
    from muster_common.errors import AgentError
    from muster_common.messages import services as messages

    unit = Unit(health_checks.unit_name(ocf.parameter("unit")), deadline)
    try:
        if not has_unit:
            check_actions.perform(action, check, deadline)
        elif not health_checks.is_unit_name(ocf.parameter("unit")):  # it cannot have been started
            return ocf.SUCCESS if action == "stop" else ocf.NOT_RUNNING
        elif action == "start":
            from muster_agent import cluster

            cluster.require_no_fence_hold()
            unit_actions.start(unit, check)
        elif action == "stop":
            from muster_agent.service import stopping

            stopping.stop(unit, check)
        elif not unit_actions.is_running(unit, check, has_run=has_run):
            return ocf.NOT_RUNNING
    except AgentError as failed:
        ocf.report(failed.sentence, failed.code, failed.fix)
        return failed.status
    except TimeoutError as silent:
        problem = messages.SYSTEMD_UNRESPONSIVE(unit=unit.name, why=silent)
        ocf.report(problem.sentence, problem.code, problem.fix)
        return ocf.ERR_GENERIC
    return ocf.SUCCESS
