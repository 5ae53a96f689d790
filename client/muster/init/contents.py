"""The files of a new folder. `services` quotes free text; all other values are plain names."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from muster.init import archive, base_system, bundle, ports
from muster.init.account import Account
from muster.init.network import Network
from muster.init.package import Package
from muster.init.services import STORAGE, Service, Setup

SCRIPT = "setup.sh"

_SPEC = """\
# The wanted cluster. `muster check muster.toml` validates it, and `tofu apply` passes it on.

[cluster]
name = "{name}"
size = 3

[auto-scaling]
enabled = true # a group replaces lost nodes, and rolls new images
{storage}{address}{service}"""

_OVERLAY = """
[[address]]
kind = "overlay"
private_ip = "{address}" # any private address outside the VPC
route_tables = {route_tables} # the nodes'; add those of the clients' subnets
"""

_ACROSS_ZONES = """
# If EC2 cannot stop an unreachable node, the others assume that its watchdog has reset it.
# If it has not, two nodes can serve at once: read the risks in muster's docs/zone-loss.md.
[fencing]
fallback = "watchdog"
"""

_BALANCER = """
[[address]]
kind = "balancer" # the module creates the load balancer
port = {port}
"""

# IOPS are most of its price. 300 are more than InnoDB's default background rate of 200.
DISK_GIB, DISK_IOPS = 20, 300
_SHARED_DISK = f"""
# An io2 volume, billed by its GiB and IOPS. It outlives `destroy`.
# You can raise both while the service runs.
[[shared_disk]]
name = "{STORAGE}"
create = {{ size = {DISK_GIB}, iops = {DISK_IOPS}, format = "xfs" }}
"""

_EFS = f"""
[[efs]]
name = "{STORAGE}" # the module creates it; to use an existing one, add file_system = "fs-..."
"""

_NO_ARCHIVE = '"none" # so no restore to a point in time'
_OPTIONS = """
[resource.options]
archive = {archive}
# settings = "shared_buffers=512MB"
"""

_MAIN = """\
# Cluster {name}: three nodes. muster/terraform/ is muster's module, and declares more inputs.

terraform {{
  required_version = ">= 1.11"

  required_providers {{
    aws = {{
      source  = "hashicorp/aws"
      version = "~> 6.0"
    }}
  }}
}}
{provider}
data "aws_vpc" "this" {{
  id = "{vpc}"
}}

module "cluster" {{
  source = "./muster/terraform"

  name          = "{name}"
  vpc_id        = data.aws_vpc.this.id
  subnet_ids    = {subnets}
  instance_type = "{instance_type}"
  spec_file     = "${{path.module}}/muster.toml"
{account}{image}{inputs}
  service_ports = {ports}
  client_cidrs  = data.aws_vpc.this.cidr_block_associations[*].cidr_block
  alarm_emails  = {recipients} # who is told of outages, failed backups and filling disks
{ranges}
  # For `muster drill --cluster` and the like. `apply` ends when the cluster is healthy.
  remote_operations = true
  apply_spec        = {{ timeout = "30m" }}
}}

output "address" {{
  description = "The service's first address, inside the VPC."
  value       = try(module.cluster.addresses[0], null)
}}

output "addresses" {{
  description = "All of its addresses."
  value       = module.cluster.addresses
}}

# With EFS, for its backups and restores.
output "efs_vault" {{
  value = module.cluster.efs_vault
}}

output "efs_backup_role" {{
  value = module.cluster.efs_backup_role
}}
"""

_NO_TAGS = """
  # If your account requires tags, add them before the first `apply`:
  # tags = { CostCenter = "4711" }
"""

_INSTALL = """
  # Each new node installs this at its first boot. For production, build an image with
  # image.pkrvars.hcl, and replace this block with its image_id.
  install = {{
{values}  }}
"""

_PACKER = """\
# packer init muster/image
# packer build -var-file=image.pkrvars.hcl {package}muster/image
#
# manifest.json then has the AMI's id. muster/image/muster.pkr.hcl declares more variables.

{values}"""

_IGNORED = ".terraform/\n*.tfstate\n*.tfstate.*\n"


@dataclass(frozen=True)
class Project:
    """The answers to `muster init`; `image` and `region` may be empty.

    Attributes:
        address: the overlay address; "" for a load balancer.
        seed: what makes the name of its bucket unique.
        base: the distribution, as Packer names it.
        recipients: the module's `alarm_emails`.
    """

    name: str
    service: Service
    network: Network
    address: str
    package: Package | None
    image: str
    region: str
    seed: str = ""
    base: str = base_system.ASSUMED
    survives_zone_loss: bool = False
    account: Account = field(default_factory=Account)
    recipients: tuple[str, ...] = ()

    @property
    def is_rhel(self) -> bool:
        """Whether the nodes run RHEL."""
        return base_system.is_rhel(self.base)

    @property
    def architecture(self) -> str:
        """The processor, as EC2 names it."""
        return self.package.architecture if self.package else "x86_64"

    @property
    def instance_type(self) -> str:
        """The type of its nodes."""
        return "t4g.small" if self.architecture == "arm64" else "t3.small"

    @property
    def has_shared_disk(self) -> bool:
        """Whether the service's directories are on a shared disk."""
        return self.service.has_data and not self.survives_zone_loss

    @property
    def needs_label(self) -> bool:
        """Whether SELinux will find the service's files on EFS, which stores no labels."""
        return self.is_rhel and self.service.has_data and self.survives_zone_loss

    @property
    def bucket(self) -> str:
        """The bucket of its database's archive; "" for none."""
        return archive.name_bucket(self.name, self.seed) if self.service.has_archive else ""

    @property
    def setup(self) -> Setup:
        """What the image needs for the service."""
        setup = self.service.rhel if self.is_rhel else self.service.debian
        nfs = "nfs-utils" if self.is_rhel else "nfs-common"
        tools = nfs if self.survives_zone_loss else "xfsprogs"
        # The Filesystem agent needs fuser.
        return setup.extended(("psmisc", tools) * self.service.has_data)


def files(project: Project) -> dict[str, bytes | Path]:
    """Return the folder's files by their relative paths. Raises ClientError."""
    texts = {
        "muster.toml": spec(project),
        "main.tf": _main(project),
        "image.pkrvars.hcl": _packer_variables(project),
        ".gitignore": _IGNORED,
    }
    if project.bucket:
        texts[archive.FILE] = archive.format_file(
            project.name, project.bucket, "module.cluster.tags", "module.cluster.bucket_key_arn"
        )
    found: dict[str, bytes | Path] = {name: text.encode() for name, text in texts.items()}
    if project.setup.script:
        found[SCRIPT] = project.setup.script
    if project.package:
        found[project.package.name] = project.package.content
    return found | {f"muster/{name}": path.read_bytes() for name, path in bundle.files().items()}


def spec(project: Project) -> str:
    """Return the text of muster.toml."""
    service, tables = project.service, json.dumps(project.network.route_tables)
    storage = _EFS if project.survives_zone_loss else _SHARED_DISK
    if project.address:
        address = _OVERLAY.format(address=project.address, route_tables=tables) + service.placement
    else:
        address = _ACROSS_ZONES * project.survives_zone_loss + _balancers(service)
    if project.needs_label and service.label:
        storage += f'context = "{service.label}" # for SELinux; EFS stores no labels\n'
    resources = service.spec
    if service.is_database:
        url = f'"s3://{project.bucket}/db" # see {archive.FILE}' if project.bucket else _NO_ARCHIVE
        resources += _OPTIONS.format(archive=url)
    return _SPEC.format(
        name=project.name, storage=storage * service.has_data, address=address, service=resources
    )


def _balancers(service: Service) -> str:
    targets, text = ports.choose_target_ports(service.ports), ""
    for port in (each.first for each in service.ports):
        text += _BALANCER.format(port=port)
        if port in targets:
            text += f"target_port = {targets[port]} # the default is in use\n"
        text += service.placement
    return text


def _port_ranges(opened: tuple[ports.Ports, ...]) -> str:
    entries = "".join(
        f'    {{ from = {each.first}, to = {each.last}, protocol = "{each.protocol}" }},\n'
        for each in opened
        if not each.is_one_tcp_port
    )
    return f"\n  service_port_ranges = [\n{entries}  ]\n" if entries else ""


def _main(project: Project) -> str:
    image = f'\n  image_id = "{project.image}"\n' if project.image else ""
    if project.package:
        base = {"base": project.base} if project.base != project.package.bases[0] else {}
        values = _assignments({**base, **_provisioning(project, "${path.module}/")}, indent=4)
        image += _INSTALL.format(values=values)
    opened = project.service.ports if project.address else ()  # the balancer has its own rules
    return _MAIN.format(
        name=project.name,
        provider=f'\nprovider "aws" {{\n  region = "{project.region}"\n}}\n' * bool(project.region),
        vpc=project.network.vpc,
        subnets=json.dumps(project.network.subnets),
        instance_type=project.instance_type,
        account=_account_inputs(project.account),
        image=image,
        inputs=project.service.inputs + (f"\n{archive.INPUT}" if project.bucket else ""),
        ports=[each.first for each in opened if each.is_one_tcp_port],
        ranges=_port_ranges(opened),
        recipients=json.dumps(project.recipients),
    )


def _account_inputs(account: Account) -> str:
    keys = f"\n{_assignments(account.key_inputs, indent=2)}" if account.key_inputs else ""
    return keys + (_tags(account, indent=2) or _NO_TAGS)


def _tags(account: Account, indent: int) -> str:
    """Return the assignment of `tags`, if any. --tag admits no character that needs an escape."""
    margin, width = " " * indent, max(map(len, account.tags), default=0)
    lines = "".join(
        f'{margin}  "{key}"{" " * (width - len(key))} = "{value}"\n'
        for key, value in account.tags.items()
    )
    return f"\n{margin}tags = {{\n{lines}{margin}}}\n" if lines else ""


def _packer_variables(project: Project) -> str:
    values = {
        "region": project.region,
        "base": project.base,
        "architecture": project.architecture,
        "source_ami": project.image if project.package else "",
        **_provisioning(project, ""),
    }
    package = "" if project.package else "-var package=FILE "
    return _PACKER.format(
        package=package, values=_assignments(values) + _tags(project.account, indent=0)
    )


def _provisioning(project: Project, folder: str) -> dict[str, object]:
    """Return the inputs that the module's `install` and Packer share."""
    return {
        "package": folder + project.package.name if project.package else "",
        "packages": project.setup.packages,
        "services": project.setup.services,
        "script": folder + SCRIPT if project.setup.script else "",
    }


def _assignments(values: Mapping[str, object], indent: int = 0) -> str:
    """Return the values that are not empty as HCL, aligned as `tofu fmt` does."""
    given = {name: json.dumps(value) for name, value in values.items() if value}
    width = max(map(len, given))
    return "".join(f"{' ' * indent}{name:<{width}} = {value}\n" for name, value in given.items())
