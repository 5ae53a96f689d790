"""Whether a spec's database fails over without waiting for EC2's stop (ADR 94)."""

from collections.abc import Iterator

from muster_common.pacemaker import fallback
from muster_common.pacemaker.values import is_true
from muster_common.postgresql.options import AGENT
from muster_common.safety import commit_fence, fence_holds
from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AddressAgent, AnyAddress
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Options
from muster_spec.tables import resource_ids


def has_database(spec: Spec) -> bool:
    """Return True if the spec has muster's PostgreSQL."""
    return _find_database(spec) is not None


def obstacles(spec: Spec) -> tuple[str, ...]:
    """Return why the fences of a resolved spec wait for EC2; nothing if they need not."""
    database = _find_database(spec)
    clone = database.clone if database and isinstance(database.clone, dict) else {}
    metas = _list_own_meta(spec, database) if database else []
    setup = commit_fence.Setup(
        size=spec.cluster.size,
        has_database=database is not None,
        has_remotes=bool(spec.remote.max),
        has_notifications=is_true(scalar((spec.resource_defaults | clone).get("notify", ""))),
        fence_agents=[spec.fencing.agent, *(each.agent for each in spec.stonith)],
        switches=[
            scalar(options.get(commit_fence.SWITCH, ""))
            for options in (spec.fencing.options, *(each.options for each in spec.stonith))
        ],
        min_copies=[scalar(database.options.get("min_copies", ""))] if database else [],
        policies=[scalar(spec.property.get("no-quorum-policy", ""))],
        requires=[scalar(meta.get("requires", "")) for meta in metas],
        recoveries=[scalar(meta.get("multiple-active", "")) for meta in metas],
        lockers=[
            each.id
            for each in spec.resource
            if commit_fence.shares_locks(each.agent.rpartition(":")[2], each.options)
        ],
    )
    return (*setup.find_obstacles(), *(_find_membership_obstacles(spec) if database else ()))


def may_end_early(spec: Spec) -> bool:
    """Return True if a fence can succeed while EC2 still shows the instance as running."""
    return spec.fencing.has_fallback or (has_database(spec) and not obstacles(spec))


def list_waiting(spec: Spec) -> set[str]:
    """Return the primitives that a fence hold keeps stopped if their node is lost."""
    if (database := _find_database(spec)) is None:
        return set()
    free = {database.id, resource_ids.fence_device(spec), resource_ids.watchdog_device(spec)}
    free.update(each.id for each in spec.stonith)
    for address in _list_own_addresses(spec, database):
        free.update(resource_ids.address_resources(address))
    members = resource_ids.members_of(spec)
    for cloned in resource_ids.cloned_entries(spec):
        meta = spec.resource_defaults | (cloned.clone if isinstance(cloned.clone, dict) else {})
        if fence_holds.is_plain_clone([(k, scalar(v)) for k, v in meta.items()], spec.cluster.size):
            free.update(members.get(cloned.id, ()))
    return set(resource_ids.wanted_ids(spec)) - free


def list_further_databases(spec: Spec) -> list[str]:
    """Return the databases beside the first. A fence of their primary waits for EC2."""
    return [each.id for each in spec.resource if each.agent == AGENT][1:]


def _find_database(spec: Spec) -> Resource | None:
    return next((each for each in spec.resource if each.agent == AGENT), None)


def _list_own_addresses(spec: Spec, database: Resource) -> list[AnyAddress]:
    names = {database.id, resource_ids.clone_id(database)}
    placed = {each.group for each in spec.address if each.with_ in names}
    ips = (each for each in spec.floating_ips if each.agent is AddressAgent.MUSTER)
    own: tuple[AnyAddress, ...] = (*ips, *spec.balancers, *spec.dns_names)
    return [each for each in own if each.group in placed]


def _list_own_meta(spec: Spec, database: Resource) -> list[Options]:
    """Return the meta attributes that can apply to the database or its addresses."""
    groups = {each.group for each in _list_own_addresses(spec, database)}
    return [
        *(spec.resource_defaults, *(each.meta for each in spec.resource_defaults_set)),
        *(database.meta, database.clone if isinstance(database.clone, dict) else {}),
        *(each.meta for each in spec.group if each.id in groups),
    ]


def _find_membership_obstacles(spec: Spec) -> Iterator[str]:
    if spec.quorum.device is not None:
        yield "the cluster has a quorum device"
    for name in fallback.UNEVEN_QUORUM:
        if getattr(spec.quorum, name):
            yield f"[quorum] sets {name}"
