"""The failed actions of resources, each with what the supervisor will do about it."""

from collections.abc import Iterator
from dataclasses import replace

from muster_common.messages import phases
from muster_common.messages.cluster import retries as messages
from muster_common.messages.message import Problem
from muster_common.model.cluster import ClusterState
from muster_common.model.reports.retries import Outlook, Retry
from muster_common.safety import activity, holds
from muster_common.safety.holds import Action

_ADVICE = {
    Outlook.RETRY: messages.RETRY_PLANNED,
    Outlook.CLEAR: messages.RETRY_NOT_NEEDED,
    Outlook.RESTORED: messages.RETRY_RESTORED,
    Outlook.FAILED_STOP: messages.RETRY_AFTER_FAILED_STOP,
    Outlook.ON_FAIL: messages.RETRY_FORBIDDEN_BY_ON_FAIL,
    Outlook.OWN_TIMEOUT: messages.RETRY_LEFT_TO_TIMEOUT,
    Outlook.UNMANAGED: messages.RETRY_OF_UNMANAGED,
    Outlook.DISTURBS: messages.RETRY_WOULD_DISTURB,
    Outlook.NO_START: messages.RETRY_WOULD_NOT_START,
    Outlook.NO_PREDICTION: messages.RETRY_NOT_PREDICTED,
}


def findings(cluster: ClusterState) -> Iterator[Problem]:
    """Yield a problem for each failed action."""
    for failure in cluster.failures:
        resource, node = _find_subject(failure, cluster)
        problem = phases.RESOURCE_FAILED(failure=failure, resource=resource, node=node)
        yield _advised(problem, cluster.retries.get(failure), cluster)


def _find_subject(failure: str, cluster: ClusterState) -> tuple[str, str]:
    """Return the resource and the node that a failure's description begins with."""
    action = failure.partition(": ")[0]
    keys = (
        (resource, node)
        for resource, node in cluster.failed
        if action.startswith(f"{resource}_") and action.endswith(f" on {node}")
    )
    return max(keys, default=("RESOURCE", "NODE"))  # of `web` and `web_data`, the longer


def with_retry(problem: Problem, cluster: ClusterState) -> Problem:
    """Return the problem of a stopped resource with its planned retry, if there is one.

    The usual advice, a cleanup on every node, would lead its group to each of them.
    """
    name = problem.params["resource"]
    planned = (
        r for r in cluster.retries.values() if (r.resource, r.outlook) == (name, Outlook.RETRY)
    )
    return _advised(problem, next(planned, None), cluster)


def _advised(problem: Problem, retry: Retry | None, cluster: ClusterState) -> Problem:
    """Return a problem with the advice as its fix, and the advice's code as parameter `retry`."""
    if retry is None or retry.outlook not in _ADVICE:
        return problem  # the DC's supervisor has not seen the failure yet
    suspended = holds.reason(Action.RETRY, activity.of_cluster(cluster, 0.0))  # no mark holds it
    waits = suspended and retry.outlook in {Outlook.RETRY, Outlook.CLEAR}
    message = messages.RETRY_SUSPENDED if waits else _ADVICE[retry.outlook]
    advice = message(resource=retry.resource, node=retry.node)
    params = {**problem.params, "retry": advice.code}
    return replace(problem, fix=f"{advice.what}; {advice.fix}", params=params)
