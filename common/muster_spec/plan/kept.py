"""The values with which a CIB without a mark runs the distribution's agents (ADR 97).

Most cannot change without a restart, and a faster monitor of a unit would fail more often during
`systemctl daemon-reexec`. So the migration leaves them, and they are no drift. A change of the
cluster's agents updates them.
"""

from muster_common.health.checks import SERVICE_AGENT
from muster_common.model.config_diff import Owner, Part, Place
from muster_common.text.durations import milliseconds
from muster_spec.cib.operations import options_of
from muster_spec.spec.sections.resources import is_unit
from muster_spec.tables.addresses.base import GUARD, UNGUARDED_OPERATIONS, address_owners
from muster_spec.tables.fencing.devices import devices
from muster_spec.tables.resource_ids import START_BAN
from muster_spec.tables.resources.unit_monitors import PCS_INTERVAL, UNIT_MONITOR
from muster_spec.tables.sides import Sides

_UNIT_MONITOR = {**UNIT_MONITOR, "interval": PCS_INTERVAL}
# An option of fence_aws -> its stored value, and muster's default.
_FENCING = {
    "pcmk_action_limit": ("", "-1"),
    "pcmk_monitor_retries": ("", "1"),
    "power_timeout": ("120", "80"),
    "skip_os_shutdown": ("true", "false"),  # on Xen
}


def is_kept(place: Place, sides: Sides) -> bool:
    """Return True if the cluster has such a value, and the spec names no other."""
    if place.kind == "constraint":
        name = place.owner.removesuffix(START_BAN)
        return name != place.owner and _is_unguarded(Owner("resource", name), sides)
    owner = Owner(place.kind, place.owner)
    wanted, live = sides.of(owner)
    was, wish = live.get(place, ""), wanted.get(place, "")
    agent = live.get(Place(*owner, Part.AGENT), "")
    if agent == "stonith:fence_aws" and _FENCING.get(place.name) == (was, wish):
        return place.name not in dict(devices(sides.spec))[place.owner].fencing.options
    action = place.operation.action if place.operation else ""
    if _is_unguarded(owner, sides):
        if place.part == Part.OPTION:
            return place.name in {GUARD, "monapi"} and not was
        if place.operation is None or action not in UNGUARDED_OPERATIONS:
            return False
        former = {"interval": "0s", **UNGUARDED_OPERATIONS[action]}
        return options_of(place.operation, live) in ({}, former)  # the probe is new
    is_service = is_unit(agent) or agent == SERVICE_AGENT  # a replaced agent keeps the operations
    if not is_service or action != "monitor" or wish != UNIT_MONITOR.get(place.name):
        return False
    is_former = milliseconds(was) == milliseconds(_UNIT_MONITOR[place.name])
    return is_former and (place.owner, place.name) not in sides.derived(_list_named)


def _list_named(sides: Sides) -> set[tuple[str, str]]:
    """Return each resource with the options that the spec gives its monitors."""
    return {
        (each.id, name)
        for each in sides.spec.resource
        for action, options in each.actions
        for name in options
        if action == "monitor"
    }


def _is_unguarded(owner: Owner, sides: Sides) -> bool:
    wanted, live = sides.of(owner)
    guard = Place(*owner, Part.OPTION, GUARD)
    is_address = owner in sides.derived(address_owners)
    return is_address and bool(live) and guard in wanted and guard not in live
