"""Whether a spec's database fails over without waiting for EC2's stop (ADR 94)."""

from collections.abc import Iterator

from muster_common.pacemaker import fallback
from muster_common.postgresql.options import AGENT
from muster_common.safety import commit_fence
from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AddressAgent, AnyAddress
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables import resource_ids
from muster_spec.tables.fencing.watchdog import list_meta


def has_database(spec: Spec) -> bool:
    """Return True if the spec has muster's PostgreSQL."""
    return any(each.agent == AGENT for each in spec.resource)


def obstacles(spec: Spec) -> tuple[str, ...]:
    """Return why the fences of a resolved spec wait for EC2; nothing if they need not."""
    database = next((each for each in spec.resource if each.agent == AGENT), None)
    setup = commit_fence.Setup(
        size=spec.cluster.size,
        has_database=database is not None,
        fence_agents=[spec.fencing.agent, *(each.agent for each in spec.stonith)],
        switches=[
            scalar(options.get(commit_fence.SWITCH, ""))
            for options in (spec.fencing.options, *(each.options for each in spec.stonith))
        ],
        min_copies=[scalar(database.options.get("min_copies", ""))] if database else [],
        policies=[scalar(spec.property.get("no-quorum-policy", ""))],
        requires=[scalar(meta.get("requires", "")) for meta in list_meta(spec)],
        recoveries=[scalar(meta.get("multiple-active", "")) for meta in list_meta(spec)],
        others=_list_others(spec, database) if database else (),
    )
    return (*setup.find_obstacles(), *(_find_membership_obstacles(spec) if database else ()))


def may_end_early(spec: Spec) -> bool:
    """Return True if a fence can succeed while EC2 still shows the instance as running."""
    return spec.fencing.has_fallback or (has_database(spec) and not obstacles(spec))


def _list_others(spec: Spec, database: Resource) -> set[str]:
    names = {database.id, resource_ids.clone_id(database)}
    placed = {each.group for each in spec.address if each.with_ in names}
    own: list[AnyAddress] = [
        each for each in spec.floating_ips if each.agent is AddressAgent.MUSTER
    ]
    covered = {database.id, resource_ids.fence_device(spec), resource_ids.watchdog_device(spec)}
    covered.update(each.id for each in spec.stonith)
    for each in (*own, *spec.balancers):
        covered.update(resource_ids.address_resources(each) if each.group in placed else ())
    return set(resource_ids.wanted_ids(spec)) - covered


def _find_membership_obstacles(spec: Spec) -> Iterator[str]:
    if spec.quorum.device is not None:
        yield "the cluster has a quorum device"
    for name in fallback.UNEVEN_QUORUM:
        if getattr(spec.quorum, name):
            yield f"[quorum] sets {name}"
    if spec.remote.max:
        yield "the cluster has remote nodes"
    if spec.shared_disk:
        yield "the nodes share a disk"
