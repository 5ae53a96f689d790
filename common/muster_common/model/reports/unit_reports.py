"""What a node tells the others about its units, in the attributes `KILLS` and `UNIT_NOTICES`."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import islice

from muster_common.messages import units as messages
from muster_common.messages.message import Message, Problem
from muster_common.model.reports.kill_causes import Kill

# The kinds of notices. The detail of the first two is the unit to disable, and that of a timeout
# is the seconds of the unit and of the operation, as UNIT/OPERATION.
GUARDED, UNGUARDED = "guarded", "unguarded"
START_TIMEOUT, STOP_TIMEOUT = "start", "stop"
RESTARTING = "restarting"
_MOST = 16  # reports in a value


_KILL_MESSAGES: dict[str, Message] = {
    Kill.UNRESPONSIVE: messages.KILLED_UNRESPONSIVE,
    Kill.OPERATION_TIMEOUT: messages.KILLED_AT_OPERATION_TIMEOUT,
    Kill.UNIT_TIMEOUT: messages.KILLED_AT_UNIT_TIMEOUT,
}


@dataclass(frozen=True)
class Report:
    """A notice, or a kill with its cause as `kind` and the seconds since 1970 as `detail`."""

    kind: str
    unit: str
    detail: str = ""
    node: str = ""

    @property
    def at(self) -> float:
        """The time of a kill, 0 if it is invalid."""
        whole, _, fraction = self.detail.partition(".")
        return float(self.detail) if (whole + fraction).isdecimal() and len(whole) <= 10 else 0.0


def describe_kill(kill: Report) -> Problem:
    """Return a kill as status and history show it."""
    at = f"{datetime.fromtimestamp(kill.at, UTC):%Y-%m-%d %H:%M:%SZ}"
    return _KILL_MESSAGES.get(kill.kind, messages.UNIT_KILLED)(
        unit=kill.unit, node=kill.node, at=at
    )


def format_value(reports: Iterable[Report]) -> str:
    """Return an attribute's value with the first reports."""
    return " ".join(f"{each.kind},{each.unit},{each.detail}" for each in islice(reports, _MOST))


def parse_values(by_node: Mapping[str, str]) -> tuple[Report, ...]:
    """Return the reports in the nodes' values."""
    return tuple(
        Report(parts[0], parts[1], parts[2], node)
        for node, value in by_node.items()
        for word in value.split()[:_MOST]
        if len(parts := word.split(",")) >= 3 and word.isprintable()
    )
