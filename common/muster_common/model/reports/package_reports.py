"""What a node tells the others about its packages, in the attribute `PACKAGES`.

Each is a `Report` with the first packages' names as `unit`, and their total number as `detail`.
"""

from collections.abc import Iterable, Iterator

from muster_common.model.reports.unit_reports import Report

BROKEN, SECURITY, REBOOT, UNCHECKED = "broken", "security", "reboot", "unchecked"
_NAMED = 5  # packages in a report


def summarize(kind: str, packages: Iterable[str]) -> Iterator[Report]:
    """Yield one report, if there are any packages."""
    if names := sorted(set(packages)):
        yield Report(kind, "/".join(names[:_NAMED]), str(len(names)))


def describe(report: Report) -> str:
    """Return a report's packages, as in "a, b (7 in all)"."""
    names = report.unit.split("/")
    return ", ".join(names) + f" ({report.detail} in all)" * (report.detail != str(len(names)))
