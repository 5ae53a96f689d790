"""The monitor of a unit that Pacemaker runs itself, where the spec omits it."""

from collections.abc import Mapping
from dataclasses import replace

from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource, is_unit

# One D-Bus call in Pacemaker's executor. The timeout is Pacemaker's own recommendation.
UNIT_MONITOR: Mapping[str, str] = {"interval": "2s", "timeout": "100s"}
PCS_INTERVAL = "60s"  # of a monitor that names none


def with_defaults(spec: Spec) -> tuple[Resource, ...]:
    """Return the resources, with the monitors that the spec omits."""

    def completed(resource: Resource) -> Resource:
        operations = dict(resource.operations)
        if is_unit(resource.agent) and (resource.default_operations or "monitor" in operations):
            monitor = operations.get("monitor", dict(UNIT_MONITOR))
            if isinstance(monitor, dict):
                operations["monitor"] = {"interval": UNIT_MONITOR["interval"], **monitor}
        meta = {k: v for k, v in resource.meta.items() if (k, v) != ("failure-timeout", "")}
        return replace(resource, operations=operations, meta=meta)

    return tuple(map(completed, spec.resource))


def without_defaults(spec: Spec) -> tuple[Resource, ...]:
    """Return the resources that `with_defaults` expands to those of an exported spec."""

    def reduced(resource: Resource) -> Resource:
        monitor = resource.operations.get("monitor")
        if not is_unit(resource.agent) or not isinstance(monitor, dict):
            return resource
        monitor = {"interval": PCS_INTERVAL, **monitor}  # an export omits pcs's default
        return replace(resource, operations={**resource.operations, "monitor": monitor})

    return tuple(map(reduced, spec.resource))
