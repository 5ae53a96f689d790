"""Leaves out of an exported spec what muster adds by itself since edition 2."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from muster_common.pacemaker_config import failure_handling, resources
from muster_common.pacemaker_config.failure_handling import FAILURE_TIMEOUT, UNIT_MONITOR, is_unit
from muster_common.spec.schema import Resource, Spec
from muster_helper.export.operations import Recommended, plain


def recommending(
    recommended: Callable[[str], Recommended], edition: int
) -> Callable[[str], Recommended]:
    """Return the operations that a resource gets where the spec names none, by agent."""

    def usual(agent: str) -> Recommended:
        own = {"monitor": (dict(UNIT_MONITOR),)} if edition >= 2 and is_unit(agent) else {}
        return {**recommended(agent), **own}

    return usual


def without_defaults(spec: Spec, defaults: Mapping[str, str]) -> Spec:
    """Return the spec that muster expands to this one; `defaults` are those in the CIB."""
    if spec.edition < 2:
        return spec
    # Only now is every timeout known on which the default depends.
    given = {**spec.resource_defaults, FAILURE_TIMEOUT: plain(defaults.get(FAILURE_TIMEOUT, ""))}
    if given[FAILURE_TIMEOUT] == f"{failure_handling.expiry(spec)}s":
        del given[FAILURE_TIMEOUT]
    spec = replace(spec, resource_defaults=given)
    bans = {each.id for each in resources.start_bans(spec)}
    return replace(
        spec,
        resource=tuple(_resource(spec, each) for each in spec.resource),
        constraint=tuple(each for each in spec.constraint if each.id not in bans),
    )


def _resource(spec: Spec, resource: Resource) -> Resource:
    operations, meta = dict(resource.operations), dict(resource.meta)
    monitor = operations.get("monitor")
    if is_unit(resource.agent) and isinstance(monitor, dict):
        operations["monitor"] = {"interval": "60s", **monitor}  # left out as the default of pcs
    resource = replace(resource, operations=operations)
    if meta.setdefault(FAILURE_TIMEOUT, "") == failure_handling.own_timeout(spec, resource):
        del meta[FAILURE_TIMEOUT]
    return replace(resource, meta=meta)
