"""`muster init`: writes a folder with a spec, a call of the Terraform module and Packer's input."""

import argparse
import re
import shlex
import uuid
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from dataclasses import replace
from importlib.metadata import version
from pathlib import Path

from muster.aws import Aws
from muster.cli import account_options, checking
from muster.cli.context import Context
from muster.display import zone_verdicts
from muster.errors import ClientError, UsageError
from muster.init import (
    account,
    alarms,
    archive,
    base_system,
    contents,
    cost,
    folder,
    install_script,
    network,
    package,
    ports,
    quota,
    rhel_postgresql,
    service_options,
    services,
)
from muster.init.account import Account
from muster.init.network import Network
from muster.workstation import instances
from muster_api.constants import Exit

EXAMPLE = "example: muster init nginx web --package dist/muster_*.deb --vpc default"

_NAME = r"[A-Za-z0-9_][A-Za-z0-9_-]{0,31}"
_ID = "0123456789abcdef"  # of the placeholders, with one more digit
_PLACEHOLDERS = Network(
    f"vpc-{_ID}0", tuple(f"subnet-{_ID}{each}" for each in range(network.ZONES)), (f"rtb-{_ID}0",)
)


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.usage = "%(prog)s UNIT|postgresql [--no-archive] [FOLDER] [options]"
    add = parser.add_argument
    # Only the usage shows these two, so that the help fits a screen.
    add("service", type=service_options.unit, metavar="SERVICE", help=argparse.SUPPRESS)
    add("folder", nargs="?", type=Path, metavar="FOLDER", help=argparse.SUPPRESS)
    add("--name", type=_matching(_NAME, "web"), help="of the cluster (default: the folder's)")
    service_options.declare(parser)
    text = "gets the alarms, or `none` (required with data)"
    add("--alarm-email", type=alarms.parse, action="extend", default=[], metavar="EMAIL", help=text)
    add("--survive-zone-loss", action="store_true", help="use a load balancer, watchdog and EFS")
    add("--package", type=Path, metavar="FILE", help="muster's .deb or .rpm, installed at boot")
    add(
        "--base",
        choices=base_system.NAMES,
        metavar="SYSTEM",
        help="such as rhel-8 or debian-13 (default: the package's)",
    )
    add(
        "--image",
        type=_matching("ami-[0-9a-f]+", f"ami-{_ID}0"),
        metavar="AMI",
        help="image with muster; with --package, the base image",
    )
    add(
        "--vpc",
        type=_matching("vpc-[0-9a-f]+|default", f"vpc-{_ID}0"),
        metavar="ID",
        help="or `default`; without it, you fill in placeholders",
    )
    for option, prefix, text in (
        ("--subnets", "subnet", "default: one in each zone that it needs"),
        ("--route-tables", "rtb", "for the floating address (default: the subnets')"),
    ):
        add(option, type=_ids(prefix), action="extend", default=[], metavar="A,B", help=text)
    region = _matching(r"[a-z]+(-[a-z]+)+-[0-9]+", "eu-west-1")
    add("--region", type=region, metavar="NAME", help="default: the AWS CLI's")
    account_options.add_tags(parser)
    add("--kms-key", type=account_options.kms_key, metavar="ARN", help="encrypts all of its data")
    parser._optionals.title = None  # the screen has no room for this heading


def run(options: argparse.Namespace, context: Context) -> int:
    """Write the folder, and print the next commands."""
    with install_script.opened(options.script) if options.script else nullcontext() as installer:
        return _write(options, installer, context)


def _write(
    options: argparse.Namespace, installer: install_script.Script | None, context: Context
) -> int:
    default = services.cluster_name(options.service)
    name = options.name or (_name_of(options.folder) if options.folder else default)
    target = options.folder or Path(name)
    built = _package(options.package) if options.package else None
    service = service_options.service(options, name, built, installer)
    image = options.image or ("" if built else f"ami-{_ID}0")
    survives = options.survive_zone_loss
    address = "" if survives else network.free_address(_PLACEHOLDERS)
    base = base_system.choose(options.base, built)
    draft = contents.Project(name, service, _PLACEHOLDERS, address, built, image, "", base=base)
    draft = replace(draft, survives_zone_loss=survives)
    checking.use_libraries()
    service_options.require_valid(draft)  # before AWS is asked
    draft = replace(draft, recipients=alarms.choose_recipients(options.alarm_email, service))
    zones = 1 if service.has_data and not survives else network.ZONES
    place, owner, region, shortage = _network(options, name, zones)
    _require_zones(place, zones, survives=survives)
    address = "" if survives else network.free_address(place)
    # A bucket's name is global, and the placeholder is everybody's VPC.
    seed = f"{uuid.getnode()} {target.resolve()}" if place.vpc == _PLACEHOLDERS.vpc else place.vpc
    project = replace(
        draft, network=place, address=address, region=region, seed=seed, account=owner
    )
    project, sharing = _fit_shared_vpc(options, project)
    private = [contents.SCRIPT] * service_options.has_private_script(options)
    folder.write(target, contents.files(project), private)
    chdir = shlex.quote(f"-chdir={target}")
    script = f"{contents.SCRIPT}, " * bool(project.setup.script)
    if project.bucket:
        script += f"{archive.FILE}, "
    opened = ",".join(map(str, service.ports))
    where = f"{address}:{opened}" if project.address else f"port {opened} of a load balancer"
    notes = (*_notes(options, place, zones), *_database_notes(options, project))
    notes += (*_zone_notes(options, project), shortage, sharing, *account.list_notes(owner))
    directories = ", ".join(service_options.directories(options) or ())
    context.complain(*(f"warning: {each}" for each in service_options.warnings(options)))
    failed_host = service_options.check_spec(project).failed_host
    context.say(
        f"wrote {target}: muster.toml, main.tf, image.pkrvars.hcl, {script}"
        "and the module in muster/",
        f"  cluster  {name}: {options.service} on three nodes, at {where}",
        f"  system   {_describe_system(options, project)}",
        *[f"  data     {directories}, on {'EFS' if survives else 'a shared disk'}"]
        * service.has_data,
        f"  network  {place.vpc}{f' in {region}' * bool(region)}: {', '.join(place.subnets)}",
        *cost.describe(project),
        alarms.describe(project.recipients),
        *(f"  {line}" for line in zone_verdicts.describe_host(failed_host)),
        *(f"  note: {each}" for each in notes if each),
        f"  next: tofu {chdir} init",
        f"        tofu {chdir} apply",
        f"        muster drill --cluster {name}" + f" --region {region}" * bool(options.region),
    )
    return Exit.OK


def _matching(pattern: str, example: str) -> Callable[[str], str]:
    def parse(text: str) -> str:
        if not re.fullmatch(pattern, text):
            raise argparse.ArgumentTypeError(f"invalid value {text!r}; write such as {example}")
        return text

    return parse


def _ids(prefix: str) -> Callable[[str], list[str]]:
    one = _matching(f"{prefix}-[0-9a-f]+", f"{prefix}-{_ID}0,{prefix}-{_ID}1")
    return lambda text: [one(each.strip()) for each in text.split(",")]


def _name_of(path: Path) -> str:
    name = path.resolve().name
    if not re.fullmatch(_NAME, name):
        raise UsageError(
            f"the folder's name {name!r} cannot be a cluster's",
            why="a name has 1 to 32 letters, digits, _ and -",
            fix="add --name web",
        )
    return name


def _package(path: Path) -> package.Package:
    built, own = package.read(path), version("muster")
    if built.version != own:
        raise ClientError(
            f"{path} is of release {built.version}, but this command of {own}",
            why="the module needs nodes of its own release",
            fix="build the package and install the command from the same checkout",
        )
    return built


def _network(
    options: argparse.Namespace, name: str, zones: int
) -> tuple[Network, Account, str, str]:
    """Return the network, the account, the region and a note on the quota.

    AWS is asked only to complete a VPC or subnets.
    """
    vpc, owner = options.vpc or "", Account(dict(options.tag), options.kms_key or "")
    subnets, tables = (
        tuple(dict.fromkeys(each)) for each in (options.subnets, options.route_tables)
    )
    if vpc.startswith("vpc-") and subnets and tables:
        return Network(vpc, subnets, tables), owner, options.region or "", ""
    found = replace(_PLACEHOLDERS, subnets=_PLACEHOLDERS.subnets[:zones])
    region, shortage = options.region or "", ""
    if vpc or subnets:
        aws = Aws(options.region, command="muster init", policy="init-policy.json")
        found, region = network.discover(aws, vpc, subnets, zones), aws.region
        if any(each["state"] != "terminated" for each in instances.tagged(aws, name)):
            raise ClientError(
                f"{region} already has a cluster {name}",
                why="the new nodes would try to join it",
                fix="choose another name with --name",
            )
        owner, shortage = account.discover(aws, owner), quota.shortage(aws)
    return replace(found, route_tables=tables or found.route_tables), owner, region, shortage


def _fit_shared_vpc(
    options: argparse.Namespace, project: contents.Project
) -> tuple[contents.Project, str]:
    """Return the project with a load balancer if it cannot change routes, and a note on that."""
    owner = project.network.owner
    if not (project.address and owner) or project.account.id in {"", owner}:
        return project, ""
    shared = f"account {owner} shares this VPC, and only it can change routes"
    with suppress(UsageError):
        opened = ports.resolve(project.service.ports, is_balanced=True)
        balanced = replace(project, address="", service=replace(project.service, ports=opened))
        if not (options.route_tables or service_options.problem(balanced)):
            return balanced, f"{shared}, so the address is a load balancer's"
    return project, f"{shared}: set route_table_role in muster.toml (docs/reference/accounts.md)"


def _require_zones(place: Network, zones: int, *, survives: bool) -> None:
    # Unless AWS was asked, each subnet counts as a zone.
    found = len(place.zones or place.subnets)
    if zones == 1 and found > 1:
        raise UsageError(
            "--data needs all nodes in one zone",
            why="a shared disk cannot be attached across zones",
            fix="name one subnet, or add --survive-zone-loss to use EFS",
        )
    if survives and (found < zones or found < len(place.subnets)):
        raise UsageError(
            "--survive-zone-loss needs one subnet in each of three zones",
            why="the loss of a zone with two of the three nodes ends quorum",
            fix="name such subnets, or let --vpc choose them",
        )


def _notes(options: argparse.Namespace, place: Network, zones: int) -> Iterator[str]:
    if not (options.vpc or options.subnets):
        has_tables = options.route_tables or options.survive_zone_loss
        tables = "" if has_tables else ", and the route tables into muster.toml"
        yield f"put your VPC and subnets into main.tf{tables}; --vpc finds them"
    if not (options.package or options.image):
        yield "put an AMI with muster into main.tf (see image.pkrvars.hcl), or use --package"
    if len(place.zones or place.subnets) < zones:
        yield f"with fewer than {network.ZONES} zones, the loss of one can stop the cluster"
    if place.isolated:
        needs = "AWS's APIs" + " and the distribution's repositories" * bool(options.package)
        yield f"nodes must reach {needs}, but {', '.join(place.isolated)} may have no way out"
    if options.survive_zone_loss and place.shares_nat:
        yield "the zones share a NAT gateway; without one each, all can lose AWS's APIs at once"
    if not options.package and (options.packages or options.script):
        yield "only Packer installs --packages and --script; with --package, each new node does"
    if any(each.protocol == ports.UDP for each in options.port):
        yield "over UDP, the service must answer from the floating address (docs/clients.md#udp)"


def _describe_system(options: argparse.Namespace, project: contents.Project) -> str:
    text = f"{project.base} on {project.architecture}"
    text += base_system.describe_alternative(options.base, project.package)
    may_differ = options.image or any(each.startswith("@postgresql:") for each in options.packages)
    if project.is_rhel and project.service.is_database and not may_differ:
        text += f", with PostgreSQL {rhel_postgresql.VERSION}"
    return text


def _database_notes(options: argparse.Namespace, project: contents.Project) -> Iterator[str]:
    if not project.service.is_database:
        return
    is_prebuilt = bool(options.image and not options.package)
    if project.bucket:
        needs = "; the image needs pgbackrest" * is_prebuilt
        yield f"the bucket {project.bucket} gets the backups and the WAL{needs}"
    else:
        yield "no archive, so no restore to a point in time"
    if project.is_rhel and project.bucket:
        yield "pgBackRest comes from postgresql.org's repository, which Red Hat does not support"
    if project.is_rhel and is_prebuilt:
        yield f"build the image with {contents.SCRIPT}, or `muster image blueprint --postgresql`"


def _zone_notes(options: argparse.Namespace, project: contents.Project) -> Iterator[str]:
    from muster_check import serving  # lazy import: it needs pydantic

    yield _zone_note(options, project)
    if project.service.has_data and serving.may_use_sqlite(options.service):
        yield f"with --survive-zone-loss, {options.service} needs a database server, not SQLite"
    if project.needs_label and not project.service.label:
        yield f"if SELinux confines {options.service}, set context in [[efs]] to its files' label"


def _zone_note(options: argparse.Namespace, project: contents.Project) -> str:
    """Return what the cluster lacks to survive the loss of a zone; "" if nothing."""
    if project.survives_zone_loss:
        return ""
    try:
        ports.resolve(options.port, is_balanced=True)
    except UsageError:
        return "the loss of a zone can stop the service: a load balancer cannot serve these ports"
    parts = ["a load balancer"] * bool(project.address)
    if options.service != services.POSTGRESQL:  # its standbys fence the old primary
        parts.append("the watchdog, which risks two writers (docs/zone-loss.md)")
    if not (lacks := " and ".join(parts)):
        return ""
    if project.service.has_data:
        if service_options.problem(replace(project, address="", survives_zone_loss=True)):
            return (
                "the loss of its zone stops the service: the disk is there, and EFS is unsuitable"
            )
        lacks = f"three zones, EFS, {lacks}"
    return f"the loss of a zone can stop the service; --survive-zone-loss adds {lacks}"
