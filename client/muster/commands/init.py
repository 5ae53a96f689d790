"""`muster init`: writes a folder with a spec, a call of the Terraform module and Packer's input."""

import argparse
import re
import shlex
from collections.abc import Callable, Iterator
from dataclasses import replace
from importlib.metadata import version
from pathlib import Path

from muster.aws import Aws
from muster.cli.context import Context
from muster.errors import ClientError, UsageError
from muster.init import contents, folder, network, package, quota
from muster.init.network import Network
from muster.init.services import SERVICES
from muster.workstation import instances
from muster_api.constants import Exit

EXAMPLE = """example; it only reads from AWS, and replaces no file:
  muster init nginx web --package dist/muster_*.deb --vpc default"""

_NAME = r"[A-Za-z0-9_][A-Za-z0-9_-]{0,31}"
_ID = "0123456789abcdef"  # of the placeholders, with one more digit
_PLACEHOLDERS = Network(
    f"vpc-{_ID}0", tuple(f"subnet-{_ID}{each}" for each in range(network.ZONES)), (f"rtb-{_ID}0",)
)


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.usage = "%(prog)s SERVICE [FOLDER] [options]"
    add = parser.add_argument
    add("service", choices=SERVICES, metavar="SERVICE", help=" or ".join(SERVICES))
    add("folder", nargs="?", type=Path, metavar="FOLDER", help="default: the cluster's name")
    add("--name", type=_matching(_NAME, "web"), help="of the cluster (default: the folder's)")
    add("--package", type=Path, metavar="FILE", help=".deb or .rpm that nodes install at boot")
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
        ("--subnets", "subnet", "default: one in each of three zones of the VPC"),
        ("--route-tables", "rtb", "for the floating address (default: the subnets')"),
    ):
        add(option, type=_ids(prefix), action="extend", default=[], metavar="A,B", help=text)
    region = _matching(r"[a-z]+(-[a-z]+)+-[0-9]+", "eu-west-1")
    add("--region", type=region, metavar="NAME", help="default: the AWS CLI's")


def run(options: argparse.Namespace, context: Context) -> int:
    """Write the folder, and print the next commands."""
    service = SERVICES[options.service]
    name = options.name or (_name_of(options.folder) if options.folder else service.cluster)
    target = options.folder or Path(name)
    built = _package(options.package) if options.package else None
    place, region, shortage = _network(options, name)
    image = options.image or ("" if built else f"ami-{_ID}0")
    project = contents.Project(
        name, service, place, network.free_address(place), built, image, region
    )
    folder.write(target, contents.files(project))
    chdir = shlex.quote(f"-chdir={target}")
    context.say(
        f"wrote {target}: muster.toml, main.tf, image.pkrvars.hcl, and the module in muster/",
        f"  cluster  {name}: {options.service} on three nodes, at {project.address}:{service.port}",
        f"  network  {place.vpc}{f' in {region}' * bool(region)}: {', '.join(place.subnets)}",
        *(f"  note: {each}" for each in (*_notes(options, place), shortage) if each),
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


def _network(options: argparse.Namespace, name: str) -> tuple[Network, str, str]:
    """Return the network, the region and a note on the quota.

    AWS is asked only to complete a VPC or subnets.
    """
    vpc = options.vpc or ""
    subnets, tables = (
        tuple(dict.fromkeys(each)) for each in (options.subnets, options.route_tables)
    )
    if vpc.startswith("vpc-") and subnets and tables:
        return Network(vpc, subnets, tables), options.region or "", ""
    found, region, shortage = _PLACEHOLDERS, options.region or "", ""
    if vpc or subnets:
        aws = Aws(options.region, command="muster init", policy="init-policy.json")
        found, region = network.discover(aws, vpc, subnets), aws.region
        if any(each["state"] != "terminated" for each in instances.tagged(aws, name)):
            raise ClientError(
                f"{region} already has a cluster {name}",
                why="the new nodes would try to join it",
                fix="choose another name with --name",
            )
        shortage = quota.shortage(aws)
    return replace(found, route_tables=tables or found.route_tables), region, shortage


def _notes(options: argparse.Namespace, place: Network) -> Iterator[str]:
    if not (options.vpc or options.subnets):
        tables = "" if options.route_tables else ", and the route tables into muster.toml"
        yield f"put your VPC and subnets into main.tf{tables}; --vpc finds them"
    if not (options.package or options.image):
        yield "put an AMI with muster into main.tf (see image.pkrvars.hcl), or use --package"
    if len(place.subnets) < network.ZONES:
        yield f"with fewer than {network.ZONES} zones, the loss of one can stop the cluster"
    if place.isolated:
        needs = "AWS's APIs" + " and the distribution's repositories" * bool(options.package)
        yield f"nodes must reach {needs}, but {', '.join(place.isolated)} may have no way out"
