"""How soon a failure of a resource is noticed, and when it expires, since edition 2."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from muster_common.pacemaker_config.pcs_arguments import interval
from muster_common.spec.schema import Resource, Scalar, Spec

FAILURE_TIMEOUT = "failure-timeout"
EXPIRY = 150  # seconds, unless an action may take longer
_MARGIN = 30  # seconds by which a failure outlasts the longest action
# One D-Bus call in Pacemaker's executor. The timeout is Pacemaker's own recommendation.
UNIT_MONITOR: Mapping[str, str] = {"interval": "2s", "timeout": "100s"}
# Keys of the spec on which the failure timeouts depend.
INPUTS = frozenset(
    {
        *("resource", "group", "bundle", f"resource-defaults.{FAILURE_TIMEOUT}"),
        *("resource-defaults-set", "resource-op-defaults-set", "resource-op-defaults.timeout"),
    }
)
_UNTIL_CLEANUP = frozenset({"block", "standby", "stop"})  # values of on-fail that expiry would undo


def is_unit(agent: str) -> bool:
    """Return True for the agent of a systemd unit."""
    return agent.startswith(("systemd:", "service:"))


def with_defaults(spec: Spec, resource: Resource) -> Resource:
    """Return a resource with the monitor and the failure timeout that the spec leaves open."""
    if spec.edition < 2:
        return resource
    operations, meta = dict(resource.operations), dict(resource.meta)
    if is_unit(resource.agent):
        monitor = operations.get("monitor", dict(UNIT_MONITOR))
        if isinstance(monitor, dict):
            operations["monitor"] = {"interval": UNIT_MONITOR["interval"], **monitor}
    if meta.setdefault(FAILURE_TIMEOUT, own_timeout(spec, resource)) == "":
        del meta[FAILURE_TIMEOUT]
    return replace(resource, operations=operations, meta=meta)


def expiry(spec: Spec) -> int:
    """Return the seconds after which failures expire by default.

    Pacemaker acts on no failure while any action runs, and drops one that has expired by then
    (Pacemaker Explained, `failure-timeout`). So it exceeds the longest timeout of the spec.
    """
    operations = (
        *(options for resource in spec.resource for _, options in resource.actions),
        *(each.meta for each in spec.resource_op_defaults_set),
        spec.resource_op_defaults,
    )
    return max(EXPIRY, *(_seconds(each, "timeout") + _MARGIN for each in operations))


def own_timeout(spec: Spec, resource: Resource) -> str:
    """Return the failure timeout of a resource for which the cluster's is wrong, else "".

    With a slow monitor each failure would expire before the next one is counted, and the resource
    would never reach its migration threshold.
    """
    if any(FAILURE_TIMEOUT in meta for meta in _inherited(spec, resource)):
        return ""
    if any(options.get("on-fail") in _UNTIL_CLEANUP for _, options in resource.actions):
        return "0s"  # never
    cycles = (
        _seconds(each, "interval") + _seconds(each, "timeout") for _, each in resource.actions
    )
    longest = max(cycles, default=0)
    return f"{2 * longest}s" if longest + _MARGIN > expiry(spec) else ""


def _inherited(spec: Spec, resource: Resource) -> Iterator[Mapping[str, Scalar]]:
    """Yield the tables of the spec from which a resource may inherit meta attributes."""
    groups = [each for each in spec.group if each.id == resource.group]
    yield spec.resource_defaults
    yield from (each.meta for each in spec.resource_defaults_set)
    yield from (each.meta for each in groups)
    yield from (each.meta for each in spec.bundle if each.id == resource.bundle)
    clones = (resource.clone, *(each.clone for each in groups))
    yield from (each for each in clones if isinstance(each, dict))


def _seconds(options: Mapping[str, Scalar], key: str) -> int:
    """Return a time of an operation; 0 if the spec has none, or none that is a plain duration."""
    milliseconds = interval("", {"interval": options.get(key, 0)})
    return milliseconds // 1000 if isinstance(milliseconds, int) else 0
