"""`validate`: builds the CIB in a temporary file to detect pcs errors before a founding.

Members, region and EC2 resources are placeholders: pcs does not look them up.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from ipaddress import IPv4Network
from itertools import chain, islice
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_common.messages.cluster.files import SPEC_CHANGED
from muster_common.messages.cluster.running import CONFIGURATION_REFUSED
from muster_common.messages.message import Problem, Problems
from muster_common.model.config_diff import PcsCommand, Scope
from muster_common.pacemaker import live
from muster_helper.bootstrap.build_cib import ONLY_WARNS
from muster_helper.checks import services
from muster_helper.checks.guards import refuse
from muster_helper.cluster import agent_metadata, cib, offline
from muster_helper.system.node import Host
from muster_spec import left_behind
from muster_spec.plan import build
from muster_spec.protocol.helper_protocol import ValidateParams, ValidateResult
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.tables.addresses.base import aws_agents
from muster_spec.tables.checks import at, validate_each
from muster_spec.tables.facts import Facts, Metadata
from muster_spec.tables.registry import TABLES

_MOST = 20  # problems per response
_FOLLOWS = re.compile(r"do(es)? not exist|[Uu]nable to find")  # caused by an earlier error


def validate(host: Host, params: ValidateParams) -> ValidateResult:
    """Return why the root-owned spec cannot be founded: its services, pcs or Pacemaker."""
    settings = host.settings(params.tags)
    if settings.digest != params.spec_digest:
        refuse(SPEC_CHANGED(path=host.paths.spec))
    spec = settings.spec
    checks = validate_each("resource", spec.resource, partial(services.unrunnable, host, spec))
    if refused := tuple(islice(chain(checks, left_behind.errors(spec)), _MOST)):
        return ValidateResult(refused)
    fencing = {spec.fencing.agent, *(each.agent for each in spec.stonith)}
    facts = placeholders(spec, host.subnet(), metadata(host, spec, fencing))
    commands = build.commands(spec, facts, Scope.FOUNDING)
    host.reach("validate:middle")
    return ValidateResult(refusals(host, spec, facts, cib.seed(host), commands))


def metadata(host: Host, spec: Spec, fence_agents: Iterable[str]) -> dict[str, Metadata]:
    """Return the metadata of these fence agents and the address agents, for building commands."""
    return {
        **{
            name: agent_metadata.resource_agent(host, "heartbeat", name)
            for name in aws_agents(spec)
        },
        **{name: agent_metadata.fence_agent(host, name) for name in fence_agents},
    }


def placeholders(spec: Spec, subnet: IPv4Network, agents: Mapping[str, Metadata]) -> Facts:
    """Return facts that suffice to create every command."""
    numbers = range(1, spec.cluster.size + 1)
    return Facts(
        members=tuple(Member(f"i-{n:017x}", f"node-{n}", f"192.0.2.{n}") for n in numbers),
        region="us-east-1",
        subnet=subnet,
        agents=agents,
        elastics={
            each.private_ip: (f"198.51.100.{n % 256}", f"eipalloc-{n:017x}")
            for n, each in enumerate(spec.floating_ips, 1)
        },
        disks={each.name: f"/dev/disk/{each.name}" for each in spec.shared_disk if each.name},
    )


def refusals(
    host: Host, spec: Spec, facts: Facts, seed: bytes, commands: Iterable[PcsCommand]
) -> Problems:
    """Run the commands on the CIB `seed`; return the errors, each with its spec key.

    Raises:
        HelperError: a program is missing, or timed out.
    """
    found: list[Problem] = []
    with TemporaryDirectory(prefix="muster-trial-") as folder:
        draft = Path(folder) / "cib.xml"
        draft.write_bytes(seed)
        for command, error in islice(_refused(host, draft, [*commands]), _MOST):
            if not (found and _FOLLOWS.search(error.output)):
                found += _located(error.problem, command, spec, facts)
        if found:
            return tuple(found)
        ran = host.run(live.verify(str(draft)), timeout=offline.TIMEOUT)
    if ran.code == 0 or ONLY_WARNS.search(f"{ran.out}\n{ran.err}"):
        return ()
    return (CONFIGURATION_REFUSED().because(ran.words()),)


def _refused(
    host: Host, draft: Path, commands: list[PcsCommand]
) -> Iterator[tuple[PcsCommand, offline.PcsRefusedError]]:
    """Yield each command that pcs refuses, and continue with the next one."""
    while commands:
        arguments: list[offline.Arguments] = [each.argv for each in commands]
        called: list[offline.Arguments] = []
        try:
            offline.run(host, draft, arguments, called.append)
        except offline.PcsRefusedError as error:
            index = arguments.index(called[-1])
            yield commands[index], error
            commands = commands[index + 1 :]
        else:
            return


def _located(problem: Problem, command: PcsCommand, spec: Spec, facts: Facts) -> Iterator[Problem]:
    """Yield the problem with the key of the entry that the command comes from."""
    for table in TABLES:
        if table.keys and command in table.create(spec, facts):
            keys = {name: key.removesuffix(".id") for key, name in table.ids(spec)}
            return at(keys.get(command.owner.id, table.keys[0]), problem)
    return iter((problem,))
