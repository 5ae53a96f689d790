"""`adopt`: take over a running cluster without stopping a resource.

muster's fence device is created and started first. Only then is its predecessor deleted. Everything
else stays as it is. The spec names the cluster's values, so the migration only records its level.
"""

from collections.abc import Iterable, Iterator
from copy import deepcopy
from dataclasses import replace
from xml.etree.ElementTree import Element, tostring

from muster_common.errors import HelperError, NoClusterError
from muster_common.host import cluster_mark
from muster_common.host.runner import require_success
from muster_common.messages.cluster import adoption as messages
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.model.config_diff import Owner
from muster_common.model.placement import ResourceState
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.live import replace_from_input, wait_for_idle
from muster_helper.bootstrap import node_attributes
from muster_helper.bootstrap.build_cib import facts_for, wanted
from muster_helper.checks.guards import refuse, unless_ours, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.host_setup.prepare_node import prepare
from muster_helper.maintenance.export_cluster import obstacles, read
from muster_helper.system.node import Host
from muster_spec.plan import build
from muster_spec.protocol.helper_protocol import ConfigureParams, Done, PrepareParams, members_of
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec, Tags
from muster_spec.tables import nodes
from muster_spec.tables.fencing.fence_agents import stops_instances
from muster_spec.tables.fencing.predecessor import predecessor, redirect
from muster_spec.tables.live import targets
from muster_spec.tables.resource_ids import fence_device

_TIMEOUT = 90.0  # seconds; typically 1
_START = 120  # seconds in which the new device must start


def adopt(host: Host, params: ConfigureParams) -> Done:
    """Take the running cluster over. Idempotent.

    Raises:
        HelperError: it is another cluster, no root-owned file names it, or it cannot be adopted.
    """
    found = Snapshot(host, params.identity)
    unless_ours(found, params.identity)
    unless_running(found)
    _unless_named(host)
    spec, live = wanted(host, params), read(found)
    against = tuple(obstacles(found, live, spec))
    if against or {*live.members} != {*members_of(params.identity)}:
        refuse(messages.refusal(against))
    changed = [*prepare(host, PrepareParams()).changed, *_fencing(found, params, spec)]
    cluster_mark.write(host.paths, params.identity.uuid)
    have = nodes.live_values(found.cib)
    values = node_attributes.wanted_values(host, spec, members_of(params.identity))
    lacking = {place: value for place, value in values.items() if have.get(place) != value}
    return Done((*changed, *node_attributes.assign(host, lacking)))


def _unless_named(host: Host) -> None:
    """Refuse unless a root-owned file names a cluster: root does not trust tags alone."""
    try:
        host.settings(Tags())
    except NoClusterError:
        refuse(messages.ADOPTION_SPEC_MISSING(path=host.paths.spec))


def _fencing(found: Snapshot, params: ConfigureParams, spec: Spec) -> Iterator[str]:
    host, device, root = found.host, fence_device(spec), deepcopy(found.cib)
    kept = {device, *(each.id for each in spec.stonith)}
    old = predecessor(root, found.nodes.keys(), kept) if stops_instances(spec) else None
    if not cib.has_resource(root, device):
        mapped = targets(old) if old is not None else {}
        remotes = cib.remote_nodes(root).items()
        fenced = tuple(Member(mapped[name], name, at) for name, at in remotes if name in mapped)
        spec, facts = facts_for(host, params, spec)
        for command in build.commands(spec, replace(facts, remotes=fenced)):
            if command.owner == Owner("stonith", device):
                _pcs(host, *command.argv)
        yield f"{device} fences the members"
    host.reach("adopt:middle")
    moved = redirect(root, old, device) if old is not None else []
    # In an opt-in cluster the new device starts only with the locations of the old one.
    _replace(host, (each for each in moved if each.tag == "rsc_location"))
    host.say(f"waiting until {device} has started")
    host.run(wait_for_idle(_START), timeout=_START + _TIMEOUT)
    shown = cluster_state.read(found.again().cluster)
    started = shown.resources if shown is not None else ()
    if not any(one.id == device and one.state is ResourceState.STARTED for one in started):
        raise HelperError(messages.DEVICE_NOT_STARTED(device=device), refused=False)
    if old is not None:
        _replace(host, (each for each in moved if each.tag != "rsc_location"))
        _pcs(host, "stonith", "delete", old.get("id", ""))
        yield f"{device} has replaced {old.get('id')}"


def _replace(host: Host, elements: Iterable[Element]) -> None:
    for each in elements:
        ran = host.run(replace_from_input(), timeout=_TIMEOUT, stdin=tostring(each))
        require_success(ran, COMMAND_FAILED(command=f"cibadmin --replace {each.get('id')}"))


def _pcs(host: Host, *words: str) -> None:
    host.say(f"pcs {' '.join(words[:3])}")
    ran = host.run(["pcs", *words], timeout=_TIMEOUT)
    require_success(ran, COMMAND_FAILED(command=f"pcs {' '.join(words[:3])}"))
