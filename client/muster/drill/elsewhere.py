"""What the supervisors' reports about files outside a store mean for a drill."""

from collections.abc import Collection, Iterable, Iterator

from muster_common.messages import drill as messages
from muster_common.messages.message import Problem, Problems
from muster_common.messages.stores.local_data import EVIDENCE, printable
from muster_common.model.reports.local_data import LocalData


def find_errors(reports: Iterable[LocalData], resources: Collection[str]) -> Problems:
    """Return why these resources would lose data in a failover."""
    return tuple(_describe((each for each in reports if each.is_error), resources))


def find_warnings(reports: Iterable[LocalData], resources: Collection[str]) -> Problems:
    """Return where else they write."""
    return tuple(_describe((each for each in reports if not each.is_error), resources))


def _describe(reports: Iterable[LocalData], resources: Collection[str]) -> Iterator[Problem]:
    """A report without evidence is not about files in use; it only makes the cluster unhealthy."""
    for report in reports:
        if report.resource in resources and report.cause in EVIDENCE:
            resource, directory = report.resource, printable(report.directory)
            evidence = EVIDENCE[report.cause].format(example=printable(report.example))
            if report.is_error:
                yield messages.DRILL_DATA_ELSEWHERE(
                    resource=resource, directory=directory, node=report.node, evidence=evidence
                )
            else:
                yield messages.DRILL_ALSO_WRITES(
                    resource=resource, directory=directory, evidence=evidence
                )
