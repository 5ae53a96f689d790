"""How soon a failure of a `[[resource]]` is noticed, and when it expires, since edition 2.

The cluster-wide `failure-timeout` is a resource default (`stonith.resource_defaults`). This module
has the defaults that depend on the resource.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from muster_common.pacemaker_config.pcs_arguments import interval
from muster_common.spec.schema import Resource, Scalar, Spec

FAILURE_TIMEOUT = "failure-timeout"
EXPIRY = 120  # seconds; no action of muster's own resources may take longer
# One D-Bus call in Pacemaker's executor. The timeout is Pacemaker's own recommendation.
UNIT_MONITOR: Mapping[str, str] = {"interval": "2s", "timeout": "100s"}
# Keys of the spec on which `own_timeout` depends.
INPUTS = frozenset(
    {"resource", "group", "bundle", "resource-defaults-set", f"resource-defaults.{FAILURE_TIMEOUT}"}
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


def own_timeout(spec: Spec, resource: Resource) -> str:
    """Return the failure timeout of a resource for which the cluster's is wrong, else "".

    With slow operations a failure could expire before Pacemaker acts on it, or before the next one
    is counted, so that the resource would never reach its migration threshold.
    """
    if any(FAILURE_TIMEOUT in meta for meta in _inherited(spec, resource)):
        return ""
    if any(options.get("on-fail") in _UNTIL_CLEANUP for _, options in resource.actions):
        return "0s"  # never
    longest = max((_cycle(options) for _, options in resource.actions), default=0)
    return f"{2 * longest}s" if longest > EXPIRY else ""


def _inherited(spec: Spec, resource: Resource) -> Iterator[Mapping[str, Scalar]]:
    """Yield the tables of the spec from which a resource may inherit meta attributes."""
    groups = [each for each in spec.group if each.id == resource.group]
    yield spec.resource_defaults
    yield from (each.meta for each in spec.resource_defaults_set)
    yield from (each.meta for each in groups)
    yield from (each.meta for each in spec.bundle if each.id == resource.bundle)
    clones = (resource.clone, *(each.clone for each in groups))
    yield from (each for each in clones if isinstance(each, dict))


def _cycle(options: Mapping[str, Scalar]) -> int:
    """Return the seconds in which an operation finds a failure, as far as the spec says."""
    times = (interval("", {"interval": options.get(key, 0)}) for key in ("interval", "timeout"))
    return sum(each for each in times if isinstance(each, int)) // 1000
