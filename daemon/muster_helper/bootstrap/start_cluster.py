"""`start`: corosync and pacemaker, now and at every boot; on all members after a full restart."""

from collections.abc import Iterator, Sequence

from muster_common.corosync import corosync_conf
from muster_common.errors import SettingsError
from muster_common.health.checks import unit_name
from muster_common.host import cluster_mark, systemd
from muster_common.messages.cluster.files import AUTHKEY_BROKEN
from muster_common.messages.host import SERVICE_MASKED
from muster_helper.bootstrap import full_restart, node_attributes
from muster_helper.checks.guards import own_spec, refuse, unless_ours
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster
from muster_helper.cluster.stonith_device import map_faults
from muster_helper.membership.join_token import offered
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, StartParams, members_of
from muster_spec.spec.sections.resources import is_unit

_TIMEOUT = 120.0  # seconds; corosync's own start timeout is 90, both typically take 2
_STOP_SERVICE = 60.0  # seconds; the next attempt waits again
_ONLINE = 60  # seconds for this node to come online; typically 2


def start(host: Host, params: StartParams) -> Done:
    """Enable and start both; return when both are active."""
    found = Snapshot(host, params.identity)
    unless_ours(found, params.identity)
    if not found.keys_digest:
        keys = host.paths.corosync_key, host.paths.pacemaker_key
        refuse(AUTHKEY_BROKEN(corosync_key=keys[0], pacemaker_key=keys[1]))
    for name in systemd.CLUSTER:
        if found.units[name].masked:
            refuse(SERVICE_MASKED(unit=name))
    joins = found.on_disk is cib.OnDisk.NONE and not found.running
    # Only `lay` leaves the seed, and only a node without a cluster makes an offer.
    if found.on_disk is cib.OnDisk.SEED or offered(found, params.identity):
        cluster_mark.write(host.paths, params.identity.uuid)
    device = corosync_conf.device(found.conf) != ("", "")
    units = (*systemd.CLUSTER, systemd.QDEVICE) if device else systemd.CLUSTER
    is_first = found.on_disk is not cib.OnDisk.OTHER and not found.running
    done = tuple(_stop_services(host, params)) if is_first else ()
    done += tuple(_steps(host, units, enabled=found.enabled, running=found.running))
    if joins:  # the founders' attributes come with the configuration
        own = [member for member in members_of(params.identity) if member.name == host.name]
        spec = own_spec(host, params.identity, params.tags)
        pcs_cluster.run(host, "start", f"--wait={_ONLINE}")  # until Pacemaker knows this node
        # The fencing device determines this node's instance; musterd could name another.
        if not map_faults(cib.live(host), [host.name], spec, own):
            done += tuple(node_attributes.apply(host, spec, own))
    if full_restart.is_start_pending(host):
        full_restart.pay(host)
        done += ("the whole cluster runs again",)
    return Done(done)


def _stop_services(host: Host, params: StartParams) -> Iterator[str]:
    """Stop the units with `data` that the boot or a package has started on the image's files.

    Pacemaker would find a second instance, and restart the one that has the real data.
    """
    try:
        resources = host.settings(params.tags).spec.resource
    except SettingsError:
        return  # the survey reports it
    agents = (each.agent for each in resources if each.directories and is_unit(each.agent))
    names = sorted({unit_name(each.partition(":")[2]) for each in agents})
    for name, unit in systemd.units(host.run, names).items() if names else ():
        if not unit.stopped:
            host.say(f"stopping {name}")
            systemd.stop(host.run, [name], _STOP_SERVICE)
            yield f"{name} is stopped: its data is not mounted"


def _steps(host: Host, units: Sequence[str], *, enabled: bool, running: bool) -> Iterator[str]:
    if not enabled:
        systemd.enable(host.run, units)
        host.reach("start:middle")
        yield "corosync and pacemaker start at boot"
    if not running:
        host.say("starting corosync and pacemaker")
        systemd.start(host.run, units, _TIMEOUT)
        yield "corosync and pacemaker run"
