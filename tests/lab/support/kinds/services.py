"""Clusters for systemd units: Debian's own servers, and units that each test brings.

The functions here take and return host names, as `writers` does.
"""

import debian_services
import worker_units
from clusters import Cluster, Kind
from observe import stops

SPEC = '[cluster]\nname = "services"\nsize = 3\n'


def holder_of(cluster, resource):
    """Return the node on which Pacemaker reports a resource as started, or None."""
    path = f"resources//resource[@id='{resource}'][@role='Started'][@failed='false']/node"
    return next((each.get("name") for each in cluster.state().iterfind(path)), None)


def holders_of(cluster, resources):
    return {holder_of(cluster, each) for each in resources}


def hosts(cluster, but=None):
    return [node.hostname for node in cluster.nodes if node.hostname != but]


def failures(cluster):
    """Return Pacemaker's failed actions, such as `web_monitor_2000 on NODE: REASON`."""
    return [
        f"{each.get('op_key')} on {each.get('node')}: {each.get('exitreason')}"
        for each in cluster.state().iterfind("failures/failure")
    ]


def fences(cluster):
    """Return how often EC2 was asked to stop each node."""
    lab = cluster.lab
    return {n.hostname: stops(lab, n.instance_id).count("StopInstances") for n in cluster.nodes}


def _launch(lab):
    """Take the services over while Debian runs them on every node."""
    cluster = Cluster(lab, lab.launch(SERVICES.size, **SERVICES.options))
    lab.wait_boot()
    cluster.healthy()
    debian_services.set_up(cluster)
    cluster.configure(SPEC + debian_services.RESOURCES)
    assert not any(fences(cluster).values())
    cluster.run(cluster.dc(), "crm_resource --cleanup")


_PACKAGES = ("busybox-static", "mariadb-server", "podman", "redis-server")  # every image has nginx
SERVICES = Kind("services", SPEC, packages=_PACKAGES, address=None, launch=_launch)
WORKERS = Kind("workers", SPEC, files=worker_units.FILES, address=None)
