"""Reads the failures of resources from crm_mon's status and the CIB."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from xml.etree.ElementTree import Element

from muster_common.model.reports.retries import Key, Outlook
from muster_common.pacemaker import cib_reader, crm_mon
from muster_common.pacemaker.crm_mon import Resource
from muster_common.pacemaker.failure_options import Configuration
from muster_common.safety import activity, holds
from muster_common.safety.holds import Action

_ATTRIBUTE = re.compile(r"(fail-count|last-failure)-(.+)#(.+)_([0-9]+)")
UNTIL_CLEANUP = {"block", "stop", "standby", "fence"}  # values of on-fail
_AFFECTS_NODE = {"standby", "fence"}
_DEGRADED = {"190", "191"}  # exit codes that Pacemaker shows, but treats as success
_PROBE_RESULTS = {"0", "7", "8"}
_HARD = {"2", "3", "4", "5", "6"}  # exit codes that ban a resource without a fail count
_SOFT_STATUS = {"0", "2", "4"}  # done, timed out, error


@dataclass(frozen=True)
class Entry:
    """A failed operation in a resource's history; `interval` is in milliseconds."""

    resource: str
    id: str
    call: str
    action: str
    interval: int
    code: str
    hard: bool
    ignored: bool  # by on-fail
    at: int = 0  # call ids begin again when a node boots
    persists: bool = field(default=False, compare=False)  # an ignored monitor has not passed since


@dataclass(frozen=True)
class Attribute:
    """A node attribute that counts or dates the failures of one operation."""

    resource: str
    name: str
    value: str
    action: str
    interval: int

    @property
    def is_count(self) -> bool:
        """Return True for a fail count. An ignored failure has only a date."""
        return self.name.startswith("fail-count-")


@dataclass(frozen=True)
class Failure:
    """The failures on one node of a resource and of those that name it as their `container`.

    Attributes:
        resource: the id; with its number for an instance of a unique clone.
        node: its name.
        entries: the failed operations.
        attributes: the fail counts and their dates.
        outlook: `RETRY`, `CLEAR`, or what forbids both.
        runs_here: the resource runs on this node.
        monitor_cycle: seconds that its monitors may need to detect the next failure.
        component: see `Configuration.component`.
    """

    resource: str
    node: str
    entries: tuple[Entry, ...] = ()
    attributes: tuple[Attribute, ...] = ()
    outlook: Outlook = Outlook.RETRY
    runs_here: bool = False
    monitor_cycle: float = 0.0
    component: str = ""

    @property
    def key(self) -> Key:
        """Return the resource and the node."""
        return self.resource, self.node

    @property
    def parts(self) -> tuple[str, ...]:
        """Return the resources that have failed."""
        counted = {each.resource for each in self.attributes}
        return tuple(sorted(counted.union(each.resource for each in self.entries)))

    @property
    def is_ban(self) -> bool:
        """Return True if it may be the reason why the resource does not run on this node."""
        counts = any(each.is_count for each in self.attributes)
        return not self.runs_here and (counts or any(each.hard for each in self.entries))

    @property
    def needs_probe(self) -> bool:
        """Return True if the whole history must be erased, and not only its failed operations.

        A probe of a resource that runs, here or elsewhere, can get it restarted, so it is avoided.
        But a node reports its last failure again to each new DC, and a hard one would then be back
        in force.
        """
        if self.runs_here:
            return False
        return self.outlook is Outlook.RETRY or any(each.hard for each in self.entries)


@dataclass(frozen=True)
class Facts:
    """The cluster, as far as retries depend on it.

    Attributes:
        failures: on online nodes.
        running: resource -> the nodes on which it runs.
        unsettled: resources that are being started, stopped or recovered.
        is_held: the status shows an activity for which retries wait.
        epoch: the version of the configuration.
    """

    failures: tuple[Failure, ...] = ()
    running: Mapping[str, frozenset[str]] = field(default_factory=dict)
    unsettled: frozenset[str] = frozenset()
    is_held: bool = False
    epoch: str = ""


def read(status: Element, cib: Element, configuration: Configuration) -> Facts:
    """Return the facts from crm_mon's XML and the CIB."""
    instances: dict[str, list[Resource]] = defaultdict(list)  # with those that it contains
    running: dict[str, frozenset[str]] = defaultdict(frozenset)
    resources = crm_mon.resources(status)
    for each in resources:
        instances[configuration.container(each.id)].append(each)
        if each.is_running:
            running[each.id] |= set(each.nodes)
    unpromoted = _unpromoted(resources)
    entries, attributes = _records(status, cib, configuration)
    failures = []
    for key in sorted({*entries, *attributes}):
        resource, node = key
        runs_here = node in running[resource]
        missing = resource in unpromoted or (
            not runs_here and any(map(_is_missing, instances[resource]))
        )
        hold = _hold([*entries[key], *attributes[key]], instances[resource], configuration)
        if missing and not hold and _may_affect_node(instances[resource], configuration):
            hold = Outlook.ON_FAIL
        names = {each.id for each in instances[resource]}
        failure = Failure(
            *key,
            entries=tuple(entries[key]),
            attributes=tuple(attributes[key]),
            outlook=hold or (Outlook.RETRY if missing else Outlook.CLEAR),
            runs_here=runs_here,
            monitor_cycle=max(map(configuration.monitor_cycle, names), default=0.0),
            component=configuration.component(resource),
        )
        failures.append(failure)
    return Facts(
        failures=tuple(failures),
        running={name: nodes for name, nodes in running.items() if nodes},
        unsettled=frozenset(
            name for name, all_ in instances.items() if any(map(_is_unsettled, all_))
        ),
        is_held=holds.reason(Action.RETRY, activity.of_status(status)) is not None,
        epoch=cib_reader.version(cib),
    )


def _hold(
    records: list[Entry | Attribute], instances: list[Resource], configuration: Configuration
) -> Outlook | None:
    """Return why only a person or Pacemaker may clear these records of one resource."""
    counted = [
        each for each in records if (not each.ignored if isinstance(each, Entry) else each.is_count)
    ]
    if any(each.action == "stop" for each in counted):
        return Outlook.FAILED_STOP
    if any(
        UNTIL_CLEANUP & configuration.on_fail(e.resource, e.action, e.interval) for e in counted
    ):
        return Outlook.ON_FAIL
    names = {each.resource for each in records}.union(each.id for each in instances)
    if any(map(configuration.has_own_timeout, names)):
        return Outlook.OWN_TIMEOUT
    if any(not each.managed or each.blocked for each in instances):
        return Outlook.UNMANAGED
    return None


def _may_affect_node(instances: list[Resource], configuration: Configuration) -> bool:
    """Return True if a failed attempt would get the node fenced or put in standby."""
    return any(
        _AFFECTS_NODE & configuration.on_fail(name, action, 0)
        for name in {each.id for each in instances}
        for action in ("monitor", "start", "promote")
    )


def _is_missing(instance: Resource) -> bool:
    return instance.role == "Stopped" and not instance.disabled


def _is_unsettled(instance: Resource) -> bool:
    return instance.failed or not (instance.is_running or instance.role == "Stopped")


def _unpromoted(resources: list[Resource]) -> set[str]:
    """Return the running resources of promotable clones that have no promoted instance."""
    instances = [each for each in resources if each.parents and each.parents[0].promotable]
    promoted = {each.parents[0] for each in instances if each.role == "Promoted"}
    return {each.id for each in instances if each.is_running and each.parents[0] not in promoted}


def _records(
    status: Element, cib: Element, configuration: Configuration
) -> tuple[dict[Key, list[Entry]], dict[Key, list[Attribute]]]:
    """Return the records of failures on online nodes; those of others end when they join."""
    online = {node.name for node in crm_mon.nodes(status) if node.online or node.unclean}
    entries: dict[Key, list[Entry]] = defaultdict(list)
    attributes: dict[Key, list[Attribute]] = defaultdict(list)
    for state in cib.iterfind("status/node_state"):
        node = state.get("uname", "")
        records: list[Entry | Attribute] = [*_entries(state, configuration), *_attributes(state)]
        for record in records:
            if node in online and configuration.is_known(record.resource):
                key = configuration.container(record.resource), node
                if isinstance(record, Entry):
                    entries[key].append(record)
                else:
                    attributes[key].append(record)
    return entries, attributes


def _attributes(state: Element) -> Iterator[Attribute]:
    for pair in state.iterfind("transient_attributes/instance_attributes/nvpair"):
        value = pair.get("value", "")
        if (found := _ATTRIBUTE.fullmatch(pair.get("name", ""))) and value not in {"", "0"}:
            yield Attribute(found[2], found[0], value, found[3], int(found[4]))


def _entries(state: Element, configuration: Configuration) -> Iterator[Entry]:
    for history in state.iterfind("lrm/lrm_resources/lrm_resource"):
        name = history.get("id", "")
        for each in filter(_has_failed, history):
            action, code = each.get("operation", ""), each.get("rc-code", "")
            interval = int(text) if (text := each.get("interval", "")).isdecimal() else 0
            ignored = configuration.on_fail(name, action, interval) == {"ignore"}
            hard = (code in _HARD and not ignored) or each.get("op-status") not in _SOFT_STATUS
            own, call, at = each.get("id", ""), each.get("call-id", ""), _changed_at(each)
            passed = (one for one in history if one.get("id") == f"{name}_{action}_{interval}")
            persists = ignored and interval > 0 and all(_changed_at(one) <= at for one in passed)
            yield Entry(name, own, call, action, interval, code, hard, ignored, at, persists)


def _changed_at(operation: Element) -> int:
    return int(text) if (text := operation.get("last-rc-change", "")).isdecimal() else 0


def _has_failed(operation: Element) -> bool:
    code, status = operation.get("rc-code"), operation.get("op-status")
    if status != "0":
        return status != "-1"  # pending
    if (operation.get("operation"), operation.get("interval")) == ("monitor", "0"):
        return code not in _PROBE_RESULTS | _DEGRADED
    expected = operation.get("transition-key", "").split(":")[2:3] or ["0"]
    return code not in {*expected, *_DEGRADED}
