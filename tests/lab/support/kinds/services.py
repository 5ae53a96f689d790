"""Systemd units of every awkward sort, a container, and a service with its directory on EFS.

The functions here take and return host names, as `writers` does.
"""

import json
from dataclasses import replace

import balancer
import container
import file_service
import worker_units
from clusters import MODPROBE, Cluster, Kind
from muster_demo.cluster import PRIVATE
from observe import stops

_FOUNDED = f"""[cluster]
name = "services"
size = 3

[[efs]]
name = "shared"

[[address]]
private_ip = "{PRIVATE}"
group = "front"
with = "files"

[[resource]]
id = "files"
agent = "systemd:{file_service.UNIT}"
health = "http://localhost:{file_service.PORT}/"
data = {{ directory = "{file_service.DIRECTORY}", on = "shared" }}
"""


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


def ban(cluster, resources, *nodes):
    """Keep resources off these nodes until the test ends, and wait for Pacemaker."""
    rules = "".join(
        f'<rsc_location id="{name}-off-{node}" rsc="{name}" node="{node}" score="-INFINITY"/>'
        for name in resources
        for node in nodes
    )
    create = "cibadmin --modify --allow-create --scope constraints --xml-pipe"
    cluster.run(cluster.dc(), create, f"<constraints>{rules}</constraints>")
    cluster.settle()


def _launch(lab):
    created = lab.aws("efs", "create-file-system", "--creation-token=shared")
    file_system = json.loads(created.stdout)["FileSystemId"]
    for subnet in balancer.subnets(lab).values():
        lab.aws(
            "efs", "create-mount-target", f"--file-system-id={file_system}", f"--subnet-id={subnet}"
        )
    spec = f'{_FOUNDED}\n[efs-ids]\nshared = "{file_system}"\n'
    cluster = Cluster(lab, lab.launch(SERVICES.size, **replace(SERVICES, spec=spec).options))
    lab.wait_boot()
    cluster.write(container.FILES | worker_units.FILES)
    cluster.everywhere(container.IMPORT_IMAGE + container.CREATE)
    cluster.everywhere("systemctl enable --now vendord")
    cluster.healthy()
    cluster.configure(spec + container.RESOURCE + worker_units.RESOURCES)


SERVICES = Kind(
    "services",
    _FOUNDED,
    packages=(*file_service.PACKAGES, *container.PACKAGES),
    files=MODPROBE,
    boot=file_service.UNPACK,
    address=None,
    launch=_launch,
)
