"""Applies a plan to a copy of the running CIB, and predicts the actions with crm_simulate."""

import time
from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.messages.cluster.running import (
    PREDICTION_TOO_SLOW,
    WHOLE_CLUSTER_RESTARTS,
)
from muster_common.model.config_diff import PlannedCommand
from muster_common.pacemaker import cluster_state, live
from muster_common.pacemaker.transition import Action
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, offline
from muster_helper.system.node import Host

_BUDGET = 60.0  # seconds of pcs; the comparison itself must end within its own limit
_TIMEOUT = 30.0  # seconds for crm_simulate


def changes_cib(command: PlannedCommand) -> bool:
    """Return True for a command that `pcs -f` can run."""
    return command.program == "pcs" and not command.restart and command.argv[0] != "quorum"


def effects(
    found: Snapshot, swapped: Element, commands: Sequence[PlannedCommand]
) -> tuple[tuple[Action, ...], str]:
    """Return the actions that a plan causes, and why they are unknown ("" if they are known).

    Args:
        found: the running cluster.
        swapped: its CIB after the plan has replaced agents.
        commands: the plan.
    """
    host, deadline = found.host, time.monotonic() + _BUDGET

    def in_time(_words: offline.Arguments) -> None:
        if time.monotonic() > deadline:
            raise HelperError(PREDICTION_TOO_SLOW(count=len(commands)), refused=False)

    try:
        after = planned(host, swapped, commands, in_time)
        actions = live.Tools(host.run, _TIMEOUT).caused(found.cib, after)
        if any(each.restart for each in commands):
            actions += tuple(_restarts(found, {each.resource for each in actions}))
    except HelperError as error:
        return (), error.problem.sentence
    except ValueError as error:
        return (), str(error)
    # Pacemaker forgets the resources of a replaced agent without stopping them.
    forgotten = _primitives(found.cib) - _primitives(swapped)
    return tuple(each for each in actions if each.resource not in forgotten), ""


def planned(
    host: Host,
    swapped: Element,
    commands: Sequence[PlannedCommand],
    before: Callable[[offline.Arguments], None],
) -> Element:
    """Return the CIB after a whole plan; see `effects`. Raises HelperError."""
    # The commands before the last replacement are part of `swapped`.
    first = max((n + 1 for n, each in enumerate(commands) if each.element), default=0)
    return applied(host, swapped, [*filter(changes_cib, commands[first:])], before)


def applied(
    host: Host,
    root: Element,
    commands: Sequence[PlannedCommand],
    before: Callable[[offline.Arguments], None],
) -> Element:
    """Return a copy of a CIB with these commands applied. Raises HelperError."""
    draft = Element(root.tag, root.attrib)  # without the status, which only slows pcs down
    draft.extend([*root.iterfind("configuration"), Element("status")])
    with host.scratch() as folder:
        file = folder / "cib.xml"
        file.write_bytes(ElementTree.tostring(draft))
        offline.run(host, file, [each.argv for each in commands], before)
        changed = cib.parse(file.read_text(encoding="utf-8"))
    changed[:] = [*changed.iterfind("configuration"), *map(deepcopy, root.iterfind("status"))]
    return changed


def _restarts(found: Snapshot, named: set[str]) -> Iterator[Action]:
    cluster = cluster_state.read(found.cluster)
    for each in cluster.resources if cluster is not None else ():
        if each.node and not each.unmanaged and each.id not in named:
            yield Action("restart", each.id, each.node, why=WHOLE_CLUSTER_RESTARTS().what)


def _primitives(root: Element) -> set[str]:
    return {each.get("id", "") for each in root.iterfind("configuration/resources//primitive")}
