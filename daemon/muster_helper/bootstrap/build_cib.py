"""`build`: builds the CIB for the root-owned spec offline and stores it for `configure`."""

import hashlib
import json
import re
from collections.abc import Sequence
from dataclasses import asdict, replace
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.cluster.running import (
    ADDRESS_OF_MEMBER,
    CONFIGURATION_REFUSED,
    CONFIGURED_ALREADY,
)
from muster_common.messages.message import Severity
from muster_common.model.config_diff import PcsCommand, Scope
from muster_common.pacemaker import live
from muster_helper.checks.ec2_resources import find_resources
from muster_helper.checks.guards import if_found, own_spec, refuse, unless_ours
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_metadata, build_cache, cib, offline
from muster_helper.system.node import Host
from muster_spec.plan import build as build_plan
from muster_spec.plan.validate import validate
from muster_spec.protocol.helper_protocol import ConfigureParams, Done, Identity, members_of
from muster_spec.spec import node_names, option_values
from muster_spec.spec.schema import Spec
from muster_spec.tables.addresses.base import aws_agents
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import fence_agents

_NOTE = "built.json"  # the cluster and spec that the cached file is for
# crm_verify has one exit status for warnings and errors; only its output differs (2.1.5, 3.0.0 and
# 3.0.2).
ONLY_WARNS = re.compile(
    r"^(crm_verify: )?(Warnings found during check\b|Configuration invalid \(with warnings\)"
    r"|Configuration may need attention\b)",
    re.MULTILINE,
)


def build(host: Host, params: ConfigureParams) -> Done:
    """Build the CIB for these inputs, unless it is already built."""
    unless_ours(Snapshot(host, params.identity), params.identity)
    if cib.configured(host):
        raise HelperError(CONFIGURED_ALREADY(), refused=False)
    changed, _ = first_built(host, params, wanted(host, params))
    return Done(changed)


def first_built(host: Host, params: ConfigureParams, spec: Spec) -> tuple[tuple[str, ...], Path]:
    """Return the result of `built` for the cluster's initial configuration."""
    return built(host, params, build_plan.commands(*facts_for(host, params, spec), Scope.FOUNDING))


def built(
    host: Host, params: ConfigureParams, commands: Sequence[PcsCommand], *, resumes: bool = False
) -> tuple[tuple[str, ...], Path]:
    """Return the changes and the CIB file that these commands produce; see `made_of`.

    Raises:
        HelperError: pcs or crm_verify rejected a command.
    """
    seed = cib.seed(host)
    key = _digest([seed.decode(), [command.argv for command in commands]])
    target = host.paths.state / f"cib-{key}.xml"
    note = {
        "identity": _identity_digest(params.identity),
        "spec": params.spec_digest,
        "file": target.name,
    }
    if target.exists() and host.note(_NOTE) == note:
        return (), target
    made = made_of(host, seed, commands, resumes=resumes)
    host.reach("build:middle-made")
    atomic_files.replace(target, made, 0o600)
    host.reach("build:middle-kept")
    # Write the note last: it marks the file as complete.
    atomic_files.replace(host.paths.state / _NOTE, json.dumps(note).encode(), 0o600)
    for old in host.paths.state.glob("cib-*.xml"):
        if old != target:
            old.unlink()
    return (f"the configuration is built ({len(commands)} commands)",), target


def made_of(host: Host, seed: bytes, commands: Sequence[PcsCommand], *, resumes: bool) -> bytes:
    """Apply the commands to the seed CIB and return the result, verified by Pacemaker.

    With `resumes`, it uses and extends the `build_cache`. A founding builds only once.
    """
    with host.scratch() as folder:
        draft = folder / "cib.xml"
        build = build_cache.resume if resumes else build_cache.build
        build(host, draft, seed, [command.argv for command in commands])
        verified = host.run(live.verify(str(draft)), timeout=offline.TIMEOUT)
        if ONLY_WARNS.search(f"{verified.out}\n{verified.err}"):
            host.say(f"configuration: {verified.words()}")
        else:
            require_success(verified, CONFIGURATION_REFUSED())
        return draft.read_bytes()


def kept(host: Host, identity: Identity, spec_digest: str) -> Path | None:
    """Return the file with the CIB that was built for this cluster and spec, None without one."""
    note = host.note(_NOTE)
    wanted_for = (_identity_digest(identity), spec_digest)
    file = host.paths.state / note.get("file", "-")
    fits = (note.get("identity"), note.get("spec")) == wanted_for
    return file if fits and file.is_file() else None


def wanted(host: Host, params: ConfigureParams) -> Spec:
    """Return the root-owned spec, if it is the one that musterd uses.

    Raises:
        HelperError: it differs, or cannot be satisfied.
    """
    spec = own_spec(host, params.identity, params.tags, params.spec_digest)
    subnet = host.subnet()
    if_found(validate(spec, Facts(subnet=subnet)))
    if_found(tuple(p for p in option_values.problems(spec) if p.severity is Severity.ERROR))
    spec = node_names.resolved(spec, members_of(params.identity))
    taken = {member.address: member.name for member in params.identity.members}
    for address in spec.floating_ips:
        if address.private_ip in taken:
            member = taken[address.private_ip]
            refuse(ADDRESS_OF_MEMBER(address=address.private_ip, member=member, subnet=subnet))
    return spec


def facts_for(
    host: Host, params: ConfigureParams, spec: Spec, live: Element | None = None
) -> tuple[Spec, Facts]:
    """Return the spec as it applies to this machine, and the facts that building it needs.

    Raises:
        HelperError: the spec does not suit the members or the installed fence agents.
    """
    agents = {
        name: agent_metadata.resource_agent(host, "heartbeat", name) for name in aws_agents(spec)
    }
    for name in dict.fromkeys((spec.fencing.agent, *(each.agent for each in spec.stonith))):
        agents[name] = agent_metadata.fence_agent(host, name)
    if (host.read(host.paths.below("/sys/hypervisor/type")) or "").strip() == "xen":
        spec = fence_agents.on_xen(spec, agents[spec.fencing.agent].parameters)
    facts = Facts(members_of(params.identity), agents=agents)
    if_found(validate(spec, facts))
    region, subnet, there = host.region(), host.subnet(), find_resources(host, spec, live)
    facts = replace(facts, region=region, subnet=subnet, interface=host.interface())
    return spec, replace(facts, elastics=there.elastics, disks=there.disks)


def _identity_digest(identity: Identity) -> str:
    return _digest(json.loads(json.dumps(asdict(identity), default=str)))


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()
