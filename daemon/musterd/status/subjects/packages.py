"""Findings from what the members report about their packages."""

from collections.abc import Iterator

from muster_common.messages import packages as messages
from muster_common.messages.message import Problem, abbreviate
from muster_common.model.cluster import ClusterState
from muster_common.model.reports import package_reports

_MESSAGES = {
    package_reports.BROKEN: messages.PACKAGES_BROKEN,
    package_reports.SECURITY: messages.SECURITY_UPDATES,
    package_reports.REBOOT: messages.REBOOT_NEEDED,
    package_reports.UNCHECKED: messages.PACKAGES_UNCHECKED,
}


def findings(cluster: ClusterState) -> Iterator[Problem]:
    """Yield one finding of each kind, with all nodes that report it."""
    for kind, message in _MESSAGES.items():
        if reports := {each.node: each for each in cluster.packages if each.kind == kind}:
            nodes = sorted(reports)
            lists = dict.fromkeys(package_reports.describe(reports[node]) for node in nodes)
            target = nodes[0] if len(nodes) == 1 else "--all"
            yield message(nodes=abbreviate(nodes), packages="; ".join(lists), target=target)
