"""The options of `muster init` that describe the service, and their validation."""

import argparse
import re
import stat
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from muster.errors import UsageError
from muster.init import base_system, contents, ports, services
from muster.init.install_script import Script
from muster.init.package import Package
from muster.init.services import NGINX, NO_DATA, POSTGRESQL, Service
from muster_common.messages.cloud.fallback import FALLBACK_UNSAFE
from muster_common.messages.cloud.zone_loss import FALLBACK_DEFEATED
from muster_common.messages.stores import storage

if TYPE_CHECKING:
    from muster_check.checker import Located, Report

# Characters in each of these options. Together they fit into EC2's 16 KiB of user data, beside the
# module's own scripts. The install script is not in user data.
LONGEST = 2000
_UNIT = re.compile(r"\w[\w.-]{0,99}(@\w[\w.-]{0,99})?", re.ASCII)
_PACKAGE = re.compile(r"[\w@][\w.+:=~@/-]*", re.ASCII)  # as the module's `install` has it
# The image's script would disable these on every node.
_NODE_UNITS = re.compile(
    r"pacemaker|corosync|pcsd|musterd|muster-.+|amazon-ssm-agent|chronyd?|dbus|NetworkManager"
    r"|cloud-(init|config|final).*|systemd-(journal|network|resolve|udev|login)d"
)
_HTTP = ports.Ports(80, 80, ports.TCP)
_DIRECTORY_KEY = r"(key )?resource\.0\.data(\.[0-9]+)?\.directory"
_DATA_AS_FOLDER = re.compile(r"/(etc|srv|var/(lib|log|mail|spool|www))(/.+)?")
_ADD_DIRECTORY = (
    "add --data {directory}. If it needs nothing there, you can then move that directory to"
    " local_directories in muster.toml"
)
# The messages' own fixes are changes of a spec, which does not exist yet.
_FIXES = {
    FALLBACK_UNSAFE.code: "leave out --survive-zone-loss, or use postgresql, which replicates",
    storage.USUAL_DIRECTORY_STAYS.code: _ADD_DIRECTORY,
    storage.STATE_STAYS.code: _ADD_DIRECTORY,
    storage.NAMED_AFTER_HOST.code: "give it a --script that writes NODENAME=rabbit@localhost to"
    " /etc/rabbitmq/rabbitmq-env.conf (docs/workloads.md#known-services)",
    storage.SQLITE_ON_EFS.code: "leave out --survive-zone-loss. Or let --script name a database"
    " server in {directory}, and add that file's directory to --data",
}
_ADVISED_PATH = re.compile(r'local_directories = \["([^"]+)"]')


def declare(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    add = parser.add_argument
    text = "of the unit, such as 80,443 or 7000-7009/udp"
    add("--port", type=ports.parse, action="extend", default=[], metavar="N", help=text)
    add("--health", metavar="CHECK", help="URL or command (default: the first port accepts)")
    text = "follows the unit; repeatable, or `none` (required)"
    add("--data", type=_directories, action="extend", default=[], metavar="DIR", help=text)
    text = "of the distribution, to install"
    add("--packages", type=_packages, action="extend", default=[], metavar="A,B", help=text)
    add("--script", type=Path, metavar="FILE", help="run by root after the packages")
    # Only the usage shows it, so that the help fits a screen.
    add("--no-archive", action="store_true", help=argparse.SUPPRESS)


def unit(text: str) -> str:
    """Return a unit's name as the spec writes it. Raises ArgumentTypeError."""
    name = text.removeprefix("systemd:").removesuffix(".service")
    if name.endswith("@") or "@." in name:
        raise argparse.ArgumentTypeError(f"{text!r} is a template; name an instance after the @")
    if not _UNIT.fullmatch(name):
        raise argparse.ArgumentTypeError(f"{text!r} is not a unit's name; write such as mariadb")
    if _NODE_UNITS.fullmatch(name):
        raise argparse.ArgumentTypeError(f"every node needs {name}, so the cluster cannot move it")
    return name


def service(
    options: argparse.Namespace, cluster: str, package: Package | None, script: Script | None = None
) -> Service:
    """Return the service that the options describe. Raises ClientError."""
    lists = {"data": options.data, "packages": options.packages}
    texts = {"health": options.health} | {name: " ".join(each) for name, each in lists.items()}
    for option, text in texts.items():
        if text and (len(text.encode(errors="replace")) > LONGEST or not text.isprintable()):
            raise UsageError(
                f"--{option} must be one line of at most {LONGEST} bytes",
                why="it is passed in user data, which EC2 limits to 16 KiB",
                fix="" if option == "data" else "move the rest into --script",
            )
    is_rhel = base_system.is_rhel(base_system.choose(options.base, package))
    if options.no_archive and options.service != POSTGRESQL:
        raise UsageError(
            f"--no-archive does not apply to {options.service}",
            why=f"only {POSTGRESQL} has an archive",
            fix="leave it out",
        )
    if options.service == POSTGRESQL:
        base = _postgresql(options, cluster, is_rhel=is_rhel)
    else:
        base = _unit(options, is_stock=package is not None and not options.image)
    if script and base.has_data and services.fixes_node_name(options.service, script.head):
        base = replace(base, spec=base.spec + services.WITHOUT_HOST_NAME)
    if is_rhel:
        base = replace(base, spec=base.spec + services.LOGS_ON_RHEL.get(options.service, ""))
    file = script.path if script else None
    debian, rhel = (each.extended((*options.packages,), file) for each in (base.debian, base.rhel))
    return replace(base, debian=debian, rhel=rhel)


def directories(options: argparse.Namespace) -> tuple[str, ...] | None:
    """Return the directories that follow the unit; None if --data is not given.

    One that lies inside another follows with it.
    """
    if not options.data:
        return None
    named = dict.fromkeys(each for each in options.data if each != NO_DATA)
    return tuple(each for each in named if not any(_is_inside(each, other) for other in named))


def warnings(options: argparse.Namespace) -> Iterator[str]:
    """Yield what the options do not achieve."""
    yield from ports.warnings(options.port, is_balanced=options.survive_zone_loss)
    if options.port and re.fullmatch(r"[0-9-]+(/udp)?", str(options.folder)):
        yield f"{options.folder} is taken as FOLDER; if it belongs to --port, repeat that option"


def has_private_script(options: argparse.Namespace) -> bool:
    """Return True if other users cannot read the script, which may hold a licence key."""
    return options.script is not None and not options.script.stat().st_mode & stat.S_IROTH


def check_spec(project: contents.Project) -> "Report":
    """Return the result of `muster check` for the project's spec."""
    from muster_check import checker

    text = contents.spec(project).encode()
    return checker.check(text, "muster.toml", checker.Given(), build=False)


def problem(project: contents.Project) -> "Located | None":
    """Return the first error, or else warning, of `muster check` for the project's spec."""
    problems = check_spec(project).problems
    found = (each for each in problems if each.code != FALLBACK_DEFEATED.code)  # it repeats one
    return min(found, key=lambda each: each.severity != "error", default=None)


def require_valid(project: contents.Project) -> None:
    """Raise UsageError unless the spec passes `muster check --strict`."""
    if (found := problem(project)) is None:
        return
    what, fix = (re.sub(_DIRECTORY_KEY, "--data", each) for each in (found.what, found.fix))
    if found.code in _FIXES:
        advised = _ADVISED_PATH.search(fix)
        fix = _FIXES[found.code].format(directory=advised and advised[1])
    raise UsageError(f"nothing was written: {what}", why=found.why, fix=fix)


def _postgresql(options: argparse.Namespace, cluster: str, *, is_rhel: bool) -> Service:
    built = services.postgresql(cluster, has_archive=not options.no_archive)
    opened = _ports(options) or built.ports
    if built.ports[0] not in opened or options.health is not None or options.data:
        raise UsageError(
            "postgresql takes no --health or --data, and no --port in place of 5432",
            why="muster's own agent checks it, and replicates it to a volume on each node",
            fix="leave them out; the resource's options in muster.toml can change the port",
        )
    if options.script and is_rhel:
        raise UsageError(
            "postgresql on RHEL takes no --script",
            why=f"its own {contents.SCRIPT} installs it",
            fix=f"leave it out, and add your lines to {contents.SCRIPT} afterwards",
        )
    return replace(built, ports=opened)


def _unit(options: argparse.Namespace, *, is_stock: bool) -> Service:
    name = options.service
    if name != NGINX and not options.port:
        raise UsageError(
            f"the unit {name} needs --port",
            why=f"muster init has defaults only for {NGINX} and {POSTGRESQL}",
            fix="add --port with the ports on which it listens",
        )
    if name != NGINX and is_stock and not (options.packages or options.script):
        raise UsageError(
            f"nothing installs {name}",
            why="the nodes start from the distribution's own image",
            fix="add --packages or --script, or an --image that has it",
        )
    _require_data(options)
    return services.unit(name, _ports(options) or (_HTTP,), options.health, directories(options))


def _require_data(options: argparse.Namespace) -> None:
    if options.service != NGINX and not options.data:
        raise UsageError(
            f"the unit {options.service} needs --data",
            why="its files stay behind at a failover, unless --data names their directories",
            fix=f"add --data DIR for each; or --data {NO_DATA} if it keeps nothing of value",
        )
    if NO_DATA in options.data and directories(options):
        raise UsageError(f"--data names both directories and `{NO_DATA}`", fix="leave one out")
    if options.data and _DATA_AS_FOLDER.fullmatch(str(options.folder)):
        raise UsageError(
            f"{options.folder} is taken as FOLDER, but looks like a directory for --data",
            why="it would not follow the unit",
            fix="repeat --data before it. If you do mean the folder, give a relative path",
        )


def _ports(options: argparse.Namespace) -> tuple[ports.Ports, ...]:
    return ports.resolve(options.port, is_balanced=options.survive_zone_loss)


def _directories(text: str) -> list[str]:
    """Drop the slash that a shell's completion appends; the spec's rules judge the rest."""
    return [each.rstrip("/") or each for each in map(str.strip, text.split(","))]


def _is_inside(directory: str, other: str) -> bool:
    return directory.startswith(f"{other}/") and ".." not in directory.split("/")


def _packages(text: str) -> list[str]:
    names = text.replace(",", " ").split()
    if not names or not all(map(_PACKAGE.fullmatch, names)):
        raise argparse.ArgumentTypeError(f"invalid value {text!r}; write such as jenkins,git")
    if files := [each for each in names if each.endswith((".deb", ".rpm")) and "://" not in each]:
        raise argparse.ArgumentTypeError(
            f"{files[0]} is a file; give muster's to --package, and let --script fetch others"
        )
    return names
