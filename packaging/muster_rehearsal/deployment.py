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
from muster_rehearsal import programs
from muster_rehearsal.ownership import Owner

MODULE = Path(__file__).resolve().parents[1] / "terraform"
MUSTER = (sys.executable, "-m", "muster")
SIZE, PORT, GROUP = 3, 8080, "web"
DIRECTORY = "/srv/rehearsal"
_OUTPUTS = ("image_id", "security_group_id", "load_balancer")

_SERVICE = {
    "id": "http",
    "agent": "systemd:muster-rehearsal",
    "health": f"http://localhost:{PORT}/",
}
# A balancer address changes none of the VPC's route tables.
SPEC = {
    "auto-scaling": {"enabled": True},
    "fencing": {"fallback": "watchdog"},
    "address": [{"kind": "balancer", "port": PORT, "group": GROUP}],
    "resource": [_SERVICE | {"group": GROUP}],
}
# A shared disk is in one zone, and rules out the fallback, so it needs a cluster of its own.
DISK_SPEC = {
    "auto-scaling": {"enabled": True},
    "shared_disk": [{"name": "data", "create": {"size": 4, "iops": 100, "format": "ext4"}}],
    "resource": [_SERVICE | {"data": {"directory": DIRECTORY, "on": "data"}}],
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
    """

    region: str
    vpc_id: str
    subnet_ids: Sequence[str]
    blocks: Sequence[str]
    security_group_ids: Sequence[str]
    instance_type: str
    package: Path | None
    image_id: str | None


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
    inputs: dict[str, object] = {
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
    }
    if has_disk:  # a schedule would take no snapshot in so short a time
        inputs |= {"spec": DISK_SPEC, "subnet_ids": site.subnet_ids[:1], "snapshots": {"keep": 0}}
    # Only a path that begins with a dot is used in place.
    source = f"./{os.path.relpath(MODULE, folder.resolve())}"
    # The spec has no overlay address, so the module does not grant this. A dry run tries it.
    statement = statements.source_check(statements.Scope(site.region, "*", owner.cluster))
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    granted = {"role": "${module.cluster.role_name}", "policy": policy}
    return {
        "resource": {"aws_iam_role_policy": {"source_check": granted}},
        "provider": {"aws": {"region": site.region}},
        "module": {"cluster": {"source": source, **_literal(inputs)}},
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

    def run(command: str, *words: str) -> str:
        done = programs.run(
            [program, f"-chdir={folder}", command, "-no-color", *words], timeout, follow
        )
        if done.returncode != 0:
            why = " ".join(done.stderr.split())[:2000]
            raise ClientError(f"{Path(program).name} {command} failed", why=why)
        return done.stdout

    run("init", "-input=false")
    run("apply", "-input=false", "-auto-approve")
    return {name: each["value"] for name, each in json.loads(run("output", "-json")).items()}
