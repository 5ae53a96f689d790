"""Decides from the scheduler's predictions whether failures may be cleared."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from xml.etree.ElementTree import Element

from muster_common.model.reports.retries import Outlook
from muster_common.pacemaker.failure_options import Configuration
from muster_common.pacemaker.transition import Action
from muster_supervisor.retry import cleanup
from muster_supervisor.retry.failures import Facts, Failure

Predict = Callable[[Element], Sequence[Action] | None]

_HARMLESS = {"start", "promote"}


def find(
    batch: Sequence[Failure], facts: Facts, cib: Element, predict: Predict
) -> dict[Failure, Outlook]:
    """Return the failures of a batch that must stay, each with the reason; none if all may go.

    Nothing that runs may be disturbed, whether the new attempt succeeds or fails. A resource that
    is down keeps its failure unless clearing it starts the resource: otherwise it would forget
    where it cannot run, and lead its group there later.
    """
    configuration = Configuration(cib)
    actions = predict(cleanup.cleared(cib, batch))
    if actions is None:
        return dict.fromkeys(batch, Outlook.NO_PREDICTION)
    started = {configuration.container(a.resource) for a in actions if a.action in _HARMLESS}
    idle = (
        each
        for each in batch
        if each.outlook is Outlook.RETRY and each.resource.partition(":")[0] not in started
    )
    # Even the stop of a resource that was just started counts: the scheduler would not settle.
    harmful = (each for each in actions if each.action not in _HARMLESS)
    found = dict.fromkeys(idle, Outlook.NO_START) | _blame(harmful, batch, configuration)
    if found or (failing := cleanup.failed_again(cib, batch)) is None:
        return found
    actions = predict(failing)
    if actions is None:
        return dict.fromkeys(batch, Outlook.NO_PREDICTION)
    return _blame(_on_running(actions, batch, facts), batch, configuration)


def _on_running(
    actions: Iterable[Action], batch: Sequence[Failure], facts: Facts
) -> Iterator[Action]:
    """Yield the fences, and the actions that disturb a resource that runs now."""
    running = {(name.partition(":")[0], n) for name, nodes in facts.running.items() for n in nodes}
    active = {name for name, _ in running}
    retried = {(name, e.node) for e in batch if e.outlook is Outlook.RETRY for name in e.parts}
    for each in actions:
        # For a resource that seems active on two nodes, the action names only one of them.
        runs = each.resource in active and (each.resource, each.node) not in retried - running
        if each.action == "fence" or (runs and each.action not in _HARMLESS):
            yield each


def _blame(
    harmful: Iterable[Action], batch: Sequence[Failure], configuration: Configuration
) -> dict[Failure, Outlook]:
    """Return the failures that cause these actions; all, if one cannot be attributed."""
    disturbed = {configuration.component(each.resource) for each in harmful}
    attributed = disturbed <= {each.component for each in batch}
    blamed = (each for each in batch if each.component in disturbed or not attributed)
    return dict.fromkeys(blamed, Outlook.DISTURBS)
