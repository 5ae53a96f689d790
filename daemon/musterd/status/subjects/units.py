"""Findings from what the nodes report about the units of resources."""

from collections.abc import Iterator

from muster_common.health.checks import UNIT_TIMEOUT
from muster_common.messages import units as messages
from muster_common.messages.message import Problem, Severity
from muster_common.model.cluster import ClusterState
from muster_common.model.reports import unit_reports

_TIMEOUTS = {
    unit_reports.START_TIMEOUT: messages.START_TIMEOUT_SHORT,
    unit_reports.STOP_TIMEOUT: messages.STOP_TIMEOUT_SHORT,
}
_MARGIN = 30  # seconds by which an operation should outlast the unit's own timeout


def findings(cluster: ClusterState) -> Iterator[Problem]:
    """Yield each notice once, with all nodes that report it."""
    reporters: dict[tuple[str, str, str], list[str]] = {}
    for notice in cluster.unit_notices:
        reporters.setdefault((notice.kind, notice.unit, notice.detail), []).append(notice.node)
    for (kind, unit, detail), names in reporters.items():
        nodes = ", ".join(sorted(names))
        if kind == unit_reports.GUARDED:
            yield messages.UNIT_ENABLED(unit=unit, starter=detail, nodes=nodes)
        elif kind == unit_reports.UNGUARDED:
            problem = messages.ENABLED_UNGUARDED(unit=unit, starter=detail, nodes=nodes)
            yield problem if cluster.armed.isdisjoint(names) else problem.having(Severity.ERROR)
        elif kind == unit_reports.RESTARTING:
            yield messages.UNIT_RESTARTING(unit=unit, nodes=nodes)
        elif kind in _TIMEOUTS:
            own, _, allowed = detail.partition("/")
            is_finite = own.isdecimal() and len(own) < 10
            needed = int(own) + _MARGIN if is_finite else UNIT_TIMEOUT
            own = f"{own} s" if is_finite else "infinity"
            yield _TIMEOUTS[kind](unit=unit, nodes=nodes, own=own, allowed=allowed, needed=needed)
