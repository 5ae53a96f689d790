"""Validates a spec with the pcs and the agents of this machine, as a founder does."""

import shutil
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from ipaddress import IPv4Network
from pathlib import Path
from tempfile import TemporaryDirectory
from xml.etree.ElementTree import SubElement, tostring

from muster_common import data_directories
from muster_common.errors import HelperError
from muster_common.health.checks import SERVICE_AGENT
from muster_common.host.paths import Paths
from muster_common.host.runner import ENVIRONMENT
from muster_common.messages.message import Problems
from muster_common.model.config_diff import PcsCommand, Scope
from muster_common.pacemaker import fallback
from muster_helper.bootstrap import trial_build
from muster_helper.checks import agents
from muster_helper.cluster import agent_metadata, cib
from muster_helper.system.node import Host
from muster_helper.system.pcs_runner import PcsRunner
from muster_spec.plan import build
from muster_spec.plan.validate import validate
from muster_spec.spec.agent_sets import FENCE_AGENT
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AddressAgent
from muster_spec.tables.addresses import balancers
from muster_spec.tables.data import stores
from muster_spec.tables.facts import Facts, Metadata
from muster_spec.tables.resource_ids import address_resources, fence_device, watchdog_device

_ADDRESS_AGENT = "ocf:muster:awsaddress"
_STAND_IN = "ocf:pacemaker:Dummy"
_ANY_SUBNET = IPv4Network("10.0.0.0/24")  # commands use only its prefix length


class UnavailableError(Exception):
    """This machine lacks something that the build needs."""


@dataclass(frozen=True)
class _Paths(Paths):
    """The machine's paths, with a cache that any user can write."""

    cache: Path = Path()

    @property
    def state(self) -> Path:
        return self.cache


def problems(spec: Spec, subnet: IPv4Network | None) -> Problems:
    """Return the errors from the agents, pcs or Pacemaker for a spec that passed muster's rules.

    Raises:
        UnavailableError: a program or an agent is not installed, or does not work here.
    """
    with TemporaryDirectory(prefix="muster-check-") as cache:
        try:
            return _problems(Host(_Paths(cache=Path(cache)), PcsRunner()), spec, subnet)
        except HelperError as error:
            raise UnavailableError(error.sentence) from None


def _is_installed(program: str) -> bool:
    return shutil.which(program, path=ENVIRONMENT["PATH"]) is not None


def _problems(host: Host, spec: Spec, subnet: IPv4Network | None) -> Problems:
    fencing = {spec.fencing.agent, *(each.agent for each in spec.stonith)}
    absent = {name for name in fencing if not _is_installed(name)}
    missing = [
        *(name for name in ("cibadmin", "crm_verify") if not _is_installed(name)),
        *sorted(absent - {FENCE_AGENT}),
        *(each.agent for each in spec.resource if any(agents.missing(host, each))),
    ]
    if missing:
        raise UnavailableError(f"not installed: {', '.join(dict.fromkeys(missing))}")
    known = trial_build.metadata(host, spec, fencing - absent)
    for name in {each.agent for each in spec.resource}:
        if (found := agent_metadata.of_resource(host, name)) is not None:
            known[name] = found
    if unsuitable := validate(spec, Facts(agents=known)):
        return unsuitable
    known |= dict.fromkeys(absent, Metadata(frozenset(), frozenset(), frozenset()))
    facts = trial_build.placeholders(spec, subnet or _ANY_SUBNET, known)
    if not agent_metadata.installed(host.paths, SERVICE_AGENT):
        native = (replace(each, health=None, native_agent=True) for each in spec.resource)
        spec = replace(spec, resource=tuple(native))
    commands = build.commands(spec, facts, Scope.FOUNDING)
    devices = {each.id for each in spec.stonith if each.agent in absent}
    devices |= {fence_device(spec)} if spec.fencing.agent in absent else set()
    if spec.fencing.has_fallback and not _is_installed(fallback.AGENT):
        devices.add(watchdog_device(spec))
    runnable = _with_stand_ins(host, spec, (one for one in commands if one.owner.id not in devices))
    return trial_build.refusals(host, spec, facts, _seed(host, devices), runnable)


def _seed(host: Host, devices: Iterable[str]) -> bytes:
    """Return the seed CIB with the devices that pcs cannot create without muster's fence agent."""
    root = cib.parse(cib.seed(host).decode())
    for resources in root.iterfind("configuration/resources"):
        for name in devices:
            SubElement(resources, "primitive", {"class": "stonith"}, id=name, type=FENCE_AGENT)
    return bytes(tostring(root))


def _with_stand_ins(host: Host, spec: Spec, commands: Iterable[PcsCommand]) -> Iterator[PcsCommand]:
    """Yield the commands, with stand-ins for muster's own agents if these are missing."""
    own = [each for each in spec.floating_ips if each.agent is AddressAgent.MUSTER]
    installed = agent_metadata.installed(host.paths, _ADDRESS_AGENT)
    groups = {} if installed else {address_resources(each)[0]: each.group for each in own}
    if not agent_metadata.installed(host.paths, balancers.AGENT):
        groups |= {address_resources(each)[0]: each.group for each in spec.balancers}
    if not agent_metadata.installed(host.paths, data_directories.AGENT):
        groups |= {each.id: each.group or "" for each in stores.primitives(spec)}
    for command in commands:
        name = command.owner.id
        if name in groups and command.argv[1] == "create":
            argv = ("resource", "create", name, _STAND_IN, "--group", groups[name])
            yield replace(command, argv=argv)
        else:
            yield command
