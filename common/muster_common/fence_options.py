"""The options of fence_muster. The agent and the validation of the spec share this parser."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from muster_common.errors import AgentError
from muster_common.messages.cloud.fence_agent import FENCE_OPTION_WRONG

_ON_ONE_INSTANCE = ("on", "off", "reboot", "status")
ACTIONS = (*_ON_ONE_INSTANCE, "list", "list-status", "monitor", "metadata", "validate-all")
_TRUE, _FALSE = {"1", "yes", "on", "true"}, {"0", "no", "off", "false"}


@dataclass(frozen=True)
class _Parameter:
    name: str
    kind: str
    default: str
    text: str
    letter: str = ""

    @property
    def help(self) -> str:
        return f"{self.text} (default: {self.default})" if self.default else self.text

    @property
    def flags(self) -> tuple[str, ...]:
        long = f"--{self.name.replace('_', '-')}"
        return (f"-{self.letter}", long) if self.letter else (long,)


PARAMETERS = (
    _Parameter("action", "string", "reboot", "Fencing action", "o"),
    _Parameter("plug", "string", "", "Instance id", "n"),
    _Parameter("port", "string", "", "Instance id (the older name of plug)"),
    _Parameter("region", "string", "", "Region; by default that of this instance", "r"),
    _Parameter("filter", "string", "", "Filter of the list action, as NAME=VALUE"),
    _Parameter("skip_os_shutdown", "boolean", "true", "Do not wait for the operating system"),
    _Parameter("wait_for_stop", "boolean", "false", "Wait even if the node can commit nothing"),
    _Parameter("power_timeout", "second", "60", "Seconds for the instance to stop or start"),
    _Parameter("api_timeout", "second", "12", "Seconds without a response from EC2 before failing"),
    _Parameter("delay", "second", "0", "Seconds to wait before off or reboot"),
    _Parameter("separator", "string", ",", "Separator in the output of the list action", "C"),
)


@dataclass(frozen=True)
class Options:
    """One call of the agent, validated; `PARAMETERS` describes the attributes."""

    action: str
    plug: str
    region: str
    filter: str
    skip_os_shutdown: bool
    power_timeout: int
    api_timeout: int
    delay: int
    separator: str
    nodename: str = ""  # of the target; only Pacemaker passes it


def from_lines(lines: Iterable[str]) -> dict[str, str]:
    """Return the `name=value` lines of standard input; Pacemaker adds names of its own."""
    pairs = (line.strip().partition("=") for line in lines)
    return {name.strip().replace("-", "_"): value.strip() for name, _, value in pairs}


def validate(given: Mapping[str, str]) -> Options:
    """Return the options with their defaults. Raises AgentError."""
    values = {each.name: given.get(each.name) or each.default for each in PARAMETERS}
    action = values["action"].lower().replace("meta-data", "metadata")
    plug, skip = values["plug"] or values["port"], values["skip_os_shutdown"].lower()
    if action not in ACTIONS:
        raise wrong("action", f"unrecognised action {action}")
    # Not for validate-all, to which Pacemaker passes a made-up node name.
    if action in _ON_ONE_INSTANCE and not is_instance_id(plug):
        raise wrong("plug", f"{plug or 'an empty value'} is not an instance id")
    # Pacemaker passes its target as one of them; the other would stop another instance in its name.
    if action in _ON_ONE_INSTANCE and values["port"] not in {"", plug}:
        raise wrong("plug", f"{plug} differs from port, which is {values['port']}")
    if not re.fullmatch(r"[a-z0-9-]*", values["region"]):
        raise wrong("region", f"{values['region']} is not the name of a region")
    if not re.fullmatch(r"([^=]+=.+)?", values["filter"]):
        raise wrong("filter", f"{values['filter']} is not NAME=VALUE")
    for name in ("skip_os_shutdown", "wait_for_stop"):  # every member reads the second in the CIB
        if (value := values[name].lower()) not in _TRUE | _FALSE:
            raise wrong(name, f"{value} is neither true nor false")
    return Options(
        action=action,
        plug=plug,
        region=values["region"],
        filter=values["filter"],
        skip_os_shutdown=skip in _TRUE,
        power_timeout=_seconds(values, "power_timeout", least=1),
        api_timeout=_seconds(values, "api_timeout", least=1),
        delay=_seconds(values, "delay", least=0),
        separator=values["separator"],
        nodename=given.get("nodename", ""),
    )


def is_instance_id(plug: str) -> bool:
    """Return True if a text has the form of an instance's id."""
    return re.fullmatch(r"i-[0-9a-f]+", plug) is not None


def _seconds(values: Mapping[str, str], name: str, *, least: int) -> int:
    match = re.fullmatch(r"([0-9]{1,5})s?", values[name])
    if not match or int(match[1]) < least:
        raise wrong(name, f"{values[name]} is not a number of seconds from {least} to 99999")
    return int(match[1])


def wrong(option: str, why: str) -> AgentError:
    """Return the error for an invalid option."""
    return AgentError(FENCE_OPTION_WRONG(option=option, why=why), 1)
