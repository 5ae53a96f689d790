"""The service of `file_service`, with its directory on the lab's stand-in for EFS."""

import json
from dataclasses import replace

import balancer
import file_service
from clusters import MODPROBE, Kind
from muster_demo.cluster import PRIVATE

SPEC = f"""[cluster]
name = "efs"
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


def _launch(lab):
    created = lab.aws("efs", "create-file-system", "--creation-token=shared")
    file_system = json.loads(created.stdout)["FileSystemId"]
    for subnet in balancer.subnets(lab).values():
        lab.aws(
            "efs", "create-mount-target", f"--file-system-id={file_system}", f"--subnet-id={subnet}"
        )
    with_id = replace(EFS, spec=f'{SPEC}\n[efs-ids]\nshared = "{file_system}"\n')
    lab.launch(EFS.size, **with_id.options)


EFS = Kind(
    "efs",
    SPEC,
    packages=file_service.PACKAGES,
    files=MODPROBE,
    boot=file_service.UNPACK,
    address=None,
    launch=_launch,
)
