"""`adopt`: a cluster that was made by hand becomes muster's; no resource stops for it.

It gets muster's fencing device, which uses the instances' role and is found by the cluster's name.
Only then the device goes that did the same under another name. Everything else stays as it is: the
spec says it already.
"""

from collections.abc import Iterator

from muster_common.cib import crm_mon
from muster_common.errors import HelperError, NoClusterError
from muster_common.messages.cluster import adoption as messages
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.model.cluster import ResourceState
from muster_common.model.helper_protocol import ConfigureParams, Done, PrepareParams, members_of
from muster_common.plan import build
from muster_common.spec.schema import Spec, Tags
from muster_common.tables import nodes
from muster_common.tables.fencing.fence_agents import EC2_AGENTS, stops_instances
from muster_common.tables.resource_ids import fence_device
from muster_helper.bootstrap import node_attributes
from muster_helper.bootstrap.build_cib import facts_for, wanted
from muster_helper.checks.guards import refuse, unless_ours, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import stonith_device
from muster_helper.host_setup.prepare_node import prepare
from muster_helper.maintenance.export_cluster import obstacles, read
from muster_helper.system.node import Host
from muster_helper.system.subprocesses import must

_TIMEOUT = 90.0  # seconds; a second at rest
_START = 120  # seconds in which the new device must start


def adopt(host: Host, params: ConfigureParams) -> Done:
    """Take the running cluster over. Idempotent.

    Raises:
        HelperError: it is another cluster, no file of root's names it, or it cannot be taken over.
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
    have = nodes.live_values(found.cib)
    values = node_attributes.wanted(host, spec, members_of(params.identity))
    lacking = {place: value for place, value in values.items() if have.get(place) != value}
    return Done((*changed, *node_attributes.assign(host, lacking)))


def _unless_named(host: Host) -> None:
    """Refuse unless a file of root's names a cluster: tags alone are not root's word."""
    try:
        host.settings(Tags())
    except NoClusterError:
        refuse(messages.ADOPTION_SPEC_MISSING(path=host.paths.spec))


def _fencing(found: Snapshot, params: ConfigureParams, spec: Spec) -> Iterator[str]:
    host, device = found.host, fence_device(spec)
    if found.cib.find(f".//primitive[@id='{device}']") is None:
        commands = build.commands(*facts_for(host, params, spec))
        [made] = (each.argv for each in commands if each.owner == ("stonith", device))
        _pcs(host, *made)
        yield f"{device} fences the members"
    host.reach("adopt:middle")
    host.say(f"waiting until {device} has started")
    host.run(["crm_resource", "--wait", f"--timeout={_START}"], timeout=_START + _TIMEOUT)
    shown = crm_mon.read(found.again().cluster)
    started = shown.resources if shown is not None else ()
    if not any(one.id == device and one.state is ResourceState.STARTED for one in started):
        raise HelperError(messages.DEVICE_NOT_STARTED(device=device), refused=False)
    for name in _replaced(found.again(), spec):
        _pcs(host, "stonith", "delete", name)
        yield f"{device} has replaced {name}"


def _replaced(found: Snapshot, spec: Spec) -> Iterator[str]:
    """Yield the devices that do what muster's does, and that no fencing level names."""
    device = fence_device(spec)
    wanted_map = stonith_device.host_map(found.cib, device)
    levels = found.cib.iterfind("configuration/fencing-topology/fencing-level")
    needed = {name for level in levels for name in level.get("devices", "").split(",")}
    alike = EC2_AGENTS if stops_instances(spec) else {spec.fencing.agent}
    for each in found.cib.iterfind(".//primitive[@class='stonith']"):
        name = each.get("id", "")
        if name == device or name in needed or each.get("type") not in alike:
            continue
        if stonith_device.host_map(found.cib, name) == wanted_map:
            yield name


def _pcs(host: Host, *words: str) -> None:
    host.say(f"pcs {' '.join(words[:3])}")
    ran = host.run(["pcs", *words], timeout=_TIMEOUT)
    must(ran, COMMAND_FAILED(command=f"pcs {' '.join(words[:3])}"))
