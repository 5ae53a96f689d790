"""Validates a device of fence_muster with the agent's own parser."""

from collections.abc import Iterator, Mapping

from muster_common import fence_options
from muster_common.errors import AgentError
from muster_common.messages.message import Problem
from muster_common.messages.tables.fencing import AGENT_REFUSES_OPTION
from muster_common.pacemaker.cib_reader import host_map
from muster_spec.cib.pcs import scalar
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.checks import at

_TARGET = {"port": "i-0"}  # as Pacemaker passes it
# The device's options that choose an action, and whether Pacemaker then passes a target.
_ACTIONS = {
    **dict.fromkeys(("pcmk_on_action", "pcmk_status_action"), True),
    **dict.fromkeys(("pcmk_list_action", "pcmk_monitor_action"), False),
}
_FENCES = ("action", "pcmk_off_action", "pcmk_reboot_action")


def validate(where: str, options: Mapping[str, Scalar]) -> Iterator[Problem]:
    """Yield the options with which the agent would fail, or would not stop Pacemaker's target."""
    values = {name: scalar(value) for name, value in options.items() if value != ""}
    for name in values:
        if why := _mistake(name, values):
            problem = AGENT_REFUSES_OPTION(where=where, name=name, agent="fence_muster", why=why)
            yield from at(f"options.{name}", problem)


def _mistake(name: str, values: Mapping[str, str]) -> str:
    value, fence = values[name], {"action": "off", **_TARGET}
    if name in _FENCES:
        return "" if value.strip().lower() in {"off", "reboot"} else "only off and reboot fence"
    if name in _ACTIONS:
        return _refusal({"action": value, **(_TARGET if _ACTIONS[name] else {})})
    if name == "pcmk_host_argument":
        return _refusal({"action": "off", value: "i-0"})
    if name == "pcmk_host_map":
        plugs = (host_map(value) or {}).values()
        return next(filter(None, (_refusal({**fence, "port": each}) for each in plugs)), "")
    if name in {"plug", "port"}:
        if len(values.get("pcmk_host_list", "").replace(",", " ").split()) != 1:
            return "the fence of any node would stop this one instance"
        return _refusal({"action": "off", name: value})
    return _refusal({**fence, name: value})


def _refusal(given: Mapping[str, str]) -> str:
    try:
        fence_options.validate(fence_options.from_lines(map("=".join, given.items())))
    except AgentError as refused:
        return refused.problem.why
    return ""
