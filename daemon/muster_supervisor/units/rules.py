"""What the CIB and systemd's properties mean for a resource's unit. No I/O."""

import math
import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple
from xml.etree.ElementTree import Element

from muster_common.health import checks as health_checks
from muster_common.host.unit_state import STOP_RESERVE, State
from muster_common.model.reports import unit_reports
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.failure_options import Configuration
from muster_common.records import data_ledger

STARTED_BY = ("TriggeredBy", "WantedBy", "RequiredBy", "UpheldBy", "BoundBy")
NEEDS = ("Requires", "BindsTo", "Triggers", "ConsistsOf")
PROPERTIES = (
    *("Id", "LoadState", "ActiveState", "UnitFileState", "Type", "ExecStartPre"),
    *("ExecStartPost", "TimeoutStartUSec", "TimeoutStopUSec", *STARTED_BY, *NEEDS),
)
_PATH = re.compile(r"/[\w/.@+-]+", re.ASCII)  # what a unit file takes literally
_SYSTEMD_TIMEOUT = 90.0  # seconds; a unit with the default has not asked for anything
_PACEMAKER_TIMEOUT = 20.0  # seconds, of an operation without one


class Service(NamedTuple):
    """A resource that is a unit; the timeouts are those of its operations, in seconds."""

    resource: str
    unit: str
    agent: str
    is_cloned: bool
    start_timeout: float
    stop_timeout: float
    directories: tuple[str, ...] = ()  # of its `data`
    filled: tuple[str, ...] = ()  # those of them that must not be emptied while it is disabled
    abandoned: tuple[str, ...] = ()  # those that no resource mounts


def services(cib: Element) -> tuple[Service, ...]:
    """Return the resources that are units of the node itself."""
    configuration, directories = Configuration(cib), _directories(cib)
    filled = _find_filled(cib)
    mounted = {each.directory for each in data_ledger.read_bindings(cib).values()}
    return tuple(
        Service(
            name,
            unit,
            kill_request.agent_of(primitive),
            top.tag in {"clone", "master"},
            configuration.timeout(name, "start") or _PACEMAKER_TIMEOUT,
            configuration.timeout(name, "stop") or _PACEMAKER_TIMEOUT,
            directories.get(name, ()),
            tuple(each for each in directories.get(name, ()) if each in filled),
            tuple(each for each in directories.get(name, ()) if each not in mounted),
        )
        for top in cib.iterfind("configuration/resources/*")
        if top.tag != "bundle"
        for primitive in top.iter("primitive")
        if (unit := kill_request.unit_of(primitive)) and (name := primitive.get("id", ""))
    )


def _directories(cib: Element) -> dict[str, tuple[str, ...]]:
    """Return resource -> the directories that muster mounts for it, or that it has lost."""
    bindings, entries = data_ledger.read_bindings(cib).values(), data_ledger.read(cib)
    given_up = {(each.store, each.directory) for each in entries.values() if each.is_given_up}
    found: dict[str, tuple[str, ...]] = {}
    for directory, users in (
        *((x.directory, x.users) for x in bindings if (x.store, x.directory) not in given_up),
        *((x.entry.directory, x.users) for x in data_ledger.find_abandoned(entries, cib)),
    ):
        for name in users if _PATH.fullmatch(directory) else ():
            found[name] = (*found.get(name, ()), directory)
    return found


def _find_filled(cib: Element) -> set[str]:
    """Return the directories that only their one service may empty."""
    bindings = data_ledger.read_bindings(cib).values()
    return {each.directory for each in bindings if len(each.users) == 1 and not each.may_be_empty}


def starter(state: State, outsiders: Mapping[str, State]) -> str:
    """Return the unit to disable so that systemd does not start this one; "" if it does not.

    Args:
        state: the unit's properties.
        outsiders: those of the units in its `STARTED_BY` that are no resources.
    """
    related = [outsiders[name] for name in state.words(*STARTED_BY) if name in outsiders]
    # An init script or a line of fstab is not "enabled", but a target of the boot wants it.
    if state.is_enabled or any(
        each["Id"].endswith(".target") and each.is_running for each in related
    ):
        return state["Id"]
    return next((each["Id"] for each in related if each.is_enabled or each["WantedBy"]), "")


def conflicts(service: Service, state: State) -> Iterator[Report]:
    """Yield the operations that end before the unit's own timeout."""
    start, stop = state.timeout("start"), state.timeout("stop")
    waits = state["Type"] not in {"simple", "exec", "idle"} or state.commands(
        "ExecStartPre", "ExecStartPost"
    )
    # No limit is the default of a oneshot's start, and no operation could match it.
    if waits and service.start_timeout < start and start not in {_SYSTEMD_TIMEOUT, math.inf}:
        detail = f"{start:.0f}/{service.start_timeout:.0f}"
        yield Report(unit_reports.START_TIMEOUT, service.unit, detail)
    needed = stop + STOP_RESERVE if math.isfinite(stop) else health_checks.UNIT_TIMEOUT
    if service.stop_timeout < needed and stop not in {0, _SYSTEMD_TIMEOUT}:
        detail = f"{stop:.0f}/{service.stop_timeout:.0f}"
        yield Report(unit_reports.STOP_TIMEOUT, service.unit, detail)
