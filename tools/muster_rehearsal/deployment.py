"""Creates the rehearsal's cluster with the Terraform module."""

import json
import os
import shutil
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from muster.errors import ClientError
from muster_check import statements
from muster_common.postgresql.options import AGENT, NO_SECRET
from muster_rehearsal import programs
from muster_rehearsal.ownership import Owner
from muster_rehearsal.resources import ARCHIVE_PREFIX

MODULE = Path(__file__).resolve().parents[2] / "packaging/terraform"
MUSTER = (sys.executable, "-m", "muster")
SIZE, PORT, GROUP, SERVICE = 3, 8080, "web", "http"
DIRECTORY, EFS_DIRECTORY = "/srv/rehearsal", "/srv/rehearsal-efs"
DISK, EFS, DATABASE = "data", "files", "db"
DISK_GIB = 4
_FIRST_RULE = 1800.0  # seconds that an account's first Recycle Bin rule can take
_OUTPUTS = (
    "image_id",
    "security_group_id",
    "load_balancer",
    "efs_ids",
    "efs_vault",
    "efs_backup_role",
)

_SERVICE = {
    "id": SERVICE,
    "agent": "systemd:muster-rehearsal",
    "health": f"http://localhost:{PORT}/",
    "data": [],
}
# A balancer address changes none of the VPC's route tables.
SPEC = {
    "auto-scaling": {"enabled": True},
    "fencing": {"fallback": "watchdog"},
    "address": [{"kind": "balancer", "port": PORT, "group": GROUP}],
    "resource": [_SERVICE | {"group": GROUP}],
}
# Every image with cloud-init has a Python; RHEL 8 has it under another name.
_UNIT = f"""\
[Unit]
Description=The service of muster's rehearsal, which lists an empty folder

[Service]
User=nobody
RuntimeDirectory=muster-rehearsal
WorkingDirectory=/run/muster-rehearsal
ExecStart=/bin/sh -c 'exec "$$(command -v python3 || echo /usr/libexec/platform-python)" \\
    -m http.server {PORT}'
StandardError=null
"""


@dataclass(frozen=True)
class Site:
    """What the nodes are made of, and where they run.

    Attributes:
        package: installed at boot; None if the image has muster.
        image_id: None for the stock image that suits the package.
        blocks: the VPC's CIDR blocks.
        overlay: the second cluster's address, once it is reserved.
    """

    region: str
    vpc_id: str
    subnet_ids: Sequence[str]
    blocks: Sequence[str]
    security_group_ids: Sequence[str]
    instance_type: str
    package: Path | None
    image_id: str | None
    overlay: dict[str, Any] | None = None

    @property
    def has_efs(self) -> bool:
        """Whether the nodes get an NFS client; an image of the user's may lack one."""
        return self.package is not None

    @property
    def has_archive(self) -> bool:
        """Whether the nodes get pgBackRest, which RHEL lacks."""
        return self.package is not None and self.package.suffix == ".deb"


def name_bucket(owner: Owner) -> str:
    """Return the bucket of the database's archive."""
    return f"{ARCHIVE_PREFIX}{owner.run_id}"


def data_spec(site: Site, owner: Owner, disk_gib: int = DISK_GIB) -> dict[str, Any]:
    """Return the second cluster's spec: a shared disk rules out zones and the fallback."""
    create = {"size": disk_gib, "iops": 100, "format": "xfs" if site.package else "ext4"}
    data = [{"directory": DIRECTORY, "on": DISK}]
    spec: dict[str, Any] = {
        "cluster": {"name": owner.cluster, "size": SIZE},
        "auto-scaling": {"enabled": True},
        "shared_disk": [{"name": DISK, "create": create}],
        "resource": [{**_SERVICE, "data": data}],
    }
    if site.overlay:
        spec["address"] = [site.overlay]
    if site.has_efs:
        spec["efs"] = [{"name": EFS}]
        data.append({"directory": EFS_DIRECTORY, "on": EFS})
    if site.has_archive:  # the login's secret would lack the run's tag
        options = {"archive": f"s3://{name_bucket(owner)}/db", "secret_id": NO_SECRET}
        clone = {"promotable": True, "notify": True}
        spec["resource"].append(
            {"id": DATABASE, "agent": AGENT, "clone": clone, "options": options}
        )
    return spec


def find_program() -> str:
    """Return the path of OpenTofu or Terraform. Raises ClientError."""
    if found := shutil.which("tofu") or shutil.which("terraform"):
        return found
    raise ClientError(
        "neither tofu nor terraform is in PATH",
        why="the rehearsal creates its cluster with muster's Terraform module",
        fix="install OpenTofu or Terraform, 1.11 or later",
    )


def root_module(
    site: Site, owner: Owner, folder: Path, *, has_disk: bool = False
) -> dict[str, Any]:
    """Return the root module for a folder, in Terraform's JSON syntax."""
    unit = {"path": "/etc/systemd/system/muster-rehearsal.service", "content": _UNIT}
    inputs: dict[str, Any] = {
        "name": owner.cluster,
        "tags": owner.tags,
        "vpc_id": site.vpc_id,
        "subnet_ids": site.subnet_ids,
        "client_cidrs": site.blocks,
        "security_group_ids": site.security_group_ids,
        "instance_type": site.instance_type,
        "image_id": site.image_id,
        "install": {"package": str(site.package.resolve())} if site.package else None,
        "node_count": SIZE,
        "spec": SPEC,
        "cloud_config": {"write_files": [unit]},
        "muster_command": MUSTER,
        "remote_operations": True,
        "monitoring": False,
        "keep_deleted_volumes_days": 1,
    }
    if has_disk:  # a schedule would take no snapshot in so short a time
        inputs |= {"subnet_ids": site.subnet_ids[:1], "snapshots": {"keep": 0}}
        inputs["spec"] = data_spec(site, owner)
    inputs, buckets = _literal(inputs), {}
    if has_disk and site.has_archive:
        buckets["aws_s3_bucket"] = {"archive": {"bucket": name_bucket(owner), "tags": owner.tags}}
        inputs["install"]["packages"] = ["postgresql", "pgbackrest"]
        inputs["data_volume"] = {"size_gib": DISK_GIB}
        inputs["launch_after"] = "${aws_s3_bucket.archive.id}"
    # Only a path that begins with a dot is used in place.
    source = f"./{os.path.relpath(MODULE, folder.resolve())}"
    # Without an overlay address, the module does not grant this. A dry run tries it.
    statement = statements.source_check(statements.Scope(site.region, "*", owner.cluster))
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    granted = {"role": "${module.cluster.role_name}", "policy": policy}
    return {
        "resource": {"aws_iam_role_policy": {"source_check": granted}, **buckets},
        "provider": {"aws": {"region": site.region}},
        "module": {"cluster": {"source": source, **inputs}},
        "output": {name: {"value": f"${{module.cluster.{name}}}"} for name in _OUTPUTS},
    }


def _literal(inputs: dict[str, Any]) -> Any:
    """Escape what Terraform would take for a template, as in a file's name."""
    return json.loads(json.dumps(inputs).replace("${", "$${").replace("%{", "%%{"))


def create(
    site: Site,
    owner: Owner,
    folder: Path,
    timeout: float,
    follow: Callable[[str], None],
    *,
    has_disk: bool = False,
) -> dict[str, Any]:
    """Apply the module in an empty folder, and return its outputs. Raises ClientError."""
    module = json.dumps(root_module(site, owner, folder, has_disk=has_disk), indent=2)
    (folder / "main.tf.json").write_text(module, encoding="utf-8")
    program = find_program()

    def run(command: str, *words: str, seconds: float = timeout) -> str:
        done = programs.run(
            [program, f"-chdir={folder}", command, "-no-color", *words], seconds, follow
        )
        if done.returncode != 0:
            why = " ".join(done.stderr.split())[:2000]
            raise ClientError(f"{Path(program).name} {command} failed", why=why)
        return done.stdout

    run("init", "-input=false")
    run("apply", "-input=false", "-auto-approve", seconds=timeout + _FIRST_RULE)
    return {name: each["value"] for name, each in json.loads(run("output", "-json")).items()}
