"""`prepare`: prepares the node for any cluster.

It removes only Debian's default one-node cluster, which the packages start at installation. That
cluster is recognised by its exact corosync.conf, which is removed last so that an interrupted run
is repeated.
"""

from collections.abc import Iterator
from itertools import chain

from muster_common.atomic_files import remove
from muster_common.errors import SettingsError
from muster_common.host import systemd
from muster_common.messages.cluster.files import STUB_CONFIGURED
from muster_common.messages.host import SERVICE_MASKED
from muster_helper.checks.guards import refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.host_setup import aws_cli_profile, firewalld
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, PrepareParams
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.schema import Spec
from muster_spec.tables.fencing.fence_agents import needs_deadline

_START_PCSD = 90.0  # seconds; typically 2
_STOP_STUB = 150.0  # seconds; typically under 1


def prepare(host: Host, params: PrepareParams) -> Done:
    """Perform the remaining preparation steps. Idempotent."""
    found = Snapshot(host)
    if params.is_formed:  # its owner may have restricted what the other steps once opened
        return Done((*_profile(host, params), *_database_ports(host, found, params)))
    steps = chain(
        _clear_stub(host, found),
        _pcsd(host, found),
        _profile(host, params),
        _cloud_setup(host, found),
        _firewall(host, found),
        _database_ports(host, found, params),
    )
    return Done(tuple(steps))


def _clear_stub(host: Host, found: Snapshot) -> Iterator[str]:
    """Stop and remove the distribution's stub, and nothing else."""
    if found.kind is not CorosyncConfig.STUB:
        return
    if found.foreign_cib:
        refuse(STUB_CONFIGURED())
    if any(found.units[name].enabled for name in systemd.CLUSTER):
        systemd.disable(host.run, systemd.CLUSTER)
    if found.active:
        host.say("stopping the distribution's one-node cluster")
        # Pacemaker does not stop until it has a DC, which takes the stub 20 seconds. It runs no
        # resources and its CIB is deleted next, so killing it is safe.
        systemd.end(host.run, systemd.PACEMAKER)
        systemd.stop(host.run, systemd.CLUSTER, _STOP_STUB)
    host.reach("prepare:middle-stopped")
    paths = host.paths
    for folder, pattern in (
        (paths.cib_folder, "cib*"),
        (paths.cib_folder.parent / "pengine", "pe-*"),
        (paths.corosync_state, "ringid_*"),
    ):
        for path in sorted(folder.glob(pattern)):
            remove(path)
    host.reach("prepare:middle-files")
    remove(paths.corosync_conf)
    host.reach("prepare:middle-cleared")
    yield "the distribution's one-node cluster is cleared"


def _pcsd(host: Host, found: Snapshot) -> Iterator[str]:
    """Enable and start pcsd; never stop or restart it: it may ignore SIGTERM for 90 s."""
    names = [name for name in (systemd.PCSD, systemd.PCSD_RUBY) if found.units[name].present] or [
        systemd.PCSD
    ]
    forbidden = [name for name in names if found.units[name].masked]
    if forbidden:
        refuse(SERVICE_MASKED(unit=forbidden[0]))
    if not found.units[systemd.PCSD].enabled:
        systemd.enable(host.run, names)
        yield "pcsd starts at boot"
    if not all(found.units[name].running for name in names):
        host.say("starting pcsd")
        systemd.start(host.run, names, _START_PCSD)
        yield "pcsd runs"


def _profile(host: Host, params: PrepareParams) -> Iterator[str]:
    """Give root a default profile with a region, and with limits for fence_aws."""
    if not aws_cli_profile.region(host):
        aws_cli_profile.add(host, {"region": host.region()})
        yield f"{host.paths.aws_config} names the region {host.region()}"
    spec = _read_spec(host, params)
    if spec and needs_deadline(spec) and (limits := aws_cli_profile.missing_limits(host)):
        aws_cli_profile.add(host, limits)
        yield f"{host.paths.aws_config} limits the calls of fence_aws: {', '.join(limits)}"


def _cloud_setup(host: Host, found: Snapshot) -> Iterator[str]:
    """Stop nm-cloud-setup from managing the floating addresses.

    Before NetworkManager 1.42 it removes them. Since then it brings back an address that Pacemaker
    has stopped, as long as EC2 has it on this node (seen with 1.52.1).
    """
    names = [name for name in systemd.CLOUD_SETUP if found.units[name].present]
    if any(found.units[name].enabled for name in names):
        systemd.disable(host.run, names)
        yield "nm-cloud-setup no longer starts: it changes floating addresses"
    if any(not found.units[name].stopped for name in names):
        systemd.stop(host.run, names, timeout=60)
        yield "nm-cloud-setup is stopped"


def _firewall(host: Host, found: Snapshot) -> Iterator[str]:
    """Open the cluster's ports where firewalld runs."""
    if not found.units[systemd.FIREWALLD].running:
        return
    for zone in firewalld.closed(host):
        host.say(f"opening the cluster's ports in firewalld's zone {zone}")
        firewalld.admit(host, zone)
        opened = f"{firewalld.SERVICE} and port {firewalld.PEER_PORT}/tcp"
        yield f"firewalld allows {opened} in zone {zone}"


def _database_ports(host: Host, found: Snapshot, params: PrepareParams) -> Iterator[str]:
    if not found.units[systemd.FIREWALLD].running:
        return
    for zone, port in firewalld.closed_to_databases(found, _read_spec(host, params)):
        firewalld.admit_port(host, zone, port)
        yield f"firewalld allows PostgreSQL's port {port}/tcp in zone {zone}"


def _read_spec(host: Host, params: PrepareParams) -> Spec | None:
    try:
        return host.settings(params.tags).for_cluster(host.agent_set() or params.agent_set).spec
    except SettingsError:
        return None  # the survey reports it, and requests another run once the spec is readable
