"""`export`: the running cluster as a spec, and the obstacles to adopting it. Read-only."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial

from muster_common import redaction
from muster_common.errors import HelperError, SettingsError
from muster_common.host import cluster_mark
from muster_common.messages.cluster import adoption as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Part, Place
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.values import is_false
from muster_common.safety import holds
from muster_common.safety.holds import Action
from muster_helper.checks import preconditions
from muster_helper.checks.guards import unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_metadata, agent_operations
from muster_helper.migration.configuration import migrated
from muster_helper.system.node import Host
from muster_spec.plan.export import exported
from muster_spec.plan.validate import validate
from muster_spec.protocol.cluster_export import ClusterExport
from muster_spec.protocol.helper_protocol import ExportParams
from muster_spec.spec.loader import tables_of
from muster_spec.spec.schema import Spec, Tags
from muster_spec.tables import nodes
from muster_spec.tables.cluster import SIZES
from muster_spec.tables.facts import Facts, Metadata
from muster_spec.tables.live import Live
from muster_spec.tables.properties import FENCING_SWITCHES


def export(host: Host, params: ExportParams) -> ClusterExport:
    """Return the running cluster without secrets, for musterd. Raises MusterError."""
    found = with_secrets(host, adoption=params.adoption)
    return replace(found, spec=redaction.tree(found.spec))


def with_secrets(host: Host, *, adoption: bool) -> ClusterExport:
    """Return the running cluster as a spec, including secrets.

    Raises:
        HelperError: it does not run here, or its configuration cannot be read.
        SettingsError: its name is invalid.
    """
    found = Snapshot(host)
    unless_running(found)
    live = read(found) if adoption else _as_migrated(host, read(found))
    host.reach("export:middle")
    spec, unsupported = exported(live)
    return ClusterExport(
        tables_of(spec),
        unsupported,
        live.conf.get("totem", "cluster_uuid"),
        live.members,
        tuple(obstacles(found, live, spec)) if adoption else (),
    )


def _as_migrated(host: Host, live: Live) -> Live:
    """Leave out the former defaults of muster's own cluster: a spec that names them keeps them."""
    if not cluster_mark.is_valid(host.paths):
        return live
    try:  # the size only has to pass validation
        return replace(live, root=migrated(live.root, host.settings(Tags(live.name, 2)).spec))
    except SettingsError:  # an export is a way to replace a lost spec
        return live


def read(found: Snapshot) -> Live:
    """Return the cluster's configuration, with access to the metadata of this node's agents."""
    host = found.host
    described = cache(partial(agent_operations.described, host))

    @cache
    def metadata(agent: str) -> Metadata | None:
        if not agent.startswith("stonith:"):
            return described(agent)[0]
        try:
            return agent_metadata.fence_agent(host, agent.removeprefix("stonith:"))
        except HelperError:
            return None

    return Live(
        found.cib,
        found.conf,
        found.nodes,
        host.region(),
        lambda agent: known.parameters if (known := metadata(f"stonith:{agent}")) else (),
        lambda agent: described(agent)[1],
        metadata,
        host.subnet(),
    )


def obstacles(found: Snapshot, live: Live, spec: Spec) -> Iterator[Problem]:
    """Yield every obstacle to adopting this cluster."""
    members = live.members
    if not live.conf.get("totem", "cluster_uuid"):
        yield messages.UUID_MISSING()
    if len(members) not in SIZES:
        yield messages.SIZE_UNFIT(count=len(members))
    away = preconditions.missing(holds.reasons(Action.ADOPT, preconditions.activities(found)))
    if away:
        yield messages.NODES_NOT_ONLINE(nodes=away, first=away.partition(",")[0])
    properties = cib_reader.properties(live.root)
    if any(is_false(properties.get(name, "")) for name in FENCING_SWITCHES):
        yield messages.FENCING_DISABLED()
    yield from validate(spec, Facts(subnet=found.host.subnet()))
    unknown = [member for member in members if not member.instance_id]
    if unknown:
        pairs = ";".join(f"{member.name}:{member.instance_id or 'i-ID'}" for member in members)
        names = ", ".join(member.name for member in unknown)
        if plugs := ", ".join(live.plugs[each.name] for each in unknown if each.name in live.plugs):
            yield messages.INSTANCES_NOT_BY_ID(nodes=names, plugs=plugs, map=pairs)
        else:
            yield messages.INSTANCES_UNKNOWN(nodes=names, map=pairs)
    else:
        yield from _of_instances(found.host, spec, live)


def _of_instances(host: Host, spec: Spec, live: Live) -> Iterator[Problem]:
    """Yield the obstacles found in EC2's description of the members' instances."""
    members, attributes = live.members, nodes.live_values(live.root)
    region, tag, name = host.region(), spec.discovery.tag, spec.cluster.name
    try:
        there = host.instances([member.instance_id for member in members], region)
    except HelperError as failed:
        yield failed.problem
        return
    for member in members:
        one = there.get(member.instance_id)
        addresses = one.addresses if one is not None else frozenset[str]()
        if member.address not in addresses:
            yield messages.INSTANCE_DIFFERS(
                node=member.name,
                instance=member.instance_id,
                addresses=", ".join(sorted(addresses)) or "no address",
                address=member.address,
            )
        zone = attributes.get(Place("node", member.name, Part.ATTRIBUTE, nodes.ZONE))
        if zone and one is not None and one.zone and zone != one.zone:
            yield messages.ZONE_DIFFERS(node=member.name, value=zone, zone=one.zone)
    untagged = sorted(each for each, one in there.items() if one.tags.get(tag) != name)
    if untagged:
        yield messages.INSTANCES_UNTAGGED(
            instances=" ".join(untagged), tag=tag, cluster=name, region=region
        )
